package deltaskip

// These tests look inside a table. All others are in internal/testing, by subject.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
)

func open(t testing.TB, store logstore.Store, o Options) *Table {
	t.Helper()
	table, err := Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

// TestManyWriters lets goroutines of two tables change one log. Each moves a value from one file to another, so that
// the number of files stays the same. At the end, all files must be there, once.
func TestManyWriters(t *testing.T) {
	mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
	defer mem.AssertSize(t, 0)
	store := logonly.NewStore(t)
	var o Options
	o.Commit.Memory = mem
	tables := []*Table{open(t, store, o), open(t, store, o)}
	const values, moves = 12, 15
	for i := range values {
		logonly.MustAppend(t, tables[0], 10*i)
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
				txn.Actions = append(txn.Actions, files[0].Remove(), logonly.File(value))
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
	if err := s.ValidateHead(t.Context(), tables[0].Head()); err != nil {
		t.Error(err)
	}
	for _, table := range tables {
		table.Close()
	}
	t.Logf("%d conflicts", conflicts.Load())
}

// TestWrongHeadEndsChecksumFiles: the comparison with the whole state finds a wrong head, and no more files are
// written.
func TestWrongHeadEndsChecksumFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reported []error
		table := open(t, logonly.NewStore(t), Options{OnError: func(err error) { reported = append(reported, err) }})
		wrong := *table.Head()
		wrong.Size = &deltalog.Size{Files: 7, Bytes: 7}
		table.state.SetSize(&wrong)
		table.sums.written = checkEvery
		for i := range 3 {
			logonly.MustAppend(t, table, i)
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

// Commits that are written while the files are being read don't make all files be read again.
func TestCommitsWhileFilesAreRead(t *testing.T) {
	var table *Table
	reads := 0
	store, arm := logonly.WhileReading(logonly.NewStore(t).(*storetest.Mem), 1, func() {
		reads++
		for i := range 3 {
			logonly.MustAppend(t, table, i)
		}
	})
	table = open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	logonly.MustAppend(t, table, 0)
	arm()
	begin := func(want int) {
		t.Helper()
		// Unlike the table, its state doesn't poll, so the version is the one from before the commits.
		if _, files, err := table.state.BeginWhere(t.Context(), conflict.Read{SQL: "true"}); err != nil ||
			len(files) != want {
			t.Errorf("%d files, %v; want %d", len(files), err, want)
		}
	}
	begin(1)
	arm()
	logonly.MustAppend(t, table, 0)
	begin(5)
	if reads != 1 {
		t.Errorf("the files were read %d times", reads)
	}
}

// The files of a table are counted for its checksum file while somebody replaces it.
func TestACountOfReplacedFilesIsDropped(t *testing.T) {
	mem := logonly.NewStore(t).(*storetest.Mem)
	var table *Table
	store, arm := logonly.WhileReading(mem, 1, func() {
		if err := mem.Put(t.Context(), deltalog.CommitName(1),
			action.Append(append(action.Append(nil, logonly.File(1)), '\n'), logonly.File(2))); err != nil {
			t.Error(err)
		}
		if err := table.Refresh(t.Context()); err != nil {
			t.Error(err)
		}
	})
	table = open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	logonly.MustAppend(t, table, 0)
	arm()
	if err := table.count(t.Context()); err != nil {
		t.Fatal(err)
	}
	if size := table.Head().Size; size != nil && size.Files != 2 {
		t.Errorf("%d files, want 2", size.Files)
	}
}

// Whatever their age, the files of a commit stay as long as it may still become a part of the table.
func TestFilesOfOpenCommitsAreKept(t *testing.T) {
	mem := logonly.NewStore(t).(*storetest.Mem)
	table := open(t, mem, Options{NoChecksums: true})
	add := logonly.File(0)
	add.Path = filename.New(table.Head().Metadata.ID, "", 0)
	if err := mem.Put(t.Context(), add.Path, []byte("x")); err != nil {
		t.Fatal(err)
	}
	mem.SetModTime(add.Path, time.Now().Add(-100*24*time.Hour))
	unused := func() int {
		t.Helper()
		u, err := table.UnusedFiles(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return len(u.Files)
	}
	if n := unused(); n != 1 {
		t.Fatalf("%d files are unused before the commit", n)
	}
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	txn.Actions = append(txn.Actions, add)
	table.state.Pending.Begin(txn)
	if n := unused(); n != 0 {
		t.Errorf("%d files are unused during the commit", n)
	}
	table.state.Pending.End(txn, fmt.Errorf("commit: %w", &conflict.OutcomeUnknownError{TxnID: "id"}))
	if n := unused(); n != 0 {
		t.Errorf("%d files are unused while the outcome is unknown", n)
	}
	table.state.Pending.Resolve("id")
	if n := unused(); n != 1 {
		t.Errorf("%d files are unused after the commit has failed", n)
	}
}

// A file may be old when a program adds it to the table. A list of unused files that was made before still has it.
func TestFilesOfCommitsThatBeganSinceAreKept(t *testing.T) {
	mem := logonly.NewStore(t).(*storetest.Mem)
	table := open(t, mem, Options{NoChecksums: true, NoMaintenance: true})
	add := logonly.File(0)
	add.Path = filename.New(table.Head().Metadata.ID, "", 0)
	if err := mem.Put(t.Context(), add.Path, []byte("x")); err != nil {
		t.Fatal(err)
	}
	mem.SetModTime(add.Path, time.Now().Add(-100*24*time.Hour))
	u, err := table.UnusedFiles(t.Context())
	if err != nil || len(u.Files) != 1 {
		t.Fatalf("%+v, %v", u, err)
	}
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	txn.Actions = append(txn.Actions, add)
	table.state.Pending.Begin(txn)
	if n, _, err := u.Delete(t.Context()); n != 0 || err != nil {
		t.Errorf("%d files are deleted during the commit, %v", n, err)
	}
	table.state.Pending.End(txn, nil)
}

// openSlow opens a table of waitingRow on a store whose requests take some time.
func openSlow(t *testing.T) *Table {
	store := storetest.Faulty(&storetest.Mem{}, func(storetest.Call) storetest.Fault {
		return func(_ context.Context, do func() error) error {
			time.Sleep(20*time.Millisecond + time.Microsecond) // no response comes exactly at a deadline
			return do()
		}
	})
	o := Options{NoChecksums: true, NoMaintenance: true, Logger: slog.New(slog.DiscardHandler)}
	table, err := CreateFor[waitingRow](t.Context(), store, Definition{}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	for id := range int64(2) {
		if _, err := AppendRows(t.Context(), table, []waitingRow{{ID: id}}); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

type waitingRow struct{ ID int64 }

func expectDeadlineOfWait(t *testing.T, err error, cause string) {
	t.Helper()
	text := fmt.Sprint(err)
	named := strings.Count(text, "while waiting for ") == 1 && strings.Contains(text, "for "+cause)
	if !named || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("want a deadline in a wait for %s: %v", cause, err)
	}
}

func TestWaitForCheckpointsIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := openSlow(t)
		meter := &table.log.SharedState().Backlog
		defer meter.End(meter.Begin(0), true)
		time.Sleep(10 * time.Second)
		meter.SetTail(backlog.Tail{Version: 100, Weight: 1 << 40})
		_, _ = meter.Wait(t.Context(), 1<<40)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := AppendRows(ctx, table, []waitingRow{{ID: 9}})
		expectDeadlineOfWait(t, err, "maintenance")
	})
}

func TestWaitForMemoryIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := openSlow(t)
		for kind := range budget.Spare {
			lease, err := table.live.Cache.Work().Reserve(t.Context(), kind, 1<<40)
			if err != nil {
				t.Fatal(err)
			}
			defer lease.Release()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, err := range table.Scan(ctx, Query{}) {
			expectDeadlineOfWait(t, err, "memory")
		}
	})
}

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
