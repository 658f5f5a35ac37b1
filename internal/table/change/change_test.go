package change_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// A row of the test table. id never changes.
type row struct{ id, k, x int64 }

var columns = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "k", Type: arrow.PrimitiveTypes.Int64,
		Nullable: true}, {Name: "x", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
}, nil)

func batchOf(list ...row) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, columns)
	defer b.Release()
	for _, r := range list {
		for i, v := range []int64{r.id, r.k, r.x} {
			b.Field(i).(*array.Int64Builder).Append(v)
		}
	}
	return b.NewRecordBatch()
}

// vectors and rewriting are the two ways in which a table loses single rows.
var ways = map[string]definition.Options{
	"vectors":   {Properties: map[string]string{"delta.enableDeletionVectors": "true"}},
	"rewriting": {},
}

func create(t testing.TB, store logstore.Store, d definition.Options) *deltaskip.Table {
	t.Helper()
	table, err := deltaskip.Create(t.Context(), store, columns, d,
		deltaskip.Options{NoMaintenance: true, OnError: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

func appendRows(t testing.TB, table *deltaskip.Table, list ...row) {
	t.Helper()
	batch := batchOf(list...)
	defer batch.Release()
	if _, err := table.Append(t.Context(), batch); err != nil {
		t.Fatal(err)
	}
}

// readFiles calls f with the rows of each file of the newest version, and with their row ids if they have any.
func readFiles(t *testing.T, store logstore.Store, table *deltaskip.Table, f func(path string, b *datafile.Rows)) {
	t.Helper()
	txn, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
	if err != nil {
		t.Fatal(err)
	}
	reader, err := datafile.NewStored(txn.Protocol, txn.Metadata)
	if err != nil {
		t.Fatal(err)
	}
	o := datafile.ReadOptions{Tracking: true}
	for _, file := range files {
		for batch, err := range reader.Read(t.Context(), rows.Source{Table: store}, file.Add, o) {
			if err != nil {
				t.Fatal(err)
			}
			f(file.Path, batch)
		}
	}
}

// contents reads all rows of the newest version.
func contents(t testing.TB, store logstore.Store, table *deltaskip.Table) map[int64]row {
	t.Helper()
	s, err := table.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	files, err := datafile.NewTable(s.Protocol, s.Metadata)
	if err != nil {
		t.Fatal(err)
	}
	found := map[int64]row{}
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		for batch, err := range files.Read(t.Context(), rows.Source{Table: store}, add, datafile.ReadOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range rowsOf(batch.RecordBatch) {
				if _, twice := found[r.id]; twice {
					t.Fatalf("row %d is in the table twice", r.id)
				}
				found[r.id] = r
			}
		}
	}
	return found
}

func rowsOf(batch arrow.RecordBatch) []row {
	list := make([]row, batch.NumRows())
	value := func(c, i int) int64 {
		if batch.Column(c).IsNull(i) {
			return 0
		}
		return batch.Column(c).(*array.Int64).Value(i)
	}
	for i := range list {
		list[i] = row{value(0, i), value(1, i), value(2, i)}
	}
	return list
}

// checkFiles fails the test if the store has a file that no commit names, other than the spare ones.
func checkFiles(t testing.TB, store logstore.Store, spare ...string) {
	t.Helper()
	named := map[string]bool{}
	for e, err := range store.List(t.Context(), "_delta_log", "") {
		if err != nil {
			t.Fatal(err)
		}
		text, _, err := store.Get(t.Context(), e.Name, 1<<30)
		if err != nil || !strings.HasSuffix(e.Name, ".json") {
			continue
		}
		maps.Copy(named, filesOf(text))
	}
	skip := func(dir string) bool { return dir == "_delta_log" }
	for e, err := range store.(logstore.Walker).Walk(t.Context(), skip) {
		if err != nil {
			t.Fatal(err)
		}
		if !named[e.Name] && !slices.Contains(spare, e.Name) {
			t.Errorf("%s was left behind", e.Name)
		}
	}
}

// plus returns a function for Update that adds n to x.
func plus(n int64) func(arrow.RecordBatch) (arrow.RecordBatch, error) {
	return func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		list := rowsOf(old)
		for i := range list {
			list[i].x += n
		}
		return batchOf(list...), nil
	}
}

func TestDeletesAndUpdatesRows(t *testing.T) {
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			store := &storetest.Mem{}
			table := create(t, store, way)
			appendRows(t, table, row{1, 1, 0}, row{2, 2, 0}, row{3, 3, 0})
			appendRows(t, table, row{11, 2, 0}, row{12, 2, 0})
			o := deltaskip.ChangeOptions{Files: datafile.Options{Allocator: arrowtest.Allocator(t)}}
			result, err := table.UpdateWith(t.Context(), "k = 2", plus(5), o)
			if err != nil {
				t.Fatal(err)
			}
			if result.RowsDeleted != 3 || result.RowsReplaced != 3 || result.Attempts != 1 || result.FilesRemoved != 1 {
				t.Errorf("%+v", result)
			}
			if result, err = table.DeleteWith(t.Context(), "id IN (1, 12)", o); err != nil || result.RowsDeleted != 2 {
				t.Errorf("%+v, %v", result, err)
			}
			want := map[int64]row{2: {2, 2, 5}, 3: {3, 3, 0}, 11: {11, 2, 5}}
			if got := contents(t, store, table); !maps.Equal(got, want) {
				t.Errorf("%v, want %v", got, want)
			}
			if result, err = table.Delete(t.Context(), "x > 1000"); err != nil || result.Version != 4 ||
				result.RowsDeleted != 0 {
				t.Errorf("%+v, %v", result, err)
			}
		})
	}
}

