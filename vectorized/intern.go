package vectorized

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file turns expressions into nodes. Equal expressions get the same node, so each is planned once.

// node prepares an expression. Equal expressions share a node.
func (c *compiler) node(e predicate.Expr, env *predicate.Env) *node {
	e = forStatistics(e)
	children := lanes.Arguments(e)
	args := make([]*node, len(children))
	for i, child := range children {
		args[i] = c.node(child, env)
	}
	n := node{expr: e, env: env, args: args}
	var detail string // distinguishes e from other expressions of its type with the same arguments
	switch e := e.(type) {
	case *predicate.Column:
		n.column = c.number(e.Col)
		n.columns = []int{n.column}
		n.ranged = n.columns
		detail = strconv.Itoa(n.column)
	case *predicate.Literal:
		n.point = new(pointSet(e.Value))
		detail = valueKey(e.Value)
	case *predicate.Opaque: // not shared unless its range is known, because it may be rand()
		if lo, hi, ok := e.Range(); ok {
			n.point = new(rangeSet(lo, hi))
			detail = valueKey(lo) + valueKey(hi) + e.SQL
			break
		}
		n.opaque = true
		n.args = nil
		for _, col := range e.Strict {
			n.columns = append(n.columns, c.number(col))
		}
		detail = fmt.Sprintf("%p", e)
	case *predicate.Batch:
		detail = fmt.Sprintf("%p", e.Index())
	case *predicate.Compare:
		detail = e.Op.String()
	case *predicate.In:
		key := make([]byte, 0, valueKeyBytes*len(e.List))
		for _, member := range e.List {
			if l, ok := member.(*predicate.Literal); ok {
				key = appendValue(key, &l.Value)
			}
		}
		detail = string(key)
	case *predicate.Arith:
		detail = fmt.Sprintf("%v %t %d", e.Op, e.Try, c.envID(env))
	case *predicate.Cast:
		detail = fmt.Sprintf("%t %d", e.Try, c.envID(env))
	case *predicate.Like:
		detail = fmt.Sprintf("%d %t", e.Escape, e.Fold)
	case *predicate.Call:
		detail = fmt.Sprintf("%s %d", e.Name, c.envID(env))
	case *predicate.Case:
		detail = strconv.FormatBool(e.Else != nil)
	}
	return c.share(&n, detail)
}

// share returns the existing node that equals draft. If there is none, it completes a copy of draft.
func (c *compiler) share(draft *node, detail string) *node {
	key := append(c.key[:0], reflect.TypeOf(draft.expr).String()...)
	key = appendType(append(key, ' '), draft.typ())
	key = binary.AppendUvarint(key, uint64(len(draft.args)))
	for _, a := range draft.args {
		key = binary.AppendUvarint(key, uint64(a.id))
	}
	c.key = append(key, detail...)
	if known, ok := c.exprs[string(c.key)]; ok {
		return known
	}
	n := new(*draft)
	n.id = len(c.exprs)
	n.size = 1
	for _, a := range n.args {
		n.columns = union(n.columns, a.columns)
		n.ranged = union(n.ranged, a.ranged)
		n.opaque = n.opaque || a.opaque
		n.size += a.size
	}
	n.prepare()
	if _, ok := n.expr.(*predicate.Batch); ok { // now, because a running program reads the lanes of its operands
		for _, operand := range n.args {
			if isComputed(operand) {
				c.lanesOf(operand)
			}
		}
	}
	c.exprs[string(c.key)] = n // only now, because the compiler stays in use after a panic
	return n
}

// appendType appends a key for a type. No key is the beginning of another one.
func appendType(key []byte, t schema.Type) []byte {
	name := t.Collation
	if t.Nested != nil {
		name = t.String()
	}
	key = append(key, byte(t.Kind), t.Precision, t.Scale)
	return append(binary.AppendUvarint(key, uint64(len(name))), name...)
}

// join returns an AND or OR, of the same kind as n, with other arguments.
func (c *compiler) join(n predicate.Expr, args []*node) *node {
	if len(args) == 1 {
		return args[0]
	}
	// Other reads may get the same node, so its expression must match its arguments.
	return c.share(&node{expr: predicate.WithChildren(n, expressionsOf(args)), args: args}, "")
}

func expressionsOf(nodes []*node) []predicate.Expr {
	exprs := make([]predicate.Expr, len(nodes))
	for i, n := range nodes {
		exprs[i] = n.expr
	}
	return exprs
}

func (c *compiler) literal(b bool) *node {
	return c.node(&predicate.Literal{Value: predicate.BoolOf(b)}, nil)
}

func (c *compiler) number(col *schema.Column) int {
	i, ok := c.index[col]
	if !ok {
		i = len(c.columns)
		c.index[col] = i
		c.columns = append(c.columns, col)
		c.ev.columns = append(c.ev.columns, valueSet{})
	}
	return i
}

// envID returns a number for an environment. Equal environments have the same number.
func (c *compiler) envID(env *predicate.Env) int {
	for i, known := range c.envs {
		if known == env || *known == *env {
			return i
		}
	}
	c.envs = append(c.envs, env)
	return len(c.envs) - 1
}

// valueKey returns a text for a value. Different values have different texts.
func valueKey(v predicate.Value) string {
	return string(appendValue(make([]byte, 0, 2*valueKeyBytes), &v))
}

// valueKeyBytes is about the length of the key for an integer.
const valueKeyBytes = 12

// appendValues appends the keys for some values.
func appendValues(key []byte, values []predicate.Value) []byte {
	key = slices.Grow(key, valueKeyBytes*len(values))
	for i := range values {
		key = appendValue(key, &values[i])
	}
	return key
}

// appendValue appends a key for a value. No key is the beginning of another one.
func appendValue(key []byte, v *predicate.Value) []byte {
	if v.Null {
		return append(key, 0)
	}
	key = binary.AppendVarint(append(key, 1), v.I)
	key = binary.AppendUvarint(key, math.Float64bits(v.F))
	key = binary.AppendVarint(key, v.D.HighBits())
	key = binary.AppendUvarint(key, v.D.LowBits())
	return append(binary.AppendUvarint(key, uint64(len(v.S))), v.S...)
}

// union returns the numbers of a and b in ascending order. The result may be one of the arguments.
func union(a, b []int) []int {
	if len(b) == 0 || len(b) == 1 && slices.Equal(a, b) {
		return a
	}
	if len(a) == 0 && len(b) == 1 {
		return b
	}
	a = slices.Concat(a, b)
	slices.Sort(a)
	return slices.Compact(a)
}
