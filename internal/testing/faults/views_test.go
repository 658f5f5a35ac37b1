package faults

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The files views*_test.go test that each way to use a table drops what it knows once the log contradicts that.

type row struct{ ID int64 }

// overwritable is an object store in which Spark overwrites commits.
type overwritable struct{ *storetest.Mem }

func (overwritable) SparkOverwrites() bool { return true }

// run runs a subtest with a simulated clock.
func run(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// inStores runs a test on a new table in each kind of store in which commits can be overwritten.
func inStores(t *testing.T, name string, test func(*testing.T, logstore.Store)) {
	run(t, name+" in a bucket", func(t *testing.T) { test(t, create(t, overwritable{&storetest.Mem{}})) })
	run(t, name+" in a directory", func(t *testing.T) {
		store := must(logstore.OpenLocal(t.TempDir()))
		t.Cleanup(func() { store.Close() })
		test(t, create(t, store))
	})
}

func create(t *testing.T, store logstore.Store) logstore.Store {
	d := deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "false"}}
	must(deltaskip.CreateFor[row](t.Context(), store, d, deltaskip.Options{})).Close()
	return store
}

func open(t *testing.T, store logstore.Store) *deltaskip.Table {
	o := deltaskip.Options{NoMaintenance: true, OnError: func(err error) { t.Log(err) }}
	table := must(deltaskip.Open(t.Context(), store, o))
	t.Cleanup(table.Close)
	return table
}

func openCommitter(t *testing.T, store logstore.Store) *conflict.GroupCommitter {
	var o conflict.GroupOptions
	o.Observer = &conflict.Counters{}
	g := must(conflict.OpenCommitter(t.Context(), store, o))
	t.Cleanup(g.Close)
	return g
}

func logOf(store logstore.Store) *deltalog.Log { return deltalog.Open(store, deltalog.Options{}) }

func upsert(t *testing.T, table *deltaskip.Table, id int64) {
	must(deltaskip.UpsertRows(t.Context(), table, []row{{id}}, "ID"))
	synctest.Wait() // for the checksum file
}

func wantIDs(t *testing.T, table *deltaskip.Table, want ...int64) {
	t.Helper()
	var got []int64
	for r, err := range deltaskip.ScanRows[row](t.Context(), table, deltaskip.Query{}) {
		got = append(got, must(r, err).ID)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the table has %v, want %v", got, want)
	}
}

// writeCommit writes a commit as another engine does, even if the version exists. info has members of its commitInfo.
// It adds one file to a folder, which is spelled as in the log.
func writeCommit(t *testing.T, store logstore.Store, version int64, info, folder string, rows ...row) {
	ctx := t.Context()
	scratch := create(t, &storetest.Mem{})
	text := fmt.Appendf(nil, `{"commitInfo":{"operation":"WRITE","isBlindAppend":true,%s}}`+"\n", info)
	for add, err := range must(deltaskip.AppendRows(ctx, open(t, scratch), rows)).Written.Adds() {
		check(err)
		data, _, err := scratch.Get(ctx, add.Path, add.Size)
		check(err)
		add.Path = folder + "/" + add.Path
		check(store.Put(ctx, logpath.Canonical(add.Path), data))
		text = append(action.Append(text, add), '\n')
	}
	check(store.Put(ctx, deltalog.CommitName(version), text))
}

// removalWhere returns a transaction that removes the files that may match a predicate.
func removalWhere(t *testing.T, index *conflict.Index, where string) *conflict.Transaction {
	txn := must(index.Begin(t.Context()))
	for _, add := range must(index.SelectFiles(t.Context(), txn, conflict.Read{SQL: where})) {
		txn.Actions = append(txn.Actions, add.Removal(new(int64(1)), true))
	}
	txn.Describe("DELETE", "test")
	return txn
}
