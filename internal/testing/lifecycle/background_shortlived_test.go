package lifecycle

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type order struct{ ID int64 }

const foreignCommit = `{"commitInfo":{"operation":"WRITE"}}` + "\n"

// newOrders returns a store with a table that has automatic compaction.
func newOrders(t *testing.T, checkpointInterval string) logstore.Store {
	store := memstore.New()
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.autoOptimize.autoCompact": "true",
		"delta.checkpointInterval":       checkpointInterval,
	}}
	table, err := deltaskip.CreateFor[order](t.Context(), store, d, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	table.Close()
	return store
}

func appendOrder(t *testing.T, table *deltaskip.Table) {
	if _, err := deltaskip.AppendRows(t.Context(), table, []order{{1}}); err != nil {
		t.Error(err)
	}
}

// lagging returns a store whose requests take 50 ms. It shows each to a function just before it takes effect.
func lagging(store logstore.Store, see func(storetest.Call)) logstore.Store {
	return storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		return func(_ context.Context, do func() error) error {
			time.Sleep(50 * time.Millisecond)
			see(c)
			return do()
		}
	})
}

func TestAClaimIsWithdrawnBeforeTheAnswer(t *testing.T) {
	for name, tt := range map[string]struct {
		lastWinner string // after the claim is made
		cancels    bool   // during the withdrawal
		want       error
	}{
		"committed":             {},
		"the caller can't wait": {cancels: true},
		"conflict": {
			lastWinner: `{"protocol":{"minReaderVersion":1,"minWriterVersion":99}}` + "\n", want: deltaskip.ErrConflict,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			store := logonly.NewStore(t)
			var claimed, withdrawn atomic.Bool
			table := open(t, lagging(store, func(c storetest.Call) {
				isCommit := c.Op == storetest.PutIfAbsent && path.Ext(c.Name) == ".json"
				switch {
				case isCommit && !claimed.Load():
					_ = store.PutIfAbsent(ctx, c.Name, []byte(foreignCommit))
				case isCommit && tt.lastWinner != "":
					_ = store.PutIfAbsent(ctx, c.Name, []byte(tt.lastWinner))
				case path.Dir(c.Name) != claims.Dir:
				case c.Op == storetest.Put:
					claimed.Store(true)
				case tt.cancels:
					cancel()
					time.Sleep(time.Second)
				default:
					withdrawn.Store(true)
				}
			}), deltaskip.Options{})
			_, err := logonly.Append(ctx, table, logonly.File(0))
			if !errors.Is(err, tt.want) || !withdrawn.Load() && ctx.Err() == nil {
				t.Errorf("%s: %v, withdrawn: %t", name, err, withdrawn.Load())
			}
		})
	}
}

// The process can't be frozen while it has another call, so the append need not lose a round trip.
func TestOnlyTheLastCallWaitsForAWithdrawal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := newOrders(t, "1000")
		var claimed, withdrawn atomic.Bool
		table := open(t, lagging(store, func(c storetest.Call) {
			switch {
			case c.Op == storetest.PutIfAbsent && path.Ext(c.Name) == ".json" && !claimed.Load():
				_ = store.PutIfAbsent(ctx, c.Name, []byte(foreignCommit))
			case path.Dir(c.Name) != claims.Dir:
			case c.Op == storetest.Put:
				claimed.Store(true)
			default:
				time.Sleep(200 * time.Millisecond)
				withdrawn.Store(true)
			}
		}), deltaskip.Options{NoMaintenance: true})
		appendOnce := sync.OnceFunc(func() {
			appendOrder(t, table)
			if withdrawn.Load() {
				t.Error("the append has waited for the withdrawal")
			}
		})
		_, err := table.Transact(ctx, func(*deltaskip.Tx) error {
			appendOnce()
			return nil
		})
		if err != nil || !withdrawn.Load() {
			t.Errorf("the last call: %v, withdrawn: %t", err, withdrawn.Load())
		}
	})
}

// Whichever version its only commit gets, the table merges the files that another writer has left.
func TestATableThatStaysOpenCompacts(t *testing.T) {
	for left := 16; left < 20; left++ {
		synctest.Test(t, func(t *testing.T) {
			store := newOrders(t, "1000")
			other := open(t, store, deltaskip.Options{NoMaintenance: true})
			for range left {
				appendOrder(t, other)
			}
			table := open(t, store, deltaskip.Options{})
			appendOrder(t, table)
			time.Sleep(2 * time.Minute)
			_, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
			if err != nil || len(files) != 1 {
				t.Errorf("%d of %d files are left: %v", len(files), left+1, err)
			}
		})
	}
}

// After so many appends, the writer of the next version defers its poll.
const filesBeforeDeferral = 16

func TestADeferredPollSeesThatCompactionWasTurnedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := newOrders(t, "1000")
		other := open(t, store, deltaskip.Options{NoMaintenance: true})
		for range filesBeforeDeferral {
			appendOrder(t, other)
		}
		appendOrder(t, open(t, store, deltaskip.Options{}))
		time.Sleep(time.Second)
		off := map[string]string{"delta.autoOptimize.autoCompact": "false"}
		if _, err := other.SetProperties(ctx, off); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		_, files, err := other.BeginWhere(ctx, deltaskip.Read{SQL: "true"})
		if err != nil || len(files) != filesBeforeDeferral+1 {
			t.Errorf("%d of %d files are left: %v", len(files), filesBeforeDeferral+1, err)
		}
	})
}

