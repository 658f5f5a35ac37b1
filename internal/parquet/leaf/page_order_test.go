package leaf

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
)

// These are whole pages without entries. Each header has the kind, two sizes of 0, and the struct of its kind.
const (
	emptyDataPage   = "\x15\x00\x15\x00\x15\x00" + "\x2c\x15\x00\x15\x00\x15\x06\x15\x06\x00\x00"
	emptyDictionary = "\x15\x04\x15\x00\x15\x00" + "\x4c\x15\x00\x15\x00\x00\x00"
)

// withSecondPage returns a chunk without an index, in which a given page lies between those of "a" and "b".
func withSecondPage(t *testing.T, page string) (*File, Chunk) {
	data := stringsFile(t, []parquet.ByteArray{[]byte("a"), []byte("b")},
		parquet.WithDictionaryDefault(false), parquet.WithBatchSize(1), parquet.WithDataPageSize(1))
	f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{})
	if err != nil {
		t.Fatal(err)
	}
	chunks, err := f.Chunks(0, f.Leaves...)
	if err != nil {
		t.Fatal(err)
	}
	c := chunks[0]
	if err := f.LocateByHeaders(&c, math.MaxInt64); err != nil || c.Pages() != 2 {
		t.Fatalf("%d pages: %v", c.Pages(), err)
	}
	data = slices.Insert(data, int(c.OffsetAfter(0)), []byte(page)...)
	c.Forget()
	c.Bytes += int64(len(page))
	return f.Through(bytes.NewReader(data)), c
}

// An empty page has no location, so its reader must not compare it with the location of the next page.
func TestEmptyPageIsNoDamage(t *testing.T) {
	f, c := withSecondPage(t, emptyDataPage)
	if err := f.LocateByHeaders(&c, math.MaxInt64); err != nil || c.Pages() != 2 {
		t.Fatalf("%d pages: %v", c.Pages(), err)
	}
	column := f.Column(c, Views, memory.DefaultAllocator)
	defer column.Close()
	var e Entries
	defer e.Release()
	for _, want := range []string{"a", "b"} {
		if err := column.Read(&e, Selection{Entries: 1}); err != nil {
			t.Fatal(err)
		}
		if got := string(e.Bytes(0)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A reader that jumps to a page looks for the dictionary only at the start of the chunk.
func TestLateDictionaryIsDamage(t *testing.T) {
	f, c := withSecondPage(t, emptyDictionary)
	err := f.LocateByHeaders(&c, math.MaxInt64)
	if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "a dictionary after other pages") {
		t.Errorf("got %v", err)
	}
	if row, _ := c.Unlocated(); row != 1 {
		t.Errorf("%d rows are located, want the one before the dictionary", row)
	}
}
