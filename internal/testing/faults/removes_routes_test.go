package faults

import (
	"context"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A begun transaction has found its file, and waits for its actions.
type begun struct {
	file   *action.Add // nil if the route hasn't found it
	commit func(actions []action.Action) error
}

// A route begins a transaction for the file with an id.
type route func(id string) begun

// newRoutes returns the ways in which programs find a file and change it. Half of them stay open between calls.
func newRoutes(tb *table, store logstore.Store, o deltaskip.Options) []route {
	ctx := tb.Context()
	warmTable := tb.open(store, o)
	warmCommitter := tb.committer(store)
	index := must(conflict.OpenIndex(ctx, deltalog.Open(store, deltalog.Options{}), conflict.IndexOptions{}))
	tb.Cleanup(index.Close)
	byWarm := func() *conflict.Committer { return warmCommitter }
	byNew := func() *conflict.Committer { return tb.committer(store) }
	return []route{
		func(id string) begun { return beginAtTable(ctx, warmTable, id) },
		func(id string) begun { return beginAtTable(ctx, tb.open(store, o), id) },
		func(id string) begun { return beginAtIndex(ctx, index, byWarm, id) },
		func(id string) begun { return beginAtIndex(ctx, index, byNew, id) },
		func(id string) begun { return beginAtSnapshot(ctx, store, byWarm, id) },
		func(id string) begun { return beginAtSnapshot(ctx, store, byNew, id) },
		func(id string) begun { return beginThenList(tb, warmCommitter, id) },
		func(id string) begun { return beginThenList(tb, byNew(), id) },
		func(id string) begun { return fillInByHand(tb, byWarm, id) },
		func(id string) begun { return fillInByHand(tb, byNew, id) },
	}
}

func readOf(id string) conflict.Read { return conflict.Read{SQL: "id = " + id} }

func first(adds []*action.Add) *action.Add {
	if len(adds) == 0 {
		return nil
	}
	return adds[0]
}

// committedBy returns a transaction that gets its committer only when it is committed.
func committedBy(ctx context.Context, c func() *conflict.Committer, txn *conflict.Transaction, file *action.Add) begun {
	return begun{file: file, commit: func(actions []action.Action) error {
		txn.Actions = actions
		_, err := c().Commit(ctx, txn)
		return err
	}}
}

func beginAtTable(ctx context.Context, table *deltaskip.Table, id string) begun {
	txn, files, err := table.BeginWhere(ctx, readOf(id))
	check(err)
	if len(files) == 0 {
		return begun{}
	}
	return begun{file: files[0].Add, commit: func(actions []action.Action) error {
		txn.Actions = actions
		_, err := table.Commit(ctx, txn)
		return err
	}}
}

func beginAtIndex(ctx context.Context, index *conflict.Index, c func() *conflict.Committer, id string) begun {
	txn := must(index.Begin(ctx))
	return committedBy(ctx, c, txn, first(must(index.SelectFiles(ctx, txn, readOf(id)))))
}

func beginAtSnapshot(ctx context.Context, store logstore.Store, c func() *conflict.Committer, id string) begun {
	s := must(deltalog.Open(store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{}))
	defer s.Close()
	txn := &conflict.Transaction{}
	check(txn.ReadFrom(s))
	return committedBy(ctx, c, txn, first(must(txn.SelectFiles(ctx, s, readOf(id)))))
}

// listed finds a file as a program with its own reader does.
func listed(tb *table, txn *conflict.Transaction, id string) *action.Add {
	txn.Reads = []conflict.Read{readOf(id)}
	for _, a := range tb.files(txn.ReadVersion) {
		if idOf(a) == id {
			txn.ReadFiles = []conflict.ReadFile{{Path: a.Path, DeletionVector: a.DeletionVector.UniqueID()}}
			return a
		}
	}
	return nil
}

func beginThenList(tb *table, c *conflict.Committer, id string) begun {
	check(c.Refresh(tb.Context()))
	txn := must(c.Begin(tb.Context()))
	return committedBy(tb.Context(), func() *conflict.Committer { return c }, txn, listed(tb, txn, id))
}

func fillInByHand(tb *table, c func() *conflict.Committer, id string) begun {
	head := must(tb.log().Head(tb.Context()))
	txn := &conflict.Transaction{ReadVersion: head.Version, Protocol: head.Protocol, Metadata: head.Metadata}
	return committedBy(tb.Context(), c, txn, listed(tb, txn, id))
}
