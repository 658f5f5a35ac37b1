package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

func batchOf(app string, number int64) []action.Action {
	return []action.Action{&action.Txn{AppID: app, Version: number}}
}

// A sender commits actions in a process of its own.
type sender func([]action.Action) error

func appender(t *testing.T, store logstore.Store) sender {
	table := open(t, store)
	return func(actions []action.Action) error {
		_, err := deltaskip.AppendRowsWith(t.Context(), table, deltaskip.AppendOptions{Actions: actions}, []row{{1}})
		return err
	}
}

// engineSender redoes its work after ErrCleanedUp, as the manual says.
func engineSender(
	ctx context.Context,
	begin func(context.Context) (*conflict.Transaction, error),
	commit func(context.Context, *conflict.Transaction) (conflict.Committed, error),
) sender {
	try := func(actions []action.Action) error {
		txn := must(begin(ctx))
		txn.Actions = actions
		_, err := commit(ctx, txn)
		return err
	}
	return func(actions []action.Action) error {
		if err := try(actions); !errors.Is(err, conflict.ErrCleanedUp) {
			return err
		}
		return try(actions)
	}
}

var senders = map[string]func(*testing.T, logstore.Store) sender{
	"append": appender,
	"upsert": func(t *testing.T, store logstore.Store) sender {
		table := open(t, store)
		return func(actions []action.Action) error {
			o := deltaskip.UpsertOptions{Keys: []string{"ID"}, Actions: actions}
			_, err := deltaskip.UpsertRowsWith(t.Context(), table, o, []row{{2}})
			return err
		}
	},
	"transaction": func(t *testing.T, store logstore.Store) sender {
		table := open(t, store)
		work := func(tx *deltaskip.Tx) error { return deltaskip.AppendRowsIn(t.Context(), tx, []row{{3}}) }
		return func(actions []action.Action) error {
			_, err := table.TransactWith(t.Context(), deltaskip.ChangeOptions{Actions: actions}, work)
			return err
		}
	},
	"committer": func(t *testing.T, store logstore.Store) sender {
		var o conflict.CommitOptions
		o.Observer = &conflict.Counters{}
		c := must(conflict.NewCommitter(t.Context(), logOf(store), o))
		t.Cleanup(c.Close)
		return engineSender(t.Context(), c.Begin, c.Commit)
	},
	"group": func(t *testing.T, store logstore.Store) sender {
		g := openCommitter(t, store)
		return engineSender(t.Context(), g.Begin, g.Commit)
	},
	"index": func(t *testing.T, store logstore.Store) sender {
		g := openCommitter(t, store)
		return engineSender(t.Context(), g.Index().Begin, g.Commit)
	},
}

// overwriteWithBatch replaces a commit by batch 1 of the application "stream".
func overwriteWithBatch(t *testing.T, store logstore.Store, version int64) {
	const text = `{"commitInfo":{"timestamp":1,"operation":"STREAMING UPDATE","txnId":"other"}}
{"txn":{"appId":"stream","version":1}}
`
	check(store.Put(t.Context(), deltalog.CommitName(version), []byte(text)))
}

func checksumName(version int64) string { return fmt.Sprintf("%s/%020d.crc", deltalog.Dir, version) }

func wantRefused(t *testing.T, send sender, app string, number int64) {
	t.Helper()
	if err := send(batchOf(app, number)); !errors.Is(err, conflict.ErrAlreadyCommitted) {
		t.Errorf("the table has batch %d of %s, and sending it gives: %v", number, app, err)
	}
}

// Version 2 is overwritten, and nothing in a listing shows that the checksum file of version 3 is wrong.
func TestBatchOfAnOverwrittenCommitCanBeSentAgain(t *testing.T) {
	for i, name := range slices.Sorted(maps.Keys(senders)) {
		newSender := senders[name]
		for j, ordering := range []string{"no checksum", "late checksum", "replica has read it", "replica is behind"} {
			if !allcases.Includes(2, i+j) {
				continue
			}
			inStores(t, name+", "+ordering, func(t *testing.T, store logstore.Store) {
				ctx := t.Context()
				first := appender(t, store)
				check(first(batchOf("app", 1)))
				synctest.Wait()
				var send sender
				if ordering == "replica is behind" {
					send = newSender(t, store)
				}
				for _, actions := range [][]action.Action{batchOf("app", 2), nil} {
					check(first(actions))
					synctest.Wait()
				}
				if ordering == "replica has read it" {
					send = newSender(t, store)
				}
				if send != nil {
					wantRefused(t, send, "app", 2)
				}

				checksum := checksumName(2)
				text, _, err := store.Get(ctx, checksum, 1<<20)
				check(err)
				check(store.Delete(ctx, checksum))
				overwriteWithBatch(t, store, 2)
				if ordering == "late checksum" {
					check(store.Put(ctx, checksum, text))
				}

				if last := must(open(t, store).LastBatch(ctx, "app")); last.Version != 1 {
					t.Errorf("the last batch is %d, want 1", last.Version)
				}
				if send == nil {
					send = newSender(t, store)
				}
				if err := send(batchOf("app", 2)); err != nil {
					t.Errorf("sending the lost batch: %v", err)
				}
				wantRefused(t, send, "app", 2)
				wantRefused(t, send, "stream", 1)
			})
		}
	}
}

func TestBatchThatNoChecksumFileListsIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := create(t, overwritable{&storetest.Mem{}})
		table := open(t, store)
		upsert(t, table, 1)
		upsert(t, table, 2)
		check(store.Delete(t.Context(), checksumName(1)))
		overwriteWithBatch(t, store, 1)
		wantRefused(t, appender(t, store), "stream", 1)
	})
}

func TestOnlyTheFirstUseOfBatchesReadsTheCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := create(t, overwritable{&storetest.Mem{}})
		check(appender(t, store)(batchOf("app", 1)))
		synctest.Wait()
		must(maintenance.Checkpoint(ctx, logOf(store), maintenance.CheckpointOptions{}))
		counted := &checkpointCounter{overwritable: store.(overwritable)}
		want := func(after string, n int64) {
			synctest.Wait()
			if got := counted.opened.Swap(0); got != n {
				t.Errorf("%s: the checkpoint was opened %d times, want %d", after, got, n)
			}
		}

		g := openCommitter(t, counted)
		if listed, _ := g.Head().Txn("app"); listed == nil || must(g.Begin(ctx)).Txns["app"] != listed {
			t.Error("the head or its transaction lacks the batch that the checksum file lists")
		}
		send := appender(t, counted)
		check(send(nil))
		want("opening, and a plain append", 0)

		var sending sync.WaitGroup
		for i := range 8 {
			sending.Go(func() { check(send(batchOf(fmt.Sprint(i), 1))) })
		}
		sending.Wait()
		check(send(batchOf("app", 2)))
		want("numbered appends", 1)

		table := open(t, counted)
		must(table.LastBatch(ctx, "none"))
		must(table.LastBatch(ctx, "none"))
		must(table.LastBatches(ctx))
		want("asking for batches", 1)
	})
}

type checkpointCounter struct {
	overwritable
	opened atomic.Int64
}

func (c *checkpointCounter) Open(ctx context.Context, name string) (logstore.File, error) {
	if strings.Contains(name, ".checkpoint.") {
		c.opened.Add(1)
		time.Sleep(time.Millisecond) // lets the other callers arrive
	}
	return c.Mem.Open(ctx, name)
}

// The writer has not yet compared its own commits with the log.
func TestWriterSendsItsOwnLostBatchAgain(t *testing.T) {
	for name, newSender := range senders {
		inStores(t, name, func(t *testing.T, store logstore.Store) {
			send := newSender(t, store)
			check(send(batchOf("app", 1)))
			check(send(batchOf("other", 1)))
			synctest.Wait()
			overwriteWithBatch(t, store, 1)
			if err := send(batchOf("app", 1)); err != nil {
				t.Errorf("sending the lost batch: %v", err)
			}
			wantRefused(t, send, "app", 1)
		})
	}
}

// Only the transaction's own view still has the batch when it is committed.
func TestBatchThatIsLostDuringATransactionCanBeSentAgain(t *testing.T) {
	inStores(t, "batch", func(t *testing.T, store logstore.Store) {
		g := openCommitter(t, store)
		send := engineSender(t.Context(), g.Begin, g.Commit)
		check(send(batchOf("app", 1)))
		txn := must(g.Begin(t.Context()))
		txn.Actions = batchOf("app", 1)
		overwriteWithBatch(t, store, 1)
		time.Sleep(5 * time.Minute) // the committer compares its commits with the log
		if _, err := g.Commit(t.Context(), txn); !errors.Is(err, conflict.ErrCleanedUp) {
			t.Fatalf("got %v, want %v", err, conflict.ErrCleanedUp)
		}
		check(send(txn.Actions))
	})
}

