package checkpoint_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/vectorized"
)

// variedTable returns a checkpoint of lateTable with ids below 1000. Each optional field is missing in some adds.
func variedTable(t *testing.T, rng *rand.Rand, rows int, size arrow.DataType) logstore.Store {
	t.Helper()
	actions := make([]map[string]any, rows)
	for i := range actions {
		if rng.IntN(6) == 0 {
			actions[i] = map[string]any{"remove": map[string]any{"path": "gone"}}
		} else {
			actions[i] = map[string]any{"add": variedAdd(rng)}
		}
	}
	lines, err := json.Marshal(actions)
	if err != nil {
		t.Fatal(err)
	}
	long, text := arrow.PrimitiveTypes.Int64, arrow.BinaryTypes.String
	add := group(
		"path", text, "partitionValues", arrow.MapOf(text, text), "size", size,
		"dataChange", arrow.FixedWidthTypes.Boolean, "stats", text, "tags", arrow.MapOf(text, text),
		"deletionVector", group("storageType", text, "pathOrInlineDv", text, "cardinality", long),
		"baseRowId", long, "defaultRowCommitVersion", long, "unknown", arrow.ListOf(long),
	)
	return storeWith(t, parquetFile(t, group("add", add, "remove", group("path", text)), string(lines)))
}

func variedAdd(rng *rand.Rand) map[string]any {
	const stats = `{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`
	add := map[string]any{
		"path":  fmt.Sprintf("%x%s", rng.Uint64(), strings.Repeat("é", rng.IntN(50))),
		"stats": fmt.Sprintf(stats, rng.IntN(1000)),
	}
	often := func(name string, value any) {
		if rng.IntN(10) > 0 {
			add[name] = value
		}
	}
	often("partitionValues", variedMap(rng, rng.IntN(3)))
	often("size", rng.Int32())
	often("dataChange", rng.IntN(2) == 0)
	often("baseRowId", rng.Int32())
	often("defaultRowCommitVersion", rng.IntN(5))
	often("unknown", rng.Perm(rng.IntN(3)))
	if rng.IntN(20) == 0 {
		add["tags"] = variedMap(rng, rng.IntN(80)) // some span several runs and pages
	}
	if rng.IntN(10) == 0 {
		id := fmt.Sprintf("%020x", rng.Uint64())
		add["deletionVector"] = map[string]any{"storageType": "u", "pathOrInlineDv": id, "cardinality": rng.Int32()}
	}
	return add
}

func variedMap(rng *rand.Rand, keys int) []map[string]any {
	values := []any{nil, "", "a", "b"}
	entries := make([]map[string]any, keys)
	for i := range entries {
		entries[i] = map[string]any{"key": fmt.Sprint("k", i), "value": values[rng.IntN(len(values))]}
	}
	return entries
}

// listedFiles selects files as a listing does.
func listedFiles(
	t *testing.T, c *checkpoint.Checkpoint, p *vectorized.Program, seen checkpoint.Seen,
) (files []action.Add) {
	t.Helper()
	s := checkpoint.Scan{Layout: p.Layout(), Prune: p.Prune(), Seen: seen, Stats: colstats.Options{Lines: true}}
	c.Track(&s, storedadds.Request{Fields: storedadds.ReaderFields})
	for b, err := range c.Batches(t.Context(), s) {
		if err != nil {
			t.Fatal(err)
		}
		files = appendFiles(files, b.Columns)
	}
	return files
}

func appendFiles(files []action.Add, c *storedadds.Columns) []action.Add {
	for i := range c.Len {
		files = append(files, action.Add{})
		c.Fill(&files[len(files)-1], i)
	}
	return files
}

