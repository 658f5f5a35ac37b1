package scan_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// These tests bound the bytes that scans decompress and decode. Statistics skip no row of their file.

const (
	costRows      = 20_000
	costPageRows  = 500
	costTextBytes = 100
)

// A costTable has one file with one row group. Its columns are:
//
//	a      each number below costRows once, shuffled
//	s      random text that begins with ab, without a dictionary
//	color  red or blue, with a dictionary
//	st     a struct whose field x equals a
//	list   a list of a
type costTable struct {
	*deltaskip.Table
	fields []*schema.Field
	data   []byte
	stored map[string]int64 // the bytes of each column in the file
}

func eachCostTable(t *testing.T, test func(*testing.T, *costTable)) {
	for _, pageIndex := range []bool{true, false} {
		t.Run(fmt.Sprintf("index=%t", pageIndex), func(t *testing.T) { test(t, newCostTable(t, pageIndex)) })
	}
}

func newCostTable(t *testing.T, pageIndex bool) *costTable {
	c := &costTable{fields: []*schema.Field{
		newField(t, "a", "bigint"), newField(t, "s", "string"), newField(t, "color", "string"),
		newField(t, "st", "struct<x:bigint>"), newField(t, "list", "array<bigint>"),
	}}
	random := rand.New(rand.NewPCG(1, 2))
	b := array.NewRecordBuilder(memory.NewGoAllocator(), arrowSchema(t, c.fields...))
	for _, number := range random.Perm(costRows) {
		a := int64(number)
		text := fmt.Sprintf("ab%0*x", costTextBytes-2, random.Uint64())
		for i, v := range []any{a, text, pick(random, "red", "blue"), []any{a}, []any{a}} {
			appendValue(b.Field(i), v)
		}
	}
	c.data = writeByArrow(t, b.NewRecordBatch(),
		parquet.WithDictionaryDefault(false), parquet.WithDictionaryFor("color", true),
		parquet.WithBatchSize(costPageRows), parquet.WithDataPageSize(1), parquet.WithPageIndexEnabled(pageIndex))
	c.Table = open(t, storeTable(t, c.fields, nil, writtenFile{data: c.data, rows: costRows}))
	c.stored = map[string]int64{}
	for i, chunk := range chunksOf(t, c.data) {
		c.stored[c.fields[i].Name] = chunk.Bytes
	}
	return c
}

func openFooter(t *testing.T, data []byte) *leaf.File {
	t.Helper()
	f, err := leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{})
	must(t, err)
	return f
}

// chunksOf returns the chunks of the first row group.
func chunksOf(t *testing.T, data []byte) []leaf.Chunk {
	t.Helper()
	f := openFooter(t, data)
	chunks, err := f.Chunks(0, f.Leaves...)
	must(t, err)
	return chunks
}

// pageBytes returns a little more than the size of a page of a column.
func (c *costTable) pageBytes(column string) int64 {
	const slack = 100
	return c.stored[column]*costPageRows/costRows + slack
}

// decompressed returns Stats.Bytes of a query, which must have the given number of rows.
func (c *costTable) decompressed(t *testing.T, q deltaskip.Query, wantRows int64) int64 {
	t.Helper()
	r, err := c.Reader(t.Context(), q)
	must(t, err)
	defer r.Release()
	var got int64
	for r.Next() {
		got += r.RecordBatch().NumRows()
	}
	must(t, r.Err())
	if got != wantRows {
		t.Fatalf("%s: %d rows, want %d", q.Where, got, wantRows)
	}
	return r.Stats().Bytes
}

func TestAColumnOfFilterAndResultIsDecompressedOnce(t *testing.T) {
	eachCostTable(t, func(t *testing.T, c *costTable) {
		for _, tt := range []struct {
			where   string
			columns []string // all that are in where
			rows    int64
		}{
			{"a % 2 = 0", []string{"a"}, costRows / 2},
			{"a % 2 = 0 AND s LIKE '%ab%'", []string{"a", "s"}, costRows / 2},
			{"a % 2 = 0 AND a % 4 < length(color) * 0 + 1", []string{"a", "color"}, costRows / 4},
			{"length(color) > 2", []string{"color"}, costRows},
			{"st.x % 2 = 0", []string{"st"}, costRows / 2},
			{"get(list, 0) % 2 = 0", []string{"list"}, costRows / 2},
		} {
			var want int64
			for _, column := range tt.columns {
				want += c.stored[column]
			}
			if got := c.decompressed(t, deltaskip.Query{Where: tt.where, Columns: tt.columns}, tt.rows); got != want {
				t.Errorf("%s: %d bytes, but the columns have %d", tt.where, got, want)
			}
		}
	})
}

func TestPagesWithoutARemainingRowAreNotDecompressed(t *testing.T) {
	eachCostTable(t, func(t *testing.T, c *costTable) {
		onePage := c.stored["a"] + c.pageBytes("s")
		for _, tt := range []struct {
			where   string
			columns []string
			rows    int64
			most    int64
		}{
			{"a % 1000000 = 7 AND s LIKE '%ab%'", []string{"a"}, 1, onePage},
			{"s LIKE '%ab%' AND a % 1000000 = 7", []string{"a"}, 1, onePage},
			{"s LIKE '%ab%' AND a % 1000000 = 7", []string{"a", "s"}, 1, onePage},
			{"a % 1000000 = 7", []string{"s"}, 1, onePage},
			{"a % 1000000 = 7", []string{"st"}, 1, c.stored["a"] + c.pageBytes("st")},
			{"a % 10000 = 7", []string{"s"}, 2, onePage + c.pageBytes("s")},
			{"s LIKE '%ab%' AND a % 2 + a % 4 = 1", []string{"s", "list"}, 0, c.stored["a"]},
		} {
			got := c.decompressed(t, deltaskip.Query{Where: tt.where, Columns: tt.columns}, tt.rows)
			if got < c.stored["a"] || got > tt.most {
				t.Errorf("%v where %s: %d bytes, want %d to %d", tt.columns, tt.where, got, c.stored["a"], tt.most)
			}
		}
	})
}

