package scan_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// These tests read files whose pages are right, and whose page index or footer is wrong about them.

const (
	// falseRows are enough for several batches before the last pages.
	falseRows     = 20_000
	falsePageRows = 1000
)

// A countingFile has one row group with the columns id, copy and list, which all have the position of the row. The
// column slow has a thousandth of it.
type countingFile struct {
	fields []*schema.Field
	data   []byte
}

func newCountingFile(t *testing.T, properties ...parquet.WriterProperty) countingFile {
	fields := []*schema.Field{
		newField(t, "id", "bigint"), newField(t, "copy", "bigint"), newField(t, "list", "array<bigint>"),
		newField(t, "slow", "bigint"),
	}
	b := array.NewRecordBuilder(memory.NewGoAllocator(), arrowSchema(t, fields...))
	for id := range int64(falseRows) {
		for i, v := range []any{id, id, []any{id}, id / 1000} {
			appendValue(b.Field(i), v)
		}
	}
	properties = append(properties, parquet.WithBatchSize(falsePageRows), parquet.WithDataPageSize(1))
	return countingFile{fields, writeByArrow(t, b.NewRecordBatch(), properties...)}
}

// A falseCase is a predicate on a countingFile, in SQL and in Go.
type falseCase struct {
	where   string
	matches func(id int64) bool
}

// check scans and counts the file from near and far, and searches it for hits. Every seventh row is deleted.
func (f countingFile) check(t *testing.T, cases []falseCase) {
	var deleted []int64
	for id := int64(2); id < falseRows; id += 7 {
		deleted = append(deleted, id)
	}
	file := writtenFile{data: f.data, rows: falseRows, deleted: deletionvector.Of(deleted...)}
	store := storeTable(t, f.fields, nil, file)
	for _, c := range cases {
		var want []int64
		for id := range int64(falseRows) {
			if id%7 != 2 && c.matches(id) {
				want = append(want, id)
			}
		}
		if got := hitRows(t, f.fields, file, c.where); !slices.Equal(got, want) {
			t.Errorf("%s: %d hits, want %d", c.where, len(got), len(want))
		}
		for _, table := range []*deltaskip.Table{open(t, store), open(t, &farStore{Store: store})} {
			q := deltaskip.Query{Where: c.where, Allocator: arrowtest.Allocator(t)}
			got := scanCountingRows(t, table, q)
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%s: scanned %d rows, want %d", c.where, len(got), len(want))
			}
			if count, err := table.Count(t.Context(), q); count != int64(len(want)) || err != nil {
				t.Errorf("%s: counted %d rows, want %d; %v", c.where, count, len(want), err)
			}
		}
	}
}

func hitRows(t *testing.T, fields []*schema.Field, f writtenFile, where string) (positions []int64) {
	reads := []*predicate.Predicate{bind(t, parseSchema(t, fields), where)}
	matcher, err := rows.Compile(reads, rows.Options{Allocator: arrowtest.Allocator(t)})
	must(t, err)
	for hit, err := range matcher.All(t.Context(), &rows.File{Data: bytes.NewReader(f.data), Deleted: f.deleted}) {
		must(t, err)
		positions = append(positions, hit.Row)
	}
	return positions
}

// scanCountingRows returns the ids of a query, and checks that the other columns belong to the same rows.
func scanCountingRows(t *testing.T, table *deltaskip.Table, q deltaskip.Query) (ids []int64) {
	for batch, err := range table.Scan(t.Context(), q) {
		must(t, err)
		some := batch.Column(0).(*array.Int64).Int64Values()
		copies := batch.Column(1).(*array.Int64)
		lists := batch.Column(2).(*array.List)
		slow := batch.Column(3).(*array.Int64)
		for i, id := range some {
			start, end := lists.ValueOffsets(i)
			element := lists.ListValues().(*array.Int64).Value(int(start))
			if copies.Value(i) != id || end != start+1 || element != id || slow.Value(i) != id/1000 {
				t.Fatalf("%s: row %d has the values of another row", q.Where, id)
			}
		}
		ids = append(ids, some...)
	}
	return ids
}

// withFirstRow returns the file with an offset index in which a page of a column begins with another row.
func (f countingFile) withFirstRow(t *testing.T, column int, right, wrong int64) countingFile {
	// The first row is the last field of a PageLocation.
	lastField := func(row int64) []byte { return append(binary.AppendVarint([]byte{0x16}, row), 0) }
	at := openFooter(t, f.data).OffsetIndexRange(&chunksOf(t, f.data)[column])
	f.data = slices.Clone(f.data)
	index := f.data[at.Offset:][:at.Bytes]
	if bytes.Count(index, lastField(right)) != 1 || len(lastField(right)) != len(lastField(wrong)) {
		t.Fatalf("can't replace row %d in the index", right)
	}
	copy(index, bytes.Replace(index, lastField(right), lastField(wrong), 1))
	return f
}

