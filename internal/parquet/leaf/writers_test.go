package leaf

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

func TestBareBlockUnderHadoopsCodec(t *testing.T) {
	plain := bytes.Repeat([]byte("text "), 100)
	got := make([]byte, len(plain))
	if err := CodecLZ4Hadoop.decompress(got, encoders(t)[CodecLZ4Raw](plain)); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestRowGroupWithoutRows(t *testing.T) {
	for _, dictionary := range []bool{false, true} {
		data := stringsFile(t, nil, parquet.WithDictionaryDefault(dictionary))
		f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{})
		if err != nil {
			t.Fatal(err)
		}
		if entries, err := readOurs(f, 0, 0, 10, arrowtest.Allocator(t)); err != nil || len(entries) > 0 {
			t.Errorf("dictionary=%t: got %v, %v", dictionary, entries, err)
		}
	}
}

func TestFooterThatCountsNoRows(t *testing.T) {
	data := stringsFile(t, make([]parquet.ByteArray, 3))
	count := bytes.Index(data, []byte("\x00\x16\x06\x19\x1c")) + 2 // between the schema and the row groups
	data[count] = 0
	if f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{}); err != nil || f.Rows != 3 {
		t.Errorf("the rows aren't counted: %v", err)
	}
	data[count] = 2
	if _, err := Open(bytes.NewReader(data), int64(len(data)), Limits{}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("another wrong count: %v", err)
	}
}

// Writers put nothing after the levels of a page without values, or the start of their encoding's header.
func TestPagesOfOnlyNulls(t *testing.T) {
	const entries = 3
	read := func(node *Node, encoding Encoding, level byte, values []byte) error {
		f := &File{lim: Limits{}.withDefaults()}
		c := f.Column(Chunk{Node: node, Entries: entries}, Values, arrowtest.Allocator(t))
		defer c.Close()
		body := append([]byte{entries << 1, level}, values...)
		header := &pageHeader{kind: DataPageV2, entries: entries, encoding: encoding, defBytes: 2, body: body}
		if err := c.load(header); err != nil {
			return err
		}
		var e Entries
		defer e.Release()
		return c.Read(&e, Selection{Entries: entries})
	}
	for encoding, node := range map[Encoding]*Node{
		EncodingPlain: {Physical: Int64}, EncodingRLE: {Physical: Boolean}, EncodingRLEDictionary: {Physical: Int64},
		EncodingDeltaBinaryPacked: {Physical: Int32}, EncodingDeltaLengthByteArray: {Physical: ByteArray},
		EncodingDeltaByteArray: {Physical: ByteArray}, EncodingByteStreamSplit: {Physical: Double},
	} {
		node.Def = 1
		for _, values := range [][]byte{nil, {0}, {0x80, 1, 4, 0, 0}} {
			if err := read(node, encoding, 0, values); err != nil {
				t.Errorf("encoding %d, NULLs before %x: %v", encoding, values, err)
			}
			if err := read(node, encoding, 1, values); !errors.Is(err, ErrCorrupt) {
				t.Errorf("encoding %d, values in %x: %v", encoding, values, err)
			}
		}
	}
}

func TestPrefixesThatExpandBeyondThePageLimit(t *testing.T) {
	values := make([]parquet.ByteArray, 500)
	for i := range values {
		values[i] = fmt.Appendf(nil, "%01000d", i)
	}
	data := stringsFile(t, values,
		parquet.WithDictionaryDefault(false), parquet.WithEncoding(parquet.Encodings.DeltaByteArray))
	f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{MaxPageBytes: 16 << 10, RunBytes: 4 << 10})
	if err != nil {
		t.Fatal(err)
	}
	chunks, err := f.Chunks(0, f.Leaves[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, form := range []Form{Values, Views} {
		c := f.Column(chunks[0], form, arrowtest.Allocator(t))
		defer c.Close()
		var e Entries
		defer e.Release()
		for rest := values; len(rest) > 0; rest = values[c.Done():] {
			if err := c.Read(&e, Selection{Entries: len(rest)}); err != nil || e.Len == 0 || e.Len > 10 {
				t.Fatalf("%d entries at once, %v", e.Len, err)
			}
			for i := range e.Len {
				if !bytes.Equal(e.Bytes(i), rest[i]) {
					t.Fatalf("a wrong value before entry %d", c.Done())
				}
			}
			if err := c.Skip(int64(min(13, len(rest)-e.Len))); err != nil {
				t.Fatal(err)
			}
		}
	}
}
