package datafile

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// These are metadata keys of fields. Source: Delta protocol, "Generated Columns", "Default Columns".
const (
	generationKey = "delta.generationExpression"
	defaultKey    = "CURRENT_DEFAULT"
)

func isGenerated(f *schema.Field) bool { return f.Metadata[generationKey] != nil }
func isIdentity(f *schema.Field) bool  { return idcolumn.Is(f) }

// hasExpression reports whether rows that lack a field get another value than NULL.
func hasExpression(f *schema.Field) bool { return isGenerated(f) || f.Metadata[defaultKey] != nil }

const lacksExpression = "the batch lacks the column, which is generated or has a default: add it with its values"

// GeneratedColumns returns the names of the columns whose values are computed from those of others.
func (t *Table) GeneratedColumns() []string { return t.names(isGenerated) }

// IdentityColumns returns the names of the identity columns.
func (t *Table) IdentityColumns() []string { return t.names(isIdentity) }

func (t *Table) names(wanted func(*schema.Field) bool) (names []string) {
	for _, f := range t.columns {
		if wanted(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// convertNew is like convert, and also notes the values that single rows lack. The stored form has no such marks.
func (t *Table) convertNew(batch arrow.RecordBatch, mem memory.Allocator) (*storedRows, error) {
	r, err := t.convert(batch, converter{mem: mem, accepts: sameKind})
	if err != nil {
		return nil, err
	}
	for c, given := range batch.Columns() {
		if !datacolumn.HasMarks(given) {
			continue
		}
		if i := indexOf(t.columns, batch.ColumnName(c)); i >= 0 {
			r.setMissing(i, datacolumn.Missing(given))
			r.set(i, datacolumn.WithoutMarks(r.columns[i]))
		}
	}
	return r, nil
}

func (r *storedRows) setMissing(i int, rows datacolumn.RowSet) {
	if r.missing == nil {
		r.missing = map[int]datacolumn.RowSet{}
	}
	r.missing[i] = rows
}

// lacks reports whether the batch or one of its rows lacks column i.
func (r *storedRows) lacks(i int) bool { return r.columns[i] == nil || bitset.Any(r.missing[i]) }

// lacking returns the rows that lack column i. It may return nil for none.
func (r *storedRows) lacking(i int) datacolumn.RowSet {
	if r.columns[i] == nil {
		return bitset.Range(0, r.len)
	}
	return r.missing[i]
}

// fill gives some rows the values that an array has at their positions, in column i. If the batch lacks the column, all
// rows get them. Then no row counts as lacking the column.
func (r *storedRows) fill(i int, rows datacolumn.RowSet, values arrow.Array, mem memory.Allocator) error {
	delete(r.missing, i)
	switch n := int(rows.Count()); {
	case r.columns[i] == nil || n == r.len:
		values.Retain()
		r.set(i, values)
		return nil
	case n == 0:
		return nil
	}
	both, err := array.Concatenate([]arrow.Array{r.columns[i], values}, mem)
	if err != nil {
		return err
	}
	defer both.Release()
	positions := appendRange(nil, 0, r.len)
	for row := range bitset.Each(rows) {
		positions[row] += r.len
	}
	taken, err := datacolumn.Take(both, positions, mem)
	if err != nil {
		return err
	}
	defer taken.Release()
	r.set(i, datacolumn.Relabel(taken, values.DataType()))
	return nil
}

// complete adds the values that the rows lack. A mover takes its partition values from the log, so it needs none. old
// may be nil.
func (t *Table) complete(r *storedRows, old *oldRows, rules *rules, mem memory.Allocator) error {
	var generated []int // they come last, because they may use the other columns
	for i, f := range t.columns {
		switch {
		case isGenerated(f) && rules != nil:
			generated = append(generated, i)
		case isIdentity(f) && rules != nil && t.identities != nil:
			if err := t.identify(i, r, old, mem); err != nil {
				return err
			}
		case !r.lacks(i) || t.moves && t.isPartition(i) && indexOf(t.files, f.Name) < 0:
		case hasExpression(f) && rules == nil:
			return rowError(-1, lacksExpression).inField(f.Name)
		case hasExpression(f):
			if err := t.fillDefault(i, r, rules, mem); err != nil {
				return err
			}
		case isIdentity(f) && r.len > 0:
			return rowError(r.firstLacking(i),
				"the batch lacks the identity column, and the options have no Identities").inField(f.Name)
		case !f.Nullable && r.len > 0:
			return rowError(r.firstLacking(i), "the batch lacks the column, which is NOT NULL").inField(f.Name)
		case r.columns[i] == nil:
			r.columns[i] = array.MakeArrayOfNull(mem, t.arrow.Field(i).Type, r.len)
		}
	}
	for _, i := range generated {
		if err := t.generate(i, r, old, rules, mem); err != nil {
			return err
		}
	}
	return nil
}

// firstLacking returns the first row that lacks column i, or -1 if the whole batch lacks it.
func (r *storedRows) firstLacking(i int) int { return int(r.missing[i].Next(0)) }

// fillDefault gives the default of column i to the rows that lack the column.
func (t *Table) fillDefault(i int, r *storedRows, rules *rules, mem memory.Allocator) error {
	defaults, err := t.evaluate(i, r, rules, mem)
	if err != nil {
		return err
	}
	defer defaults.Release()
	return r.fill(i, r.lacking(i), defaults, mem)
}

// evaluate returns the generated or default values of column i. The caller releases them.
func (t *Table) evaluate(i int, r *storedRows, rules *rules, mem memory.Allocator) (arrow.Array, error) {
	f, e := t.columns[i], rules.expressions[i]
	fail := func(row int, err error) (arrow.Array, error) {
		refusal := rowError(row, "the column's expression %s can't be evaluated", e.sql)
		refusal.Err = err
		return nil, refusal.inField(f.Name)
	}
	if e.err != nil {
		return fail(-1, e.err)
	}
	rows := t.row(r, e.columns, 0, r.len)
	defer datacolumn.Release(rows.Arrays)
	b := array.NewBuilder(mem, t.arrow.Field(i).Type)
	defer b.Release()
	b.Reserve(r.len)
	if done, err := e.compiled.Append(b, rows, r.len); err != nil {
		return fail(done, err)
	}
	built := b.NewArray()
	defer built.Release()
	if t.isPartition(i) {
		return emptyToNull(built, mem), nil
	}
	return datacolumn.Relabel(built, t.arrow.Field(i).Type), nil
}
