package colstats

import (
	"reflect"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/schema"
)

// This file is for callers that keep facts longer than their batches, and across changes of the table's metadata.

// batchOfKept returns a batch of n files, without paths. facts has an element for each demand of the layout, and must
// uphold the invariants of [Facts], but needs no heads. The batch takes over the caller's references to the arrays.
// If they are entries, the caller sets Len and Codes of [Batch.Encoded] before any other use.
func batchOfKept(layout *Layout, n int, facts []Facts) *Batch {
	return batchOfFacts(layout, n, facts, memory.DefaultAllocator)
}

func batchOfFacts(layout *Layout, n int, facts []Facts, mem memory.Allocator) *Batch {
	b := &Batch{layout: layout, n: n, facts: make([]*Encoded, len(facts)), mem: mem}
	b.refs.Store(1)
	for i := range facts {
		b.facts[i] = newEncoded(facts[i], n, mem)
	}
	return b
}

// covers reports whether the facts for demand i of l also serve demand j of another layout. That layout may belong to
// another version of the same table.
func (l *Layout) covers(i int, other *Layout, j int) bool {
	have, want := l.Demands[i], other.Demands[j]
	switch {
	case want.Bounds && !have.Bounds, want.Nulls && !have.Nulls:
		return false
	case have.Column == want.Column:
		return true
	case l.Table == other.Table, !slices.Equal(have.Column.Physical, want.Column.Physical):
		return false
	}
	// What statistics prove depends on the column's own definition, and on two properties of the columns beside it.
	hadNested, _ := nestedBeside(l.Table, have.Column)
	hasNested, _ := nestedBeside(other.Table, want.Column)
	return sameDefinition(have.Column, want.Column) && hadNested == hasNested &&
		sharesNullCount(l.Table, have.Column) == sharesNullCount(other.Table, want.Column)
}

// sameDefinition compares two columns without the free-form metadata of their fields. What affects statistics has been
// parsed from it, and the rest may change with each commit, like the high-water mark of an identity column.
func sameDefinition(a, b *schema.Column) bool {
	bare := func(c schema.Column) schema.Column {
		c.Field = new(*c.Field)
		c.Field.Metadata = nil
		return c
	}
	return reflect.DeepEqual(bare(*a), bare(*b))
}
