package snappy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"

	"github.com/deltaskip/deltaskip/internal/testing/cputime"
)

// statistics returns n bytes that compress to elements of all kinds.
func statistics(r *rand.Rand, n int) (text []byte) {
	for len(text) < n {
		text = fmt.Appendf(text, `{"numRecords":%d,"minValues":{"a column with a rather long name":%d,"s":"%x"}}`,
			r.IntN(1000), r.Uint32(), r.Uint64())
		if r.IntN(100) == 0 {
			text = append(text, strings.Repeat(fmt.Sprint(r.IntN(1000)), r.IntN(30))...)
		}
	}
	return text[:n]
}

// inFragments compresses every size bytes by themselves. It returns the block, and its elements.
func inFragments(text []byte, size int) (block, elements []byte) {
	for fragment := range slices.Chunk(text, size) {
		b := snappy.Encode(nil, fragment)
		_, n := binary.Uvarint(b)
		elements = append(elements, b[n:]...)
	}
	return append(binary.AppendUvarint(nil, uint64(len(text))), elements...), elements
}

// Blocks of the usual encoders are decoded in lanes. With other sizes of fragments, guesses are wrong, and that does no
// harm.
func TestLanes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	const blocks = 20
	inLanes := 0
	for range blocks {
		text := statistics(r, 4*FragmentBytes+r.IntN(8*FragmentBytes))
		for _, size := range []int{FragmentBytes, FragmentBytes - 1, FragmentBytes + 100, 3000, len(text)} {
			block, _ := inFragments(text, size)
			check(t, block)
		}
		_, elements := inFragments(text, FragmentBytes)
		var parts lanes
		if dst := make([]byte, len(text)); parts.split(lane{dst: dst, src: elements}) &&
			(!assembly || parts.decode() && bytes.Equal(dst, text)) {
			inLanes++
		}
	}
	if inLanes < blocks*3/4 {
		t.Errorf("%d of %d blocks were decoded in lanes", inLanes, blocks)
	}
}

// FuzzLanes overwrites a part of a block that is large enough for lanes.
func FuzzLanes(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	block, _ := inFragments(statistics(r, 4*FragmentBytes), FragmentBytes)
	for i := range 100 { // close to the ends of lanes
		f.Add(uint32(len(block)*(1+i%4)/4+r.IntN(600)-300), []byte{byte(r.Uint32())})
	}
	f.Fuzz(func(t *testing.T, at uint32, damage []byte) {
		damaged := slices.Clone(block)
		copy(damaged[at%uint32(len(block)):], damage)
		check(t, damaged)
	})
}

func BenchmarkDecode(b *testing.B) {
	text := statistics(rand.New(rand.NewPCG(5, 6)), 1<<20)
	block, _ := inFragments(text, FragmentBytes)
	library := func(dst, src []byte) error {
		_, err := snappy.Decode(dst, src)
		return err
	}
	for name, decode := range map[string]func(dst, src []byte) error{"ours": Decode, "library": library} {
		b.Run("decoder="+name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			cputime.Report(b)
			for b.Loop() {
				if err := decode(text, block); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
