package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
)

// newStore returns a store with a table that has the column id.
func newStore(t testing.TB) logstore.Store {
	t.Helper()
	store := &storetest.Mem{}
	create(t, store, "x")
	return store
}

func create(t testing.TB, store logstore.Store, id string) {
	t.Helper()
	text := append(action.Append(nil, &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}), '\n')
	text = append(action.Append(text, &action.Metadata{
		ID: id, Format: action.Format{Provider: "parquet"}, PartitionColumns: []string{},
		SchemaString:  `{"type":"struct","fields":[{"name":"id","type":"long","nullable":false,"metadata":{}}]}`,
		Configuration: map[string]string{"delta.isolationLevel": "Serializable"},
	}), '\n')
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), text); err != nil {
		t.Fatal(err)
	}
}

func open(t testing.TB, store logstore.Store, o Options) *Table {
	t.Helper()
	table, err := Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

var names atomic.Int64

// file makes an add whose ids are from to from+9.
func file(from int) *action.Add {
	return &action.Add{
		Path: fmt.Sprintf("part-%d.parquet", names.Add(1)), PartitionValues: map[string]*string{}, Size: 10,
		DataChange: true,
		Stats: fmt.Sprintf(`{"numRecords":10,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`,
			from, from+9),
	}
}

func appendFile(ctx context.Context, table *Table, add *action.Add) (int64, error) {
	txn, err := table.Begin(ctx)
	if err != nil {
		return 0, err
	}
	txn.Actions = append(txn.Actions, add)
	committed, err := table.Commit(ctx, txn)
	return committed.Version, err
}

func mustAppend(t testing.TB, table *Table, from int) {
	t.Helper()
	if _, err := appendFile(t.Context(), table, file(from)); err != nil {
		t.Fatal(err)
	}
}

// mustAppendAfter is like mustAppend for a program that takes some time to write the file.
func mustAppendAfter(t testing.TB, table *Table, work time.Duration, from int) {
	t.Helper()
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(work)
	txn.Actions = []action.Action{file(from)}
	if _, err := table.Commit(t.Context(), txn); err != nil {
		t.Fatal(err)
	}
}

func paths(files []File) (paths []string) {
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	slices.Sort(paths)
	return paths
}

// TestAppendsTakeOneWriteAndOneReadEach opens a table and appends to it a hundred times.
func TestAppendsTakeOneRequestEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(newStore(t))
		var table *Table
		opening, sent := distant.Trips(func() {
			var err error
			if table, err = Open(t.Context(), distant, Options{NoMaintenance: true}); err != nil {
				t.Fatal(err)
			}
		})
		if opening > 5 {
			t.Errorf("opening took %d round trips: %v", opening, sent)
		}
		// A committer that writes without a pause leaves the log to others after 64 commits.
		work := 300 * time.Millisecond
		trips, sent := distant.Trips(func() {
			for i := range 100 {
				mustAppendAfter(t, table, work, i)
			}
		})
		table.Close()
		count := map[string]int{}
		for _, r := range sent {
			_, kind, _ := strings.Cut(r.Name, ".")
			count[string(r.Op)+" "+kind]++
		}
		sums := count["PutIfAbsent crc"]
		delete(count, "PutIfAbsent crc")
		count["Get json"] += count["Open json"] // either confirms the table
		delete(count, "Open json")
		if want := map[string]int{"PutIfAbsent json": 100, "Get json": 100}; trips != 100+int(100*work/storetest.Trip) ||
			!maps.Equal(count, want) {
			t.Errorf("100 appends took %d round trips and %v", trips, count)
		}
		if sums == 0 || sums > 100 {
			t.Errorf("%d checksum files for 100 appends", sums)
		}
	})
}

// TestBeginWhereTakesOneRoundTrip: files in memory answer again and again.
func TestBeginWhereTakesNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(newStore(t))
		table := open(t, distant, Options{NoChecksums: true, NoMaintenance: true})
		for i := range 5 {
			mustAppend(t, table, 10*i)
		}
		ask := func() {
			if _, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "id = 25"}); err != nil ||
				len(files) != 1 || files[0].AllMatch {
				t.Fatal(files, err)
			}
		}
		ask()
		for range 10 {
			if trips, sent := distant.Trips(ask); trips != 1 {
				t.Errorf("%d round trips: %v", trips, sent)
			}
			mustAppend(t, table, 1000)
		}
	})
}

