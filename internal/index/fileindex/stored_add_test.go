package fileindex

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/bounds"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// foreignColumns are those of a checkpoint whose adds have a field that we don't know. The verb is the type of size.
const foreignColumns = `struct<
	add: struct<path: string, partitionValues: map<string, string>, size: %s, stats: string,
		deletionVector: struct<storageType: string, pathOrInlineDv: string, offset: int>,
		baseRowId: long, future: long>,
	metaData: struct<id: string, schemaString: string>,
	protocol: struct<minReaderVersion: int, minWriterVersion: int>>`

// foreignCheckpoint writes a checkpoint of version 0 with ten files, and returns them. In file i, c0 is i.
func (h *history) foreignCheckpoint(sizeType string) (adds []*action.Add) {
	rows := []string{
		`{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}`,
		fmt.Sprintf(`{"metaData":{"id":%q,"schemaString":%q}}`, h.id, h.metadata().SchemaString),
	}
	for i := range 10 {
		stats := fmt.Sprintf(`{"numRecords":1,"minValues":{"c0":%d},"maxValues":{"c0":%[1]d},"nullCount":{"c0":0}}`, i)
		fields := fmt.Sprintf(`"path":"f%d","size":7,"stats":%q,"baseRowId":%[1]d,"future":%[1]d`, i, stats)
		if i%2 == 0 {
			fields += `,"partitionValues":{},"deletionVector":{"storageType":"u","pathOrInlineDv":"x","offset":1}`
		}
		line := `{"add":{` + fields + `}}`
		adds = append(adds, must(storedadds.Parse([]byte(line))))
		rows = append(rows, strings.Replace(line, "{}", "[]", 1)) // Arrow spells a map as a list
	}
	row := must(schema.ParseType(fmt.Sprintf(foreignColumns, sizeType)))
	columns := must(schema.ToArrow(row.Nested.Fields))
	table := must(array.TableFromJSON(memory.DefaultAllocator, columns, []string{"[" + strings.Join(rows, ",") + "]"}))
	defer table.Release()
	var file bytes.Buffer
	must(0, pqarrow.WriteTable(table, &file, 5, nil, pqarrow.DefaultWriterProps()))
	must(0, h.store.Put(h.t.Context(), fmt.Sprintf("%s/%020d.checkpoint.parquet", deltalog.Dir, 0), file.Bytes()))
	return adds
}

// The limits lead through the cache, past it, and through passes. The reads overlap in part, and share their fetches.
func TestEachSelectionOwnsWholeAdds(t *testing.T) {
	for _, sizeType := range []string{"long", "int"} { // with an unusual type, the parser decodes the adds
		for _, limit := range []int64{0, 64 << 10, 16 << 10, 4 << 10, 1} {
			t.Run(fmt.Sprint(sizeType, "/", limit), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { testOwnership(t, sizeType, limit) })
			})
		}
	}
}

func testOwnership(t *testing.T, sizeType string, limit int64) {
	h := newHistory(t, 1)
	want := h.foreignCheckpoint(sizeType)
	o := newOwner(h, limit)
	o.faults.Store(new(func(storetest.Call) storetest.Fault {
		time.Sleep(50 * time.Millisecond) // so that selections wait together
		return nil
	}))
	var owned sync.Map
	for range 2 {
		var callers sync.WaitGroup
		for _, r := range []struct{ from, to int }{{0, 1}, {0, 4}, {3, 6}, {3, 6}, {5, 10}} {
			q := h.question(0, fmt.Sprintf("c0 >= %d AND c0 < %d", r.from, r.to))
			callers.Go(func() {
				var got []*action.Add
				for _, m := range must(o.Select(t.Context(), q.at, q.program)) {
					got = append(got, m.Add)
				}
				if !reflect.DeepEqual(got, want[r.from:r.to]) {
					t.Errorf("%s: the adds differ from those in the checkpoint", q.sql)
				}
				for _, add := range got {
					if _, taken := owned.LoadOrStore(add, true); taken {
						t.Errorf("%s: another caller has %s, too", q.sql, add.Path)
					}
					*add.BaseRowID = -1
					clear(add.Fields[0].Value)
				}
			})
		}
		callers.Wait()
	}
}

