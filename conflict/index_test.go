package conflict_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An indexedTable has one file for each id.
type indexedTable struct {
	*testing.T
	store logstore.Store
	index *conflict.Index
}

func (t indexedTable) ok(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// onEachStore runs a test where commits are found by their names, and where they are listed.
func onEachStore(t *testing.T, test func(indexedTable)) {
	local, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer local.Close()
	for name, store := range map[string]logstore.Store{"local": local, "memory": &storetest.Mem{}} {
		t.Run(name, func(t *testing.T) {
			table := indexedTable{T: t, store: store}
			table.create("first", 10)
			test(table.opened())
		})
	}
}

// opened returns the table with an index of its own.
func (t indexedTable) opened() indexedTable { return t.with(conflict.IndexOptions{}) }

// with is like opened, with options.
func (t indexedTable) with(o conflict.IndexOptions) indexedTable {
	var err error
	t.index, err = conflict.OpenIndex(t.Context(), deltalog.Open(t.store, deltalog.Options{}), o)
	t.ok(err)
	t.Cleanup(t.index.Close)
	return t
}

func fileOfID(id int) *action.Add {
	return &action.Add{
		Path: uuid.New().String() + uuid.New().String(), Size: 1, DataChange: true,
		Stats: fmt.Sprintf(`{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`, id),
	}
}

func (t indexedTable) create(tableID string, files int) {
	t.deleteBefore(deltalog.Dir + "/~")
	txn := &conflict.Transaction{ReadVersion: -1, Actions: []action.Action{
		&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2},
		&action.Metadata{
			ID: tableID, Format: action.Format{Provider: "parquet"},
			SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
		},
	}}
	for id := range files {
		txn.Actions = append(txn.Actions, fileOfID(id))
	}
	t.ok(t.write(t.check(txn)))
	t.checkpoint()
}

func (t indexedTable) deleteBefore(name string) {
	for e, err := range t.store.List(t.Context(), deltalog.Dir, "") {
		t.ok(err)
		if e.Name < name {
			t.ok(t.store.Delete(t.Context(), e.Name))
		}
	}
}

