package encoder

import (
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// scatteredColumns returns columns of random integers: of 12, 17, 30 and 40 bits with other bits above them, some with
// NULLs, and of 31 bits in an int32.
func scatteredColumns(g generator, n int) (fields []arrow.Field, columns []arrow.Array) {
	noise := array.NewInt32Builder(memory.DefaultAllocator)
	for range n {
		noise.Append(g.Int32())
	}
	columns = append(columns, noise.NewArray())
	for _, bits := range []int{12, 17, 30, 40} {
		b, high, nulls := array.NewInt64Builder(memory.DefaultAllocator), oneOf[int64](g, 0, -1, 77), oneOf(g, 0, 0.01)
		for range n {
			if g.Float64() < nulls {
				b.AppendNull()
			} else {
				b.Append(high<<bits | g.Int64N(1<<bits))
			}
		}
		columns = append(columns, b.NewArray())
	}
	for i, a := range columns {
		fields = append(fields, arrow.Field{Name: fmt.Sprint("c", i), Type: a.DataType(), Nullable: true})
	}
	return fields, columns
}

// Invariant 1.
func TestScatteredIntegersAreReadBack(t *testing.T) {
	for _, n := range []int{strideValues + 50, 12_290, 12_291, 40_000} {
		fields, columns := scatteredColumns(newGenerator(n), n)
		o := Options{Column: Column{Codec: leaf.CodecZstd, Dictionary: NoDictionary}, PagesV2: n%2 == 1}
		data, _ := encode(t, fields, o, columns)
		checkValues(t, data, fields, columns)
		if len(data) > 18*n+1000 {
			t.Errorf("%d rows of 18 varying bytes take %d bytes", n, len(data))
		}
	}
}

// With a level of its own, a column is left to the library.
func BenchmarkScattered(b *testing.B) {
	fields, columns := scatteredColumns(newGenerator(1), 200_000)
	for name, level := range map[string]*int{"ours": nil, "library": new(1)} {
		b.Run("frames="+name, func(b *testing.B) {
			o := Options{Column: Column{Codec: leaf.CodecZstd, Level: level, Dictionary: NoDictionary}}
			for b.Loop() {
				encode(b, fields, o, columns)
			}
		})
	}
}
