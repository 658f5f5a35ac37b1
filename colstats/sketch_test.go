package colstats

import (
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

func TestSketchSortsTheFilesWithBounds(t *testing.T) {
	forEachWriter(t, trustedWriterOfRanges, func(t *testing.T, c edgeCase) int {
		files := c.files()
		slices.Reverse(files)
		f := c.batch(t, c.leaves(files...), Options{Trust: c.trust}).Facts(0)
		checkSketch(t, f, len(files))
		return len(slices.Collect(EachSet(f.Bounded)))
	})
}

func TestSketchOfAnyNumberOfFiles(t *testing.T) {
	for typ, values := range map[arrow.DataType][]datum{
		arrow.BinaryTypes.String:             {"a-long-tie-2", "a-long-tie-1", "a-long-tie-0", "a-long-uie", "a"},
		&arrow.Decimal128Type{Precision: 38}: {powerOfTen(31), powerOfTen(30)},
		arrow.PrimitiveTypes.Float64:         {math.Copysign(math.NaN(), -1), 1.0, 0.0},
	} {
		for _, n := range []int{0, FenceFiles - 1, FenceFiles} {
			bounds := leafOf(typ, slices.Repeat(values, FenceFiles)[:FenceFiles])
			bounded := append(bitset.Range(0, n), 0)
			checkSketch(t, &Facts{Lower: bounds, Upper: bounds, Bounded: bounded}, FenceFiles)
		}
	}
}

func TestNoSketchWithoutRanges(t *testing.T) {
	booleans := leafOf(arrow.FixedWidthTypes.Boolean, wholeNumbers(1))
	longs := leafOf(arrow.PrimitiveTypes.Int64, wholeNumbers(1))
	for _, f := range []*Facts{
		{Bounded: []uint64{0}},
		{Lower: longs, Upper: longs},
		{Lower: booleans, Upper: booleans, Bounded: []uint64{1}},
	} {
		if NewSketch(f, 1) != nil {
			t.Errorf("%+v has a sketch", f)
		}
	}
}

func checkSketch(t *testing.T, f *Facts, n int) {
	s := NewSketch(f, n)
	if !ascends(s.Lower, f.Lower) || !ascends(s.Upper, f.Upper) {
		t.Fatalf("the files are in the orders %v and %v", s.Lower, s.Upper)
	}
	if len(s.Reach) != len(s.Lower)/FenceFiles {
		t.Fatalf("%d files have the reach %v", len(s.Lower), s.Reach)
	}
	for file := range (n + 63) / 64 * 64 {
		want := [2]int{0, SketchMost}
		switch {
		case file >= n || IsSet(f.AllNull, file):
			want = [2]int{SketchMost, 0}
		case IsSet(f.Bounded, file):
			want[minimum] = (slices.Index(s.Lower, uint16(file)) + SketchGroup) / SketchGroup
			want[maximum] = (slices.Index(s.Upper, uint16(file)) + SketchGroup) / SketchGroup
		}
		if got := [2]int{codeOf(s, file, minimum), codeOf(s, file, maximum)}; got != want {
			t.Fatalf("file %d has the codes %v, want %v", file, got, want)
		}
	}
}

func ascends(files []uint16, bounds arrow.Array) bool {
	return slices.IsSortedFunc(files, func(a, b uint16) int {
		return compareData(datumAt(bounds, int(a)), datumAt(bounds, int(b)))
	})
}

func codeOf(s *Sketch, file int, of side) int {
	word := s.Codes[file/64*SketchWords+int(of)*SketchWords/2+file%16]
	return int(word >> (file % 64 / 16 * 16) & SketchMost)
}
