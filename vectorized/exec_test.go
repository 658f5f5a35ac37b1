package vectorized

import (
	"errors"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
)

// Kernels read raw memory, so facts of the wrong column, type or length must be an error. Invariant 1.
func TestFactsMustFitTheProgram(t *testing.T) {
	const files = 2
	zeros := func(typ arrow.DataType, n int) arrow.Array {
		b := array.NewBuilder(memory.DefaultAllocator, typ)
		defer b.Release()
		b.AppendEmptyValues(n)
		return b.NewArray()
	}
	bounds := func(typ arrow.DataType, n int) func(*colstats.Facts) {
		return func(f *colstats.Facts) { f.Lower, f.Upper = zeros(typ, n), zeros(typ, n) }
	}
	for _, tt := range []struct {
		name, column string
		change       func(*colstats.Facts)
		fits         bool
	}{
		{"right bounds", "l", bounds(arrow.PrimitiveTypes.Int64, files), true},
		{"narrow decimals", "e", bounds(&arrow.Decimal64Type{Precision: 10, Scale: 2}, files), true},
		{"no bounds", "l", func(f *colstats.Facts) { f.Lower, f.Upper = nil, nil }, true},
		{"another column", "l", func(f *colstats.Facts) { f.Column = testColumn("l2") }, false},
		{"a short bitmap", "l", func(f *colstats.Facts) { f.NoNull = f.NoNull[:0] }, false},
		{"no upper bounds", "l", func(f *colstats.Facts) { f.Upper = nil }, false},
		{"too few bounds", "l", bounds(arrow.PrimitiveTypes.Int64, files-1), false},
		{"doubles for integers", "l", bounds(arrow.PrimitiveTypes.Float64, files), false},
		{"decimals for integers", "l", bounds(&arrow.Decimal128Type{Precision: 10}, files), false},
		{"narrow decimals for integers", "l", bounds(&arrow.Decimal64Type{Precision: 10}, files), false},
		{"another scale", "e", bounds(&arrow.Decimal128Type{Precision: 10, Scale: 3}, files), false},
		{"another narrow scale", "e", bounds(&arrow.Decimal64Type{Precision: 10, Scale: 3}, files), false},
	} {
		for _, reference := range []bool{false, true} {
			p := mustCompile(t, Options{Reference: reference, Verdicts: true}, tt.column+" = 0")
			zero := boundsOf(tt.column, 0, 0)
			facts := layFacts(testColumn(tt.column), []fileFacts{zero, zero}, 0, false)
			tt.change(facts)
			result, err := p.Eval(colstats.BatchOfKept(p.layout, files, []colstats.Facts{*facts}, nil), new(Scratch))
			switch {
			case errors.As(err, new(*PanicError)), tt.fits != (err == nil):
				t.Errorf("%s: the error is %v", tt.name, err)
			case tt.fits && result.Verdict(0) == None:
				t.Errorf("%s: the file is skipped", tt.name)
			case facts.Lower == nil && result.Verdict(0) == All:
				t.Errorf("%s: all rows match", tt.name)
			}
		}
	}
}
