package leaf

import (
	"errors"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestLevelsByWordsEqualLevelsOneByOne(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		most := uint8(1 + rng.IntN(MaxDepth))
		width := bits.Len8(most)
		levels := make([]uint8, 1+rng.IntN(200))
		packed := make([]byte, (len(levels)*width+7)/8)
		for i := range levels {
			levels[i] = uint8(rng.IntN(int(most) + 1))
			for b := range width {
				at := i*width + b
				packed[at/8] |= levels[i] >> b & 1 << (at % 8)
			}
		}
		from := rng.IntN(len(levels))
		some := make([]uint8, rng.IntN(len(levels)-from+1))
		unpack(some, packed, from*width, uint(width))
		if !slices.Equal(some, levels[from:][:len(some)]) {
			t.Fatalf("from %d on, %v became %v", from, levels, some)
		}

		least := uint8(rng.IntN(int(most) + 1))
		want := make([]uint64, (len(some)+63)/64)
		for i, level := range some {
			want[i/64] |= uint64(oneIf(level >= least)) << (i % 64)
		}
		e := Entries{Def: levels}
		if got := e.Defined(from, len(some), least); !slices.Equal(got, want) {
			t.Fatalf("levels of at least %d in %v: got %x, want %x", least, some, got, want)
		}

		if err := checkLevels("definition", levels, most); err != nil {
			t.Fatal(err)
		}
		levels[from] = most + 1
		if err := checkLevels("definition", levels, most); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("%v with the maximum %d: %v", levels, most, err)
		}
	}
}
