package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A log that has lost one commit can be repaired from a backup, but only if the later commits stay.
func TestAHoleInTheLogIsNoDrop(t *testing.T) {
	// The hole is the newest version when the writer begins.
	for _, c := range []struct{ hole, writes int }{{0, 2}, {2, 1}, {2, 3}} {
		t.Run(fmt.Sprintf("hole=%d/writes=%d", c.hole, c.writes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{files: &storetest.Mem{}}
				w.create(idsFrom(100, c.hole)...)
				writer := routes["NewCommitter"](w.connect())
				for _, id := range idsFrom(1, c.writes) {
					if err := writer.write(id, noWork); err != nil {
						t.Fatal(err)
					}
				}
				name := deltalog.CommitName(int64(c.hole))
				lost := w.contents()[name]
				_ = w.files.Delete(ctx, name)
				if err := writer.write(9, noWork); err == nil {
					t.Error("a write after the hole has succeeded")
				}
				writer.close()
				_ = w.files.Put(ctx, name, lost)
				if has, err := w.has(int64(c.writes)); !has {
					t.Errorf("the last acknowledged commit is lost: %v", err)
				}
			})
		})
	}
}

// A write that is still in flight when its committer notices the drop is deleted, so it must not be acknowledged.
func TestADeletedStrayIsNotAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}}
		w.create(1, 2)
		store := &interrupted{Store: w.connect()}
		c := must(conflict.NewCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.CommitOptions{}))
		defer c.Close()
		store.beforeCommit = sync.OnceFunc(func() {
			w.drop(0)
			w.create()
			_ = c.Refresh(ctx)
		})
		err := committing(c.Begin, c.Commit, c.Close).write(3, noWork)
		has, unreadable := w.has(3)
		if !errors.Is(err, conflict.ErrCleanedUp) || has || unreadable != nil {
			t.Errorf("the write returned %v; found: %t, %v", err, has, unreadable)
		}
	})
}

// A stray commit in a folder without a new table would keep everybody from creating one. Its checksum file goes, too.
func TestAStrayInAnEmptyFolderIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}, trip: 50 * time.Millisecond}
		w.create(1, 2)
		writer := routes["NewCommitter"](w.connect())
		defer writer.close()
		dropWithinWindow := func() {
			time.Sleep(4 * w.trip)
			w.drop(0)
		}
		if err := writer.write(3, dropWithinWindow); err != nil {
			t.Fatal(err)
		}
		if err := w.files.Put(ctx, "_delta_log/00000000000000000003.crc", []byte("{}")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(w.window())
		if err := writer.write(4, func() {}); !errors.Is(err, conflict.ErrCleanedUp) {
			t.Errorf("got %v, want ErrCleanedUp", err)
		}
		if left := slices.Sorted(maps.Keys(w.contents())); len(left) > 0 {
			t.Errorf("the folder still has %v", left)
		}
	})
}

// A read from before the drop proves nothing about a write that was in flight, even if its answer comes last.
func TestALateConfirmationClearsNoStray(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}}
		w.create(1, 2)
		var answersLate atomic.Bool
		answer := make(chan struct{})
		store := &interrupted{Store: storetest.Faulty(w.connect(), func(c storetest.Call) storetest.Fault {
			if c.Name != deltalog.CommitName(2) || !answersLate.Swap(false) {
				return nil
			}
			return func(_ context.Context, do func() error) error {
				err := do()
				<-answer
				return err
			}
		})}
		c := must(conflict.NewCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.CommitOptions{}))
		writer := committing(c.Begin, c.Commit, c.Close)
		defer writer.close()
		store.beforeCommit = sync.OnceFunc(func() {
			answersLate.Store(true)
			must(c.Begin(ctx))
			synctest.Wait()
			w.drop(0)
			w.create()
		})
		err := writer.write(3, noWork)
		close(answer)
		if err != nil || answersLate.Load() {
			t.Fatalf("the write returned %v; a read was beside it: %t", err, !answersLate.Load())
		}
		time.Sleep(w.window())
		_ = writer.write(4, noWork) // it may fail, or go to the new table
		synctest.Wait()
		if has, unreadable := w.has(3); has || unreadable != nil {
			t.Errorf("the new table has the stray's file: %t, %v", has, unreadable)
		}
	})
}
