package keys

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/base/cell"
	"github.com/deltaskip/deltaskip/predicate"
)

const (
	// maxListed limits how many keys a predicate spells out. Its text appears in messages and offers.
	maxListed = 1000
	// maxKeyGroups limits by how many values of one column listed keys of several columns are grouped.
	maxKeyGroups = 64
)

// Predicate returns a predicate that covers the rows with the keys, and as few others as possible. The arrays that were
// passed to Add must still be valid. The predicate doesn't refer to them.
//
// Many keys become a [predicate.Batch], which is exact. Few keys are listed column by column, so that dictionaries of
// data files can answer for them: a IN (1, 2) AND b IN (5, 6). That also covers (1, 6) if the keys are (1, 5) and
// (2, 6). So they are grouped by the column with the fewest values, if it has few.
func (s *Set) Predicate() predicate.Expr {
	if s.Len() == 0 {
		return predicate.Lit(false)
	}
	if s.Len() > maxListed {
		batch, err := s.batch()
		if err != nil { // not for the types that Convert returns
			return predicate.Lit(true)
		}
		return batch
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

// batch returns `a = ? AND b = ?` with the keys as its values.
func (s *Set) batch() (predicate.Expr, error) {
	conditions := make([]string, len(s.columns))
	fields := make([]arrow.Field, len(s.columns))
	for i, c := range s.columns {
		conditions[i] = predicate.Col(c.Field.Name).String() + " = ?"
		fields[i] = arrow.Field{Name: c.Field.Name, Type: s.added[0][i].DataType(), Nullable: true}
	}
	statement, err := predicate.Prepare(strings.Join(conditions, " AND "))
	if err != nil {
		return nil, err
	}
	types := arrow.NewSchema(fields, nil)
	batches := make([]arrow.RecordBatch, len(s.added))
	for i, values := range s.added {
		batches[i] = array.NewRecordBatch(types, values, int64(values[0].Len()))
		defer batches[i].Release()
	}
	return statement.WithBatch(batches...)
}

// groups splits the keys by the values of the column that has the fewest.
func (s *Set) groups() [][]origin {
	best := [][]origin{s.origins}
	if len(s.columns) == 1 {
		return best
	}
	fewest := maxKeyGroups + 1
	for c := range s.columns {
		var groups [][]origin
		var value []byte
		byValue := map[string]int{}
		for _, o := range s.origins {
			value = s.encodeValue(value[:0], c, s.added[o.batch][c], int(o.row))
			g, known := byValue[string(value)]
			if !known {
				g, groups = len(groups), append(groups, nil)
				byValue[string(value)] = g
			}
			if len(groups) >= fewest {
				break
			}
			groups[g] = append(groups[g], o)
		}
		if len(groups) < fewest {
			best, fewest = groups, len(groups)
		}
	}
	return best
}

// columnPredicate restricts column c to its values in some keys.
func (s *Set) columnPredicate(c int, keys []origin) predicate.Expr {
	literals := make([]*predicate.Literal, len(keys))
	for i, o := range keys {
		v := cell.At(s.added[o.batch][c], s.columns[c].Type, int(o.row))
		v.S = strings.Clone(v.S)
		literals[i] = &predicate.Literal{Value: v}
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
