package compaction_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet/file"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/rows"
)

// An item is a row of the tables with declared keys. Serial tells rows with equal keys apart.
type item struct {
	Serial int64
	Tenant *int32
	Name   *string
	Part   string
	Tags   []string
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func createKeyed(t testing.TB, store logstore.Store, keys string, properties ...string) *deltaskip.Table {
	t.Helper()
	d := deltaskip.Definition{
		Properties: map[string]string{"deltaskip.keys": keys, "delta.enableDeletionVectors": "true"},
	}
	for _, p := range properties {
		if key, value, ok := strings.Cut(p, "="); ok {
			d.Properties[key] = value
		} else {
			d.PartitionBy = append(d.PartitionBy, p)
		}
	}
	table := must(deltaskip.CreateFor[item](t.Context(), store, d, reporting(t)))
	t.Cleanup(table.Close)
	return table
}

func reporting(t testing.TB) deltaskip.Options {
	return deltaskip.Options{OnError: func(err error) { t.Errorf("in the background: %v", err) }}
}

// namedItems returns rows whose names are scattered and all differ.
func namedItems(from, to int) (items []item) {
	for i := from; i < to; i++ {
		name := fmt.Sprintf("%016x", rand.NewPCG(uint64(i), 1).Uint64())
		items = append(items, item{Serial: int64(i), Name: &name, Part: "a"})
	}
	return items
}

func compareNullable[T cmp.Ordered](a, b *T) int {
	switch {
	case a != nil && b != nil:
		return cmp.Compare(*a, *b)
	case a != nil:
		return 1
	case b != nil:
		return -1
	}
	return 0
}

// byKeys orders rows by the columns of a key.
func byKeys(keys string) func(a, b item) int {
	return func(a, b item) (order int) {
		for column := range strings.SplitSeq(keys, ",") {
			switch column {
			case "tenant":
				order = cmp.Or(order, compareNullable(a.Tenant, b.Tenant))
			case "part":
				order = cmp.Or(order, cmp.Compare(a.Part, b.Part))
			case "name":
				order = cmp.Or(order, compareNullable(a.Name, b.Name))
			}
		}
		return order
	}
}

// A storedFile is a data file with its live rows.
type storedFile struct {
	*action.Add
	items []item
}

func filesOf(t testing.TB, table *deltaskip.Table) (files []*action.Add) {
	t.Helper()
	s := must(table.Snapshot(t.Context()))
	defer s.Close()
	for add, err := range s.Adds(t.Context()) {
		files = append(files, new(*must(add, err)))
	}
	return files
}

func storedFiles(t testing.TB, table *deltaskip.Table, store logstore.Store) (files []storedFile) {
	t.Helper()
	stored := must(datafile.NewStored(table.Head().Protocol, table.Head().Metadata))
	for _, add := range filesOf(t, table) {
		f := storedFile{Add: add}
		for r, err := range stored.Read(t.Context(), rows.Source{Table: store}, add, datafile.ReadOptions{}) {
			one := func(yield func(arrow.RecordBatch, error) bool) { yield(must(r, err).RecordBatch, nil) }
			for it, err := range records.Structs[item](one) {
				f.items = append(f.items, must(it, err))
			}
		}
		files = append(files, f)
	}
	return files
}

func parquetOf(t testing.TB, store logstore.Store, add *action.Add) *file.Reader {
	t.Helper()
	data, _, err := store.Get(t.Context(), must(action.FileName(add.Path)), add.Size)
	return must(file.NewParquetReader(bytes.NewReader(must(data, err))))
}

// overlapping checks that all files are sorted and say so. It returns the greatest number of files in a partition whose
// ranges have a common inner point.
func overlapping(t testing.TB, store logstore.Store, files []storedFile, keys string) (depth int) {
	t.Helper()
	compare := byKeys(keys)
	files = slices.DeleteFunc(slices.Clone(files), func(f storedFile) bool { return len(f.items) == 0 })
	for _, f := range files {
		if !slices.IsSortedFunc(f.items, compare) {
			t.Errorf("%s isn't sorted by %s", f.Path, keys)
		}
		if by := parquetOf(t, store, f.Add).MetaData().RowGroup(0).SortingColumns(); len(by) == 0 || !by[0].NullsFirst {
			t.Errorf("%s says that it is sorted by %v", f.Path, by)
		}
		n := 0
		for _, other := range files {
			if filepath.Dir(other.Path) == filepath.Dir(f.Path) &&
				compare(other.items[0], f.items[0]) <= 0 && compare(f.items[0], other.items[len(other.items)-1]) < 0 {
				n++
			}
		}
		depth = max(depth, n)
	}
	return depth
}

// TestCompactSortsByTheKey compacts random tables twice, with any amount of memory. Invariants 1, 2 and 4.
func TestCompactSortsByTheKey(t *testing.T) {
	for seed := range 8 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 2))
			keys := []string{"name", "tenant,name", "name,part,tenant", "tenant"}[seed%4]
			properties := [][]string{{}, {"part"}, {"delta.columnMapping.mode=name"}}[seed%3]
			tracked := r.IntN(2) == 0
			store := &storetest.Mem{}
			table := createKeyed(t, store, keys, append(properties, fmt.Sprint("delta.enableRowTracking=", tracked))...)
			o := deltaskip.CompactOptions{
				TargetBytes: 6 << 10, MemoryBytes: []int64{0, 40 << 10, 400 << 10}[r.IntN(3)], TempDir: t.TempDir(),
				Files: datafile.Options{Allocator: arrowtest.Allocator(t)},
			}
			prefix := strings.Repeat("x", []int{0, 7, 20}[r.IntN(3)])
			serial := int64(0)
			for round, appends := range []int{6, 1 + r.IntN(3)} {
				for range appends {
					items := make([]item, 1+r.IntN(400))
					for i := range items {
						serial++
						items[i] = randomItem(r, serial, prefix)
					}
					must(deltaskip.AppendRows(t.Context(), table, items))
				}
				must(table.Delete(t.Context(), fmt.Sprintf("serial %% %d = 1", 2+r.IntN(40))))
				before, _ := contents(t, store, tracked)
				must(table.Compact(t.Context(), o))
				after, _ := contents(t, store, tracked)
				sameRows(t, after, before)
				if depth := overlapping(t, store, storedFiles(t, table, store), keys); depth > 1+round {
					t.Errorf("round %d: %d files overlap", round, depth)
				}
				if again := must(table.Compact(t.Context(), o)); len(again.Groups) > 0 {
					t.Errorf("round %d: a table in shape is compacted again: %+v", round, again)
				}
				if left := must(os.ReadDir(o.TempDir)); len(left) > 0 {
					t.Errorf("temporary files are left: %v", left)
				}
			}
		})
	}
}