func (t indexedTable) snapshot() *deltalog.Snapshot {
	s, err := deltalog.Open(t.store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	t.ok(err)
	return s
}

// writeCheckpoint returns the version of the checkpoint.
func (t indexedTable) writeCheckpoint() int64 {
	s := t.snapshot()
	state, err := s.State(t.Context())
	t.ok(err)
	_, err = checkpoint.Write(t.Context(), t.store, state, checkpoint.WriteOptions{})
	t.ok(errors.Join(err, s.Close()))
	return s.Version
}

// checkpoint writes a checkpoint, and deletes the log before it.
func (t indexedTable) checkpoint() {
	t.deleteBefore(strings.TrimSuffix(deltalog.CommitName(t.writeCheckpoint()), ".json"))
}

func (t indexedTable) check(txn *conflict.Transaction) conflict.Result {
	txn.Describe("MERGE", "test")
	result, err := conflict.Check(t.Context(), txn)
	t.ok(err)
	return result
}

func (t indexedTable) write(r conflict.Result) error {
	return t.store.PutIfAbsent(t.Context(), deltalog.CommitName(r.Version), r.Commit())
}

func (t indexedTable) supply(r conflict.Result) {
	own, err := conflict.NewWinner(r.Version, r.Actions...)
	t.ok(err)
	t.index.Supply(own, nil)
}

// plan returns the commit that rewrites the files of some ascending ids.
func (t indexedTable) plan(ids ...int) conflict.Result {
	txn, err := t.index.Begin(t.Context())
	t.ok(err)
	byIDs, err := conflict.Prepare(txn.Metadata, "id IN (?)")
	t.ok(err)
	files, err := t.index.SelectFiles(t.Context(), txn, byIDs.With(ids))
	if err != nil || len(files) != len(ids) || len(txn.ReadFiles) != len(ids) || len(txn.Reads) != 1 {
		t.Fatalf("%d files and %d read files for the ids %v: %v", len(files), len(txn.ReadFiles), ids, err)
	}
	for i, file := range files {
		txn.Actions = append(txn.Actions, file.Removal(new(int64(1)), true), fileOfID(ids[i]))
	}
	return t.check(txn)
}

// rewrite repeats a transaction until it wins.
func (t indexedTable) rewrite(ids ...int) {
	for {
		result := t.plan(ids...)
		if err := t.write(result); !errors.Is(err, logstore.ErrExists) {
			t.ok(err)
			t.supply(result)
			return
		}
	}
}

// compare compares the index with a new snapshot, in a transaction from either.
func (t indexedTable) compare(when string) {
	t.Helper()
	paths := func(files []*action.Add, err error) (paths []string) {
		t.ok(err)
		for _, file := range files {
			paths = append(paths, file.Path)
		}
		return slices.Sorted(slices.Values(paths))
	}
	s := t.snapshot()
	defer s.Close()
	all := conflict.Read{SQL: "id >= 0"}
	foreign := &conflict.Transaction{}
	t.ok(foreign.ReadFrom(s))
	want := paths(foreign.SelectFiles(t.Context(), s, all))
	if got := paths(t.index.SelectFiles(t.Context(), foreign, all)); !slices.Equal(got, want) {
		t.Errorf("%s, with ReadFrom: %v, want %v", when, got, want)
	}
	txn, err := t.index.Begin(t.Context())
	t.ok(err)
	got := paths(t.index.SelectFiles(t.Context(), txn, all))
	if txn.ReadVersion != s.Version || txn.Txns == nil || len(got) != 10 || !slices.Equal(got, want) {
		t.Errorf("%s: version %d with %v, want %d with %v", when, txn.ReadVersion, got, s.Version, want)
	}
}

func TestIndexFollowsTheLog(t *testing.T) {
	onEachStore(t, func(t indexedTable) {
		other := t.opened()
		for _, commits := range []int{0, 1, 40} {
			for i := range commits {
				other.rewrite(i % 10)
			}
			t.compare(fmt.Sprint("after ", commits, " commits"))
		}
		other.rewrite(1)
		other.rewrite(2)
		t.checkpoint()
		t.compare("after a clean-up")

		lost := t.plan(3)
		other.rewrite(4)
		t.supply(lost)
		t.compare("after a lost attempt was supplied")

		old, err := t.index.Begin(t.Context())
		t.ok(err)
		for _, id := range []string{"first", "second"} {
			t.create(id, 10)
			for range old.ReadVersion {
				other.rewrite(5)
			}
			t.compare("in a new table with as many versions")
			_, err = t.index.SelectFiles(t.Context(), old, conflict.Read{SQL: "true"})
			if !errors.Is(err, deltalog.ErrReplaced) || old.Reads != nil {
				t.Errorf("a transaction of the old table has the reads %v: %v", old.Reads, err)
			}
		}
		t.index.Close()
		t.compare("after Close")
	})
}

func TestGoroutinesShareAnIndex(t *testing.T) {
	onEachStore(t, func(t indexedTable) {
		var writers sync.WaitGroup
		for writer := range 4 {
			writers.Go(func() {
				for i := range 10 {
					t.rewrite((writer + i) % 10)
				}
			})
		}
		writers.Wait()
		t.compare("at the end")
	})
}

func TestIndexRejectsMistakes(t *testing.T) {
	onEachStore(t, func(t indexedTable) {
		begun, err := t.index.Begin(t.Context())
		t.ok(err)
		moved := *begun
		moved.ReadVersion++
		mistakes := map[string]*conflict.Transaction{"true": nil, "id = 1": {}, "id = 2": &moved, "x = 1": begun}
		for sql, txn := range mistakes {
			if files, err := t.index.SelectFiles(t.Context(), txn, conflict.Read{SQL: sql}); err == nil {
				t.Errorf("%s: %d files, and no error", sql, len(files))
			}
		}
	})
}

func TestRoundTripsOfATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := indexedTable{T: t, store: &storetest.Mem{}}
		table.create("large", 40_000)
		remote := storetest.Distant(table.store)
		table.store = remote
		table = table.opened()
		table.rewrite(1, 10_001, 20_001, 39_001)
		for _, want := range []int{3, 2} { // the second time, the adds are in memory
			trips, sent := remote.Trips(func() { table.rewrite(5000, 15_000, 25_000, 35_000) })
			if trips != want {
				t.Errorf("%d round trips, want %d: %v", trips, want, sent)
			}
		}
	})
}
