package leaf

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// appendPrinted appends the values of an array as text, and releases the array.
func appendPrinted(texts []string, a arrow.Array) []string {
	defer a.Release()
	for i := range a.Len() {
		texts = append(texts, a.ValueStr(i))
	}
	return texts
}

// readArray returns the next n entries of a flat leaf, and their levels.
func readArray(c *Column, n int) (arrow.Array, []uint8, error) {
	var e Entries
	defer e.Release()
	if err := c.Read(&e, Selection{Entries: n}); err != nil {
		return nil, nil, err
	}
	return e.Array(0), e.Def, nil
}

// readEncoded returns the slots of the next n entries, with their dictionary if the column delivers codes.
func readEncoded(c *Column, n int, slot uint8) (arrow.Array, error) {
	var e Entries
	defer e.Release()
	if err := c.Read(&e, Selection{Entries: n}); err != nil {
		return nil, err
	}
	return e.Encoded(slot)
}

// printedSlots reads a whole column, and closes it.
func printedSlots(c *Column, slot uint8) (texts []string, err error) {
	defer c.Close()
	for c.Done() < c.chunk.Entries {
		a, err := readEncoded(c, 77, slot)
		if err != nil {
			return nil, err
		}
		texts = appendPrinted(texts, a)
	}
	return texts, nil
}

// printedRows reads some rows of a column, and closes it.
func printedRows(c *Column, rows []int64) (texts []string, err error) {
	defer c.Close()
	var e Entries
	defer e.Release()
	for len(texts) < len(rows) {
		if err := c.Read(&e, Selection{Rows: rows[len(texts):]}); err != nil {
			return nil, err
		}
		texts = appendPrinted(texts, e.Array(0))
	}
	return texts, nil
}

func TestPartialReadsEqualWholeOnes(t *testing.T) {
	ways := writers()
	ways["dictionary overflow"] = []parquet.WriterProperty{
		parquet.WithDictionaryPageSizeLimit(200), parquet.WithDataPageSize(20), parquet.WithBatchSize(7),
	}
	for _, name := range []string{"defaults", "small pages", "version 2 pages", "delta", "dictionary overflow"} {
		t.Run(name, func(t *testing.T) {
			for _, nulls := range []float64{0, 0.3, 1} {
				data := oddFile(t, 400, nulls, ways[name]...)
				f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{RunBytes: 500})
				if err != nil {
					t.Fatal(err)
				}
				for group := range f.RowGroups() {
					chunks, err := f.Chunks(group, f.Leaves...)
					if err != nil {
						t.Fatal(err)
					}
					for _, chunk := range chunks {
						comparePartialReads(t, f, chunk)
					}
				}
			}
		})
	}
}

func comparePartialReads(t *testing.T, f *File, chunk Chunk) {
	mem := arrowtest.Allocator(t)
	n := chunk.Node
	entries, err := readOurs(f, chunk.Group, n.Leaf, 100, mem)
	if err != nil {
		t.Fatal(err)
	}
	all, err := printedSlots(f.Column(chunk, Values, mem), 0)
	if err != nil {
		t.Fatal(err)
	}
	for slot := range n.Def + 1 {
		var want []string
		for i, e := range entries {
			if e.def >= slot {
				want = append(want, all[i])
			}
		}
		got, err := printedSlots(f.Column(chunk, Codes, mem), slot)
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s from level %d on: got %q, %v, want %q", n, slot, got, err, want)
		}
	}
	if !n.FlatLeaf() {
		return
	}

	rng := rand.New(rand.NewPCG(1, uint64(n.Leaf)))
	var rows []int64
	var want []string
	for row := rng.IntN(2); row < len(all); row += 1 + rng.IntN(1<<rng.IntN(6)) {
		rows = append(rows, int64(row))
		want = append(want, all[row])
	}
	if got, err := printedRows(f.Column(chunk, Values, mem), rows); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s in rows %v: got %q, %v, want %q", n, rows, got, err, want)
	}

	levels := f.Column(chunk, Levels, nil)
	defer levels.Close()
	for some := range slices.Chunk(entries, 77) {
		want := make([]uint64, (len(some)+63)/64)
		for i, e := range some {
			want[i/64] |= uint64(oneIf(e.def == n.Def)) << (i % 64)
		}
		var e Entries
		err := levels.Read(&e, Selection{Entries: len(some)})
		if got := e.Defined(0, e.Len, n.Def); err != nil || !slices.Equal(got, want) {
			t.Fatalf("presence of %s: got %x, %v, want %x", n, got, err, want)
		}
	}
}

