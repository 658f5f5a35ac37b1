package keys

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A List has the keys that a predicate spells out. The predicate is TRUE for no row with another key.
type List struct {
	Columns []*schema.Column
	Values  []arrow.Array // as for [Set.Add]; the garbage collector frees them
	Exact   bool          // the predicate is TRUE for every row with one of the keys
}

// ListedBy returns the keys of a bound predicate, or nil unless it allows only certain values in each column of the
// table's key. That is the declared key, or else the columns of the last search with the cache, which may be nil.
//
// Other columns are left to the statistics. A value of theirs may have most rows, and an index would be of no use.
func ListedBy(p *predicate.Predicate, cache *filecache.Cache) *List {
	columns := keyOf(p.Table, cache)
	if len(columns) == 0 {
		return nil
	}
	l := &lister{columns: columns, exact: true}
	regions := l.regions(p.Root)
	if len(regions) == 0 || slices.ContainsFunc(regions, region.isWide) {
		return nil
	}
	list := &List{Columns: columns, Exact: l.exact}
	for i, c := range columns {
		t, ok := colstats.ArrowType(c.Type)
		if !ok {
			return nil
		}
		b := array.NewBuilder(memory.NewGoAllocator(), t)
		for _, r := range regions {
			if !cell.Append(b, *r[i].least) {
				return nil
			}
		}
		list.Values = append(list.Values, b.NewArray())
		list.Exact = list.Exact && c.Field.Char == 0 // a Set ignores padding, and not every comparison does
	}
	return list
}

// keyOf returns the columns of a table's key, or none.
func keyOf(table *schema.Table, cache *filecache.Cache) []*schema.Column {
	columns := declared.Keys(table)
	if len(columns) > 0 || cache == nil {
		return columns
	}
	for _, old := range cache.SearchedBy() { // they may be of an earlier schema
		c, err := table.Lookup(old.Path...)
		if err != nil {
			return nil
		}
		columns = append(columns, c)
	}
	return columns
}

// A region has a range of values for each key column.
type region []valueRange

// A valueRange includes its ends. A nil end restricts nothing.
type valueRange struct{ least, greatest *predicate.Value }

// isWide reports whether the region has more than one key.
func (r region) isWide() bool {
	return slices.ContainsFunc(r, func(v valueRange) bool {
		return v.least == nil || v.greatest == nil || v.least.Compare(*v.greatest) != 0
	})
}

// intersect returns the keys that two regions share, or nil if there are none.
func (r region) intersect(other region) region {
	both := slices.Clone(r)
	for i, o := range other {
		v := &both[i]
		if v.least == nil || o.least != nil && o.least.Compare(*v.least) > 0 {
			v.least = o.least
		}
		if v.greatest == nil || o.greatest != nil && o.greatest.Compare(*v.greatest) < 0 {
			v.greatest = o.greatest
		}
		if v.least != nil && v.greatest != nil && v.least.Compare(*v.greatest) > 0 {
			return nil
		}
	}
	return both
}

// maxCombined limits the regions that multiplying lists adds, as in a IN (…) AND b IN (…).
const maxCombined = 1 << 14

// A lister finds regions outside which a predicate isn't TRUE.
type lister struct {
	columns  []*schema.Column
	exact    bool // no condition has been left out
	combined int  // see maxCombined
}

func (l *lister) regions(e predicate.Expr) (all []region) {
	switch e := e.(type) {
	case *predicate.Compare:
		return l.compared(e.L, e.Op, e.R)
	case *predicate.In:
		if l.position(e.X) < 0 {
			return l.unknown()
		}
		for _, member := range e.List {
			all = append(all, l.compared(e.X, predicate.EQ, member)...)
		}
	case *predicate.Batch:
		return l.packed(e)
	case *predicate.Literal: // such as the NULL of a packed list
		if !e.Value.Null {
			return l.unknown()
		}
	case *predicate.Or:
		for _, arg := range e.Args {
			all = append(all, l.regions(arg)...)
		}
	case *predicate.And:
		return l.allOf(e.Args)
	case *predicate.Not:
		if null, ok := e.X.(*predicate.IsNull); ok && l.position(null.X) >= 0 { // TRUE for every key of a list
			return []region{make(region, len(l.columns))}
		}
		return l.unknown()
	default:
		return l.unknown()
	}
	return all
}

// packed returns the regions of a batch, which may stand for a very long IN list.
func (l *lister) packed(batch *predicate.Batch) []region {
	x := batch.Children()[0]
	if l.position(x) < 0 {
		return l.unknown()
	}
	members := batch.Members()
	if members == nil {
		return l.unknown()
	}
	return l.regions(&predicate.In{X: x, List: members})
}

// unknown returns the regions of a condition that any key may meet.
func (l *lister) unknown() []region {
	l.exact = false
	return []region{make(region, len(l.columns))}
}

// allOf returns the regions of an AND. It begins with a condition that lists whole keys, which the others can't
// multiply.
func (l *lister) allOf(conditions []predicate.Expr) []region {
	parts := make([][]region, len(conditions))
	for i, e := range conditions {
		parts[i] = l.regions(e)
		if !slices.ContainsFunc(parts[i], region.isWide) {
			parts[0], parts[i] = parts[i], parts[0]
		}
	}
	all := parts[0]
	for _, part := range parts[1:] {
		all = l.both(all, part)
	}
	return all
}

// both intersects two lists. If that is too much work, it leaves out the second.
func (l *lister) both(left, right []region) (all []region) {
	if len(left) > 1 && len(right) > 1 {
		if len(left) > (maxCombined-l.combined)/len(right) {
			l.exact = false
			return left
		}
		l.combined += len(left) * len(right)
	}
	for _, a := range left {
		for _, b := range right {
			if shared := a.intersect(b); shared != nil {
				all = append(all, shared)
			}
		}
	}
	return all
}

// position returns which key column an expression is, or -1.
func (l *lister) position(e predicate.Expr) int {
	if call, ok := e.(*predicate.Call); ok && call.Name == "readSidePadding" { // of char(n); it only adds spaces
		return l.position(call.Args[0])
	}
	column, ok := e.(*predicate.Column)
	if !ok || !predicate.Comparable(column.Type()) {
		return -1
	}
	return slices.Index(l.columns, column.Col)
}

// compared returns the regions of a comparison. Binding has put a constant on the right.
func (l *lister) compared(left predicate.Expr, op predicate.CompareOp, right predicate.Expr) []region {
	i := l.position(left)
	constant, ok := right.(*predicate.Literal)
	switch {
	case i < 0 || !ok:
		return l.unknown()
	case constant.Value.Null && op != predicate.NullSafe:
		return nil
	case constant.Value.Null || constant.Type() != left.Type():
		return l.unknown()
	}
	value := constant.Value
	if l.columns[i].Field.Char > 0 {
		if op != predicate.EQ && op != predicate.NullSafe { // padding changes the order
			return l.unknown()
		}
		value.S = strings.TrimRight(value.S, " ")
	}
	r := make(region, len(l.columns))
	switch op {
	case predicate.EQ, predicate.NullSafe:
		r[i] = valueRange{&value, &value}
	case predicate.GE:
		r[i].least = &value
	case predicate.LE:
		r[i].greatest = &value
	default:
		return l.unknown()
	}
	return []region{r}
}