// Only a page index says where the rows of a list begin.
func TestPagesOfListsWithoutARemainingRowAreNotDecompressed(t *testing.T) {
	c := newCostTable(t, true)
	got := c.decompressed(t, deltaskip.Query{Where: "a % 1000000 = 7", Columns: []string{"list"}}, 1)
	if most := c.stored["a"] + 2*c.pageBytes("list"); got > most { // the next page may show where the row ends
		t.Errorf("%d bytes, want at most %d", got, most)
	}
}

func TestADictionaryDecidesARowGroup(t *testing.T) {
	const dictionaryBytes = 50
	eachCostTable(t, func(t *testing.T, c *costTable) {
		for _, tt := range []struct {
			where string
			rows  int64
			most  int64
		}{
			{"color LIKE '%ee%'", 0, dictionaryBytes},
			{"color LIKE '%ee%' AND s LIKE '%ab%'", 0, dictionaryBytes},
			{"s LIKE '%ab%' AND color LIKE '%ee%'", 0, dictionaryBytes},
			{"coalesce(color, 'e') LIKE '%e%'", costRows, c.stored["color"] + c.stored["a"]},
		} {
			got := c.decompressed(t, deltaskip.Query{Where: tt.where, Columns: []string{"a"}}, tt.rows)
			if got == 0 || got > tt.most {
				t.Errorf("%s: %d bytes, want 1 to %d", tt.where, got, tt.most)
			}
		}
	})
}

// A totalAllocator adds up all sizes that it is asked for.
type totalAllocator struct{ bytes atomic.Int64 }

func (a *totalAllocator) Allocate(size int) []byte {
	a.bytes.Add(int64(size))
	return memory.DefaultAllocator.Allocate(size)
}

func (a *totalAllocator) Reallocate(size int, b []byte) []byte {
	a.bytes.Add(int64(size))
	return memory.DefaultAllocator.Reallocate(size, b)
}

func (a *totalAllocator) Free([]byte) {}

// checkTextBytes checks that the memory for column s is proportional to the rows that are left. allocated returns all
// bytes that a read with a condition on column a allocates, with or without column s.
func checkTextBytes(t *testing.T, allocated func(condition string, rows int64, withText bool) int64) {
	const (
		copies     = 3        // a buffer may grow, and a batch may be joined
		fixedBytes = 32 << 10 // for the bounds of the pages; all texts have 2 MB
	)
	for _, every := range []int64{5, 50, 200} {
		left := costRows / every
		condition := fmt.Sprintf("a %% %d = 0", every)
		got := allocated(condition, left, true) - allocated(condition, left, false)
		if most := copies*left*costTextBytes + fixedBytes; got <= 0 || got > most {
			t.Errorf("%d bytes for %d texts, want at most %d", got, left, most)
		}
	}
}

func TestAResultIsDecodedOnlyForTheMatches(t *testing.T) {
	eachCostTable(t, func(t *testing.T, c *costTable) {
		checkTextBytes(t, func(condition string, rows int64, withText bool) int64 {
			var mem totalAllocator
			q := deltaskip.Query{Where: condition, Columns: []string{"a"}, Allocator: &mem}
			if withText {
				q.Columns = append(q.Columns, "s")
			}
			c.decompressed(t, q, rows)
			return mem.bytes.Load()
		})
	})
}

// A scan reuses the buffers of its conditions, which would hide their size from the allocator. A matcher doesn't.
func TestALaterConditionIsDecodedOnlyForTheRowsThatAreLeft(t *testing.T) {
	eachCostTable(t, func(t *testing.T, c *costTable) {
		checkTextBytes(t, func(condition string, wantHits int64, withText bool) int64 {
			if withText {
				condition = "s LIKE '%ab%' AND " + condition
			}
			var mem totalAllocator
			reads := []*predicate.Predicate{bind(t, parseSchema(t, c.fields), condition)}
			matcher, err := rows.Compile(reads, rows.Options{Allocator: &mem})
			must(t, err)
			var hits int64
			for _, err := range matcher.All(t.Context(), &rows.File{Data: bytes.NewReader(c.data)}) {
				must(t, err)
				hits++
			}
			if hits != wantHits {
				t.Fatalf("%s: %d hits, want %d", condition, hits, wantHits)
			}
			return mem.bytes.Load()
		})
	})
}

// A match that referred to the values of its window would keep them alive until its batch is full.
func TestCollectedMatchesHoldOnlyTheirOwnValues(t *testing.T) {
	const windows = 40
	fields := []*schema.Field{newField(t, "a", "bigint")}
	b := array.NewRecordBuilder(memory.NewGoAllocator(), arrowSchema(t, fields...))
	for a := range int64(windows * datacolumn.BatchRows) {
		appendValue(b.Field(0), a)
	}
	data := writeByArrow(t, b.NewRecordBatch(), parquet.WithDictionaryDefault(false))
	file := writtenFile{data: data, rows: windows * datacolumn.BatchRows}
	c := &costTable{Table: open(t, storeTable(t, fields, nil, file))}
	var mem totalAllocator
	c.decompressed(t, deltaskip.Query{Where: "a % ? = 7", Args: []any{datacolumn.BatchRows}, Allocator: &mem}, windows)
	const windowBytes = 8 * datacolumn.BatchRows
	if got := mem.bytes.Load(); got > 4*windowBytes {
		t.Errorf("%d bytes were allocated for windows of %d", got, windowBytes)
	}
}
