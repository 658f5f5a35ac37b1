package datafile

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// An IdentitySource fills dst with values for an identity column that no other row has got, or will get. The table's
// high-water mark must cover them when the rows are committed. Several goroutines may call it at once.
type IdentitySource func(column *schema.Field, dst []int64) error

// WithIdentities returns the table with another [TableOptions].Identities.
func (t *Table) WithIdentities(source IdentitySource) *Table {
	if !slices.ContainsFunc(t.columns, isIdentity) {
		return t
	}
	other := *t
	other.identities = source
	return &other
}

// AlwaysIdentityColumns returns the names of the columns that are GENERATED ALWAYS AS IDENTITY. A row may have a value
// in such a column only if it replaces a row with that value, so [Table.Finish] needs the old rows.
func (t *Table) AlwaysIdentityColumns() []string { return t.names(idcolumn.IsAlways) }

// identify gives values of identity column i to the rows that lack it, or have NULL. Rows that replace one of old keep
// its value, if old has the column. old may be nil.
func (t *Table) identify(i int, r *storedRows, old *oldRows, mem memory.Allocator) error {
	f := t.columns[i]
	lacking := bitset.New(r.len)
	for row := range r.len {
		bitset.SetIf(lacking, row, r.columns[i] == nil || r.columns[i].IsNull(row))
	}
	var replacing datacolumn.RowSet
	if old != nil && old.columns[i] != nil {
		replacing = old.exist
	}
	if r.columns[i] != nil && idcolumn.IsAlways(f) {
		own := without(bitset.Range(0, r.len), lacking)
		if replacing != nil {
			own = without(own, without(replacing, differences(r.columns[i], old.columns[i], f.Type)))
		}
		if row := own.Next(0); row >= 0 {
			return rowError(int(row), "the identity column is GENERATED ALWAYS, so a row can't bring a new value: "+
				"leave the column out, or make it NULL").inField(f.Name)
		}
	}
	if r.columns[i] == nil {
		r.columns[i] = array.MakeArrayOfNull(mem, t.arrow.Field(i).Type, r.len)
	}
	fresh := without(lacking, replacing)
	if kept := without(lacking, fresh); bitset.Any(kept) {
		if err := r.fill(i, kept, old.columns[i], mem); err != nil {
			return err
		}
	}
	if !bitset.Any(fresh) {
		return nil
	}
	values, err := t.newIdentities(f, fresh, r.len, mem)
	if err != nil {
		return err
	}
	defer values.Release()
	return r.fill(i, fresh, values, mem)
}

// newIdentities returns an array of length n that has new values in some rows. The caller releases it.
func (t *Table) newIdentities(
	f *schema.Field, rows datacolumn.RowSet, n int, mem memory.Allocator,
) (arrow.Array, error) {
	if _, err := idcolumn.Of(f); err != nil {
		return nil, err
	}
	drawn := make([]int64, rows.Count())
	if err := t.identities(f, drawn); err != nil {
		return nil, err
	}
	values := make([]int64, n)
	for row := range bitset.Each(rows) {
		values[row] = drawn[0]
		drawn = drawn[1:]
	}
	b := array.NewInt64Builder(mem)
	defer b.Release()
	b.AppendValues(values, nil)
	return b.NewArray(), nil
}
