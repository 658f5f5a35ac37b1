package clauses

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A join finds the source rows of a target row.
//
//	target row ── targetFilter ── key ──► first ──► next ──► next …   each a source row, which pairFilter tests
//
// Without an equality, all rows have the key 0.
type join struct {
	targetFilter, pairFilter Condition // may be nil

	hashed     *keys.Set // nil without an equality
	targetKeys []key     // parallel to its columns
	first      []int32   // by key: its first row of the source
	next       []int32   // by row of the source: the next row with its key, or keys.None

	onColumns []*schema.Column // that ON uses of the source, for errors
}

// A key is one side of an equality.
type key struct {
	value *assign.Expression
	text  string
	as    schema.Type // in which the values are hashed
}

func (c *compiler) newKey(bound predicate.Expr, as schema.Type) (key, error) {
	value, err := assign.Compile(bound, c.env)
	return key{value: value, text: predicate.Text(bound), as: as}, err
}

// valuesOf computes some keys. Unless it fails, the caller releases them.
func (m *Merge) valuesOf(list []key, p *Pairs) (_ []arrow.Array, err error) {
	all := make([]arrow.Array, len(list))
	for i, k := range list {
		values, failed, err := k.value.Values(p, m.mem)
		if err == nil {
			all[i], err = keys.Convert(values, k.as, m.mem)
			values.Release()
		}
		if err != nil {
			datacolumn.Release(all)
			reason := fmt.Sprintf("%.200s in ON can't be computed", k.text)
			return nil, p.InSource(&datafile.RowError{Row: int64(failed), Reason: reason, Err: err})
		}
	}
	return all, nil
}

// hashSource prepares the join. It returns the rows of the source that may match; nil means all.
func (c *compiler) hashSource(on onParts) (candidates []int, err error) {
	if on.sourceFilter != nil {
		all := c.sourcePairs(nil)
		defer all.Release()
		if candidates, err = passing(on.sourceFilter, all); err != nil {
			return nil, err
		}
	}
	rows := c.sourcePairs(candidates)
	defer rows.Release()
	keyOf := make([]int32, rows.Len())
	numKeys := min(rows.Len(), 1)
	if len(on.equalities) > 0 {
		if keyOf, err = c.hashKeys(on.equalities, rows); err != nil {
			return nil, err
		}
		numKeys = c.hashed.Len()
	}
	c.first = slices.Repeat([]int32{keys.None}, numKeys)
	c.next = make([]int32, c.source.NumRows())
	for i, key := range slices.Backward(keyOf) {
		if key != keys.None {
			row := rows.Source.Row(i)
			c.next[row], c.first[key] = c.first[key], int32(row)
		}
	}
	return candidates, nil
}

// sourcePairs returns rows of the source without a target; nil means all. The caller releases the result.
func (m *Merge) sourcePairs(rows []int) *Pairs {
	return &Pairs{Source: assign.Selection{Batch: m.source, Rows: rows, Mem: m.mem}, sourceName: m.sourceName}
}

// hashKeys hashes some rows of the source, and returns the number of each one's key.
func (c *compiler) hashKeys(equalities []comparison, rows *Pairs) ([]int32, error) {
	values, err := c.plainKeys(equalities, rows)
	if err == nil && values == nil {
		values, err = c.computedKeys(equalities, rows)
		defer datacolumn.Release(values)
	}
	if err != nil {
		return nil, err
	}
	columns := c.KeyColumns
	for _, k := range c.targetKeys[len(columns):] {
		columns = append(columns, &schema.Column{Type: k.as, Field: &schema.Field{}})
	}
	c.hashed = keys.NewSet(columns, rows.Len())
	if c.KeyColumns != nil {
		c.Keys = c.hashed
	}
	return c.hashed.Add(values), nil
}

// plainKeys returns the source's keys if they are values of distinct columns of the target, and otherwise nil. Such
// keys are searched like those of an upsert. <=> is the same as = if the source has no NULL.
func (c *compiler) plainKeys(equalities []comparison, rows *Pairs) ([]arrow.Array, error) {
	var columns []*schema.Column
	var sourceKeys, targetKeys []key
	for _, equal := range equalities {
		column := c.plainColumn(equal)
		if column == nil || slices.Contains(columns, column) {
			return nil, nil
		}
		source, err := c.newKey(equal.source, column.Type)
		if err != nil {
			return nil, err
		}
		target, err := c.newKey(&predicate.Column{Name: column.Path, Col: column}, column.Type)
		if err != nil {
			return nil, err
		}
		columns = append(columns, column)
		sourceKeys = append(sourceKeys, source)
		targetKeys = append(targetKeys, target)
	}
	values, err := c.valuesOf(sourceKeys, rows)
	if err != nil {
		return nil, err
	}
	for i, equal := range equalities {
		if equal.op == predicate.NullSafe && values[i].NullN() > 0 {
			datacolumn.Release(values)
			return nil, nil
		}
	}
	c.KeyColumns = columns
	c.KeyValues = values
	c.targetKeys = targetKeys
	return values, nil
}

// computedKeys returns the source's keys for any equalities. The caller releases them.
func (c *compiler) computedKeys(equalities []comparison, rows *Pairs) ([]arrow.Array, error) {
	var sourceKeys []key
	for _, equal := range equalities {
		c.noteDeciding(predicate.ColumnsOf(equal.target))
		ofTarget, err := c.keysFor(equal.op, equal.target)
		if err != nil {
			return nil, err
		}
		ofSource, err := c.keysFor(equal.op, equal.source)
		if err != nil {
			return nil, err
		}
		c.targetKeys = append(c.targetKeys, ofTarget...)
		sourceKeys = append(sourceKeys, ofSource...)
	}
	return c.valuesOf(sourceKeys, rows)
}

// keysFor returns the keys for one side of an equality. A key with a NULL equals no other, so <=> becomes two keys
// without one: whether the value is NULL, and the value or zero.
func (c *compiler) keysFor(op predicate.CompareOp, side predicate.Expr) (list []key, _ error) {
	parts := []predicate.Expr{side}
	if op == predicate.NullSafe {
		isNull := &predicate.IsNull{X: side}
		zero := &predicate.Literal{Value: predicate.Value{Type: side.Type()}}
		orZero := &predicate.Case{Whens: []predicate.When{{If: isNull, Then: zero}}, Else: side, Typ: side.Type()}
		parts = []predicate.Expr{isNull, orZero}
	}
	for _, part := range parts {
		k, err := c.newKey(part, part.Type())
		if err != nil {
			return nil, err
		}
		list = append(list, k)
	}
	return list, nil
}
