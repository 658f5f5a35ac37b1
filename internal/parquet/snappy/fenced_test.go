//go:build unix && amd64 && !purego

package snappy

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

// A style says which elements a random block prefers. A margin is only used up by several extreme elements in a row.
type style struct {
	lengths  []int // to choose from; nil means all
	literals int   // percent of the elements
	near     int   // percent of the copies whose source is close, and often overlaps
}

var styles = []style{
	{literals: 25, near: 30},
	{lengths: []int{64}, literals: 5},
	{lengths: []int{64}, literals: 95},
	{lengths: []int{1, 64}, literals: 50},
	{lengths: []int{32, 32, 32, 64}, literals: 25, near: 30},
	{lengths: []int{32, 32, 32, 64}, literals: 95},
	{lengths: []int{1, 4, 5, 7, 8}, literals: 50, near: 10},
	{lengths: []int{1}, literals: 25},
}

// styledBlock returns a valid block that decompresses to n bytes, in fragments.
func styledBlock(rng *rand.Rand, n int) []byte {
	const (
		longestLiteral = 60 // whose tag has its length
		nearBytes      = 70
	)
	st := styles[rng.IntN(len(styles))]
	block := binary.AppendUvarint(nil, uint64(n))
	for d := 0; d < n; {
		made := d % FragmentBytes
		length := 1 + rng.IntN(64)
		if st.lengths != nil && rng.IntN(10) > 0 {
			length = st.lengths[rng.IntN(len(st.lengths))]
		}
		length = min(length, n-d, FragmentBytes-made)
		switch {
		case made == 0 || rng.IntN(100) < st.literals:
			length = min(length, longestLiteral)
			block = append(block, byte(length-1)<<2+literal)
			for range length {
				block = append(block, byte(rng.Uint32()))
			}
		case rng.IntN(100) < st.near:
			block = appendCopy(rng, block, length, 1+rng.IntN(min(made, nearBytes)))
		case rng.IntN(4) == 0:
			block = appendCopy(rng, block, length, made) // from the first byte
		default:
			block = appendCopy(rng, block, length, 1+rng.IntN(made))
		}
		d += length
	}
	return block
}

func appendCopy(rng *rand.Rand, block []byte, length, offset int) []byte {
	switch kind := copy1 + rng.IntN(3); {
	case kind == copy1 && offset < 2048 && length >= 4 && length < 12:
		return append(block, byte(offset>>8<<5|(length-4)<<2|copy1), byte(offset))
	case kind == copy4:
		return binary.LittleEndian.AppendUint32(append(block, byte(length-1)<<2|copy4), uint32(offset))
	}
	return binary.LittleEndian.AppendUint16(append(block, byte(length-1)<<2|copy2), uint16(offset))
}

// damagedAtTimes returns a block of n bytes, and where its elements begin. Half of the blocks are damaged after the
// header: they have a flipped bit, lack their end, or have too many elements.
func damagedAtTimes(rng *rand.Rand, n int) (block []byte, header int) {
	const reach = 200
	block = styledBlock(rng, n)
	_, header = binary.Uvarint(block)
	size := len(block) - header
	switch rng.IntN(6) {
	case 0:
		block[header+rng.IntN(size)] ^= 1 << rng.IntN(8)
	case 1:
		block = block[:len(block)-rng.IntN(min(size, reach))]
	case 2:
		longer := styledBlock(rng, n+4*reach)
		_, skip := binary.Uvarint(longer)
		block = append(block[:header], longer[skip:]...)
	}
	return block, header
}

// TestFencedBlocks runs the routine elements, and inTurns for the large blocks.
func TestFencedBlocks(t *testing.T) {
	const large = len(lanes{}) * FragmentBytes
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	srcRoom := fence.New(t, 6*large)
	dstRoom := fence.New(t, 2*large)
	checkBlock := func(side fence.Side, n int) {
		block, header := damagedAtTimes(rng, n)
		want, wantErr := snappy.DecodeStrict(nil, block)
		got := fence.Make[byte](dstRoom, side, n)
		err := Decode(got, fence.Clone(srcRoom, side, block))
		if wantErr == nil && (err != nil || !bytes.Equal(got, want)) || wantErr != nil && err == nil && assembly {
			t.Fatalf("%.2000x: got %.2000x, %v, want %.2000x, %v", block, got, err, want, wantErr)
		}

		part := fence.Make[byte](dstRoom, side, n-rng.IntN(min(n, 400)))
		_, err = DecodePart(part, fence.Clone(srcRoom, side, block[header:]), n)
		if wantErr == nil && (err != nil || !bytes.Equal(part, want[:len(part)])) {
			t.Fatalf("%d bytes of %.2000x: got %.2000x, %v, want %.2000x", len(part), block, part, err, want)
		}
	}
	for side := range fence.Rounds(4000) {
		checkBlock(side, 1+rng.IntN(1000))
	}
	for side := range fence.Rounds(10) {
		checkBlock(side, large+rng.IntN(500))
	}
}

