package snappy

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
)

// A randomBlock is built from random elements.
type randomBlock struct {
	rng      *rand.Rand
	elements []byte
	size     int // when decoded
}

func (b *randomBlock) addLiteral(longest int) {
	length := 1 + b.rng.IntN(longest)
	b.elements = append(b.elements, byte(length-1)<<2)
	for range length {
		b.elements = append(b.elements, byte(b.rng.Uint32()))
	}
	b.size += length
}

func (b *randomBlock) addCopy() {
	offset := 1 + b.rng.IntN(min(b.size, 2047))
	length := 1 + b.rng.IntN(12)
	switch b.rng.IntN(40) {
	case 0:
		offset = 1 + (offset-1)%8 // it overlaps its source
	case 1:
		length = 1 + b.rng.IntN(64)
	}
	switch {
	case b.rng.IntN(50) == 0:
		b.elements = binary.LittleEndian.AppendUint32(append(b.elements, byte(length-1)<<2|3), uint32(offset))
	case length >= 4 && length < 12:
		b.elements = append(b.elements, byte(offset>>8)<<5|byte(length-4)<<2|1, byte(offset))
	default:
		b.elements = binary.LittleEndian.AppendUint16(append(b.elements, byte(length-1)<<2|2), uint16(offset))
	}
	b.size += length
}

// The decoder looks for pairs of a short literal and a copy, pauses if it finds few, and resumes later.
func TestDecodePairs(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		b := randomBlock{rng: rng}
		for range 1 + rng.IntN(6) {
			longest := []int{3, 8, 9, 60}[rng.IntN(4)]
			for range 1 + rng.IntN(1<<rng.IntN(12)) {
				b.addLiteral(longest)
				if rng.IntN(50) > 0 {
					b.addCopy()
				}
			}
		}
		src := append(binary.AppendUvarint(nil, uint64(b.size)), b.elements...)
		if err := Decode(make([]byte, b.size), src); err != nil {
			t.Fatal(err)
		}
		check(t, src)
		check(t, src[:rng.IntN(len(src))])
		check(t, append(binary.AppendUvarint(nil, uint64(rng.IntN(b.size))), b.elements...))
		for range 10 {
			damaged := bytes.Clone(src)
			damaged[rng.IntN(len(src))>>rng.IntN(8)] = byte(rng.IntN(2) * rng.IntN(256))
			check(t, damaged)
		}
	}
}