func TestSurvivorsHaveTheFieldsOfTheirLines(t *testing.T) {
	for seed := range allcases.Share[uint64](4, 24) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 3))
			size := arrow.PrimitiveTypes.Int64
			if seed%4 == 3 { // the parser of actions then reads the adds
				size = arrow.PrimitiveTypes.Int32
			}
			encodings := []parquet.Encoding{parquet.Encodings.Plain, parquet.Encodings.DeltaByteArray}
			store := byArrow(t, variedTable(t, rng, 2000, size), 1000+rng.Int64N(2000),
				parquet.WithPageIndexEnabled(seed%2 == 0),
				parquet.WithDictionaryDefault(seed%3 > 0),
				parquet.WithDictionaryPageSizeLimit(256<<rng.IntN(10)),
				parquet.WithEncodingFor("add.path", encodings[rng.IntN(len(encodings))]),
				parquet.WithDataPageSize(64<<rng.IntN(10)),
				parquet.WithBatchSize(1+rng.Int64N(50)))
			if rng.IntN(2) == 0 {
				defer checkpoint.ReadInSmallPieces(4 << 10)()
			}
			c := opened(t, store)
			for _, sql := range []string{"id < 30", "id < 300", "id >= 0"} {
				checkFields(t, c, sql, nil)
				checkFields(t, c, sql, everyThird)
			}
			checkTotals(t, c, nil)
			checkTotals(t, opened(t, newRemoteStore(store)), everyThird)
		})
	}
}

func checkFields(t *testing.T, c *checkpoint.Checkpoint, sql string, seen checkpoint.Seen) {
	t.Helper()
	p := compile(t, lateTable(t), sql)
	adds, _ := byLines(t, c, p, seen)
	if got := survivingAdds(t, c, p, checkpoint.Scan{Seen: seen, Prune: p.Prune()}); !reflect.DeepEqual(got, adds) {
		t.Errorf("%s: %d whole adds differ from the %d lines", sql, len(got), len(adds))
	}
	files := appendFiles(nil, storedadds.FromAdds(adds, storedadds.ReaderFields))
	if got := listedFiles(t, c, p, seen); !reflect.DeepEqual(got, files) {
		t.Errorf("%s: %d files differ from the %d lines", sql, len(got), len(files))
	}
}

// checkTotals compares the sums of columns with those of whole adds.
func checkTotals(t *testing.T, c *checkpoint.Checkpoint, seen checkpoint.Seen) {
	t.Helper()
	var adds []*action.Add
	for line, err := range c.Adds(t.Context(), seen) {
		if err != nil {
			t.Fatal(err)
		}
		adds = append(adds, parsedAdd(t, line))
	}
	if len(adds) == 0 {
		t.Fatal("the checkpoint has no adds")
	}
	for _, fields := range []storedadds.Fields{storedadds.Size, storedadds.Records, storedadds.Rows | storedadds.Size} {
		var want storedadds.Totals
		want.Add(storedadds.FromAdds(adds, fields))
		if got, err := storedadds.Sum(c.Columns(t.Context(), seen, fields)); err != nil || got != want {
			t.Errorf("fields %b: got %+v, want %+v: %v", fields, got, want, err)
		}
	}
}

func TestTotalsOfEachShapeOfCheckpoint(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 100)
	for _, o := range []checkpoint.WriteOptions{{}, {Parts: 3}, {V2: true, SidecarRows: 30}} {
		for _, stats := range []checkpoint.StatsForm{
			checkpoint.StatsAsJSON, checkpoint.StatsAsStruct, checkpoint.StatsAsBoth,
		} {
			o.Stats = stats
			o.RowGroupRows = 20
			c, _, store := written(t, arrowtest.Allocator(t), adds, o)
			checkTotals(t, c, nil)
			checkTotals(t, opened(t, newRemoteStore(store)), everyThird)
		}
	}

	top := []byte(`{"checkpointMetadata":{"version":3}}` + "\n")
	for _, add := range adds {
		top = append(action.Append(top, add), '\n')
	}
	store := &storetest.Mem{}
	const name = "_delta_log/00000000000000000003.checkpoint.80a083e8-7026-4e79-81be-64bd76c43a11.json"
	if err := store.Put(t.Context(), name, top); err != nil {
		t.Fatal(err)
	}
	checkTotals(t, opened(t, store), nil)
	checkTotals(t, opened(t, store), everyThird)
}

