package datafile

import (
	"slices"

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

// A generated value may depend on its writer, such as on the session's time zone. That writer's queries find the row by
// the stored value. So a row that replaces another keeps the value as long as it keeps the sources.

// oldRows are the rows that some new rows replace, at the same positions.
type oldRows struct {
	*storedRows                   // they have at least the generated columns and their sources
	exist       datacolumn.RowSet // the other new rows replace none
}

// generate gives the rows their values of generated column i, unless they have one. old may be nil.
func (t *Table) generate(i int, r *storedRows, old *oldRows, rules *rules, mem memory.Allocator) error {
	e := rules.expressions[i]
	if old == nil && !r.lacks(i) {
		return nil
	}
	lacksColumn := r.columns[i] == nil
	lacking := r.lacking(i)
	kept := t.keepers(i, r, old, e)
	computing := without(lacking, kept)
	if lacksColumn || bitset.Any(computing) {
		computed, err := t.evaluate(i, r, rules, mem)
		if err != nil {
			return err
		}
		defer computed.Release()
		if err := t.checkZone(i, computing, computed, old, rules, mem); err != nil {
			return err
		}
		if err := r.fill(i, computing, computed, mem); err != nil {
			return err
		}
	}
	if int(lacking.Count()) == r.len {
		r.computed = append(r.computed, e)
	}
	if !bitset.Any(kept) {
		return nil
	}
	if r.kept == nil {
		r.kept = map[int]datacolumn.RowSet{}
	}
	r.kept[i] = kept
	return r.fill(i, kept, old.columns[i], mem)
}

// keepers returns the rows that keep their value of generated column i: they have the sources of the rows that they
// replace, and bring no other value. The clock counts as a source that always changes.
func (t *Table) keepers(i int, r *storedRows, old *oldRows, e *expression) datacolumn.RowSet {
	if old == nil || e.readsClock || e.err != nil {
		return nil
	}
	kept := slices.Clone(old.exist)
	sources := t.row(r, e.columns, 0, r.len)
	defer datacolumn.Release(sources.Arrays)
	oldSources := t.row(old.storedRows, e.columns, 0, r.len)
	defer datacolumn.Release(oldSources.Arrays)
	for s, source := range sources.Arrays {
		clearChanged(kept, kept, source, oldSources.Arrays[s])
	}
	if r.columns[i] != nil {
		clearChanged(kept, without(kept, r.missing[i]), r.columns[i], old.columns[i])
	}
	return kept
}

// clearChanged removes from a set those of some rows in which two arrays differ.
func clearChanged(set, rows datacolumn.RowSet, a, b arrow.Array) {
	for row := range bitset.Each(rows) {
		if !datacolumn.SameValue(a, row, b, row) {
			bitset.Clear(set, row)
		}
	}
}

// checkZone returns an error if one of some rows would get a computed value of generated column i, although its old
// value shows that its writer had another time zone. A value computed in ours would hide the row from that writer's
// queries.
func (t *Table) checkZone(
	i int, rows datacolumn.RowSet, computed arrow.Array, old *oldRows, rules *rules, mem memory.Allocator,
) error {
	f, e := t.columns[i], rules.expressions[i]
	if old == nil || e.readsClock || !bitset.Any(rows) {
		return nil
	}
	moved := differences(computed, old.columns[i], f.Type)
	intersect(moved, rows, old.exist)
	if !bitset.Any(moved) {
		return nil
	}
	computedBefore, err := t.evaluate(i, old.storedRows, rules, mem)
	if err != nil {
		return err
	}
	defer computedBefore.Release()
	intersect(moved, differences(computedBefore, old.columns[i], f.Type))
	needsZone := func(c *constraint) bool { return c.generates == e && c.violation.NeedsZone() }
	if row := moved.Next(0); row >= 0 && slices.ContainsFunc(rules.constraints, needsZone) {
		return rowError(int(row),
			"the stored value differs from the generated column's expression %s in time zone %s: "+
				"set the zone of the table's writers in the options", e.sql, rules.env.Zone).inField(f.Name)
	}
	return nil
}

// exempt returns the rows that needn't meet a constraint. It may return nil for none.
func (t *Table) exempt(c *constraint, r *storedRows, rules *rules) datacolumn.RowSet {
	if c.generates == nil {
		return nil
	}
	i := c.generates.position
	if !c.generates.readsChar || r.columns[i] == nil {
		return r.kept[i]
	}
	// The constraint pads the sources, and the expression doesn't. Writers store either value.
	computed, err := t.evaluate(i, r, rules, memory.DefaultAllocator)
	if err != nil { // the constraint decides
		return r.kept[i]
	}
	defer computed.Release()
	other := without(differences(computed, r.columns[i], t.columns[i].Type), r.kept[i])
	return without(bitset.Range(0, r.len), other)
}

// withoutPadding returns fields in which char(n) is varchar(n). On INSERT, Spark generates a column from such a value
// as it is written, and not as it is padded when it is read.
func withoutPadding(fields []*schema.Field) []*schema.Field {
	copies := make([]*schema.Field, len(fields))
	for i, f := range fields {
		copied := *f
		copied.Varchar = f.MaxLength()
		copied.Char = 0
		if f.Type.Kind == schema.Struct {
			copied.Type.Nested = new(*f.Type.Nested)
			copied.Type.Nested.Fields = withoutPadding(f.Type.Nested.Fields)
		}
		copies[i] = &copied
	}
	return copies
}

// without returns the rows of a that b lacks. Either may be nil.
func without(a, b datacolumn.RowSet) datacolumn.RowSet {
	rest := slices.Clone(a)
	for word := range rest {
		rest[word] &^= bitset.Word(b, word)
	}
	return rest
}

// intersect removes the rows from a set that one of the others lacks.
func intersect(set datacolumn.RowSet, others ...datacolumn.RowSet) {
	for _, other := range others {
		for word := range set {
			set[word] &= other[word]
		}
	}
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