// The wrong page is near the end, so a scan has delivered batches when it notices. Invariant 1.
func TestALateWrongPageIndexGivesEachRowOnce(t *testing.T) {
	const border = 18_000
	cases := []falseCase{
		{"id % 3 <> 1", func(id int64) bool { return id%3 != 1 }},
		{"id < 18000", func(id int64) bool { return id < border }},
		{"id < 17000 OR id = 18000", func(id int64) bool { return id < 17_000 || id == border }},
		{"id % 2 = 0 AND (copy < 16000 OR copy >= 18000)", func(id int64) bool {
			return id%2 == 0 && (id < 16_000 || id >= border)
		}},
		{"id >= 2500 AND get(list, 0) % 5 > 0", func(id int64) bool { return id >= 2500 && id%5 > 0 }},
		{"slow % 3 = 0 AND copy <= 18000", func(id int64) bool { return id/1000%3 == 0 && id <= border }},
	}
	right := newCountingFile(t, parquet.WithPageIndexEnabled(true),
		parquet.WithDictionaryDefault(false), parquet.WithDictionaryFor("slow", true))
	for column, field := range right.fields {
		for _, shift := range allcases.Share([]int64{-1, 1}, []int64{-600, -1, 1, 600}) {
			t.Run(fmt.Sprintf("%s%+d", field.Name, shift), func(t *testing.T) {
				right.withFirstRow(t, column, border, border+shift).check(t, cases)
			})
		}
	}
}

// The wrong index of column copy leaves out row 18,000. The cheaper condition on id drops all candidates after that
// row, so no value of copy is needed near it. Invariant 1.
func TestAWrongPageIndexOfALaterConditionHidesNoRow(t *testing.T) {
	const copyColumn = 1
	right := newCountingFile(t, parquet.WithPageIndexEnabled(true), parquet.WithDictionaryDefault(false))
	right.withFirstRow(t, copyColumn, 18_000, 18_001).check(t, []falseCase{
		{"id % 6000 = 0 AND copy >= 18000 AND copy % 9 % 5 = 0", func(id int64) bool { return id == 18_000 }},
		{"id % 6000 = 0 AND (copy >= 18000 OR copy < 13000) AND copy % 3 % 5 = 0", func(id int64) bool {
			return id%6000 == 0
		}},
	})
}

// withFalseDictionaries returns the file with a footer that counts all plain pages as pages with a dictionary.
func (f countingFile) withFalseDictionaries(t *testing.T) countingFile {
	// These are PageEncodingStats of data pages (0), with PLAIN (0) and with RLE_DICTIONARY (8, as a zigzag number).
	plain := []byte{0x15, 0, 0x15, 0, 0x15}
	indexed := []byte{0x15, 0, 0x15, 16, 0x15}
	honest := chunksOf(t, f.data)
	f.data = slices.Clone(f.data)
	end := len(f.data) - 8
	footer := f.data[end-int(binary.LittleEndian.Uint32(f.data[end:])) : end]
	copy(footer, bytes.ReplaceAll(footer, plain, indexed))
	for i, chunk := range chunksOf(t, f.data) {
		if honest[i].AllIndexed() || !chunk.AllIndexed() {
			t.Fatalf("the footer isn't wrong about %s", chunk.Node)
		}
	}
	return f
}

// Each dictionary here has a value that matches. One without any ends its row group before a page is read, so a false
// footer then hides rows, as false statistics do. Invariant 1.
func TestFalseDictionariesOfAFooterGiveTheRightRows(t *testing.T) {
	cases := []falseCase{
		{"slow % 2 = 0", func(id int64) bool { return id/1000%2 == 0 }},
		{"coalesce(slow, 0) % 10 <> 7", func(id int64) bool { return id/1000%10 != 7 }}, // the whole dictionary matches
		{"id % 3 = 0", func(id int64) bool { return id%3 == 0 }},
		{"id % 3 = 0 AND slow % 2 = 1", func(id int64) bool { return id%3 == 0 && id/1000%2 == 1 }},
		{"copy % 2 = slow % 2", func(id int64) bool { return id%2 == id/1000%2 }},
		{"get(list, 0) % 4 = 0", func(id int64) bool { return id%4 == 0 }},
	}
	const threeValues = 24
	newCountingFile(t, parquet.WithDictionaryPageSizeLimit(threeValues)).withFalseDictionaries(t).check(t, cases)
}

// A check that missed these rows would miss a conflict.
func TestHitsDontTrustADictionaryWithoutAMatch(t *testing.T) {
	f := newCountingFile(t, parquet.WithDictionaryPageSizeLimit(24)).withFalseDictionaries(t)
	var want []int64
	for id := range int64(falseRows) {
		if id/1000%10 == 7 {
			want = append(want, id)
		}
	}
	got := hitRows(t, f.fields, writtenFile{data: f.data, rows: falseRows}, "slow % 10 = 7")
	if !slices.Equal(got, want) {
		t.Errorf("%d hits, want %d", len(got), len(want))
	}
}
