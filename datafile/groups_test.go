package datafile

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// drawnColumn returns n values out of the given number, in runs and with NULLs that hide a value.
func drawnColumn[T any](random *rand.Rand, b interface {
	array.Builder
	AppendValues([]T, []bool)
}, n, distinct int, value func(int) T) arrow.Array {
	offset, run, nulls := random.IntN(3), 1+random.IntN(2)*random.IntN(n), random.IntN(2) == 0
	for b.Len() < offset+n {
		b.AppendValues(slices.Repeat([]T{value(random.IntN(distinct))}, run),
			slices.Repeat([]bool{!nulls || random.IntN(8) > 0}, run))
	}
	return array.NewSlice(b.NewArray(), int64(offset), int64(offset+n))
}

func TestRowsAreGroupedByTheirPartitionValues(t *testing.T) {
	mem := memory.DefaultAllocator
	for seed := range 200 {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		r := &records{len: 1 + random.IntN(2000)}
		for range 1 + random.IntN(3) {
			var a arrow.Array
			switch distinct := 1 << random.IntN(10); random.IntN(5) {
			case 0:
				a = drawnColumn(random, array.NewStringBuilder(mem), r.len, distinct, func(i int) string {
					return strings.Repeat("\x00", i%32) + strings.Repeat("a", i/32)
				})
			case 1:
				b := array.NewInt16Builder(mem)
				a = drawnColumn(random, b, r.len, distinct, func(i int) int16 { return int16(i) })
			case 2:
				a = drawnColumn(random, array.NewBooleanBuilder(mem), r.len, 2, func(i int) bool { return i > 0 })
			case 3:
				floats := []float64{0, math.Copysign(0, -1), math.NaN(), -math.NaN()}
				b := array.NewFloat64Builder(mem)
				a = drawnColumn(random, b, r.len, 4, func(i int) float64 { return floats[i] })
			default:
				b := array.NewDecimal128Builder(mem, &arrow.Decimal128Type{Precision: 38})
				a = drawnColumn(random, b, r.len, distinct, func(i int) decimal128.Num {
					return decimal128.New(int64(i/2), uint64(i%2))
				})
			}
			r.partitions = append(r.partitions, a)
		}

		var want [][]int
		numbers := map[string]int{}
		for row := range r.len {
			key := ""
			for _, a := range r.partitions {
				key += fmt.Sprintf("%v %q", a.IsNull(row), a.ValueStr(row))
			}
			if _, ok := numbers[key]; !ok {
				numbers[key], want = len(want), append(want, nil)
			}
			want[numbers[key]] = append(want[numbers[key]], row)
		}
		same := func(g *partitionRows, rows []int) bool {
			return g.from == rows[0] &&
				(slices.Equal(g.rows, rows) || g.rows == nil && slices.Equal(appendRange(nil, g.from, g.to), rows))
		}
		if got := r.groups(); !slices.EqualFunc(got, want, same) {
			t.Fatalf("seed %d: the %d groups are not the %d partitions", seed, len(got), len(want))
		}
	}
}
