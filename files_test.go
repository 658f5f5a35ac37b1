package deltaskip

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// whileReading returns a store in which f runs once, after the given commit was read for the files in memory.
func whileReading(mem *storetest.Mem, version int64, f func()) (store *storetest.FaultyStore, arm func()) {
	var armed atomic.Bool
	store = storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
		if !armed.Load() || c.Op != storetest.Get || c.Name != deltalog.CommitName(version) {
			return nil
		}
		return func(_ context.Context, do func() error) error {
			err := do()
			if armed.CompareAndSwap(true, false) {
				f()
			}
			return err
		}
	})
	return store, func() { armed.Store(true) }
}

// Invariant 2. Somebody restores the table from a backup, and commits something else, while its files are being read.
func TestATableIsRestoredWhileItsFilesAreRead(t *testing.T) {
	mem := newStore(t).(*storetest.Mem)
	var table *Table
	other := file(50)
	store, arm := whileReading(mem, 1, func() {
		if err := mem.Put(t.Context(), deltalog.CommitName(1), action.Append(nil, other)); err != nil {
			t.Error(err)
		}
		if err := table.Refresh(t.Context()); err != nil {
			t.Error(err)
		}
	})
	table = open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	mustAppend(t, table, 0)
	arm()
	for range 2 {
		_, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
		if err != nil || !slices.Equal(paths(files), []string{other.Path}) {
			t.Errorf("%v, %v; want %s", paths(files), err, other.Path)
		}
	}
}

// Commits that are written while the files are being read don't make all files be read again.
func TestCommitsWhileFilesAreRead(t *testing.T) {
	var table *Table
	reads := 0
	store, arm := whileReading(newStore(t).(*storetest.Mem), 1, func() {
		reads++
		for i := range 3 {
			mustAppend(t, table, i)
		}
	})
	table = open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	mustAppend(t, table, 0)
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
	mustAppend(t, table, 0)
	begin(5)
	if reads != 1 {
		t.Errorf("the files were read %d times", reads)
	}
}

// A commit is written while the table looks for the newest version.
func TestTheHeadDoesNotFallBehind(t *testing.T) {
	var table *Table
	var armed atomic.Bool
	store := storetest.Faulty(newStore(t), func(c storetest.Call) storetest.Fault {
		if c.Op != storetest.Get || c.Name != deltalog.CommitName(1) || !armed.CompareAndSwap(true, false) {
			return nil
		}
		return func(_ context.Context, do func() error) error {
			mustAppend(t, table, 0)
			return do()
		}
	})
	table = open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	mustAppend(t, table, 0)
	armed.Store(true)
	if err := table.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if v := table.Head().Version; armed.Load() || v != 2 {
		t.Errorf("version %d, and 2 is the newest (%v)", v, armed.Load())
	}
}

// The files of a table are counted for its checksum file while somebody replaces it.
func TestACountOfReplacedFilesIsDropped(t *testing.T) {
	mem := newStore(t).(*storetest.Mem)
	var table *Table
	store, arm := whileReading(mem, 1, func() {
		if err := mem.Put(t.Context(), deltalog.CommitName(1),
			action.Append(append(action.Append(nil, file(1)), '\n'), file(2))); err != nil {
			t.Error(err)
		}
		if err := table.Refresh(t.Context()); err != nil {
			t.Error(err)
		}
	})
	table = open(t, store, Options{NoChecksums: true, NoMaintenance: true})
	mustAppend(t, table, 0)
	arm()
	if err := table.count(t.Context()); err != nil {
		t.Fatal(err)
	}
	if size := table.Head().Size; size != nil && size.Files != 2 {
		t.Errorf("%d files, want 2", size.Files)
	}
}

// A query may come late, when a server shuts down. What the table kept for it would never be freed.
func TestClosedTableKeepsNoFiles(t *testing.T) {
	mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
	store := newStore(t)
	var o Options
	o.Commit.Memory = mem
	table, other := open(t, store, o), open(t, store, Options{})
	mustAppend(t, table, 0)
	table.Close()
	for i := range 3 {
		mustAppend(t, other, 10*(i+1))
		if n, err := table.Count(t.Context(), Query{}); err != nil || n != int64(10*(i+2)) {
			t.Errorf("%d rows after %d appends: %v", n, i+1, err)
		}
		mem.AssertSize(t, 0)
	}
}
