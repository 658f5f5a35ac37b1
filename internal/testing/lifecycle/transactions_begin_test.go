package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Invariant 2 of package deltaskip. Somebody restores the table from a backup, and commits something else, while its
// files are being read.
func TestATableIsRestoredWhileItsFilesAreRead(t *testing.T) {
	mem := logonly.NewStore(t).(*storetest.Mem)
	var table *deltaskip.Table
	other := logonly.File(50)
	store, arm := logonly.WhileReading(mem, 1, func() {
		if err := mem.Put(t.Context(), deltalog.CommitName(1), action.Append(nil, other)); err != nil {
			t.Error(err)
		}
		if err := table.Refresh(t.Context()); err != nil {
			t.Error(err)
		}
	})
	table = open(t, store, deltaskip.Options{NoChecksums: true, NoMaintenance: true})
	logonly.MustAppend(t, table, 0)
	arm()
	for range 2 {
		_, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
		if err != nil || !slices.Equal(logonly.Paths(files), []string{other.Path}) {
			t.Errorf("%v, %v; want %s", logonly.Paths(files), err, other.Path)
		}
	}
}

// A commit is written while the table looks for the newest version.
func TestTheHeadDoesNotFallBehind(t *testing.T) {
	var table *deltaskip.Table
	var armed atomic.Bool
	store := storetest.Faulty(logonly.NewStore(t), func(c storetest.Call) storetest.Fault {
		if c.Op != storetest.Get || c.Name != deltalog.CommitName(1) || !armed.CompareAndSwap(true, false) {
			return nil
		}
		return func(_ context.Context, do func() error) error {
			logonly.MustAppend(t, table, 0)
			return do()
		}
	})
	table = open(t, store, deltaskip.Options{NoChecksums: true, NoMaintenance: true})
	logonly.MustAppend(t, table, 0)
	armed.Store(true)
	if err := table.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if v := table.Head().Version; armed.Load() || v != 2 {
		t.Errorf("version %d, and 2 is the newest (%v)", v, armed.Load())
	}
}

// A query may come late, when a server shuts down. What the table kept for it would never be freed.
func TestClosedTableKeepsNoFiles(t *testing.T) {
	mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
	store := logonly.NewStore(t)
	var o deltaskip.Options
	o.Commit.Memory = mem
	table, other := open(t, store, o), open(t, store, deltaskip.Options{})
	logonly.MustAppend(t, table, 0)
	table.Close()
	for i := range 3 {
		logonly.MustAppend(t, other, 10*(i+1))
		if n, err := table.Count(t.Context(), deltaskip.Query{}); err != nil || n != int64(10*(i+2)) {
			t.Errorf("%d rows after %d appends: %v", n, i+1, err)
		}
		mem.AssertSize(t, 0)
	}
}

// TestTransactionsSayWhatTheyRead: a row that the predicate selects conflicts, another one doesn't.
func TestTransactionsSayWhatTheyRead(t *testing.T) {
	store := logonly.NewStore(t)
	table, other := open(t, store, deltaskip.Options{}), open(t, store, deltaskip.Options{})
	for i := range 3 {
		logonly.MustAppend(t, table, 10*i)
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
		txn.Actions = append(txn.Actions, files[0].Remove(), logonly.File(0))
		logonly.MustAppend(t, other, tt.appended)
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

// TestMemoryChangesNoAnswer: a table whose files can't be kept in memory is read from the log.
func TestMemoryChangesNoAnswer(t *testing.T) {
	store := logonly.NewStore(t)
	writer := open(t, store, deltaskip.Options{})
	tables := []*deltaskip.Table{
		open(t, store, deltaskip.Options{}), open(t, store, deltaskip.Options{MaxFileBytes: 1}),
		open(t, store, deltaskip.Options{MaxFileBytes: 3000}), open(t, store, deltaskip.Options{MaxFileBytes: -1}),
	}
	for i := range 30 {
		logonly.MustAppend(t, writer, i*7%100)
		if i == 10 {
			logonly.WriteCheckpoint(t, writer)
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
				want = logonly.Paths(files)
			} else if got := logonly.Paths(files); !slices.Equal(got, want) {
				t.Errorf("table %d, %s: %v, want %v", n, read, got, want)
			}
		}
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
	logonly.Create(t, store, "old")
	table := open(t, store, deltaskip.Options{NoChecksums: true, NoMaintenance: true})
	logonly.MustAppend(t, table, 0)
	if _, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"}); err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	removeLog(t, dir)
	logonly.Create(t, store, "new")
	fresh := open(t, store, deltaskip.Options{NoChecksums: true, NoMaintenance: true})
	for i := range 3 {
		logonly.MustAppend(t, fresh, 10*i)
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

func removeLog(t testing.TB, dir string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(dir, "_delta_log")); err != nil {
		t.Fatal(err)
	}
}

func TestErrorsSayWhatToDo(t *testing.T) {
	_, err := deltaskip.Open(t.Context(), nil, deltaskip.Options{})
	if err == nil || !strings.Contains(err.Error(), "logstore.OpenLocal") {
		t.Errorf("%v", err)
	}
	_, err = deltaskip.Open(t.Context(), &storetest.Mem{}, deltaskip.Options{})
	if !errors.Is(err, deltalog.ErrNoTable) {
		t.Errorf("%v", err)
	}
	table := open(t, logonly.NewStore(t), deltaskip.Options{})
	if _, _, err := table.BeginWhere(t.Context()); err == nil || !strings.Contains(err.Error(), `"true"`) {
		t.Errorf("%v", err)
	}
	for _, sql := range []string{"id <", "nosuch = 1"} {
		if _, _, err := table.BeginWhere(t.Context(), conflict.Read{SQL: sql}); err == nil {
			t.Errorf("%s: %v", sql, err)
		}
	}
	table.Close()
	if _, err := logonly.Append(t.Context(), table, logonly.File(1)); !errors.Is(err, conflict.ErrClosed) {
		t.Errorf("%v", err)
	}
}
