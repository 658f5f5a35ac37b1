package lifecycle

import (
	"context"
	"errors"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestClosedTable(t *testing.T) {
	onTables(t, func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		query := deltaskip.Where(everything.SQL)
		o := quiet
		o.CacheDir = t.TempDir()
		open := func() *deltaskip.Table {
			table := must(deltaskip.Open(ctx, store, o))
			must(table.Count(ctx, query)) // fills the caches
			return table
		}
		calls[*deltaskip.Table]{
			"Scan":  func(x *deltaskip.Table) answer { return each(deltaskip.ScanRows[row](ctx, x, query), printed) },
			"Count": func(x *deltaskip.Table) answer { return single(x.Count(ctx, query)) },
			"History": func(x *deltaskip.Table) answer {
				return each(x.History(ctx), func(e deltalog.HistoryEntry) string { return printed(e.Version) })
			},
			"Changes": func(x *deltaskip.Table) answer {
				changes := x.Changes(ctx, deltaskip.ChangeQuery{})
				return each(changes, func(b arrow.RecordBatch) string { return b.Column(0).String() })
			},
			"BeginWhere": func(x *deltaskip.Table) answer {
				_, files, err := x.BeginWhere(ctx, everything)
				return single(len(files), err)
			},
			"UnusedFiles": func(x *deltaskip.Table) answer { return single(must(x.UnusedFiles(ctx)).Waiting, nil) },
		}.compare(t, open, (*deltaskip.Table).Close)
	})
}

func TestClosedTableAndIndexSeeLaterCommits(t *testing.T) {
	onTables(t, func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		table := must(deltaskip.Open(ctx, store, quiet))
		index := must(conflict.OpenIndex(ctx, logOf(store), conflict.IndexOptions{}))
		want := func(n int) {
			rows := must(table.Count(ctx, deltaskip.Where(everything.SQL)))
			files := must(index.SelectFiles(ctx, must(index.Begin(ctx)), everything))
			if rows != int64(n) || len(files) != n {
				t.Errorf("%d rows and %d files, want %d", rows, len(files), n)
			}
		}
		want(4)
		table.Close()
		index.Close()
		other := must(deltaskip.Open(ctx, store, quiet))
		defer other.Close()
		must(deltaskip.AppendRows(ctx, other, []row{{7, "g"}}))

		_, appended := deltaskip.AppendRows(ctx, table, []row{{8, "h"}})
		_, upserted := deltaskip.UpsertRows(ctx, table, []row{{8, "h"}}, "ID")
		_, deleted := table.Delete(ctx, "ID = 7")
		for i, err := range []error{appended, upserted, deleted} {
			if !errors.Is(err, deltaskip.ErrClosed) {
				t.Errorf("write %d: %v", i, err)
			}
		}
		want(5)
	})
}

func TestClosedCommittersAndTheirCacheMissNoConflict(t *testing.T) {
	type committer interface {
		Begin(context.Context) (*conflict.Transaction, error)
		Commit(context.Context, *conflict.Transaction) (conflict.Committed, error)
		Close()
	}
	ctx := t.Context()
	store := fill(t, &storetest.Mem{}, "classic")
	other := must(deltaskip.Open(ctx, store, quiet))
	defer other.Close()
	var o conflict.GroupOptions
	o.Cache = conflict.NewWinnerCache(1 << 20)
	for _, c := range []committer{
		must(conflict.NewCommitter(ctx, logOf(store), o.CommitOptions)),
		must(conflict.OpenCommitter(ctx, store, o)),
	} {
		txn := must(c.Begin(ctx))
		txn.Reads = []conflict.Read{everything}
		txn.Actions = []action.Action{&action.Txn{AppID: "app", Version: 1}}
		txn.Isolation = &conflict.Isolation{Level: conflict.Serializable}
		must(deltaskip.AppendRows(ctx, other, []row{{7, "g"}}))
		for i, closeIt := range []func(){func() {}, o.Cache.Close, c.Close, c.Close} {
			closeIt()
			_, err := c.Commit(ctx, txn)
			if !errors.Is(err, conflict.ErrConflict) && !errors.Is(err, conflict.ErrClosed) {
				t.Errorf("%T, commit %d: %v", c, i, err)
			}
		}
	}
}
