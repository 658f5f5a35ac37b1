package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// This file has calls that take long before their commits.

func delayed(by time.Duration) storetest.Fault {
	return func(_ context.Context, do func() error) error {
		time.Sleep(by)
		return do()
	}
}

// Some callers of a group leave while it confirms the table.
func TestNothingIsSentForACallerThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}}
		w.create()
		var slow atomic.Bool
		store := storetest.Faulty(w.files, func(c storetest.Call) storetest.Fault {
			if slow.Load() && strings.HasSuffix(c.Name, ".json") && c.Op != storetest.PutIfAbsent {
				return delayed(4 * time.Second)
			}
			return nil
		})
		g := must(conflict.OpenCommitter(ctx, store, conflict.GroupOptions{MaxDelay: time.Millisecond}))
		defer g.Close()
		time.Sleep(2 * time.Second)
		slow.Store(true)
		var callers sync.WaitGroup
		timeouts := []time.Duration{time.Second, time.Hour, 3 * time.Second, time.Hour}
		for id, timeout := range timeouts {
			callers.Go(func() {
				limited, cancel := context.WithTimeout(ctx, timeout)
				defer cancel()
				txn := must(g.Begin(ctx))
				txn.Actions = []action.Action{fileOf(int64(id))}
				_, err := g.Commit(limited, txn)
				if errors.Is(err, conflict.ErrOutcomeUnknown) || (err == nil) != (timeout == time.Hour) {
					t.Errorf("with a timeout of %v: %v", timeout, err)
				}
			})
		}
		callers.Wait()
		time.Sleep(time.Minute)
		for id, timeout := range timeouts {
			if has := must(w.has(int64(id))); has != (timeout == time.Hour) {
				t.Errorf("with a timeout of %v, the table has the row: %t", timeout, has)
			}
		}
	})
}

// The store lists no data files, and opens them slowly. So the search outlasts the budget and the safe age.
func TestALongSearchForFilesSpendsNoBudget(t *testing.T) {
	for _, retention := range []string{"interval 1 week", "interval 1 minute"} {
		synctest.Test(t, func(t *testing.T) {
			const files = 32 * 10
			w := &world{files: &storetest.Mem{}}
			w.properties = map[string]string{"delta.deletedFileRetentionDuration": retention}
			w.create()
			var opened atomic.Int64
			store := storetest.Faulty(w.files, func(c storetest.Call) storetest.Fault {
				switch {
				case c.Op == storetest.List && c.Name == ".":
					return func(context.Context, func() error) error { return logstore.ErrDenied }
				case c.Op == storetest.Open && strings.HasPrefix(c.Name, "old-"):
					if opened.Add(1)%files == 0 {
						w.append(1) // takes the version
					}
					return delayed(8 * time.Second)
				}
				return nil
			})
			var adds []action.Action
			for i := range files {
				add := fileOf(0)
				add.Path = fmt.Sprint("old-", i)
				add.ModificationTime = time.Now().UnixMilli()
				_ = w.files.Put(ctx, add.Path, nil) // a store in memory can't fail
				adds = append(adds, add)
			}
			time.Sleep(time.Hour)
			c := must(conflict.NewCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.CommitOptions{}))
			defer c.Close()
			txn := must(c.Begin(ctx))
			txn.Actions = adds
			if _, err := c.Commit(ctx, txn); err != nil || opened.Load() >= 2*files {
				t.Errorf("%s: %d files opened: %v", retention, opened.Load(), err)
			}
		})
	}
}

// Each call has written or selected a file when its table is dropped.
func TestACallAcrossADrop(t *testing.T) {
	small := deltaskip.FileOptions{FileBytes: 1, MemoryBytes: 1}
	streamOver := func(drop func()) func(func(arrow.RecordBatch, error) bool) {
		return func(yield func(arrow.RecordBatch, error) bool) {
			if yield(rowOf(1), nil) {
				drop()
			}
		}
	}
	calls := map[string]func(table *deltaskip.Table, drop func()) error{
		"AppendStream": func(table *deltaskip.Table, drop func()) error {
			_, err := table.AppendStream(ctx, deltaskip.AppendOptions{Files: small}, streamOver(drop))
			return err
		},
		"Overwrite": func(table *deltaskip.Table, drop func()) error {
			_, err := table.Overwrite(ctx, deltaskip.OverwriteOptions{Files: small}, streamOver(drop))
			return err
		},
		"UpsertRows": func(table *deltaskip.Table, drop func()) error {
			_, err := deltaskip.UpsertRows(ctx, table, []struct{ ID slowID }{{slowID{1, drop}}}, "id")
			return err
		},
		"a transaction's overwrite": func(table *deltaskip.Table, drop func()) error {
			_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, err := tx.Overwrite(ctx, deltaskip.OverwriteOptions{Files: small}, streamOver(drop))
				return err
			})
			return err
		},
		"a transaction's upsert": func(table *deltaskip.Table, drop func()) error {
			_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
				if _, err := tx.Upsert(ctx, rowOf(1), "id"); err != nil {
					return err
				}
				drop()
				_, err := tx.Upsert(ctx, rowOf(7), "id")
				return err
			})
			return err
		},
	}
	for name, call := range calls {
		for _, versions := range []int{0, 1, 5} {
			t.Run(fmt.Sprintf("%s/versions=%d", name, versions), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { callAcrossADrop(t, call, versions) })
			})
		}
	}
}

func callAcrossADrop(t *testing.T, call func(table *deltaskip.Table, drop func()) error, versions int) {
	w := &world{files: &storetest.Mem{}}
	w.create(7)
	table := must(deltaskip.Open(ctx, w.connect(), quiet))
	defer table.Close()
	err := call(table, sync.OnceFunc(func() {
		time.Sleep(time.Minute)
		w.undergo("drop and create", slices.Repeat([]int64{100}, versions), nil)
		time.Sleep(time.Minute)
	}))
	if err != nil && !errors.Is(err, conflict.ErrCleanedUp) || must(w.has(1)) != (err == nil) {
		t.Errorf("got %v", err)
	}
}
