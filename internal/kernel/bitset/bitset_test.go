package bitset

import (
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestBitmapsEqualListsOfPositions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 1, 63, 64, 65, 128, 200} {
		for offset := range 10 {
			packed := make([]byte, (offset+n+7)/8)
			for i := range packed {
				packed[i] = byte(r.Uint32())
			}
			var want []int
			built := New(n)
			for i := range n {
				set := packed[(offset+i)/8]>>((offset+i)%8)&1 != 0
				SetIf(built, i, set)
				if set {
					want = append(want, i)
				}
			}
			if loaded := FromBytes(packed, offset, n); !slices.Equal(loaded, built) {
				t.Fatalf("%d bits from bit %d of %x are %x, want %x", n, offset, packed, loaded, built)
			}
			checkPositions(t, built, want)
			for ; len(want) > 0; want = want[1:] {
				Clear(built, want[0])
				checkPositions(t, built, want[1:])
			}
		}
	}
}

func TestASliceHasTheBitsOfItsRange(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	b := []uint64{r.Uint64(), r.Uint64(), r.Uint64()}
	ends := []int{0, 1, 63, 64, 65, 128, 150, 192, 300}
	for i, from := range ends {
		for _, to := range ends[i:] {
			var want []int
			for at := from; at < to; at++ {
				if Has(b, at) {
					want = append(want, at-from)
				}
			}
			checkPositions(t, Slice(b, from, to), want)
		}
	}
}

func checkPositions(t *testing.T, b []uint64, want []int) {
	t.Helper()
	var byWord, byBit, byTest []int
	for w, word := range b {
		byWord = slices.AppendSeq(byWord, EachIn(w, word))
		for i := range EachBit(word) {
			byBit = append(byBit, 64*w+i)
		}
	}
	for i := range 64*len(b) + 100 {
		if Has(b, i) {
			byTest = append(byTest, i)
		}
	}
	for _, got := range [][]int{slices.Collect(Each(b)), byWord, byBit, byTest} {
		if !slices.Equal(got, want) {
			t.Fatalf("%x has the bits %v, want %v", b, got, want)
		}
	}
	if Count(b) != len(want) || Any(b) != (len(want) > 0) {
		t.Fatalf("%x: Count is %d, and Any is %t", b, Count(b), Any(b))
	}
}

func TestRanges(t *testing.T) {
	ends := []int{0, 1, 63, 64, 65, 128, 200}
	for _, first := range ends {
		for _, end := range ends {
			var want []int
			for i := first; i < end; i++ {
				want = append(want, i)
			}
			checkPositions(t, Range(first, end), want)
		}
	}
}

func TestFill(t *testing.T) {
	for set, want := range map[bool]int{true: 128, false: 0} {
		b := Range(3, 70)
		Fill(b, set)
		if Count(b) != want {
			t.Errorf("filled with %t: %x", set, b)
		}
	}
}

func TestLoopsMayEndEarly(t *testing.T) {
	const word = 0b110
	for i, positions := range []iter.Seq[int]{Each([]uint64{word}), EachIn(0, word), EachBit(word)} {
		var got []int
		positions(func(position int) bool {
			got = append(got, position)
			return false
		})
		if !slices.Equal(got, []int{1}) {
			t.Errorf("iterator %d yields %v, want only 1", i, got)
		}
	}
}

func TestAppendPositions(t *testing.T) {
	got := AppendPositions([]int64{7}, []uint64{0b101, 0, 1<<63 | 1}, 100)
	if want := []int64{7, 100, 102, 228, 291}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := AppendPositions(nil, nil, 100); len(got) > 0 {
		t.Errorf("an empty bitmap has the positions %v", got)
	}
}
