package silence

import (
	"context"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// passAWinner commits a group of two transactions, whose checks need the statistics and the rows of a winner. Each has
// its id as its tenant.
func passAWinner(t *testing.T, checks conflict.Options) {
	synctest.Test(t, func(t *testing.T) {
		ctx := withTenant(t.Context(), "open")
		store := new(storetest.Mem)
		table, err := deltaskip.CreateFor[Row](ctx, store, deltaskip.Definition{}, quiet)
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		o := conflict.GroupOptions{MaxDelay: time.Second, Options: checks}
		o.Mode = conflict.Exact
		c, err := conflict.OpenCommitter(ctx, store, o)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		var searches atomic.Int64
		var group sync.WaitGroup
		for _, file := range []string{"a", "b"} {
			txn, err := c.Index().Begin(ctx)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Index().SelectFiles(ctx, txn, conflict.Read{SQL: "id = 10"}); err != nil {
				t.Fatal(err)
			}
			txn.Actions = []action.Action{&action.Add{
				Path: file, Size: 1, ModificationTime: time.Now().UnixMilli(), DataChange: true,
			}}
			txn.Describe("MERGE", "test")
			id := txn.CommitInfo.TxnID()
			txn.FindRow = func(ctx context.Context, _ *action.Add, _ func(int64) bool) (int64, bool, error) {
				searches.Add(1)
				if tenant := ctx.Value(tenantKey{}); tenant != id {
					t.Errorf("FindRow of %s has the tenant %v", id, tenant)
				}
				return 0, false, nil
			}
			group.Go(func() {
				if _, err := c.Commit(withTenant(ctx, id), txn); err != nil {
					t.Error(err)
				}
			})
		}
		_, err = upsert(ctx, table) // during the group's delay
		group.Wait()
		if err != nil || searches.Load() < 2 {
			t.Errorf("%d searches for rows: %v", searches.Load(), err)
		}
	})
}

func TestEventsOfMembersHaveTheirValues(t *testing.T) {
	passAWinner(t, conflict.Options{Observer: observerFunc(func(ctx context.Context, e conflict.Event) {
		var want string
		switch e := e.(type) {
		case conflict.Judged:
			want = e.TxnID
		case conflict.Checked:
			want = e.TxnID
		case conflict.Attempted:
			want = "open"
		default:
			return
		}
		if got := ctx.Value(tenantKey{}); got != want {
			t.Errorf("%T has the tenant %v, want %s", e, got, want)
		}
	})})
}

func bugOfTheObserver(context.Context, conflict.Event) { panic("a bug") }

func TestPanicOfAnObserverIsOnlyLogged(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // of the default handler of slog
	var events atomic.Int64
	count := observerFunc(func(context.Context, conflict.Event) { events.Add(1) })
	passAWinner(t, conflict.Options{Observer: conflict.Observers(observerFunc(bugOfTheObserver), count)})
	if stacks := strings.Count(logged.String(), "bugOfTheObserver"); stacks == 0 || int64(stacks) != events.Load() {
		t.Errorf("%d stacks were logged, and the next observer has %d events", stacks, events.Load())
	}
}

func TestCloseFreesOnlyTheCommittersOwnWinners(t *testing.T) {
	allocator := memory.NewCheckedAllocator(memory.DefaultAllocator)
	passAWinner(t, conflict.Options{Memory: allocator})
	allocator.AssertSize(t, 0)

	shared := conflict.NewWinnerCache(0)
	defer shared.Close()
	passAWinner(t, conflict.Options{Memory: allocator, Cache: shared})
	if allocator.CurrentAlloc() == 0 {
		t.Error("the committer has emptied its caller's cache")
	}
}
