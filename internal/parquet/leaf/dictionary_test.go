package leaf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// compressedPage returns a page of one entry, with its header.
func compressedPage(kind PageKind, encoding Encoding, body []byte) (page []byte) {
	nextField := func(n int) { page = binary.AppendVarint(append(page, 0x15), int64(n)) }
	compressed := snappy.Encode(nil, body)
	nextField(int(kind))
	nextField(len(body))
	nextField(len(compressed))
	page = append(page, map[PageKind]byte{DataPage: 0x2c, DictionaryPage: 0x4c}[kind]) // begins field 5 or 7
	nextField(1)
	nextField(int(encoding))
	return slices.Concat(page, []byte{0, 0}, compressed)
}

// The format lets a writer return to the dictionary after a plain page, which has taken the dictionary's buffer.
func TestPagesReturnToTheDictionary(t *testing.T) {
	const valueBytes = 4 << 10
	value := func(letter rune) string { return strings.Repeat(string(letter), valueBytes) }
	for _, node := range []*Node{{Physical: ByteArray}, {Physical: FixedLenByteArray, Width: valueBytes}} {
		plain := func(letter rune) (body []byte) {
			if node.Physical == ByteArray {
				body = binary.LittleEndian.AppendUint32(nil, valueBytes)
			}
			return append(body, value(letter)...)
		}
		pages := map[rune][]byte{
			'd': compressedPage(DataPage, EncodingRLEDictionary, []byte{1, 1 << 1, 0}),
			'p': compressedPage(DataPage, EncodingPlain, plain('p')),
		}
		for _, order := range []string{"ddpp", "dpdpdp", "pdp"} {
			data := compressedPage(DictionaryPage, EncodingPlain, plain('d'))
			for _, letter := range order {
				data = append(data, pages[letter]...)
			}
			f := &File{r: bytes.NewReader(data), lim: Limits{}.withDefaults()}
			chunk := Chunk{Node: node, Entries: int64(len(order)), Bytes: int64(len(data)), codec: CodecSnappy}
			c := f.Column(chunk, Views, arrowtest.Allocator(t))
			var e Entries
			for i, letter := range order {
				if err := c.Read(&e, Selection{Entries: 1}); err != nil || string(e.Bytes(0)) != value(letter) {
					t.Errorf("type %d, pages %s: entry %d is wrong: %v", node.Physical, order, i, err)
				}
			}
			e.Release()
			c.Close()
		}
	}
}

// The buffer of a dictionary is padded, so an index just behind it would give a value that nobody has written.
func TestAnIndexBehindTheDictionaryIsRefused(t *testing.T) {
	const bitWidth, runOfOne, packedEight, index = 1, 1 << 1, 1<<1 | 1, 1
	for _, header := range []byte{runOfOne, packedEight} {
		data := slices.Concat(
			compressedPage(DictionaryPage, EncodingPlain, binary.LittleEndian.AppendUint64(nil, 7)),
			compressedPage(DataPage, EncodingRLEDictionary, []byte{bitWidth, header, index}))
		f := &File{r: bytes.NewReader(data), lim: Limits{}.withDefaults()}
		chunk := Chunk{Node: &Node{Physical: Int64}, Entries: 1, Bytes: int64(len(data)), codec: CodecSnappy}
		for _, form := range []Form{Values, Views, Codes} {
			c := f.Column(chunk, form, arrowtest.Allocator(t))
			var e Entries
			if err := c.Read(&e, Selection{Entries: 1}); !errors.Is(err, ErrCorrupt) {
				t.Errorf("header %d, form %d: got %v, want %v", header, form, err, ErrCorrupt)
			}
			e.Release()
			c.Close()
		}
	}
}