// TestFencedLanes runs inTurns. Within a block, a lane that writes too far damages the next lane. Here, each lane has
// fences of its own.
func TestFencedLanes(t *testing.T) {
	if !assembly {
		t.Skip("the processor lacks the instructions")
	}
	const longest = 900
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	var srcRooms, dstRooms [len(lanes{})]fence.Room
	for i := range srcRooms {
		srcRooms[i] = fence.New(t, 10*longest)
		dstRooms[i] = fence.New(t, longest)
	}
	for side := range fence.Rounds(1000) {
		var all lanes
		var want [len(all)][]byte
		wantValid := true
		shortest := rng.IntN(len(all)) // this lane usually reaches its margin first
		for i := range all {
			var block []byte
			n := longest
			if i == shortest {
				n = 1 + rng.IntN(longest)
				block, _ = damagedAtTimes(rng, n)
			} else {
				block = styledBlock(rng, n)
			}
			var err error
			want[i], err = snappy.DecodeStrict(nil, block)
			wantValid = wantValid && err == nil
			_, header := binary.Uvarint(block)
			all[i].src = fence.Clone(srcRooms[i], side, block[header:])
			all[i].dst = fence.Make[byte](dstRooms[i], side, n)
		}
		if valid := all.decode(); valid != wantValid {
			t.Fatalf("%x is valid: got %t, want %t", all[shortest].src, valid, wantValid)
		}
		for i, l := range all {
			if wantValid && !bytes.Equal(l.dst, want[i]) {
				t.Fatalf("lane %d, %x: got %x, want %x", i, l.src, l.dst, want[i])
			}
		}
	}
}

// The longest elements reach furthest past a check of the margins. src and dst end at every distance from them.
func TestFencedMargins(t *testing.T) {
	if !assembly {
		t.Skip("the processor lacks the instructions")
	}
	const (
		farthest = 700 // the greatest length of a fenced src or dst
		plenty   = 2 * farthest
	)
	text := statistics(rand.New(rand.NewPCG(1, 2)), 60)
	longestLiteral := append([]byte{59<<2 + literal}, text...)
	usualLiteral := append([]byte{31<<2 + literal}, text[:32]...)
	longestCopy := []byte{63<<2 | copy2, 100, 0}
	noPairs := bytes.Repeat([]byte{copy2, 1, 0}, 10) // after these, four elements share a check
	srcRoom := fence.New(t, farthest)
	dstRoom := fence.New(t, farthest)
	for _, repeated := range [][]byte{
		longestLiteral,
		longestCopy,
		slices.Concat(usualLiteral, usualLiteral, usualLiteral, longestLiteral),
	} {
		src := slices.Concat(longestLiteral, longestLiteral, noPairs, bytes.Repeat(repeated, plenty))
		want := lane{dst: make([]byte, plenty), src: src}
		for want.step() { // in Go, until dst is full
		}
		for n := range farthest {
			for _, short := range []lane{
				{dst: make([]byte, plenty), src: fence.Clone(srcRoom, fence.End, src[:n])},
				{dst: fence.Make[byte](dstRoom, fence.End, n), src: src},
			} {
				checkShortLane(t, short, src, want.dst)
			}
		}
	}
}

// checkShortLane decodes a lane that ends early: alone, and in each place among longer lanes, which decode src. Its
// output must be the start of want.
func checkShortLane(t *testing.T, short lane, src, want []byte) {
	checkOutput := func(l lane) {
		if got := l.dst[:min(l.d, len(l.dst))]; !bytes.HasPrefix(want, got) {
			t.Fatalf("%.600x to %d bytes: got %q, want the start of %q", l.src, len(l.dst), got, want)
		}
		clear(l.dst)
	}
	alone := short
	alone.finish()
	checkOutput(alone)
	for at := range len(lanes{}) {
		var all lanes
		for i := range all {
			all[i] = lane{dst: make([]byte, len(want)), src: src}
		}
		all[at] = short
		if !all.takeTurns() {
			t.Fatalf("%.600x to %d bytes is invalid as lane %d", short.src, len(short.dst), at)
		}
		checkOutput(all[at])
	}
}