// TestTransactionsSayWhatTheyRead: a row that the predicate selects conflicts, another one doesn't.
func TestTransactionsSayWhatTheyRead(t *testing.T) {
	store := newStore(t)
	table, other := open(t, store, Options{}), open(t, store, Options{})
	for i := range 3 {
		mustAppend(t, table, 10*i)
	}
	for _, tt := range []struct {
		name     string
		appended int
		conflict bool
	}{{"a row elsewhere", 500, false}, {"a row that the predicate selects", 5, true}} {
		txn, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "id < 10"})
		if err != nil || len(files) != 1 || !files[0].AllMatch {
			t.Fatal(files, err)
		}
		txn.Actions = append(txn.Actions, files[0].Remove(), file(0))
		mustAppend(t, other, tt.appended)
		if _, err = table.Commit(t.Context(), txn); errors.Is(err, conflict.ErrConflict) != tt.conflict ||
			err != nil && !tt.conflict {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
	// Both remove the same file.
	first, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "id BETWEEN 15 AND 19"})
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	if err := other.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	second, files, err := other.BeginWhere(t.Context(), conflict.Read{SQL: "id BETWEEN 15 AND 19"})
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	first.Actions, second.Actions = append(first.Actions, files[0].Remove()), append(second.Actions, files[0].Remove())
	if _, err := table.Commit(t.Context(), first); err != nil {
		t.Error(err)
	}
	if _, err := other.Commit(t.Context(), second); !errors.Is(err, conflict.ConcurrentDeleteRead) {
		t.Errorf("%v", err)
	}
}

// TestManyWriters lets goroutines of two tables change one log. Each moves a value from one file to another, so that
// the number of files stays the same. At the end, all files must be there, once.
func TestManyWriters(t *testing.T) {
	mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
	defer mem.AssertSize(t, 0)
	store := newStore(t)
	var o Options
	o.Commit.Memory = mem
	tables := []*Table{open(t, store, o), open(t, store, o)}
	const values, moves = 12, 15
	for i := range values {
		mustAppend(t, tables[0], 10*i)
	}
	if err := tables[1].Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	var wait sync.WaitGroup
	var conflicts atomic.Int64
	for worker := range 6 {
		wait.Go(func() {
			table, rnd := tables[worker%2], rand.New(rand.NewPCG(3, uint64(worker)))
			for done := 0; done < moves; {
				value := 10 * rnd.IntN(values)
				read := conflict.Read{Expr: predicate.Eq(predicate.Col("id"), predicate.Lit(int64(value)))}
				txn, files, err := table.BeginWhere(t.Context(), read)
				if err != nil || len(files) != 1 {
					t.Errorf("value %d: %d files, %v", value, len(files), err)
					return
				}
				if done%4 == 0 {
					fresh, err := table.filesOnce(t.Context(), txn)
					if err != nil || len(fresh) != 1 || fresh[0].Add.Path != files[0].Path ||
						fresh[0].AllMatch != files[0].AllMatch {
						t.Errorf("value %d: %s, a new snapshot of version %d has %v, %v",
							value, files[0].Path, txn.ReadVersion, fresh, err)
					}
				}
				txn.Actions = append(txn.Actions, files[0].Remove(), file(value))
				_, err = table.Commit(t.Context(), txn)
				switch {
				case err == nil:
					done++
				case errors.Is(err, conflict.ErrConflict):
					conflicts.Add(1)
				default:
					t.Error(err)
					return
				}
			}
		})
	}
	wait.Wait()
	for _, table := range tables {
		if err := table.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
		if err != nil || len(files) != values {
			t.Errorf("%d files, %v", len(files), err)
		}
		if v := table.Head().Version; v != values+6*moves {
			t.Errorf("version %d", v)
		}
	}
	s, err := tables[0].Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := snapshotOps.ValidateHead(s, t.Context(), tables[0].Head()); err != nil {
		t.Error(err)
	}
	for _, table := range tables {
		table.Close()
	}
	t.Logf("%d conflicts", conflicts.Load())
}

// TestMemoryChangesNoAnswer: a table whose files can't be kept in memory is read from the log.
func TestMemoryChangesNoAnswer(t *testing.T) {
	store := newStore(t)
	writer := open(t, store, Options{})
	tables := []*Table{
		open(t, store, Options{}), open(t, store, Options{MaxFileBytes: 1}),
		open(t, store, Options{MaxFileBytes: 3000}), open(t, store, Options{MaxFileBytes: -1}),
	}
	for i := range 30 {
		mustAppend(t, writer, i*7%100)
		if i == 10 {
			writeCheckpoint(t, writer)
		}
		read := conflict.Read{SQL: fmt.Sprintf("id < %d", i*11%100)}
		var want []string
		for n, table := range tables {
			if err := table.Refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
			_, files, err := table.BeginWhere(t.Context(), read)
			if err != nil {
				t.Fatal(err)
			}
			if n == 0 {
				want = paths(files)
			} else if got := paths(files); !slices.Equal(got, want) {
				t.Errorf("table %d, %s: %v, want %v", n, read, got, want)
			}
		}
	}
}

