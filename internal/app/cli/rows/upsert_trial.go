package rows

import (
	"context"
	"maps"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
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
	keys := columnsOf(batch, f.o.Keys)
	defer keys.Release()
	store := memstore.New()
	if err := writeTrial(ctx, store, rulesOf(l.metadata()), l.table.Scan(ctx, live.Query{Keys: keys})); err != nil {
		return nil, err
	}
	return live.Open(ctx, store, o)
}

// writeTrial writes a table with the metadata and some rows of another. It checks neither as new ones, because other
// writers have made them: a rule may have their dialect, and a generated value their time zone.
func writeTrial(ctx context.Context, store logstore.Store, m *action.Metadata, rows rowfile.Stream) error {
	p, err := feature.ProtocolFor(m, nil)
	if err != nil {
		return err
	}
	files, err := datafile.NewStored(p, m)
	if err != nil {
		return err
	}
	w := files.NewWriter(ctx, store, datafile.Options{})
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
	if err != nil {
		return err
	}
	actions := []action.Action{p, m}
	for _, add := range adds {
		actions = append(actions, add)
	}
	var commit []byte
	for _, a := range actions {
		commit = append(action.Append(commit, a), '\n')
	}
	return store.PutIfAbsent(ctx, deltalog.CommitName(0), commit)
}

// rulesOf returns the part of a table's metadata that decides which rows and changes it takes.
func rulesOf(table *action.Metadata) *action.Metadata {
	m := *table
	m.Configuration = maps.Clone(table.Configuration)
	maps.DeleteFunc(m.Configuration, func(key, _ string) bool {
		isRule := key == property.AppendOnly || key == declared.Property || property.IsConstraint(key)
		return !isRule && !strings.HasPrefix(key, "delta.columnMapping.")
	})
	return &m
}
