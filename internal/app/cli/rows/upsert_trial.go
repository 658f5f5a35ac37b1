package rows

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/schema"
)

// openTrial returns a table in memory on which an upsert does what it would do on the real one. It has the same columns
// and rules, and the rows with the keys of the batch. The caller closes it.
func (f *upsertFlags) openTrial(
	ctx context.Context, l *load, columns *arrow.Schema, batch arrow.RecordBatch,
) (*live.Table, error) {
	zone, err := l.Location()
	if err != nil {
		return nil, err
	}
	o := live.Options{Zone: zone, NoMaintenance: true}
	if l.table == nil {
		return live.Create(ctx, memstore.New(), l.newColumns(columns), l.definition, o)
	}
	if columns, err = l.table.Schema(); err != nil {
		return nil, err
	}
	trial, err := live.Create(ctx, memstore.New(), columns, rulesOf(l.table.Head().Metadata), o)
	if err != nil {
		return nil, err
	}
	keys := columnsOf(batch, f.o.Keys)
	defer keys.Release()
	err = copyRows(ctx, trial, l.table.Scan(ctx, live.Query{Keys: keys}))
	if err == nil {
		err = restoreNotNull(ctx, trial, l.metadata())
	}
	if err != nil {
		trial.Close()
		return nil, err
	}
	return trial, nil
}

// copyRows adds stored rows to a trial. It checks no rule, because another writer may have followed other ones, as for
// a column that is generated in its time zone.
func copyRows(ctx context.Context, trial *live.Table, rows rowfile.Stream) error {
	txn, err := trial.Begin(ctx)
	if err != nil {
		return err
	}
	files, err := datafile.NewStored(txn.Protocol, txn.Metadata)
	if err != nil {
		return err
	}
	w := files.NewWriter(ctx, trial.Store(), datafile.Options{})
	defer w.Abort()
	for batch, err := range rows {
		if err == nil {
			err = w.Write(batch)
		}
		if err != nil {
			return err
		}
	}
	adds, err := w.Close()
	if err != nil || len(adds) == 0 {
		return err
	}
	for _, add := range adds {
		txn.Actions = append(txn.Actions, add)
	}
	_, err = trial.Commit(ctx, txn)
	return err
}

// rulesOf returns the part of a table's definition that decides which rows and changes it takes.
func rulesOf(m *action.Metadata) live.Definition {
	d := live.Definition{PartitionBy: m.PartitionColumns, Properties: map[string]string{}}
	for key, value := range m.Configuration {
		if key == property.AppendOnly || key == "delta.columnMapping.mode" ||
			strings.HasPrefix(key, property.ConstraintPrefix) {
			d.Properties[key] = value
		}
	}
	// Another engine may have left a key that names no column, and a new table would refuse it.
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err == nil && len(declared.Keys(table)) > 0 {
		d.Properties[declared.Property] = m.Configuration[declared.Property]
	}
	return d
}

// restoreNotNull gives a trial the NOT NULL of the real table's fields and elements, which a new table loses. The trial
// must have its rows by then, because other writers may have broken that rule.
func restoreNotNull(ctx context.Context, trial *live.Table, original *action.Metadata) error {
	head := trial.Head()
	m := *head.Metadata
	from, err := schema.Parse(original.SchemaString, original.PartitionColumns, original.Configuration)
	if err != nil {
		return err
	}
	to, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return err
	}
	m.SchemaString, err = schema.Format(withNotNull(to.Fields, from.Fields))
	if err != nil || m.SchemaString == head.Metadata.SchemaString {
		return err
	}
	if err := trial.Store().PutIfAbsent(ctx, deltalog.CommitName(head.Version+1), action.Append(nil, &m)); err != nil {
		return err
	}
	return trial.Refresh(ctx)
}

// withNotNull returns a copy of some fields, which are NOT NULL where their namesakes are, at any depth.
func withNotNull(fields, namesakes []*schema.Field) (copies []*schema.Field) {
	for _, f := range fields {
		copied := *f
		if i := slices.IndexFunc(namesakes, func(other *schema.Field) bool { return other.Name == f.Name }); i >= 0 {
			copied.Nullable = namesakes[i].Nullable
			copied.Type = typeWithNotNull(f.Type, namesakes[i].Type)
		}
		copies = append(copies, &copied)
	}
	return copies
}

func typeWithNotNull(t, original schema.Type) schema.Type {
	if !t.Kind.Container() || original.Nested == nil {
		return t
	}
	nested := *t.Nested
	nested.Fields = withNotNull(nested.Fields, original.Nested.Fields)
	nested.Key = typeWithNotNull(nested.Key, original.Nested.Key)
	nested.Elem = typeWithNotNull(nested.Elem, original.Nested.Elem)
	nested.ElemNotNull = original.Nested.ElemNotNull
	t.Nested = &nested
	return t
}
