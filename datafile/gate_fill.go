package datafile

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// These are metadata keys of fields. Source: Delta protocol, "Generated Columns", "Default Columns", "Identity
// Columns".
const (
	generationKey     = "delta.generationExpression"
	defaultKey        = "CURRENT_DEFAULT"
	identityKey       = "delta.identity.start"
	explicitInsertKey = "delta.identity.allowExplicitInsert"
)

func isGenerated(f *schema.Field) bool { return f.Metadata[generationKey] != nil }
func isIdentity(f *schema.Field) bool  { return f.Metadata[identityKey] != nil }

// hasExpression reports whether rows that lack a field get another value than NULL.
func hasExpression(f *schema.Field) bool { return isGenerated(f) || f.Metadata[defaultKey] != nil }

const lacksExpression = "the batch lacks the column, which is generated or has a default: add it with its values"

// GeneratedColumns returns the names of the columns whose values are computed from those of others.
func (t *Table) GeneratedColumns() []string { return t.names(isGenerated) }

// IdentityColumns returns the names of the identity columns. This package generates no values for them.
func (t *Table) IdentityColumns() []string { return t.names(isIdentity) }

func (t *Table) names(wanted func(*schema.Field) bool) (names []string) {
	for _, f := range t.columns {
		if wanted(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// complete adds the columns that the rows lack. A mover takes its partition values from the log, so it needs none.
func (t *Table) complete(r *storedRows, rules *rules, mem memory.Allocator) error {
	var generated []int // they come last, because they may use the other columns
	for i, f := range t.columns {
		switch {
		case r.columns[i] != nil || t.moves && t.isPartition(i) && indexOf(t.files, f.Name) < 0:
		case hasExpression(f) && rules == nil:
			return rowError(-1, lacksExpression).inField(f.Name)
		case isGenerated(f):
			generated = append(generated, i)
		case hasExpression(f):
			var err error
			if r.columns[i], err = t.evaluate(i, r, rules, mem); err != nil {
				return err
			}
		case isIdentity(f) && r.len > 0:
			return rowError(-1, "the batch lacks the identity column, for which only other writers generate values").
				inField(f.Name)
		case !f.Nullable && r.len > 0:
			return rowError(-1, "the batch lacks the column, which is NOT NULL").inField(f.Name)
		default:
			r.columns[i] = array.MakeArrayOfNull(mem, t.arrow.Field(i).Type, r.len)
		}
	}
	for _, i := range generated {
		var err error
		if r.columns[i], err = t.evaluate(i, r, rules, mem); err != nil {
			return err
		}
		r.computed = append(r.computed, rules.expressions[i])
	}
	return nil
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

// regenerate computes the generated columns of updated rows again.
func (t *Table) regenerate(before, after *storedRows, rules *rules, mem memory.Allocator) error {
	for i, f := range t.columns {
		if rules == nil || !isGenerated(f) {
			continue
		}
		computed, err := t.evaluate(i, after, rules, mem)
		if err != nil {
			return err
		}
		given := after.columns[i]
		defer given.Release()
		after.columns[i] = computed
		after.computed = append(after.computed, rules.expressions[i])
		if err := t.checkReplaced(i, given, computed, before, rules, mem); err != nil {
			return err
		}
	}
	return nil
}

// checkReplaced returns an error unless the computed values of generated column i may replace the given ones.
func (t *Table) checkReplaced(
	i int, given, computed arrow.Array, before *storedRows, rules *rules, mem memory.Allocator,
) error {
	f, e := t.columns[i], rules.expressions[i]
	replaced := differences(given, computed, f.Type)
	if !bitset.Any(replaced) {
		return nil
	}
	edited := differences(given, before.columns[i], f.Type)
	var foreign datacolumn.RowSet // the given value doesn't follow from the old row
	for row := range bitset.Each(replaced) {
		if bitset.Has(edited, row) {
			return rowError(row,
				"the new value differs from the generated column's expression %s: leave the column as it is",
				e.sql).inField(f.Name)
		}
		if foreign == nil && !e.readsClock {
			computedBefore, err := t.evaluate(i, before, rules, mem)
			if err != nil {
				return err
			}
			foreign = differences(given, computedBefore, f.Type)
			computedBefore.Release()
		}
		// The row's writer had another time zone. A value computed in ours would hide the row from that writer's
		// queries.
		if bitset.Has(foreign, row) {
			return rowError(row,
				"the stored value differs from the generated column's expression %s in time zone %s: "+
					"set the zone of the table's writers in the options", e.sql, rules.env.Zone).inField(f.Name)
		}
	}
	return nil
}

// differences returns the positions at which two arrays of type t fail [sameValue].
func differences(a, b arrow.Array, t schema.Type) datacolumn.RowSet {
	n := a.Len()
	different := bitset.New(n)
	if a.Data() == b.Data() {
		return different
	}
	doubt := bitset.Range(0, n)
	if predicate.Comparable(t) {
		left := &predicate.Column{Col: &schema.Column{Path: []string{"a"}, Type: t, Nullable: true}}
		right := &predicate.Column{Col: &schema.Column{Path: []string{"b"}, Type: t, Nullable: true}}
		differ := &predicate.Not{X: &predicate.Compare{Op: predicate.NullSafe, L: left, R: right}}
		rows := &cell.Row{Columns: []*schema.Column{left.Col, right.Col}, Arrays: []arrow.Array{a, b}}
		lanes.Compile(differ, &predicate.Env{}).Match(different, doubt, bitset.Range(0, n), rows)
	}
	for i := range bitset.Each(doubt) {
		bitset.SetIf(different, i, !sameValue(a, b, t, i))
	}
	return different
}

// sameValue reports whether two arrays of type t have the same value at position i. NULL equals NULL.
func sameValue(a, b arrow.Array, t schema.Type, i int) bool {
	switch {
	case a.IsNull(i) || b.IsNull(i):
		return a.IsNull(i) == b.IsNull(i)
	case t.Nested != nil:
		return array.SliceEqual(a, int64(i), int64(i+1), b, int64(i), int64(i+1))
	}
	return cell.At(a, t, i).Compare(cell.At(b, t, i)) == 0
}
