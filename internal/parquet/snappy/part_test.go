package snappy

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/snappy"
)

func TestDecodePartBeginsAtEachCut(t *testing.T) {
	defer func(supported bool) { assembly = supported }(assembly)
	rnd := rand.New(rand.NewPCG(1, 2))
	text := statistics(rnd, 12*FragmentBytes)
	for _, assembly = range []bool{assembly, false} {
		for _, fragment := range []int{FragmentBytes, FragmentBytes - 1, len(text)} {
			_, src := inFragments(text, fragment)
			for range 8 {
				size := rnd.IntN(len(text))
				starts := checkParts(t, src, text, size)
				if fragment == FragmentBytes && starts != size/FragmentBytes {
					t.Errorf("decoding can begin at %d places of %d bytes", starts, size)
				}
			}
			if _, err := DecodePart(make([]byte, len(text)-1), src[:len(src)/2], len(text)); err == nil {
				t.Error("a truncated block has no error")
			}
		}
	}
}

// checkParts decodes the first bytes of a valid block, and returns at how many of their cuts decoding can begin.
func checkParts(t *testing.T, src, text []byte, size int) (starts int) {
	t.Helper()
	got := make([]byte, size)
	cuts, err := DecodePart(got, src, len(text))
	if err != nil || !bytes.Equal(got, text[:size]) {
		t.Fatalf("the first %d bytes differ: %v", size, err)
	}
	for _, cut := range cuts {
		clear(got)
		if _, err := DecodePart(got[cut.Dst:], src[cut.Src:], len(text)-cut.Dst); err != nil {
			continue
		}
		starts++
		if !bytes.Equal(got[cut.Dst:], text[cut.Dst:size]) {
			t.Fatalf("bytes %d to %d differ", cut.Dst, size)
		}
	}
	return starts
}

func FuzzDecodePart(f *testing.F) {
	f.Add(snappy.Encode(nil, bytes.Repeat([]byte("a page of text, "), 50)), uint32(333))
	long, _ := inFragments(bytes.Repeat([]byte("a page of text, "), 20_000), FragmentBytes)
	f.Add(long, uint32(300_000))
	f.Fuzz(func(t *testing.T, block []byte, wanted uint32) {
		length, err := snappy.DecodedLen(block)
		if err != nil || length > 1<<20 {
			return
		}
		header, err := HeaderBytes(block, length)
		if err != nil {
			return
		}
		size := int(min(wanted, uint32(length)))
		text := make([]byte, length)
		if Decode(text, block) == nil {
			checkParts(t, block[header:], text, size)
		} else {
			_, _ = DecodePart(text[:size], block[header:], length) // must not panic
		}
	})
}