// onlyColumn opens the first chunk of a file.
func onlyColumn(t *testing.T, form Form, data []byte) *Column {
	t.Helper()
	f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{})
	if err != nil {
		t.Fatal(err)
	}
	chunks, err := f.Chunks(0, f.Leaves[0])
	if err != nil {
		t.Fatal(err)
	}
	c := f.Column(chunks[0], form, arrowtest.Allocator(t))
	t.Cleanup(c.Close)
	return c
}

func TestEncodedArrayEndsWhereTheDictionaryOverflows(t *testing.T) {
	values := make([]parquet.ByteArray, 1000)
	for i := range values {
		values[i] = []byte{'v', byte(i / 10)}
	}
	c := onlyColumn(t, Codes, stringsFile(t, values,
		parquet.WithDictionaryPageSizeLimit(200), parquet.WithDataPageSize(20), parquet.WithBatchSize(50)))
	for _, want := range []arrow.Type{arrow.DICTIONARY, arrow.BINARY} {
		rest := values[c.Done():]
		a, err := readEncoded(c, len(values), 0)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Release()
		if a.DataType().ID() != want || a.Len() == 0 {
			t.Fatalf("got %d values of type %s, want %s", a.Len(), a.DataType(), want)
		}
		for i := range a.Len() {
			if got := binaryAt(a, i); !bytes.Equal(got, rest[i]) {
				t.Fatalf("%s, value %d: got %q, want %q", want, i, got, rest[i])
			}
		}
	}
}

func binaryAt(a arrow.Array, i int) []byte {
	if d, ok := a.(*array.Dictionary); ok {
		return binaryAt(d.Dictionary(), d.GetValueIndex(i))
	}
	return a.(*array.Binary).Value(i)
}

// readPartially reads the codes, some rows and the presence of a leaf that may be damaged.
func readPartially(t testing.TB, f *File, group int, n *Node, mem memory.Allocator) {
	chunks, err := f.Chunks(group, n)
	if err != nil {
		return // readOurs has reported this error
	}
	chunk := chunks[0]
	encoded := f.Column(chunk, Codes, mem)
	defer encoded.Close()
	for range 8 {
		a, err := readEncoded(encoded, 17, min(1, n.Def))
		if err != nil {
			known(t, err)
			break
		}
		a.Release()
	}
	rows := slices.Compact([]int64{0, 1, max(1, chunk.Entries/2), max(1, chunk.Entries-1)})
	for _, form := range []Form{Values, Levels} {
		sparse := f.Column(chunk, form, mem)
		defer sparse.Close()
		var e Entries
		defer e.Release()
		if err := sparse.Read(&e, Selection{Rows: rows}); err != nil {
			known(t, err)
		} else if form == Values {
			e.NarrowArray(0).Release()
		}
	}
}

func TestAnArrayOfStringsHasLittleSpareMemory(t *testing.T) {
	values := slices.Repeat([]parquet.ByteArray{make([]byte, 40)}, 1000)
	for _, pageBytes := range []int64{1 << 10, 1 << 20} {
		c := onlyColumn(t, Values, stringsFile(t, values,
			parquet.WithDictionaryDefault(false), parquet.WithDataPageSize(pageBytes), parquet.WithBatchSize(100)))
		a, _, err := readArray(c, len(values))
		if err != nil {
			t.Fatal(err)
		}
		defer a.Release()
		if data := a.Data().Buffers()[2]; data.Cap() > 2*data.Len() {
			t.Errorf("pages of %d bytes: %d bytes for values of %d", pageBytes, data.Cap(), data.Len())
		}
	}
}

func TestOneLongValueShortensNoReadOfCodes(t *testing.T) {
	const longBytes = 100 << 10
	values := slices.Repeat([]parquet.ByteArray{[]byte("short")}, 1000)
	values[500] = make([]byte, longBytes)
	rows := make([]int64, len(values))
	for i := range rows {
		rows[i] = int64(i)
	}
	var e Entries
	defer e.Release()
	if err := onlyColumn(t, Codes, stringsFile(t, values)).Read(&e, Selection{Rows: rows}); err != nil {
		t.Fatal(err)
	}
	codes := e.Codes()
	if fit := e.Dictionary().Fit(codes, longBytes); len(codes) != len(rows) || fit != 501 {
		t.Errorf("%d codes, of which %d fit", len(codes), fit)
	}
}
