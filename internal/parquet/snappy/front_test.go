package snappy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy"
)

func TestDecodeFrontOfFragments(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	var text []byte
	for len(text) < 12*fragmentBytes {
		text = fmt.Appendf(text, `{"id":%d,"name":"%x"}`, rnd.IntN(1e6), rnd.Uint32())
	}
	block := binary.AppendUvarint(nil, uint64(len(text)))
	for fragment := range slices.Chunk(text, fragmentBytes) {
		encoded := snappy.Encode(nil, fragment)
		_, header := binary.Uvarint(encoded)
		block = append(block, encoded[header:]...)
	}
	for range 40 {
		size := rnd.IntN(len(text))
		got := make([]byte, len(text))
		if err := DecodeFront(got, block, size); err != nil || !bytes.Equal(got[:size], text[:size]) {
			t.Fatalf("the first %d bytes differ: %v", size, err)
		}
	}
	if err := DecodeFront(make([]byte, len(text)), block[:len(block)/2], len(text)-1); err == nil {
		t.Error("a truncated block has no error")
	}
}

func FuzzDecodeFront(f *testing.F) {
	f.Add(snappy.Encode(nil, bytes.Repeat([]byte("a page of text, "), 50)), uint16(333))
	f.Fuzz(func(t *testing.T, block []byte, wanted uint16) {
		length, err := snappy.DecodedLen(block)
		if err != nil || length > 1<<20 {
			return
		}
		size := min(int(wanted), length)
		front := make([]byte, length)
		whole := make([]byte, length)
		err = DecodeFront(front, block, size)
		if Decode(whole, block) == nil && (err != nil || !bytes.Equal(front[:size], whole[:size])) {
			t.Errorf("the first %d bytes differ: %v", size, err)
		}
	})
}
