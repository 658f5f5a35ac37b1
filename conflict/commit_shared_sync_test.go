package conflict

import (
	"context"
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A syncedStore counts the syncs of the log's folder that cover version 2.
type syncedStore struct {
	logstore.Store
	syncs   atomic.Int64
	failure error
}

func (s *syncedStore) SyncFolder(ctx context.Context, dir string) error {
	if _, _, err := s.Get(ctx, deltalog.CommitName(2), 1<<20); err == nil && dir == deltalog.Dir {
		s.syncs.Add(1)
	}
	return s.failure
}

// syncingWriter returns a writer that expects another process to collect its offers.
func syncingWriter(t *testing.T) (office, *Committer, *syncedStore) {
	o, other := busy(t)
	store := &syncedStore{Store: o.store}
	c := newCommitter(t, store, CommitOptions{})
	t.Cleanup(c.Close)
	first, err := other.log.HeadAt(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	if c.Start(first); c.Refresh(t.Context()) != nil || !c.collectorAtWork() {
		t.Fatal("no collector is known")
	}
	return o, c, store
}

func TestAWriterSyncsTheVersionOfAnotherCollector(t *testing.T) {
	for _, failure := range []error{nil, syscall.EIO} {
		synctest.Test(t, func(t *testing.T) {
			o, c, store := syncingWriter(t)
			store.failure = failure
			txn := o.txn("a", add("a"))
			answer := make(chan error)
			go func() {
				_, err := c.Commit(t.Context(), txn)
				answer <- err
			}()
			synctest.Wait()
			o.wantVersions("[a]-0")
			err := <-answer
			if store.syncs.Load() != 1 {
				t.Errorf("%d syncs before the answer %v", store.syncs.Load(), err)
			}
			notDurable := errors.Is(err, ErrOutcomeUnknown) && errors.Is(err, logstore.ErrNotDurable)
			if failure == nil && err != nil || failure != nil && !notDurable {
				t.Errorf("the sync returned %v, and the commit %v", failure, err)
			}
		})
	}
}

func TestAWriterDoesNotRepeatTheSyncOfItsOwnCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, c, store := syncingWriter(t)
		got, err := c.Commit(t.Context(), o.txn("a", add("a")))
		if err != nil || !got.Shared || store.syncs.Load() != 0 {
			t.Errorf("%+v, %v, after %d syncs", got, err, store.syncs.Load())
		}
	})
}

func TestResolveSyncsALandedOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, c, store := syncingWriter(t)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		_, err := c.Commit(ctx, o.txn("a", add("a")))
		unknown, ok := errors.AsType[*OutcomeUnknownError](err)
		if !ok {
			t.Fatal(err)
		}
		o.wantVersions("[a]-0")
		c.Close()

		c = newCommitter(t, store, CommitOptions{})
		defer c.Close()
		store.failure = syscall.EIO
		if fate, err := c.Resolve(t.Context(), unknown); fate != StillOpen || !errors.Is(err, logstore.ErrNotDurable) {
			t.Errorf("after a failed sync: %v, %v", fate, err)
		}
		store.failure = nil
		if fate, err := c.Resolve(t.Context(), unknown); fate != Landed || err != nil {
			t.Errorf("%v, %v", fate, err)
		}
	})
}
