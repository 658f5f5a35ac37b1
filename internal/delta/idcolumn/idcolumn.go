// Package idcolumn has the rules of identity columns: which values they get, and the high-water mark that says which
// ones are taken. Source: Delta protocol, "Identity Columns".
package idcolumn

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/schema"
)

// These are metadata keys of fields.
const (
	prefix      = "delta.identity."
	startKey    = prefix + "start"
	stepKey     = prefix + "step"
	markKey     = prefix + "highWaterMark"
	explicitKey = prefix + "allowExplicitInsert"
)

// OnlyMarksTag is the tag in commitInfo of a commit whose metadata changes nothing but high-water marks. Other
// transactions don't conflict with it, unless they change the metadata, too.
const OnlyMarksTag = prefix + "schemaUpdate"

// Is reports whether a field is an identity column.
func Is(f *schema.Field) bool { return f.Metadata[startKey] != nil }

// IsAlways reports whether a field is GENERATED ALWAYS AS IDENTITY, so that new rows can't bring their own values.
func IsAlways(f *schema.Field) bool { return Is(f) && f.Metadata[explicitKey] != true }

// A Sequence has the values Start + k*Step of a column, for each k from 0.
type Sequence struct {
	Column      string // physical name
	Start, Step int64  // Step is not 0
}

// A Column is an identity column at one version.
type Column struct {
	Sequence
	Mark *int64 // the values up to this one are taken; nil if none is
}

// Of reads the metadata of an identity column.
func Of(f *schema.Field) (Column, error) {
	number := func(key string) *int64 {
		n, err := strconv.ParseInt(fmt.Sprint(f.Metadata[key]), 10, 64)
		if err != nil {
			return nil
		}
		return &n
	}
	start := number(startKey)
	step := number(stepKey)
	mark := number(markKey)
	if f.Type.Kind != schema.Long || start == nil || step == nil || *step == 0 ||
		mark == nil && f.Metadata[markKey] != nil {
		return Column{}, fmt.Errorf("identity column %s is invalid: it needs the type bigint, and integers as its "+
			"start, step and high-water mark, with a step other than 0", schema.QuoteName(f.Name))
	}
	return Column{Sequence{Column: f.PhysicalName, Start: *start, Step: *step}, mark}, nil
}

// Covers reports whether the mark says that a value is taken.
func (c Column) Covers(value int64) bool {
	return c.Mark != nil && (*c.Mark == value || *c.Mark > value == (c.Step > 0))
}

// A Range is some consecutive values of a sequence.
type Range struct{ First, Step, Len int64 }

// Last returns the last value of a range that isn't empty. The product may wrap around, but the sum is exact.
func (r Range) Last() int64 { return r.First + (r.Len-1)*r.Step }

// Take moves values from the front of the range to the front of dst, and returns the part of dst that is left.
func (r *Range) Take(dst []int64) []int64 {
	n := min(r.Len, int64(len(dst)))
	for i := range n {
		dst[i] = r.First
		r.First += r.Step
	}
	r.Len -= n
	return dst[n:]
}

// Free returns the values beyond the mark that fit a bigint, but at most math.MaxInt64 of them. The mark needn't be a
// value of the sequence.
func (c Column) Free() Range {
	step := big.NewInt(c.Step)
	first := big.NewInt(c.Start)
	if c.Covers(c.Start) {
		taken := new(big.Int).Sub(big.NewInt(*c.Mark), first)
		taken.Quo(taken, step).Add(taken, big.NewInt(1))
		first.Add(first, taken.Mul(taken, step))
	}
	if !first.IsInt64() {
		return Range{Step: c.Step}
	}
	n := big.NewInt(math.MaxInt64)
	if c.Step < 0 {
		n.SetInt64(math.MinInt64)
	}
	n.Sub(n, first).Quo(n, step).Add(n, big.NewInt(1))
	if !n.IsInt64() {
		n.SetInt64(math.MaxInt64)
	}
	return Range{First: first.Int64(), Step: c.Step, Len: n.Int64()}
}

// Exhausted returns the error for a column that lacks free values.
func Exhausted(f *schema.Field) error {
	return fmt.Errorf("identity column %s has too few values left: the next ones would overflow a bigint",
		schema.QuoteName(f.Name))
}

// Trial fills dst with values that a column could get, for rows that are only checked. It reserves none.
func Trial(f *schema.Field, dst []int64) error {
	c, err := Of(f)
	if err != nil {
		return err
	}
	if free := c.Free(); len(free.Take(dst)) > 0 {
		return Exhausted(f)
	}
	return nil
}

// In returns the valid identity columns of a table. A table whose schema can't be read has none.
func In(m *action.Metadata) (columns []Column) {
	_, _ = eachColumn(m, func(_ *schema.Field, c Column) { columns = append(columns, c) })
	return columns
}

// Find returns the column that has a sequence.
func Find(columns []Column, s Sequence) (_ Column, found bool) {
	i := slices.IndexFunc(columns, func(c Column) bool { return c.Sequence == s })
	if i < 0 {
		return Column{}, false
	}
	return columns[i], true
}

// Covering returns metadata whose marks are no earlier than those of some columns. It returns m if that is so already.
func Covering(m *action.Metadata, columns ...Column) (*action.Metadata, error) {
	if len(columns) == 0 {
		return m, nil
	}
	moved := false
	fields, err := eachColumn(m, func(f *schema.Field, own Column) {
		if c, _ := Find(columns, own.Sequence); c.Mark != nil && !own.Covers(*c.Mark) {
			f.Metadata[markKey] = *c.Mark
			moved = true
		}
	})
	if err != nil || !moved {
		return m, err
	}
	covering := *m
	covering.SchemaString, err = schema.Format(fields)
	return &covering, err
}

// eachColumn visits the valid identity columns of a table, and returns all its fields, unless it has no such column.
func eachColumn(m *action.Metadata, visit func(*schema.Field, Column)) ([]*schema.Field, error) {
	if m == nil || !strings.Contains(m.SchemaString, prefix) {
		return nil, nil
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	for _, f := range table.Fields {
		if c, err := Of(f); err == nil {
			visit(f, c)
		}
	}
	return table.Fields, nil
}