func writeCheckpoint(t testing.TB, table *Table) {
	t.Helper()
	s, err := table.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	state, err := s.State(t.Context())
	if err == nil {
		_, err = checkpoint.Write(t.Context(), table.log.Store(), state,
			checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestReplacedTable: another program deletes the table and makes a new one in its place.
func TestReplacedTable(t *testing.T) {
	dir := t.TempDir()
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	create(t, store, "old")
	table := open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	mustAppend(t, table, 0)
	if _, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"}); err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	removeLog(t, dir)
	create(t, store, "new")
	fresh := open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	for i := range 3 {
		mustAppend(t, fresh, 10*i)
	}
	if err := table.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	txn, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
	if err != nil || len(files) != 3 || txn.Metadata.ID != "new" || table.Head().Metadata.ID != "new" {
		t.Errorf("%d files of table %s, head of table %s, %v",
			len(files), txn.Metadata.ID, table.Head().Metadata.ID, err)
	}
}

// TestChecksumFiles: a table that was opened again needs no checkpoint, and the files are right.
func TestChecksumFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		table, err := Open(t.Context(), store, Options{OnError: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 20 {
			mustAppend(t, table, i)
		}
		table.Close()
		s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if sum, err := s.Checksum(t.Context()); err != nil || sum == nil || *sum.NumFiles != 20 {
			t.Errorf("%+v, %v", sum, err)
		}
		if err := s.Validate(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// TestFilesAreCountedOnce: a table without any checksum file gets one, although the head of a checkpoint lacks the
// table's size.
func TestFilesAreCountedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		writer := open(t, store, Options{NoChecksums: true})
		for i := range 10 {
			mustAppend(t, writer, i)
		}
		writeCheckpoint(t, writer)
		distant := storetest.Distant(store)
		table := open(t, distant, Options{OnError: func(err error) { t.Error(err) }})
		if table.Head().Size != nil {
			t.Fatal("the size is known")
		}
		for i := range 20 { // the first commits are written while the files are counted
			mustAppend(t, table, i)
		}
		synctest.Wait()
		time.Sleep(time.Second)
		if size := table.Head().Size; size == nil || size.Files != 30 || size.Bytes != 300 {
			t.Errorf("%+v", size)
		}
		s, err := table.Snapshot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if sum, err := s.Checksum(t.Context()); err != nil || sum == nil || *sum.NumFiles != 30 {
			t.Errorf("%+v, %v", sum, err)
		}
	})
}

// TestWrongHeadEndsChecksumFiles: the comparison with the whole state finds a wrong head, and no more files are
// written.
func TestWrongHeadEndsChecksumFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reported []error
		table := open(t, newStore(t), Options{OnError: func(err error) { reported = append(reported, err) }})
		wrong := *table.Head()
		wrong.Size = &deltalog.Size{Files: 7, Bytes: 7}
		table.state.SetSize(&wrong)
		table.sums.written = checkEvery
		for i := range 3 {
			mustAppend(t, table, i)
			table.jobs.checksums.Wait()
		}
		var sum *deltalog.ChecksumError
		if len(reported) != 1 || !errors.As(reported[0], &sum) || sum.Field != "numFiles" {
			t.Errorf("%v", reported)
		}
		if _, _, err := table.log.Store().Get(t.Context(), "_delta_log/00000000000000000003.crc", 1000); !errors.Is(err,
			logstore.ErrNotFound) {
			t.Errorf("%v", err)
		}
	})
}

func TestErrorsSayWhatToDo(t *testing.T) {
	if _, err := Open(t.Context(), nil, Options{}); err == nil || !strings.Contains(err.Error(), "logstore.OpenLocal") {
		t.Errorf("%v", err)
	}
	if _, err := Open(t.Context(), &storetest.Mem{}, Options{}); !errors.Is(err, deltalog.ErrNoTable) {
		t.Errorf("%v", err)
	}
	table := open(t, newStore(t), Options{})
	if _, _, err := table.BeginWhere(t.Context()); err == nil || !strings.Contains(err.Error(), `"true"`) {
		t.Errorf("%v", err)
	}
	for _, sql := range []string{"id <", "nosuch = 1"} {
		if _, _, err := table.BeginWhere(t.Context(), conflict.Read{SQL: sql}); err == nil {
			t.Errorf("%s: %v", sql, err)
		}
	}
	table.Close()
	if _, err := appendFile(t.Context(), table, file(1)); !errors.Is(err, conflict.ErrClosed) {
		t.Errorf("%v", err)
	}
}

func removeLog(t testing.TB, dir string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(dir, "_delta_log")); err != nil {
		t.Fatal(err)
	}
}

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	allcases.ShortByDefault()
	goleak.VerifyTestMain(m)
}
