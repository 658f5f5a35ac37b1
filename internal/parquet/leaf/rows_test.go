package leaf

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// A rowEntry is an entry with its row.
type rowEntry struct {
	entry
	row int64
}

// lendRows returns the entries of some rows, which are at least one.
func lendRows(f *File, chunk Chunk, rows []int64, mem memory.Allocator) (got []rowEntry, err error) {
	c := f.Column(chunk, Views, mem)
	defer c.Close()
	var e Entries
	defer e.Release()
	for {
		if err := c.Read(&e, Selection{Rows: rows}); err != nil || e.Len == 0 {
			return got, err
		}
		entries, err := appendEntries(nil, &e)
		if err != nil {
			return nil, err
		}
		for i, x := range entries {
			got = append(got, rowEntry{x, e.Rows[i]})
		}
	}
}

// readSomeRows reads scattered rows of a leaf that may be damaged.
func readSomeRows(t testing.TB, f *File, group int, n *Node, mem memory.Allocator) {
	chunks, err := f.Chunks(group, n)
	if err == nil {
		_, err = lendRows(f, chunks[0], []int64{0, 2, 3, 9, 70}, mem)
	}
	if err != nil {
		known(t, err)
	}
}

// entriesOfRows is like lendRows, but reads all entries.
func entriesOfRows(t *testing.T, f *File, chunk Chunk, rows []int64) (want []rowEntry) {
	t.Helper()
	all, err := readOurs(f, chunk.Group, chunk.Node.Leaf, 100, memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	row := int64(-1)
	for _, x := range all {
		if x.rep == 0 {
			row++
		}
		if _, wanted := slices.BinarySearch(rows, row); wanted {
			want = append(want, rowEntry{x, row})
		}
	}
	return want
}

func firstChunks(t *testing.T, data []byte) (*File, []Chunk) {
	t.Helper()
	f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{})
	if err != nil {
		t.Fatal(err)
	}
	chunks, err := f.Chunks(0, f.Leaves...)
	if err != nil {
		t.Fatal(err)
	}
	return f, chunks
}

func TestViewsOfRowsHaveTheWantedEntries(t *testing.T) {
	for name, props := range writers() {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			mem := arrowtest.Allocator(t)
			f, chunks := firstChunks(t, oddFile(t, 600, 0.3, props...))
			for _, chunk := range chunks {
				chunk.ShareRowCounts()
				for _, gap := range []int64{1, 3, 100} {
					var rows []int64
					for row := rng.Int64N(f.GroupRows(0)); row < f.GroupRows(0); row += 1 + rng.Int64N(gap) {
						rows = append(rows, row)
					}
					got, err := lendRows(f, chunk, rows, mem)
					if want := entriesOfRows(t, f, chunk, rows); err != nil || !slices.Equal(got, want) {
						t.Errorf("%s, gap %d: %d entries, want %d: %v", chunk.Node, gap, len(got), len(want), err)
					}
				}
			}
		})
	}
}

// The adds of a checkpoint are such rows for most of their leaves.
func TestRowsWithAllValuesAreLentWithoutLists(t *testing.T) {
	for name, props := range writers() {
		t.Run(name, func(t *testing.T) {
			f, chunks := firstChunks(t, oddFile(t, 600, 0.3, props...))
			checked := 0
			for _, chunk := range chunks {
				if chunk.Node.Rep == 0 && chunk.Node.Def > 0 {
					checkRowsWithAllValues(t, f, chunk)
					checked++
				}
			}
			if checked == 0 {
				t.Error("the file has no flat leaf with NULLs")
			}
		})
	}
}

// checkRowsWithAllValues reads the rows of a flat leaf that have a value, and some that have none.
func checkRowsWithAllValues(t *testing.T, f *File, chunk Chunk) {
	t.Helper()
	mem := arrowtest.Allocator(t)
	all, err := readOurs(f, chunk.Group, chunk.Node.Leaf, 100, mem)
	if err != nil {
		t.Fatal(err)
	}
	var rows []int64
	for row, x := range all {
		if x.def == chunk.Node.Def || row%3 == 0 {
			rows = append(rows, int64(row))
		}
	}
	got, err := lendRows(f, chunk, rows, mem)
	if want := entriesOfRows(t, f, chunk, rows); err != nil || !slices.Equal(got, want) {
		t.Errorf("%s: %d entries, want %d: %v", chunk.Node, len(got), len(want), err)
	}

	c := f.Column(chunk, Views, mem)
	defer c.Close()
	c.places = nil // an earlier column may have left its buffer
	var e Entries
	defer e.Release()
	if err := c.Read(&e, Selection{Rows: rows}); err != nil {
		t.Fatal(err)
	}
	if len(c.places) > 0 || &e.Rows[0] != &rows[0] {
		t.Errorf("%s: the rows were copied, or %d places were listed", chunk.Node, len(c.places))
	}
}

// The middle of the chunk is destroyed after the first reader, so a second one fails if it passes these pages again.
func TestRowsWithoutAnIndexAreCountedOnce(t *testing.T) {
	data := oddFile(t, 4*landmarkEntries, 0.3, parquet.WithDataPageSize(200), parquet.WithBatchSize(100))
	f, chunks := firstChunks(t, data)
	chunk := chunks[slices.IndexFunc(chunks, func(c Chunk) bool { return c.Node.Rep > 0 })]
	chunk.ShareRowCounts()
	rows := []int64{f.GroupRows(0) - 20, f.GroupRows(0) - 1}
	want := entriesOfRows(t, f, chunk, rows)
	for reader := range 2 {
		got, err := lendRows(f, chunk, rows, memory.DefaultAllocator)
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("reader %d: got %v, want %v: %v", reader, got, want, err)
		}
		pages := data[chunk.Offset+chunk.dictionary : chunk.Offset+chunk.Bytes]
		clear(pages[len(pages)/4 : len(pages)/2])
	}
}

// Otherwise the caller would take the value of row 6 for that of row 5.
func TestARowThatHasBeenPassedIsRefused(t *testing.T) {
	f, chunks := firstChunks(t, writeIndexed(t, slices.Repeat([]*int64{new(int64(1))}, 10)))
	c := f.Column(chunks[0], Values, arrowtest.Allocator(t))
	defer c.Close()
	var e Entries
	defer e.Release()
	if err := c.Read(&e, Selection{Rows: []int64{5}}); err != nil {
		t.Fatal(err)
	}
	if err := c.Read(&e, Selection{Rows: []int64{5, 6}}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %d entries and %v, want %v", e.Len, err, ErrCorrupt)
	}
}
