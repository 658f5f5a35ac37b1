package conflict

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Another writer commits while the first transaction is built. If it has the same application id, two instances of one
// program are running, and a redo may write rows twice.
func TestAJoinerRedoesOnlyWhatANewTransactionCanMend(t *testing.T) {
	for _, tt := range []struct {
		name, winner string
		builds       int
		want         error
	}{
		{"another application", batch("other", 1), 1, nil},
		{"new rows", add("theirs"), 2, nil},
		{"an earlier batch", batch("app", 1), 1, ConcurrentTransaction},
		{"the same batch", batch("app", 2), 1, ErrAlreadyCommitted},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t, basicProtocol, table())
			builds := 0
			build := func(context.Context, []string) (*Transaction, error) {
				txn := o.txn("ours", add("ours"), batch("app", 2))
				txn.ReadWholeTable = true
				builds++
				if builds == 1 {
					o.put(deltalog.CommitName(1), tt.winner)
				}
				return txn, nil
			}
			joiner := Joiner[int, string]{Committer: newGroup(t, o.store, GroupOptions{}), Build: build}
			defer joiner.Committer.Close()
			_, err := joiner.Commit(t.Context(), []int{1}, "call")
			if !errors.Is(err, tt.want) || builds != tt.builds {
				t.Errorf("%s: got %v after %d builds, want %v after %d", tt.name, err, builds, tt.want, tt.builds)
			}
		})
	}
}

func TestAJoinerChangesOnlyIDsThatMayRepeat(t *testing.T) {
	for _, chosen := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			store := newTable(t)
			txn := readTxn(t, store, add("a"))
			txn.Describe("WRITE", "test")
			if chosen {
				txn.CommitInfo.SetString("txnId", "request")
			}
			build := func(context.Context, []string) (*Transaction, error) { return txn, nil }
			joiner := Joiner[int, string]{Committer: newGroup(t, store, GroupOptions{}), Build: build}
			defer joiner.Committer.Close()
			got, err := joiner.Commit(t.Context(), []int{1}, "call")
			suffix, kept := strings.CutPrefix(got.TxnID, txn.CommitInfo.TxnID())
			if err != nil || !kept || (suffix != "") != chosen {
				t.Errorf("%s became %s: %v", txn.CommitInfo.TxnID(), got.TxnID, err)
			}
		})
	}
}

// The process may be frozen as soon as its call returns. Two conflicts lead to a claim on rows.
func TestTheLastCallOfAJoinerLeavesNoClaim(t *testing.T) {
	for _, keys := range [][]int{nil, {1}} {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t, basicProtocol, table())
			var withdrawn atomic.Bool
			store := storetest.Faulty(o.store, func(c storetest.Call) storetest.Fault {
				if c.Op != storetest.Delete || path.Dir(c.Name) != claims.Dir {
					return nil
				}
				return func(_ context.Context, do func() error) error {
					time.Sleep(50 * time.Millisecond)
					withdrawn.Store(true)
					return do()
				}
			})
			var version int64
			build := func(context.Context, []string) (*Transaction, error) {
				txn := readTxn(t, o.store, add("ours"))
				txn.ReadWholeTable = true
				if version < 2 {
					version++
					o.put(deltalog.CommitName(version), add(fmt.Sprint("theirs", version)))
				}
				return txn, nil
			}
			joiner := Joiner[int, string]{Committer: newGroup(t, store, GroupOptions{}), Build: build}
			defer joiner.Committer.Close()
			if _, err := joiner.Commit(t.Context(), keys, "call"); err != nil || !withdrawn.Load() {
				t.Errorf("keys %v: %v, withdrawn: %t", keys, err, withdrawn.Load())
			}
		})
	}
}

// A sorting would spoil the transaction of another process that has claimed rows, and so would a joined call.
func TestSortingsAndJoinedCallsWaitForKnownClaims(t *testing.T) {
	for _, kind := range []string{"sorting", "joined call", "other commit"} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			o := newOffice(t, basicProtocol, table())
			claim := claims.NewLine(o.store, nil).Begin(ctx, &retry.Budget{})
			claim.Lost(ctx, retry.Loss{}, &retry.Budget{})
			var rival sync.WaitGroup
			defer rival.Wait()
			rival.Go(func() {
				time.Sleep(2 * time.Second)
				claim.End()
			})
			g := newGroup(t, o.store, GroupOptions{}) // polls for claims
			defer g.Close()

			txn := readTxn(t, o.store, add("ours"))
			var err, want error
			began := time.Now()
			switch kind {
			case "joined call":
				build := func(context.Context, []string) (*Transaction, error) { return txn, nil }
				_, err = (&Joiner[int, string]{Committer: g, Build: build}).Commit(ctx, []int{1}, "call")
			case "sorting":
				txn.Sortings = []Sorting{{}}
				want = ErrTransaction // that is found out after the wait
				fallthrough
			default:
				_, err = g.Commit(ctx, txn)
			}
			took := time.Since(began)
			if !errors.Is(err, want) || (took >= 2*time.Second) == (kind == "other commit") {
				t.Errorf("%s: took %v: %v", kind, took, err)
			}
		})
	}
}
