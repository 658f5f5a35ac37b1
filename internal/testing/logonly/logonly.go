// Package logonly makes tables whose data files exist only in the log, for tests that read no rows.
package logonly

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/params"
)

// A Table is a *deltaskip.Table. The tests inside package deltaskip use this package, so it can't name that type.
type Table interface {
	Begin(context.Context) (*conflict.Transaction, error)
	Commit(context.Context, *conflict.Transaction) (conflict.Committed, error)
	Snapshot(context.Context) (*deltalog.Snapshot, error)
	Store() logstore.Store
}

// NewStore returns a store with a table that has the column id.
func NewStore(t testing.TB) logstore.Store {
	t.Helper()
	store := &storetest.Mem{}
	Create(t, store, "x")
	return store
}

// Create writes version 0 of such a table, with the given id.
func Create(t testing.TB, store logstore.Store, id string) {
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

var names atomic.Int64

// File makes an add whose ids are from to from+9.
func File(from int) *action.Add {
	return &action.Add{
		Path: fmt.Sprintf("part-%d.parquet", names.Add(1)), PartitionValues: map[string]*string{}, Size: 10,
		DataChange: true,
		Stats: fmt.Sprintf(`{"numRecords":10,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`,
			from, from+9),
	}
}

// Append commits an add, and returns the version.
func Append(ctx context.Context, table Table, add *action.Add) (int64, error) {
	txn, err := table.Begin(ctx)
	if err != nil {
		return 0, err
	}
	txn.Actions = append(txn.Actions, add)
	committed, err := table.Commit(ctx, txn)
	return committed.Version, err
}

// MustAppend commits a new [File].
func MustAppend(t testing.TB, table Table, from int) {
	t.Helper()
	if _, err := Append(t.Context(), table, File(from)); err != nil {
		t.Fatal(err)
	}
}

// MustAppendAfter is like [MustAppend] for a program that takes some time to write the file.
func MustAppendAfter(t testing.TB, table Table, work time.Duration, from int) {
	t.Helper()
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(work)
	txn.Actions = []action.Action{File(from)}
	if _, err := table.Commit(t.Context(), txn); err != nil {
		t.Fatal(err)
	}
}

// Paths returns the sorted paths of files.
func Paths(files []params.File) (paths []string) {
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	slices.Sort(paths)
	return paths
}

// WriteCheckpoint writes a checkpoint of the newest version, and no checksum file.
func WriteCheckpoint(t testing.TB, table Table) {
	t.Helper()
	s, err := table.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	state, err := s.State(t.Context())
	if err == nil {
		_, err = checkpoint.Write(t.Context(), table.Store(), state,
			checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// WhileReading returns a store in which f runs once, after the given commit was read for the files in memory.
func WhileReading(mem *storetest.Mem, version int64, f func()) (store *storetest.FaultyStore, arm func()) {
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