// An operation of the property test, with what it should do to rows.
type operation struct {
	version int64
	text    string
	do      func(rows map[int64]row)
}

// TestConcurrentChangesAreSerialisable lets several writers change the same rows at once. Applied to a map, in the
// order of the log, their operations must give the same rows as the table has. Invariant 1.
func TestConcurrentChangesAreSerialisable(t *testing.T) {
	seeds := allcases.Share[uint64](1, 4)
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			for seed := range seeds {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { play(t, way, seed) })
			}
		})
	}
}

// A strictStore refuses commits that name files which aren't there.
type strictStore struct{ *storetest.Mem }

// PutIfAbsent implements [logstore.Store].
func (s strictStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if strings.HasPrefix(name, "_delta_log/") && strings.HasSuffix(name, ".json") {
		for file := range filesOf(data) {
			if _, _, err := s.Get(ctx, file, 1<<30); err != nil {
				return fmt.Errorf("%s names %s: %w", name, file, err)
			}
		}
	}
	return s.Mem.PutIfAbsent(ctx, name, data)
}

// filesOf returns the files that a commit adds, with those of their deletion vectors.
func filesOf(commit []byte) map[string]bool {
	named := map[string]bool{}
	for a, err := range action.All(bytes.NewReader(commit), 0) {
		if err != nil {
			panic(err)
		}
		switch a := a.(type) {
		case *action.CDC:
			named[a.Path] = true
		case *action.Add:
			named[a.Path] = true
			if a.DeletionVector != nil {
				name, _, err := deletionvector.Path(a.DeletionVector)
				if err != nil {
					panic(err)
				}
				named[name] = true
			}
		}
	}
	return named
}

// play plays one history. Invariant 2.
func play(t *testing.T, way definition.Options, seed uint64) {
	store := strictStore{&storetest.Mem{}}
	shared := create(t, store, way)
	var mu sync.Mutex
	var log []operation
	var writers sync.WaitGroup
	for w := range 4 {
		table := shared
		if w >= 2 { // these two know nothing of the others' commits
			table = create(t, store, way)
		}
		writers.Go(func() {
			d := rand.New(rand.NewPCG(seed, uint64(w)))
			for i := range 8 {
				op, err := step(t.Context(), table, d, int64(1000*w+100*i))
				if err != nil {
					t.Errorf("%s: %v", op.text, err)
					return
				}
				mu.Lock()
				log = append(log, op)
				mu.Unlock()
			}
		})
	}
	writers.Wait()
	slices.SortStableFunc(log, func(a, b operation) int { return int(a.version - b.version) })
	want := map[int64]row{}
	for _, op := range log {
		op.do(want)
	}
	if err := shared.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, store)
	if got := contents(t, store, shared); !maps.Equal(got, want) {
		for _, op := range log {
			t.Logf("version %d: %s", op.version, op.text)
		}
		t.Errorf("the table has %d rows, want %d", len(got), len(want))
		for id := range want {
			if got[id] != want[id] {
				t.Errorf("row %d: %v, want %v", id, got[id], want[id])
			}
		}
	}
}

// step does something to the table.
func step(ctx context.Context, table *deltaskip.Table, d *rand.Rand, id int64) (operation, error) {
	low := d.Int64N(20)
	high := low + d.Int64N(5)
	where := fmt.Sprintf("k BETWEEN %d AND %d", low, high)
	matches := func(r row) bool { return low <= r.k && r.k <= high }
	switch d.IntN(3) {
	case 0:
		list := make([]row, 1+d.IntN(20))
		for i := range list {
			list[i] = row{id + int64(i), d.Int64N(20), 0}
		}
		batch := batchOf(list...)
		defer batch.Release()
		committed, err := table.Append(ctx, batch)
		return operation{committed.Version, fmt.Sprintf("append %v", list), func(rows map[int64]row) {
			for _, r := range list {
				rows[r.id] = r
			}
		}}, err
	case 1:
		result, err := table.Delete(ctx, where)
		return operation{result.Version, "delete " + where, func(rows map[int64]row) {
			maps.DeleteFunc(rows, func(_ int64, r row) bool { return matches(r) })
		}}, err
	default:
		n := 1 + d.Int64N(9)
		result, err := table.Update(ctx, where, plus(n))
		return operation{result.Version, fmt.Sprintf("add %d %s", n, where), func(rows map[int64]row) {
			for id, r := range rows {
				if matches(r) {
					r.x += n
					rows[id] = r
				}
			}
		}}, err
	}
}