func TestADeferredPollReportsAStoreThatFails(t *testing.T) {
	for name, tt := range map[string]struct {
		fault storetest.Fault
		want  error
	}{
		"it refuses":   {storetest.Fail(fs.ErrPermission), fs.ErrPermission},
		"it is silent": {storetest.Delay(nil), deltaskip.ErrUnfinished},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := newOrders(t, "1000")
			other := open(t, store, deltaskip.Options{NoMaintenance: true})
			for range filesBeforeDeferral {
				appendOrder(t, other)
			}
			var failing atomic.Bool
			faulty := storetest.Faulty(store, func(storetest.Call) storetest.Fault {
				if failing.Load() {
					return tt.fault
				}
				return nil
			})
			var reported atomic.Bool
			table := open(t, faulty, deltaskip.Options{OnError: func(err error) {
				t.Log(err)
				if errors.Is(err, tt.want) {
					reported.Store(true)
				}
			}})
			appendOrder(t, table)
			time.Sleep(time.Second)
			failing.Store(true)
			time.Sleep(time.Minute)
			table.Close()
			if !reported.Load() {
				t.Errorf("%s: OnError didn't get %q", name, tt.want)
			}
		})
	}
}

// The files exist only in the log, and another process holds the lease. So each poll ends with a request for the lease.
func TestShortLivedWritersShareThePollsForCompaction(t *testing.T) {
	const writers = 24
	for name, tt := range map[string]struct{ foreign, commits, files, least, most int }{
		"one file each":        {commits: 1, files: 1, least: 2, most: 4},
		"every second version": {foreign: 1, commits: 1, files: 1, least: 2, most: 4},
		"every fourth version": {foreign: 3, commits: 1, files: 1, least: 2, most: 4},
		"two commits each":     {commits: 2, files: 1, least: 4, most: 8},
		"many files at once":   {commits: 1, files: 8, least: writers, most: writers},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			store := newOrders(t, "1000")
			var version int64
			commit := func(table *deltaskip.Table, files int) {
				txn, err := table.Begin(ctx)
				if err != nil {
					t.Fatal(err)
				}
				for range files {
					txn.Actions = append(txn.Actions, logonly.File(0))
				}
				committed, err := table.Commit(ctx, txn)
				if err != nil {
					t.Fatal(err)
				}
				version = committed.Version
			}
			loader := open(t, store, deltaskip.Options{NoMaintenance: true})
			commit(loader, 10)
			commit(loader, 10) // so that the writers begin with an odd version
			var polls atomic.Int64
			leased := storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
				if c.Op != storetest.PutIfAbsent || path.Base(c.Name) != "compacting" {
					return nil
				}
				polls.Add(1)
				return storetest.Fail(logstore.ErrExists)
			})
			for range writers {
				table := open(t, leased, deltaskip.Options{})
				for range tt.commits {
					commit(table, tt.files)
				}
				table.Close()
				for range tt.foreign {
					version++
					if err := store.PutIfAbsent(ctx, deltalog.CommitName(version), []byte(foreignCommit)); err != nil {
						t.Fatal(err)
					}
				}
			}
			if n := int(polls.Load()); n < tt.least || n > tt.most {
				t.Errorf("%s: %d polls, want %d to %d", name, n, tt.least, tt.most)
			}
		})
	}
}

// A compaction's commit starts a checkpoint, and a checkpoint starts a clean-up.
func TestNoRequestFollowsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newOrders(t, "1")
		var frozen atomic.Bool
		table := open(t, lagging(store, func(c storetest.Call) {
			if frozen.Load() {
				t.Errorf("%s of %s after Wait", c.Op, c.Name)
			}
		}), deltaskip.Options{})
		const calls = 24
		for range calls {
			appendOrder(t, table)
			if err := table.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
			frozen.Store(true)
			time.Sleep(time.Hour)
			frozen.Store(false)
		}
		if written := checkpoints(t, store); len(written) <= calls {
			t.Errorf("the checkpoints %v lack that of a compaction", written)
		}
	})
}

func TestWaitEndsBesideBusyWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := logonly.NewStore(t)
		table := open(t, lagging(store, func(c storetest.Call) {
			if strings.Contains(c.Name, ".checkpoint.") || path.Ext(c.Name) == ".crc" {
				time.Sleep(100 * time.Millisecond) // so that these jobs fall behind
			}
		}), deltaskip.Options{})
		for range 10 {
			logonly.MustAppend(t, table, 0)
		}
		var waited atomic.Bool
		var waiting sync.WaitGroup
		defer waiting.Wait()
		waiting.Go(func() { waited.Store(table.Wait(t.Context()) == nil) })
		for range 80 {
			logonly.MustAppend(t, table, 0)
		}
		if !waited.Load() || !slices.Contains(checkpoints(t, store), 10) {
			t.Errorf("waited: %t, checkpoints: %v", waited.Load(), checkpoints(t, store))
		}
	})
}

func TestWaitEndsWithItsContextOrWithClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := storetest.Faulty(newOrders(t, "1"), func(c storetest.Call) storetest.Fault {
			if strings.Contains(c.Name, ".checkpoint.") {
				return storetest.Delay(nil)
			}
			return nil
		})
		table := open(t, silent, deltaskip.Options{OnError: func(error) {}})
		appendOrder(t, table)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := table.Wait(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a silent store: %v", err)
		}
		appendOrder(t, table) // Close drops its checkpoint
		waited := make(chan error)
		go func() { waited <- table.Wait(t.Context()) }()
		table.Close()
		if err := errors.Join(<-waited, table.Wait(ctx)); err != nil {
			t.Errorf("during or after Close: %v", err)
		}
	})
}