// randomItem returns a row with keys that repeat, are NULL, are prefixes of others, and have zeros.
func randomItem(r *rand.Rand, serial int64, prefix string) item {
	it := item{Serial: serial, Part: []string{"a", "b"}[r.IntN(2)], Tags: make([]string, r.IntN(3))}
	if r.IntN(10) > 0 {
		it.Tenant = new(r.Int32N(9) - 4)
	}
	if r.IntN(10) > 0 {
		it.Name = new(prefix)
		for range r.IntN(12) {
			*it.Name += []string{"\x00", "a", "b", "é"}[r.IntN(4)]
		}
	}
	return it
}

func TestFewNewRowsLeaveTheLargeFilesAlone(t *testing.T) {
	store := &storetest.Mem{}
	table := createKeyed(t, store, "name", "delta.targetFileSize=32kb")
	must(deltaskip.AppendRows(t.Context(), table, namedItems(0, 20_000)))
	large := must(table.Compact(t.Context(), deltaskip.CompactOptions{})).FilesAdded
	must(deltaskip.AppendRows(t.Context(), table, namedItems(20_000, 20_100)))
	must(deltaskip.UpsertRows(t.Context(), table, namedItems(0, 100), "name"))
	if got := must(table.Compact(t.Context(), deltaskip.CompactOptions{})); got.Rows != 200 || large < 5 {
		t.Errorf("above %d large files, 200 new rows cost %+v", large, got)
	}
	must(deltaskip.AppendRows(t.Context(), table, namedItems(30_000, 35_000)))
	must(table.Compact(t.Context(), deltaskip.CompactOptions{}))
	if depth := overlapping(t, store, storedFiles(t, table, store), "name"); depth != 1 {
		t.Errorf("after many new rows, %d files overlap", depth)
	}
}

