package scan_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/scan"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
)

func TestStatsTellWhatEachLevelSkipped(t *testing.T) {
	table := open(t, sharedTable(t))
	found, r, err := ids(t, table, deltaskip.Where("id BETWEEN ? AND ?", 17_150, 17_249))
	must(t, err)
	want := scan.Stats{
		Files: scan.Tally{Kept: 1, Skipped: 2}, RowGroups: scan.Tally{Kept: 1, Skipped: 2},
		Pages: scan.Tally{Kept: 2, Skipped: 48}, Rows: scan.Tally{Kept: 100, Skipped: 4900},
	}
	want.Bytes = r.Stats().Bytes
	if want.Bytes < 1000 || want.Bytes > 40_000 {
		t.Errorf("%d bytes for two pages of each column", want.Bytes)
	}
	if len(found) != 100 || r.Stats() != want || r.Version() != 1 {
		t.Errorf("%d rows of version %d; %v", len(found), r.Version(), r.Stats())
	}
}

func TestScanSeesTheCommitsOfOthers(t *testing.T) {
	store := makeTable(t, makeRows(10))
	reader, writer := open(t, &farStore{Store: store}), open(t, store)
	for left := int64(10); left > 7; left-- {
		found, _, err := ids(t, reader, deltaskip.Query{})
		must(t, err)
		_, err = writer.Delete(t.Context(), "id = "+string(rune('0'+left-1)))
		must(t, err)
		if n, err := reader.Count(t.Context(), deltaskip.Query{}); int64(len(found)) != left || n != left-1 {
			t.Errorf("%d rows before a delete, and %d after it (%v); want %d before", len(found), n, err, left)
		}
	}
	// Each version is at least a millisecond after the one before, so the times of fast commits run ahead of the clock.
	time.Sleep(time.Duration(writer.Head().Version+1) * time.Millisecond)
	if n, err := reader.Count(t.Context(), deltaskip.Query{Time: time.Now()}); n != 7 {
		t.Errorf("%d rows now: %v", n, err)
	}
}

// Invariant 2.
func TestOrderedKeepsTheOrderOfEachFile(t *testing.T) {
	table := open(t, &farStore{Store: makeTable(t, makeRows(fileRows))})
	found, _, err := ids(t, table, deltaskip.Query{Where: "id % 3 = 0", Ordered: true, Workers: 4})
	if len(found) != fileRows/3 || !slices.IsSorted(found) {
		t.Errorf("%d rows, sorted: %t; %v", len(found), slices.IsSorted(found), err)
	}
}

// Invariant 1.
func TestQueriesThatCanNotBeAnsweredAreErrors(t *testing.T) {
	table := open(t, makeTable(t, makeRows(100)))
	for want, q := range map[string]deltaskip.Query{
		"DIVIDE_BY_ZERO":         {Where: "1 / (id - 50) > 0"},
		"can't evaluate rand()":  {Where: "rand() < 0.5"},
		"ambiguous double quote": {Where: `"s" = 'k001'`},
		"number of values is 0":  {Where: "id = ?"},
		"number of values is 1":  {Args: []any{1}},
		"nois":                   {Columns: []string{"nois"}},
		"negative Limit":         {Limit: -1},
		"version 9":              {Version: new(int64(9))},
		"the keys":               {Keys: keyBatch(t, `[{"l": [1]}]`, testSchema.Field(7))},
	} {
		_, _, scanErr := ids(t, table, q)
		_, countErr := table.Count(t.Context(), q)
		for _, err := range []error{scanErr, countErr} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}

func TestKeysOfSeveralColumnsAreComparedAsAWhole(t *testing.T) {
	table := open(t, makeTable(t, makeRows(2*fileRows)))
	keys := keyBatch(t, `[{"ID": 5, "p": 0}, {"ID": 6, "p": 1}, {"ID": 12001, "p": 1}, {"ID": 7}, {"ID": 5, "p": 0}]`,
		arrow.Field{Name: "ID", Type: arrow.PrimitiveTypes.Int16},
		arrow.Field{Name: "p", Type: arrow.PrimitiveTypes.Int64, Nullable: true})
	found, _, err := ids(t, table, deltaskip.Query{Keys: keys})
	if slices.Sort(found); !slices.Equal(found, []int64{5, 12_001}) {
		t.Errorf("got %v, %v", found, err)
	}
}

// Invariant 3.
func TestRoundTripsToADistantStore(t *testing.T) {
	store := sharedTable(t)
	keys := keyBatch(t, `[{"id": 20}, {"id": 30000}]`, testSchema.Field(0))
	for name, tt := range map[string]struct {
		q     deltaskip.Query
		trips []time.Duration // of the first scans
	}{
		"all rows":                  {deltaskip.Query{}, []time.Duration{2, 1}},
		"a limit":                   {deltaskip.Query{Limit: 5}, []time.Duration{2, 1}},
		"a range":                   {deltaskip.Where("id BETWEEN 100 AND 13000"), []time.Duration{2, 1}},
		"a filter without a bound":  {deltaskip.Where("id % 9000 = 1"), []time.Duration{2, 1}},
		"keys":                      {deltaskip.Query{Keys: keys}, []time.Duration{4, 4, 1}}, // the second one indexes
		"a predicate without files": {deltaskip.Where("id < 0"), []time.Duration{0, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			far := &farStore{Store: store, trip: time.Second}
			table := open(t, far)
			for _, want := range tt.trips {
				start := time.Now()
				_, _, err := ids(t, table, tt.q)
				if got := time.Since(start) / far.trip; got > want || err != nil {
					t.Errorf("%s: %d round trips, want %d; %v", name, got, want, err)
				}
			}
		})
	}
}

// Invariant 1.
func TestWrongEncodingStatisticsOfAFooterAreIgnored(t *testing.T) {
	store := makeTable(t, makeRows(fileRows),
		parquet.WithDictionaryPageSizeLimit(48))
	q := deltaskip.Where("i % 2 = 1 AND n < 30")
	want, _, err := ids(t, open(t, store), q)
	must(t, err)
	_, files, err := open(t, store).BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
	must(t, err)
	data, _, err := store.Get(t.Context(), files[0].Path, 1<<30)
	must(t, err)
	// A PageEncodingStats of data pages (0) in PLAIN encoding (0) now claims RLE_DICTIONARY (8, as a zigzag number).
	data = slices.Clone(data)
	footer := data[len(data)-8-int(binary.LittleEndian.Uint32(data[len(data)-8:])):]
	copy(footer, bytes.ReplaceAll(footer, []byte{0x15, 0, 0x15, 0, 0x15}, []byte{0x15, 0, 0x15, 16, 0x15}))
	parsed, err := leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{})
	must(t, err)
	chunks, err := parsed.Chunks(0, parsed.Leaves[1])
	must(t, err)
	column := parsed.Column(chunks[0], leaf.Codes, memory.DefaultAllocator)
	defer column.Close()
	var e leaf.Entries
	defer e.Release()
	err = column.Read(&e, leaf.Selection{Rows: []int64{4999}})
	if err != nil || !chunks[0].Coded() || e.Codes() != nil {
		t.Fatalf("the footer isn't wrong about column i: %v", err)
	}
	must(t, store.Put(t.Context(), files[0].Path, data))
	got, _, err := ids(t, open(t, store), q)
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) || len(want) == 0 {
		t.Errorf("got %d rows, want %d; %v", len(got), len(want), err)
	}
}

