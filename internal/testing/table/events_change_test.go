package table

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// withVectors defines a table whose changes mark rows instead of rewriting files.
var withVectors = deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}

// Invariant 7.
func TestEachChangeHasOneEvent(t *testing.T) {
	appended := conflict.Changed{Operation: "append", RowsInserted: 5, FilesAdded: 1}
	upserted := conflict.Changed{
		Operation: "upsert", RowsInserted: 3, RowsUpdated: 2, FilesSearched: 1, FilesMarked: 1, FilesAdded: 1,
	}
	updated := conflict.Changed{Operation: "update", RowsUpdated: 2, FilesSearched: 1, FilesMarked: 1, FilesAdded: 1}
	transact := func(ctx context.Context, w *watchedTable, o deltaskip.ChangeOptions) (any, error) {
		return w.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
			w.succeeds(tx.Delete(ctx, "id < 12"))
			return deltaskip.AppendRowsIn(ctx, tx, idRange(30, 34))
		})
	}
	transacted := conflict.Changed{
		Operation: "transaction", RowsInserted: 5, RowsDeleted: 12,
		FilesSearched: 2, FilesRemoved: 1, FilesMarked: 1, FilesAdded: 1,
	}
	for _, tt := range []struct {
		name string
		d    deltaskip.Definition
		want conflict.Changed // without the version, the attempts and the bytes
		call func(context.Context, *watchedTable) (any, error)
	}{
		{"Append", withVectors, appended, func(ctx context.Context, w *watchedTable) (any, error) {
			return w.Append(ctx, w.batch(idRange(30, 34)))
		}},
		{"AppendRows", withVectors, appended, func(ctx context.Context, w *watchedTable) (any, error) {
			return deltaskip.AppendRows(ctx, w.Table, idRange(30, 34))
		}},
		{"AppendStream", withVectors, appended, func(ctx context.Context, w *watchedTable) (any, error) {
			return w.AppendStream(ctx, deltaskip.AppendOptions{}, w.stream(idRange(30, 34)))
		}},
		{"Collector", withVectors, appended, func(ctx context.Context, w *watchedTable) (any, error) {
			c := &deltaskip.Collector{Table: w.Table, MaxRows: 1}
			return c.Append(ctx, "", 0, w.batch(idRange(30, 34)))
		}},
		{"Upsert", withVectors, upserted, func(ctx context.Context, w *watchedTable) (any, error) {
			return w.Upsert(ctx, w.batch(idRange(28, 32)), "id")
		}},
		{"UpsertRows", withVectors, upserted, func(ctx context.Context, w *watchedTable) (any, error) {
			return deltaskip.UpsertRows(ctx, w.Table, idRange(28, 32), "id")
		}},
		{"Update", withVectors, updated, func(ctx context.Context, w *watchedTable) (any, error) {
			return w.Update(ctx, "id < 2", deltaskip.Set(struct{ Count int64 }{7}))
		}},
		{"UpdateExpr", withVectors, updated, func(ctx context.Context, w *watchedTable) (any, error) {
			return w.UpdateExpr(ctx, "id < 2", deltaskip.Assign("count = count + 1"))
		}},
		{
			"Delete", deltaskip.Definition{},
			conflict.Changed{
				Operation: "delete", RowsDeleted: 12,
				FilesSearched: 2, FilesRemoved: 1, FilesRewritten: 1, FilesAdded: 1,
			},
			func(ctx context.Context, w *watchedTable) (any, error) { return w.Delete(ctx, "id < 12") },
		},
		{
			"DeleteKeys", withVectors,
			conflict.Changed{Operation: "delete", RowsDeleted: 3, FilesSearched: 1, FilesMarked: 1},
			func(ctx context.Context, w *watchedTable) (any, error) {
				return w.DeleteKeys(ctx, w.batch(idRange(1, 3)))
			},
		},
		{
			"Overwrite", withVectors,
			conflict.Changed{
				Operation: "overwrite", RowsInserted: 5, RowsDeleted: 30,
				FilesSearched: 3, FilesRemoved: 3, FilesAdded: 1,
			},
			func(ctx context.Context, w *watchedTable) (any, error) {
				return w.Overwrite(ctx, deltaskip.OverwriteOptions{}, w.stream(idRange(30, 34)))
			},
		},
		{"Transact in memory", withVectors, transacted, func(ctx context.Context, w *watchedTable) (any, error) {
			return transact(ctx, w, deltaskip.ChangeOptions{})
		}},
		{"Transact with files", withVectors, transacted, func(ctx context.Context, w *watchedTable) (any, error) {
			return transact(ctx, w, deltaskip.ChangeOptions{OwnVersion: true})
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWatchedTable(t, tt.d, nil)
			before := w.sizes()
			w.succeeds(tt.call(t.Context(), w))
			after := w.sizes()
			want := tt.want
			want.Version = 4
			want.Attempts = 1
			want.BytesAdded = bytesOnlyIn(after, before)
			want.BytesRemoved = bytesOnlyIn(before, after)
			w.expect(want)

			w.fails(tt.call(cancelled(t.Context()), w))
			w.expect(conflict.Changed{Operation: want.Operation, Failure: "canceled"})
		})
	}
}

