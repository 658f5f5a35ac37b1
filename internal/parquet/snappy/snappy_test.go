package snappy

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy"
	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

// check compares the result with that of the library's decoder.
func check(t interface{ Fatalf(string, ...any) }, src []byte) {
	n, err := snappy.DecodedLen(src)
	if err != nil || n > 1<<20 {
		return
	}
	want, wantErr := snappy.DecodeStrict(nil, src)
	room := bytes.Repeat([]byte{0xcc}, n+100)
	got := room[:n]
	err = Decode(got, src)
	switch {
	case wantErr == nil && (err != nil || !bytes.Equal(got, want)):
		t.Fatalf("%x: got %x, %v, want %x", src, got, err, want)
	case wantErr != nil && err == nil && assembly:
		t.Fatalf("%x: got %x, want %v", src, got, wantErr)
	case !bytes.Equal(room[n:], bytes.Repeat([]byte{0xcc}, 100)):
		t.Fatalf("%x: it writes past the end", src)
	}
}

// Data must survive a round trip through any encoder.
func TestDecodeText(t *testing.T) {
	words := []string{
		"0,", `"minValues":{"id":`, "00000000", "17", "a", strings.Repeat("xy", 40), strings.Repeat("-", 100),
	}
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		var text []byte
		for range rapid.IntRange(0, 2000).Draw(t, "words") {
			if text = append(text, words[r.IntN(len(words))]...); r.IntN(4) == 0 {
				text = append(text, byte(r.Uint32()))
			}
		}
		for _, src := range [][]byte{
			snappy.Encode(nil, text), s2.EncodeSnappy(nil, text), s2.EncodeSnappyBest(nil, text),
		} {
			check(t, src)
		}
	})
}

// A literal longer than the address space is invalid, also if an int has 32 bits.
func TestDecodeEndlessLiteral(t *testing.T) {
	check(t, []byte{100, 0, 'a', 63 << 2, 0xff, 0xff, 0xff, 0xff, 'b'})
}

// Elements of all kinds in random order, with valid and invalid lengths and offsets.
func TestDecodeElements(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var block []byte
		made := 0
		for range rapid.IntRange(1, 60).Draw(t, "elements") {
			length := rapid.IntRange(1, 64).Draw(t, "length")
			back := rapid.OneOf(rapid.IntRange(1, 20), rapid.IntRange(1, max(1, made)),
				rapid.IntRange(max(1, made-1), made+1)).Draw(t, "back")
			switch kind := rapid.IntRange(literal, copy4).Draw(t, "kind"); {
			case kind == literal || made == 0:
				if length = min(length, 60); rapid.Bool().Draw(t, "long") {
					length *= 5
					block = append(block, 61<<2, byte(length-1), byte((length-1)>>8))
				} else {
					block = append(block, byte(length-1)<<2)
				}
				for i := range length {
					block = append(block, byte(made+i))
				}
			case kind == copy1:
				length, back = 4+length%8, back&0x7ff
				block = append(block, byte(back>>8<<5|(length-4)<<2|copy1), byte(back))
			case kind == copy2:
				block = append(block, byte((length-1)<<2|copy2), byte(back), byte(back>>8))
			default:
				block = append(block, byte((length-1)<<2|copy4), byte(back), byte(back>>8), 0, 0)
			}
			made += length
		}
		made += rapid.SampledFrom([]int{0, 0, 0, 0, 1, -1}).Draw(t, "off by")
		check(t, append([]byte{byte(made | 0x80), byte(made>>7 | 0x80), byte(made >> 14)}, block...))
	})
}

// A copy that overlaps its source writes furthest. It comes after the three longest elements that share its check for
// room, and the block ends at every distance at which that matters.
func TestDecodeEveryPeriod(t *testing.T) {
	const literals = 5
	var front []byte
	for range literals {
		front = append(front, 31<<2+literal)
		for range 32 {
			front = append(front, byte(len(front)))
		}
	}
	for period := range 66 {
		for length := 1; length <= 64; length += 3 {
			for after := 10; after < 100; after += 3 {
				block := binary.AppendUvarint(nil, uint64(32*literals+length+after))
				block = append(block, front...)
				block = append(block, byte((length-1)<<2|copy2), byte(period), 0)
				block = append(block, bytes.Repeat([]byte{copy4, 70, 0, 0, 0}, after)...)
				check(t, block)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(snappy.Encode(nil, []byte(strings.Repeat(`{"minValues":{"id":1},"maxValues":{"id":2}}`, 50))))
	f.Add(snappy.Encode(nil, make([]byte, 5000)))
	f.Fuzz(func(t *testing.T, src []byte) { check(t, src) })
}

func TestWithoutAssembly(t *testing.T) {
	defer func(was bool) { assembly = was }(assembly)
	assembly = false
	t.Run("text", TestDecodeText)
	t.Run("elements", TestDecodeElements)
}
