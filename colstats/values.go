package colstats

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// headlessFacts returns the facts of [BatchFromValues] for one column, without heads. They borrow values.
func headlessFacts(c *schema.Column, values arrow.Array) (*Facts, error) {
	n := values.Len()
	f := &Facts{Column: c, NoNull: bitset.New(n), AllNull: bitset.New(n), ExactZero: true}
	valid := validity(values)
	for w := range f.NoNull {
		rows := bitset.Mask(w, n)
		f.NoNull[w] = valid.word(w) & rows
		f.AllNull[w] = rows &^ f.NoNull[w]
	}
	want, ordered := ArrowType(c.Type)
	if !ordered {
		if !showsNulls(values.DataType()) {
			clear(f.NoNull) // any row may be NULL
		}
		return f, nil
	}
	if !arrow.TypeEqual(values.DataType(), want) {
		return nil, fmt.Errorf("values of type %s for the %s column %s", values.DataType(), c.Type, c)
	}
	f.Lower = values
	f.Upper = values
	f.Bounded = f.NoNull
	switch values := values.(type) {
	case *array.Float32:
		f.MayNaN = bitset.New(n)
		for i, v := range values.Float32Values() {
			bitset.SetIf(f.MayNaN, i, v != v)
		}
	case *array.Float64:
		f.MayNaN = bitset.New(n)
		for i, v := range values.Float64Values() {
			bitset.SetIf(f.MayNaN, i, math.IsNaN(v))
		}
	}
	return f, nil
}

// BatchFromValues returns a batch of n rows as files of one row each: both bounds equal the value, NULLs are known, and
// the sign of a zero is exact. values has an array for each demand of the layout, of the column's [ArrowType], or of
// any type if the column has no bounds. The batch retains the arrays, and has no paths. An error is about values
// itself.
func BatchFromValues(layout *Layout, n int, values []arrow.Array) (*Batch, error) {
	return BatchBetween(layout, n, values, make([]arrow.Array, len(values)))
}

// BatchBetween is like [BatchFromValues], for rows whose values aren't known exactly. The values for demand i are
// between values[i] and upper[i]. If upper[i] is nil, they are exactly values[i].
func BatchBetween(layout *Layout, n int, values, upper []arrow.Array) (*Batch, error) {
	if err := layout.check(); err != nil {
		return nil, err
	}
	if len(upper) < len(values) || slices.Contains(values, nil) {
		return nil, errors.New("each demand of the layout needs an array of values, and an element of upper")
	}
	if len(values) != len(layout.Demands) || n < 0 || n > MaxBatchLen {
		return nil, fmt.Errorf("%d rows of %d columns for %d demands", n, len(values), len(layout.Demands))
	}
	facts := make([]Facts, len(values))
	for i, v := range values {
		if v.Len() != n {
			return nil, fmt.Errorf("%d values in a batch of %d rows", v.Len(), n)
		}
		f, err := headlessFacts(layout.Demands[i].Column, v)
		if err != nil {
			return nil, err
		}
		if upper[i] != nil && f.Upper != nil {
			if upper[i].Len() != n || !arrow.TypeEqual(upper[i].DataType(), v.DataType()) {
				return nil, fmt.Errorf("upper bounds of column %s are not like the lower ones", f.Column)
			}
			f.Upper = upper[i]
		}
		if !layout.Demands[i].Bounds {
			f.Lower = nil
			f.Upper = nil
			f.Bounded = nil
			f.MayNaN = nil
		}
		facts[i] = *f
	}
	for i := range facts {
		facts[i].retain()
	}
	return BatchOfKept(layout, n, facts, nil), nil
}