func TestEventsOfChangesThatFail(t *testing.T) {
	ctx := t.Context()
	w := newWatchedTable(t, withVectors, nil)
	w.fails(deltaskip.AppendRows(ctx, w.Table, []struct{ ID bool }{{}}))
	w.expect(conflict.Changed{Operation: "append", Failure: "rejected"})
	w.fails(deltaskip.UpsertRows(ctx, w.Table, make([]watchedRow, 2), "id"))
	w.expect(conflict.Changed{Operation: "upsert", Failure: "rejected"})
	failing := func(arrow.RecordBatch) (arrow.RecordBatch, error) { return nil, errors.New("a bug") }
	w.fails(w.Update(ctx, "id < 2", failing))
	w.expect(conflict.Changed{Operation: "update", Failure: "other"})

	once := deltaskip.ChangeOptions{Actions: []deltaskip.Action{&deltaskip.Txn{AppID: "source", Version: 1}}}
	w.succeeds(w.other.DeleteWith(ctx, "id = 1", once))
	w.fails(w.DeleteWith(ctx, "id = 2", once))
	w.expect(conflict.Changed{Operation: "delete", Failure: "alreadyCommitted"})

	w.Close()
	w.fails(deltaskip.UpsertRows(ctx, w.Table, idRange(1, 1), "id"))
	w.expect(conflict.Changed{Operation: "upsert", Failure: "closed"})
}

func TestAChangeThatIsRedoneHasOneEvent(t *testing.T) {
	ctx := t.Context()
	w := newWatchedTable(t, withVectors, nil)
	before := w.sizes()
	interfere := sync.OnceFunc(func() { w.succeeds(w.other.Delete(ctx, "id = 1")) })
	w.succeeds(w.Update(ctx, "id < 3", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		interfere()
		return old, nil
	}))
	w.expect(conflict.Changed{
		Operation: "update", Version: 5, RowsUpdated: 2, Attempts: 2,
		FilesSearched: 2, FilesMarked: 1, FilesAdded: 1, BytesAdded: bytesOnlyIn(w.sizes(), before),
	})
}

