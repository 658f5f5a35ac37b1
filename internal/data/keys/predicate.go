package keys

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	// maxListed limits how many keys a predicate spells out. Its text appears in messages and offers.
	maxListed = 1000
	// maxKeyGroups limits by how many values of one column listed keys of several columns are grouped.
	maxKeyGroups = 64
)

// Predicate returns a predicate that covers the rows with the keys, and as few others as possible. The set must be
// complete.
//
// Many keys become a [predicate.Batch], which is exact. Few keys are listed column by column, so that dictionaries of
// data files can answer for them: a IN (1, 2) AND b IN (5, 6). That also covers (1, 6) if the keys are (1, 5) and
// (2, 6). So they are grouped by the column with the fewest values, if it has few.
func (s *Set) Predicate() predicate.Expr {
	if s.Len() == 0 {
		return predicate.Lit(false)
	}
	if s.Len() > maxListed {
		return predicate.EqualToKeys(s.columns, s.sortedIndex())
	}
	var anyGroup []predicate.Expr
	for _, group := range s.groups() {
		var all []predicate.Expr
		for c := range s.columns {
			all = append(all, s.columnPredicate(c, group))
		}
		anyGroup = append(anyGroup, predicate.AllOf(all...))
	}
	return predicate.AnyOf(anyGroup...)
}

// ExactPredicate is like [Set.Predicate], but covers no other rows.
func (s *Set) ExactPredicate() predicate.Expr {
	if s.Len() <= 1 || len(s.columns) == 1 {
		return s.Predicate()
	}
	return predicate.EqualToKeys(s.columns, s.sortedIndex())
}

// groups splits the numbers of the keys by the values of the column that has the fewest.
func (s *Set) groups() [][]int32 {
	all := make([]int32, s.Len())
	for key := range all {
		all[key] = int32(key)
	}
	best := [][]int32{all}
	if len(s.columns) == 1 {
		return best
	}
	fewest := maxKeyGroups + 1
	for c := range s.values {
		values := &s.values[c]
		var groups [][]int32
		for key := int32(0); int(key) < s.Len() && len(groups) < fewest; key++ {
			g := slices.IndexFunc(groups, func(group []int32) bool { return equal(values, group[0], values, key) })
			if g < 0 {
				g = len(groups)
				groups = append(groups, nil)
			}
			groups[g] = append(groups[g], key)
		}
		if len(groups) < fewest {
			best, fewest = groups, len(groups)
		}
	}
	return best
}

// columnPredicate restricts column c to its values in some keys.
func (s *Set) columnPredicate(c int, keys []int32) predicate.Expr {
	literals := make([]*predicate.Literal, len(keys))
	for i, key := range keys {
		literals[i] = &predicate.Literal{Value: s.value(c, key)}
	}
	slices.SortFunc(literals, func(a, b *predicate.Literal) int { return a.Value.Compare(b.Value) })
	list := make([]predicate.Expr, 0, len(literals))
	for i, l := range literals {
		if i == 0 || l.Value.Compare(literals[i-1].Value) != 0 {
			list = append(list, l)
		}
	}
	return &predicate.In{X: predicate.Col(s.columns[c].Field.Name), List: list}
}

// value returns a copy of what a key has in column c.
func (s *Set) value(c int, key int32) predicate.Value {
	values := &s.values[c]
	v := predicate.Value{Type: s.columns[c].Type}
	switch {
	case v.Type.Kind == schema.Decimal:
		v.D = decimal128.New(boxes.WideOf(values.Text(key)))
	case values.HasTexts():
		v.S = strings.Clone(values.Text(key))
	case hasFloats(v.Type):
		v.F = boxes.FloatOf(values.Numbers[key])
	default:
		v.I = values.Numbers[key]
	}
	return v
}