// Such a transaction has no view of its own that the log could contradict.
func TestHandMadeTransactionSendsALostBatchAgain(t *testing.T) {
	inStores(t, "batch", func(t *testing.T, store logstore.Store) {
		g := openCommitter(t, store)
		begin := func(ctx context.Context) (*conflict.Transaction, error) {
			h := must(logOf(store).Head(ctx))
			return &conflict.Transaction{ReadVersion: h.Version, Protocol: h.Protocol, Metadata: h.Metadata}, nil
		}
		send := engineSender(t.Context(), begin, g.Commit)
		check(send(batchOf("app", 1)))
		check(send(batchOf("other", 1)))
		synctest.Wait()
		overwriteWithBatch(t, store, 1)
		if err := send(batchOf("app", 1)); err != nil {
			t.Errorf("sending the lost batch: %v", err)
		}
		wantRefused(t, send, "app", 1)
	})
}

func TestOneLostBatchOfTwoIsAConflict(t *testing.T) {
	inStores(t, "batches", func(t *testing.T, store logstore.Store) {
		send := senders["group"](t, store)
		both := append(batchOf("a", 1), batchOf("b", 1)...)
		check(send(both))
		check(send(batchOf("a", 2)))
		synctest.Wait()
		overwriteWithBatch(t, store, 1)
		err := send(both)
		if !errors.Is(err, conflict.ErrConflict) || errors.Is(err, conflict.ErrAlreadyCommitted) {
			t.Errorf("the table lacks the batch of b, and sending it gives: %v", err)
		}
	})
}

func TestOpenedCommitterHasBatchesThatChecksumFilesLeaveOut(t *testing.T) {
	inStores(t, "expiring batches", func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		expiring := map[string]string{"delta.setTransactionRetentionDuration": "interval 7 days"}
		must(open(t, store).SetProperties(ctx, expiring))
		check(appender(t, store)(batchOf("app", 1)))
		synctest.Wait()

		g := openCommitter(t, store)
		if last, _ := g.Index().Head().Txn("app"); last == nil {
			t.Error("the index's head lacks the batch")
		}
		if must(g.Begin(ctx)).Txns["app"] == nil {
			t.Error("the transaction lacks the batch")
		}
	})
}

// No commit can be overwritten in this store, so only the missing list makes a process ask the log.
func TestTrustedChecksumFileWithoutBatchesHidesNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := create(t, &storetest.Mem{})
		expiring := map[string]string{"delta.setTransactionRetentionDuration": "interval 7 days"}
		must(open(t, store).SetProperties(ctx, expiring))
		check(appender(t, store)(batchOf("app", 1)))
		synctest.Wait()

		if must(open(t, store).LastBatch(ctx, "app")) == nil {
			t.Error("LastBatch lacks the batch")
		}
		if must(open(t, store).LastBatches(ctx))["app"] == nil {
			t.Error("LastBatches lacks the batch")
		}
		if must(openCommitter(t, store).Index().Begin(ctx)).Txns["app"] == nil {
			t.Error("the index's transaction lacks the batch")
		}
		for _, newSender := range senders {
			wantRefused(t, newSender(t, store), "app", 1)
		}
	})
}

// A source that resumes by Txns would skip the lost batch, and send the other one twice.
func TestIndexBeginsWithTheBatchesOfTheLog(t *testing.T) {
	inStores(t, "overwritten", func(t *testing.T, store logstore.Store) {
		send := appender(t, store)
		for _, actions := range [][]action.Action{batchOf("app", 1), nil} {
			check(send(actions))
			synctest.Wait()
		}
		check(store.Delete(t.Context(), checksumName(1)))
		overwriteWithBatch(t, store, 1)

		txn := must(openCommitter(t, store).Index().Begin(t.Context()))
		if txn.Txns["app"] != nil || txn.Txns["stream"] == nil {
			t.Errorf("the batches are %v", txn.Txns)
		}
	})
}

// The event asks the program to change, and this program does nothing wrong.
func TestConfirmingBatchesReportsNoScan(t *testing.T) {
	inStores(t, "table", func(t *testing.T, store logstore.Store) {
		check(appender(t, store)(batchOf("app", 1)))
		synctest.Wait()
		var o conflict.GroupOptions
		o.Observer = scanRejecter{t}
		g := must(conflict.OpenCommitter(t.Context(), store, o))
		defer g.Close()
		check(engineSender(t.Context(), g.Begin, g.Commit)(batchOf("app", 2)))
	})
}

type scanRejecter struct{ t *testing.T }

func (r scanRejecter) Observe(_ context.Context, e conflict.Event) {
	if scan, ok := e.(conflict.Scanned); ok {
		r.t.Error(scan)
	}
}