func TestATransactionCountsTheSearchesOfAllAttempts(t *testing.T) {
	ctx := t.Context()
	var w *watchedTable
	interfere := sync.OnceFunc(func() { w.succeeds(w.other.Delete(ctx, "id = 1")) })
	var began atomic.Bool
	beforeRewrite := func(c storetest.Call) storetest.Fault {
		if began.Load() && c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".parquet") {
			interfere()
		}
		return nil
	}
	faulty := func(s logstore.Store) logstore.Store { return storetest.Faulty(s, beforeRewrite) }
	w = newWatchedTable(t, deltaskip.Definition{}, faulty)
	began.Store(true)
	result, err := w.Transact(ctx, func(tx *deltaskip.Tx) error {
		_, err := tx.Delete(ctx, "id = 2")
		return err
	})
	if err != nil || result.FilesSearched != 2 { // the file, and the one that the other writer has made of it
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestEventsOfSharedChangesAddUpToTheTable(t *testing.T) {
	const callers = 20
	for name, write := range map[string]func(*watchedTable, *deltaskip.Collector, []watchedRow) (any, error){
		"upserts": func(w *watchedTable, _ *deltaskip.Collector, rows []watchedRow) (any, error) {
			return deltaskip.UpsertRows(w.t.Context(), w.Table, rows, "id")
		},
		"transactions": func(w *watchedTable, _ *deltaskip.Collector, rows []watchedRow) (any, error) {
			ctx := w.t.Context()
			return w.Transact(ctx, func(tx *deltaskip.Tx) error { return deltaskip.AppendRowsIn(ctx, tx, rows) })
		},
		"collected appends": func(w *watchedTable, c *deltaskip.Collector, rows []watchedRow) (any, error) {
			return c.Append(w.t.Context(), "", 0, w.batch(rows))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				distant := func(s logstore.Store) logstore.Store { return storetest.Distant(s) }
				w := newWatchedTable(t, withVectors, distant)
				before := w.sizes()
				collector := &deltaskip.Collector{Table: w.Table}
				var calls sync.WaitGroup
				for id := int64(100); id < 100+callers; id++ {
					calls.Go(func() { w.succeeds(write(w, collector, idRange(id, id))) })
				}
				calls.Wait()
				var sum deltaskip.Counters
				for _, e := range w.take() {
					sum.Observe(t.Context(), e)
				}
				after := w.sizes()
				files := int64(len(after) - len(before))
				bytes := bytesOnlyIn(after, before)
				if files >= callers {
					t.Errorf("%d files: no calls have shared one", files)
				}
				if sum.Changes.Load() != callers || sum.RowsInserted.Load() != callers ||
					sum.ChangeFilesAdded.Load() != files || sum.ChangeBytesAdded.Load() != bytes {
					t.Errorf("want %d changes and rows, %d files and %d bytes: %s", callers, files, bytes, &sum)
				}
			})
		})
	}
}

func TestEventsOfCompact(t *testing.T) {
	ctx := t.Context()
	w := newWatchedTable(t, deltaskip.Definition{}, nil)
	before := w.sizes()
	w.succeeds(w.Compact(ctx, deltaskip.CompactOptions{DryRun: true}))
	w.expect()
	w.fails(w.Compact(cancelled(ctx), deltaskip.CompactOptions{}))
	w.expect(conflict.Compacted{Version: -1, Failure: "canceled"})
	w.succeeds(w.Compact(ctx, deltaskip.CompactOptions{}))
	w.expect(conflict.Compacted{
		Version: 4, Commits: 1, Rows: 30, FilesRemoved: 3, FilesAdded: 1,
		BytesRemoved: bytesOnlyIn(before, nil), BytesAdded: bytesOnlyIn(w.sizes(), nil),
	})
	w.succeeds(w.Compact(ctx, deltaskip.CompactOptions{}))
	w.expect(conflict.Compacted{Version: -1})
}

func TestEventsOfAutomaticCompactions(t *testing.T) {
	const files = 20
	for _, tt := range []struct {
		name    string
		refusal error // of the writes of data files
	}{
		{name: "it commits"},
		{name: "it fails", refusal: logstore.ErrDenied},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				d := deltaskip.Definition{Properties: map[string]string{"delta.autoOptimize.autoCompact": "true"}}
				w := newWatchedTable(t, d, nil)
				for id := int64(30); len(w.sizes()) < files; id += 10 {
					w.succeeds(deltaskip.AppendRows(ctx, w.other, idRange(id, id+9)))
				}
				before := w.sizes()
				refuse := func(c storetest.Call) storetest.Fault {
					if tt.refusal != nil && c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".parquet") {
						return storetest.Fail(tt.refusal)
					}
					return nil
				}
				o := deltaskip.Options{OnError: func(error) {}}
				o.Commit.Observer = &w.eventRecorder
				table, err := deltaskip.Open(ctx, storetest.Faulty(w.Store(), refuse), o)
				if err != nil {
					t.Fatal(err)
				}
				w.succeeds(table.SetProperties(ctx, map[string]string{"owner": "us"})) // any commit makes it due
				w.succeeds(nil, table.Wait(ctx))
				table.Close()
				if tt.refusal != nil {
					w.expect(conflict.Compacted{Automatic: true, Version: -1, Failure: "denied"})
					return
				}
				w.expect(conflict.Compacted{
					Automatic: true, Version: files + 2, Commits: 1, Rows: 10 * files,
					FilesRemoved: files, FilesAdded: 1,
					BytesRemoved: bytesOnlyIn(before, nil), BytesAdded: bytesOnlyIn(w.sizes(), nil),
				})
			})
		})
	}
}