func TestCountReadsOnlyFootersThatDecide(t *testing.T) {
	far := &farStore{Store: sharedTable(t)}
	table := open(t, far)
	if n, err := table.Count(t.Context(), deltaskip.Query{}); n != 3*fileRows || err != nil {
		t.Errorf("%d rows, %v", n, err)
	}
	if far.requests.Load() > 0 {
		t.Errorf("%d requests for data files without a predicate", far.requests.Load())
	}
	if n, err := table.Count(t.Context(), deltaskip.Where("id >= ?", fileRows)); n != 2*fileRows || err != nil {
		t.Errorf("%d rows, %v", n, err)
	}
	if far.requests.Load() != 2 {
		t.Errorf("%d requests for two footers", far.requests.Load())
	}
}

// Invariant 1. Invariant 4.
func TestFailedRequestsEndAScanAndLeaveNothing(t *testing.T) {
	store := sharedTable(t)
	for failAt := int64(1); ; failAt++ {
		far := &farStore{Store: store, failAt: failAt}
		found, _, err := ids(t, open(t, far), deltaskip.Where("id % 2 = 0"))
		if far.open.Load() != 0 {
			t.Fatalf("%d files are still open", far.open.Load())
		}
		if far.requests.Load() < failAt {
			if len(found) != 3*fileRows/2 || err != nil {
				t.Errorf("%d rows, %v", len(found), err)
			}
			return
		}
		if !errors.Is(err, errStore) || !strings.Contains(err.Error(), ".parquet") {
			t.Fatalf("request %d failed, and the scan gave %d rows and %v", failAt, len(found), err)
		}
	}
}

// Invariant 4.
func TestScanStopsWithItsCaller(t *testing.T) {
	far := &farStore{Store: sharedTable(t)}
	table, q := open(t, far), deltaskip.Query{Allocator: arrowtest.Allocator(t)}
	for range table.Scan(t.Context(), q) {
		break
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var errs []error
	for _, err := range table.Scan(ctx, q) {
		cancel()
		errs = append(errs, err)
	}
	if len(errs) != 2 || !errors.Is(errs[1], context.Canceled) || far.open.Load() != 0 {
		t.Errorf("got %v, and %d open files", errs, far.open.Load())
	}
}

func TestAStoreThatTakesNoWritesRefusesCommits(t *testing.T) {
	table := open(t, &farStore{Store: makeTable(t, makeRows(10))})
	if _, err := table.Delete(t.Context(), "true"); !errors.Is(err, errStore) {
		t.Errorf("got %v", err)
	}
}

// Invariant 3.
func TestAScanWaitsForASlowCaller(t *testing.T) {
	store := sharedTable(t)
	synctest.Test(t, func(t *testing.T) {
		mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
		table := openWithShare(t, &farStore{Store: store}, 200_000)
		r, err := table.Reader(t.Context(), deltaskip.Query{Workers: 1, Allocator: mem})
		must(t, err)
		defer r.Release()
		synctest.Wait()
		if rows := r.Stats().Rows.Kept; rows == 0 || rows > 2*fileRows || mem.CurrentAlloc() > 2<<20 {
			t.Errorf("the scan has fetched %d rows, and holds %d bytes", rows, mem.CurrentAlloc())
		}
	})
}

// A value of the dictionary that only deleted rows have is no error. Invariant 1.
func TestDeletedRowsRaiseNoErrors(t *testing.T) {
	table := open(t, makeTable(t, makeRows(3000)))
	q := deltaskip.Where("1 / (i - 5) > 0")
	if _, err := table.Count(t.Context(), q); predicate.ErrorClass(err) != "DIVIDE_BY_ZERO" {
		t.Errorf("got %v", err)
	}
	_, err := table.Delete(t.Context(), "i = 5")
	must(t, err)
	want, err := table.Count(t.Context(), deltaskip.Where("i > 5"))
	must(t, err)
	if got, err := table.Count(t.Context(), q); got != want || want == 0 {
		t.Errorf("got %d rows, want %d; %v", got, want, err)
	}
}