func TestOnlyKeptAndSharedAddsBecomeLines(t *testing.T) {
	h := newHistory(t, 1)
	h.foreignCheckpoint("long")
	o := newOwner(h, 0)
	o.requests("c0 < 0")
	s := o.generation().stored
	for file, add := range must(s.fetch(t.Context(), [][]int{{1, 2, 3}, {1, 4}})) {
		if shared := file == 1; (add.decoded == nil) != shared || (add.line != nil) != shared {
			t.Errorf("file %d has the wrong form: %+v", file, add)
		}
		if add.line != nil && &add.line[0] != &s.cache.adds[file].line[0] {
			t.Errorf("file %d was encoded twice", file)
		}
	}
	kept := s.cache.bytes()

	wide := must(s.read(t.Context(), []int{5, 6, 7, 8, 9}))
	s.cache.limit = bytesOf(wide) - 1
	if n := testing.AllocsPerRun(100, func() { s.cache.put(wide) }); n > 0 {
		t.Errorf("%v allocations for adds that can't fit", n)
	}
	s.cache.limit++ // now only their lines show that
	s.cache.put(wide)
	if got := s.cache.bytes(); got != kept || kept == 0 {
		t.Errorf("the cache has %d bytes, and had %d", got, kept)
	}
}

// Tags and inline vectors make a line much longer than its lower bound.
func TestCacheStopsEncodingAtItsLimit(t *testing.T) {
	const files = 1000
	tags := map[string]*string{"note": new(strings.Repeat("x", 1000))}
	adds := map[int]storedAdd{}
	for file := range files {
		adds[file] = storedAdd{decoded: &action.Add{Path: "f", Tags: tags}}
	}
	c := addCache{limit: bytesOf(adds) + 10_000}
	if n := testing.AllocsPerRun(3, func() { c.put(adds) }); n >= files || c.bytes() > 0 {
		t.Errorf("%v allocations, and %d bytes in the cache", n, c.bytes())
	}
}

// A fetch lacks the adds that were cached. An empty entry for one could take its place after an eviction.
func TestSharingInventsNoAdd(t *testing.T) {
	adds := map[int]storedAdd{}
	share(adds, []int{7, 7})
	if len(adds) > 0 {
		t.Errorf("got %v", adds)
	}
}

// A checkpoint in JSON may spell its adds in any way.
func TestBothFormsOfAnAddAgreeWithItsText(t *testing.T) {
	const vector = `,"deletionVector":{"storageType":"u","pathOrInlineDv":"x\u003c"`
	paths := []string{`a`, `a%20b`, `a b`, `\u00e9\/é`, `a,`, `,\"partitionValues\":{}`}
	members := []string{
		``, `,"partitionValues":{}`, `,"partitionValues":null`, `,"partitionValues":{"p":null,"q":""}`,
		`,"future":{"a":1,"partitionValues":{}}`, `,"dataChange":false,"stats":"","tags":{},"clusteringProvider":""`,
		`,"stats":{},"baseRowId":0,"defaultRowCommitVersion":0`, `},"sibling":{"a":1`, `,"deletionVector":null`,
		vector + `}`, vector + `,"offset":null}`, vector + `,"offset":-0}`, vector + `,"offset":17,"future":[ 1 ]}`,
	}
	builder := colstats.NewBuilder(&colstats.Layout{}, colstats.Options{Lines: true})
	var scanner logline.Line
	var texts [][]byte
	var rows []int
	for _, path := range paths {
		for _, more := range members {
			text := []byte(`{"add":{"path":"` + path + `"` + more + `}}`)
			must(0, builder.AppendLine(text, &scanner))
			rows = append(rows, len(texts))
			texts = append(texts, text)
		}
	}
	batch := builder.Flush()
	defer batch.Release()
	adds := must(decodeAdds(t.Context(), []colstats.Selection{batch.Adds().Select(rows)}, rows))
	for row, text := range texts {
		encoded := adds[row].asLine(new([]byte))
		if !reflect.DeepEqual(must(storedadds.Parse(encoded.line)), adds[row].decoded) {
			t.Errorf("%s became %s", text, encoded.line)
		}
		commit := must(deltalog.ParseCommit(0, logstore.Entry{}, text))
		if encoded.key != commit.AddKey(0) {
			t.Errorf("%s has another key in a commit", text)
		}
	}
}

// One selection finds file 1 in the cache. After an eviction, their common fetch decodes it for another selection.
// Select would hide a missing add, because it scans the log after an error.
func TestSelectionTakesOnlyTheAddsThatItLacked(t *testing.T) {
	h := newHistory(t, 1)
	want := h.foreignCheckpoint("long")
	o := newOwner(h, 0)
	o.requests("c0 < 0")
	s := o.generation().stored
	must(s.fetch(t.Context(), [][]int{{1}}))
	fetched := must(s.read(t.Context(), []int{1, 2}))
	s.fewAdds.Read = func(context.Context, [][]int) (map[int]storedAdd, error) { return fetched, nil }

	got := must(s.adds(t.Context(), []bounds.Hit{{File: 1}, {File: 2}}))
	if err := got[0].parse(); err != nil {
		t.Fatal(err)
	}
	if got[0].add == fetched[1].decoded || !reflect.DeepEqual(got[0].add, want[1]) {
		t.Error("file 1 isn't from the cache")
	}
	if got[1].add != fetched[2].decoded {
		t.Error("file 2 isn't from the fetch")
	}
}