// TestSortTakesOverMarks changes the sources of a sort before each attempt to commit it. Invariants 1 and 6.
func TestSortTakesOverMarks(t *testing.T) {
	for _, memory := range []int64{0, 16 << 10} {
		store := &racing{Store: &storetest.Mem{}}
		table := createKeyed(t, store, "name", "delta.enableRowTracking=true")
		for from := 0; from < 3000; from += 300 {
			must(deltaskip.AppendRows(t.Context(), table, namedItems(from, from+300)))
		}
		must(table.Delete(t.Context(), "serial % 10 = 0"))
		other := must(deltaskip.Open(t.Context(), store.Store, reporting(t)))
		defer other.Close()
		var want []string
		deletes := []string{
			"serial % 10 = 1", "serial < 300", // before the compactor catches up
			"serial % 10 = 2", "serial >= 2700", "serial % 10 = 3", // for its committer
		}
		interfere := func() {
			if len(deletes) > 0 {
				must(other.Delete(t.Context(), deletes[0]))
				deletes = deletes[1:]
				want, _ = contents(t, store.Store, true)
			}
		}
		store.beforeCommit = interfere
		got := must(table.Compact(t.Context(), deltaskip.CompactOptions{
			TargetBytes: 16 << 10, MemoryBytes: memory, TempDir: t.TempDir(),
			Progress: func(p deltaskip.CompactProgress) {
				if p.FilesDone == 2 || p.FilesDone == 10 {
					interfere()
				}
			},
		}))
		if got.FilesLeft > 0 || len(got.Conflicts) > 0 || got.FilesAdded < 2 || len(deletes) > 0 {
			t.Errorf("got %+v, and %v never ran", got, deletes)
		}
		after, _ := contents(t, store, true)
		sameRows(t, after, want)
		overlapping(t, store, storedFiles(t, table, store), "name")
	}
}

// racing calls a function before each attempt to write a commit.
type racing struct {
	logstore.Store
	beforeCommit func()
}

// Behind keeps the library from repeating a write while the function runs.
func (*racing) Behind() logstore.Store { return nil }

func (s *racing) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if strings.HasSuffix(name, ".json") && s.beforeCommit != nil { // checkpoints are written in the background
		s.beforeCommit()
	}
	return s.Store.PutIfAbsent(ctx, name, data)
}

// TestWritersFollowASort sorts a table while a delete is between its search and its commit. The process of the sort
// knows where the rows went, and any other searches again.
func TestWritersFollowASort(t *testing.T) {
	for _, sameProcess := range []bool{true, false} {
		store := &storetest.Mem{}
		table := createKeyed(t, store, "name")
		must(deltaskip.AppendRows(t.Context(), table, namedItems(0, 3000)))
		must(table.Delete(t.Context(), "serial % 10 = 0"))
		writer := table
		if !sameProcess {
			writer = must(deltaskip.Open(t.Context(), store, reporting(t)))
			defer writer.Close()
		}
		var sorted deltaskip.CompactResult
		got := must(writer.DeleteWith(t.Context(), "serial % 10 = 1", deltaskip.ChangeOptions{
			Progress: func(p deltaskip.ChangeProgress) {
				if p.Attempt == 1 && p.FilesDone == p.Files {
					sorted = must(table.Compact(t.Context(), deltaskip.CompactOptions{TargetBytes: 8 << 10}))
				}
			},
		}))
		if sorted.FilesAdded < 2 || got.RowsDeleted != 300 || (got.Attempts == 1) != sameProcess {
			t.Errorf("same process %t: %d attempts deleted %d rows, beside %+v",
				sameProcess, got.Attempts, got.RowsDeleted, sorted)
		}
		var left int
		for it, err := range deltaskip.ScanRows[item](t.Context(), table, deltaskip.Query{}) {
			if left++; must(it, err).Serial%10 < 2 {
				t.Fatalf("row %d is back", it.Serial)
			}
		}
		if left != 2400 {
			t.Errorf("%d rows are left", left)
		}
	}
}

// TestWrongTagOnlyCostsTime gives an unsorted file the tag of a sorted one. Invariant 4.
func TestWrongTagOnlyCostsTime(t *testing.T) {
	store, dir := newLocal(t)
	table := createKeyed(t, store, "name")
	must(deltaskip.AppendRows(t.Context(), table, namedItems(0, 100)))
	must(table.Compact(t.Context(), deltaskip.CompactOptions{}))
	txn := must(table.Begin(t.Context()))
	batch := must(records.Batch(namedItems(100, 20_000)))
	defer batch.Release()
	w := must(datafile.NewTable(txn.Protocol, txn.Metadata)).NewWriter(t.Context(), store, datafile.Options{})
	if err := w.Write(batch); err != nil {
		t.Fatal(err)
	}
	add := must(w.Close())[0]
	add.Tags = storedFiles(t, table, store)[0].Tags
	txn.Actions = append(txn.Actions, add)
	must(table.Commit(t.Context(), txn))
	before, _ := contents(t, store, false)
	got := must(table.Compact(t.Context(), deltaskip.CompactOptions{MemoryBytes: 4 << 20, TempDir: t.TempDir()}))
	after, _ := contents(t, store, false)
	sameRows(t, after, before)
	overlapping(t, store, storedFiles(t, table, store), "name")
	if files := dataFiles(t, dir); got.FilesAdded != 1 || len(files) != 4 {
		t.Errorf("got %+v, and the folder has %v", got, files)
	}
}