func TestColumnsTakeRecordsFromTheStructOrElseFromTheText(t *testing.T) {
	kinds := []string{ // two in each row group
		`"size":1,"stats":"unread","stats_parsed":{"numRecords":10}`,
		tombstone,
		`"size":2,"stats":"{\"numRecords\":20}"`,
		`"size":3,"stats_parsed":{"numRecords":30}`,
		`"size":4`,
		`"size":5,"stats_parsed":{"numRecords":-5}`,
	}
	want := []int64{10, 20, 30, storedadds.Unknown, storedadds.Unknown}
	long, text := arrow.PrimitiveTypes.Int64, arrow.BinaryTypes.String
	for _, size := range []arrow.DataType{long, arrow.PrimitiveTypes.Int32} { // the second takes the way through JSON
		add := group("path", text, "size", size, "stats", text, "stats_parsed", group("numRecords", long))
		store := byArrow(t, storeOfKinds(t, add, kinds), 2)
		for _, c := range []*checkpoint.Checkpoint{opened(t, store), opened(t, newRemoteStore(store))} {
			var got []int64
			for columns, err := range c.Columns(t.Context(), nil, storedadds.Size|storedadds.Rows) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, columns.Records...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("sizes of type %v: got %d, want %d", size, got, want)
			}
		}
	}
}

// A checkpoint keeps the totals of a pass. They must include the adds that a later commit has replaced.
func TestTotalsAreTheSameAfterAnyPass(t *testing.T) {
	for _, size := range []arrow.DataType{arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Int32} {
		store := byArrow(t, variedTable(t, rand.New(rand.NewPCG(1, 2)), 300, size), 100)
		want, err := opened(t, store).Totals(t.Context())
		if err != nil || want.Files == 0 {
			t.Fatal(want, err)
		}
		c := opened(t, store)
		if _, err := storedadds.Sum(c.Columns(t.Context(), everyThird, storedadds.Size)); err != nil {
			t.Fatal(err)
		}
		if got, err := c.Totals(t.Context()); err != nil || got != want {
			t.Errorf("sizes of type %v: got %+v, want %+v: %v", size, got, want, err)
		}
	}
}

func TestListedFilesShareSmallAllocations(t *testing.T) {
	const rows = 8000
	store := variedTable(t, rand.New(rand.NewPCG(1, 2)), rows, arrow.PrimitiveTypes.Int64)
	c := opened(t, byArrow(t, store, rows))
	p := compile(t, lateTable(t), "true")
	var files []action.Add
	allocations := testing.AllocsPerRun(1, func() { files = listedFiles(t, c, p, nil) })
	if allocations > float64(len(files))/2 {
		t.Errorf("%.0f allocations for %d files", allocations, len(files))
	}

	kept := files[len(files)/2]
	files = nil
	with := reachableBytes()
	runtime.KeepAlive(kept)
	if pinned := with - reachableBytes(); pinned > 64<<10 {
		t.Errorf("one file keeps %d bytes alive", pinned)
	}
}

// A table nearly always has later commits, so each count asks Seen about each path.
func TestLiveAddsAreNotListed(t *testing.T) {
	const (
		rows      = 30_000
		listBytes = 8 * rows
	)
	add := group("path", arrow.BinaryTypes.String, "size", arrow.PrimitiveTypes.Int64)
	store := storeOfKinds(t, add, slices.Repeat([]string{`"size":1`}, rows))
	c := opened(t, byArrow(t, store, rows, parquet.WithDictionaryDefault(false), parquet.WithDataPageSize(4<<10)))
	allocated := func(seen checkpoint.Seen) int64 {
		least := int64(math.MaxInt64)
		for range 20 { // a pass that finds all its buffers in the pools decides
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			totals, err := storedadds.Sum(c.Columns(t.Context(), seen, storedadds.Size))
			runtime.ReadMemStats(&after)
			if err != nil || totals.Bytes != rows {
				t.Fatal(totals, err)
			}
			least = min(least, int64(after.TotalAlloc-before.TotalAlloc))
		}
		return least
	}
	more := allocated(func(_, _ []byte) bool { return false }) - allocated(nil)
	t.Logf("the paths take %d bytes", more)
	if more >= listBytes {
		t.Errorf("want less than a list of the adds, which has %d", listBytes)
	}
}

func reachableBytes() int64 {
	for range 4 { // pools take several collections to empty
		runtime.GC()
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
