package verify

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

func randomValue(random *rand.Rand, t schema.Type) predicate.Value {
	v := predicate.Value{Type: t}
	switch t.Kind {
	case schema.Boolean:
		v.I = random.Int64N(2)
	case schema.Float, schema.Double:
		floats := []float64{math.NaN(), math.Inf(-1), -1, math.Copysign(0, -1), 0, 2, math.Inf(1)}
		v.F = floats[random.IntN(len(floats))]
	case schema.Decimal:
		v.D = decimal128.New(random.Int64N(3)-1, random.Uint64())
	case schema.String: // they differ around the end of a key
		v.S = []string{"", "aaaaaa", "aaaaaaa"}[random.IntN(3)]
		for range random.IntN(4) {
			v.S += []string{"\x00", "a", "é"}[random.IntN(3)]
		}
	default:
		v.I = random.Int64N(200) - 100
	}
	return v
}

// randomArray returns a slice of an array that has values below its NULLs.
func randomArray(random *rand.Rand, t schema.Type) arrow.Array {
	arrowType, _ := colstats.ArrowType(t)
	builder := array.NewBuilder(memory.NewGoAllocator(), arrowType)
	n := 1 + random.IntN(1<<random.IntN(9))
	valid := make([]byte, n)
	nullShare := float64(random.IntN(3)) / 3
	for i := range n {
		cell.Append(builder, randomValue(random, t))
		bitutil.SetBitTo(valid, i, random.Float64() >= nullShare)
	}
	buffers := builder.NewArray().Data().Buffers()
	buffers[0] = memory.NewBufferBytes(valid)
	offset := random.IntN(n)
	return array.MakeFromData(array.NewData(arrowType, n-offset, buffers, nil, array.UnknownNullCount, offset))
}

func addRowByRow(s *summary, a arrow.Array, t schema.Type) {
	for i := range a.Len() {
		s.rows++
		switch v := cell.OrNull(a, t, i); {
		case v.Null:
			s.nulls++
		case math.IsNaN(v.F):
			s.hasNaN = true
		default:
			s.include(v)
		}
	}
}

func TestSummariesAgreeWithSingleRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, kind := range []schema.Kind{
		schema.Boolean, schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float, schema.Double,
		schema.Decimal, schema.String, schema.Date, schema.Timestamp, schema.TimestampNTZ,
	} {
		column := &schema.Column{Type: schema.Type{Kind: kind, Precision: 38}}
		for range 1000 {
			var got, want summary
			for range 1 + random.IntN(2) {
				a := randomArray(random, column.Type)
				var group summary
				group.add(a, colstats.Demand{Column: column, Bounds: true})
				got.merge(&group)
				addRowByRow(&want, a, column.Type)
			}
			sameCounts := got.rows == want.rows && got.nulls == want.nulls
			sameFlags := got.hasNaN == want.hasNaN && got.hasExtremes == want.hasExtremes
			sameExtremes := got.least.Compare(want.least) == 0 && got.greatest.Compare(want.greatest) == 0
			if !sameCounts || !sameFlags || !sameExtremes {
				t.Fatalf("%s: got %+v, want %+v", column.Type, got, want)
			}
		}
	}
}