// TestFailedSortLeavesNothing cancels a sort at any of its files, and denies it a temporary folder. Invariant 3.
func TestFailedSortLeavesNothing(t *testing.T) {
	store, dir := newLocal(t)
	table := createKeyed(t, store, "name")
	const files = 6
	for i := range files {
		must(deltaskip.AppendRows(t.Context(), table, namedItems(i*400, i*400+400)))
	}
	before := dataFiles(t, dir)
	o := deltaskip.CompactOptions{TargetBytes: 8 << 10, MemoryBytes: 64 << 10, TempDir: t.TempDir()}
	o.Files.Allocator = arrowtest.Allocator(t)
	for at := 1; at <= files; at++ {
		ctx, cancel := context.WithCancel(t.Context())
		o.Progress = func(p deltaskip.CompactProgress) {
			if named := must(os.ReadDir(o.TempDir)); len(named) > 0 && runtime.GOOS != "windows" {
				t.Errorf("a process that is killed at file %d leaves %v", p.FilesDone, named)
			}
			if p.FilesDone == at {
				cancel()
			}
		}
		_, err := table.Compact(ctx, o)
		cancel()
		left := must(os.ReadDir(o.TempDir))
		after := dataFiles(t, dir)
		if !errors.Is(err, context.Canceled) || !slices.Equal(after, before) || len(left) > 0 {
			t.Errorf("at file %d: got %v, and %v and %v are left", at, err, after, left)
		}
	}
	o.TempDir = filepath.Join(o.TempDir, "missing")
	if _, err := table.Compact(t.Context(), o); !strings.Contains(fmt.Sprint(err), "TempDir") {
		t.Errorf("without a temporary folder: %v", err)
	}
}

// TestSortFilesOfSpark declares a key for a table that Spark wrote and deleted rows of. Invariant 1.
func TestSortFilesOfSpark(t *testing.T) {
	store, dir := newLocal(t)
	if err := os.CopyFS(dir, os.DirFS("../../../testdata/writers/spark-4.1-footers")); err != nil {
		t.Fatal(err)
	}
	table := must(deltaskip.Open(t.Context(), store, reporting(t)))
	defer table.Close()
	before, old := contents(t, store, false)
	must(table.SetProperties(t.Context(), map[string]string{"deltaskip.keys": "id"}))
	got := must(table.Compact(t.Context(), deltaskip.CompactOptions{}))
	after, files := contents(t, store, false)
	sameRows(t, after, before)
	if got.FilesRemoved != len(old) || len(files) != 1 || files[0].Tags["deltaskip.sorted"] == nil {
		t.Errorf("got %+v", got)
	}
}

// TestDanglingKeyIsReported lets another engine rename the column of the key.
func TestDanglingKeyIsReported(t *testing.T) {
	store := &storetest.Mem{}
	renamed := *createKeyed(t, store, "name", "delta.columnMapping.mode=name").Head().Metadata
	renamed.SchemaString = strings.Replace(renamed.SchemaString, `"name":"name"`, `"name":"title"`, 1)
	if err := store.Put(t.Context(), deltalog.CommitName(1), action.Append(nil, &renamed)); err != nil {
		t.Fatal(err)
	}
	reports := make(chan error, 8)
	table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{OnError: func(err error) { reports <- err }}))
	defer table.Close()
	for serial := range int64(2) {
		must(deltaskip.AppendRows(t.Context(), table, []struct {
			Serial int64
			Part   string
		}{{serial, "a"}}))
	}
	if got := must(table.Compact(t.Context(), deltaskip.CompactOptions{})); got.FilesAdded != 1 {
		t.Errorf("got %+v", got)
	}
	if err := <-reports; !strings.Contains(err.Error(), "deltaskip.keys") {
		t.Errorf("reported: %v", err)
	}
}
