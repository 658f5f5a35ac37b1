package claims

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
)

// undeletable refuses deletes. It counts them, and the entries that it lists.
type undeletable struct {
	logstore.Store
	deletes, listed atomic.Int64
}

func (s *undeletable) Delete(context.Context, string) error {
	s.deletes.Add(1)
	return logstore.ErrDenied
}

func (s *undeletable) List(ctx context.Context, dir, after string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Store.List(ctx, dir, after) {
			s.listed.Add(1)
			if !yield(e, err) {
				return
			}
		}
	}
}

func raiseForCommit(t *testing.T, l *Line) *Claim {
	c := l.ForCommit()
	if err := c.Raise(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestOldClaimsHideNoLiveOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &undeletable{Store: memstore.New()}
		put := func(prefix string) {
			name := fmt.Sprintf("%s%020d-other.3000ms", prefix, time.Now().UnixMicro())
			if err := store.Put(t.Context(), name, []byte("{}")); err != nil {
				t.Fatal(err)
			}
		}
		for range 3 * maxClaims {
			put(logPrefix)
			put(rowsPrefix)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Hour)
		put(pausePrefix)
		put(logPrefix)
		put(rowsPrefix)
		const polls = 5
		l := NewLine(store, nil)
		for range polls {
			l.Poll(t.Context())
		}
		live := l.before(afterAll, false).Ahead
		if live != 3 || store.deletes.Load() > deletesPerPoll || store.listed.Load() > polls*(maxClaims+10) {
			t.Errorf("%d live claims, %d deletes, %d entries", live, store.deletes.Load(), store.listed.Load())
		}
	})
}

func TestALongListingSkipsNoPauseAndNoAnnouncedRestore(t *testing.T) {
	for _, litter := range []string{Dir + "/.temporary-", pausePrefix, logPrefix} {
		synctest.Test(t, func(t *testing.T) {
			store := &undeletable{Store: memstore.New()}
			for i := range maxClaims + 1 {
				if err := store.Put(t.Context(), fmt.Sprintf("%s%020d", litter, i), []byte("{}")); err != nil {
					t.Fatal(err)
				}
			}
			holder := NewLine(store, nil)
			_, pause := holder.Pause(t.Context())
			restoring, _ := holder.Exclusive(t.Context())
			time.Sleep(time.Hour)
			for _, c := range []*Claim{pause, claimIn(restoring, holder)} {
				if err := c.Raise(t.Context()); err != nil {
					t.Fatal(err)
				}
				defer c.End()
			}
			l := NewLine(store, nil)
			l.ClaimAnnounced(Announcement(restoring))
			l.Poll(t.Context())
			if known := l.ForVersion(true); known.Ahead != 2 || !known.Paused {
				t.Errorf("behind %s: %+v", litter, known)
			}
		})
	}
}

func TestLeftoversKeepNoWriterOutOfLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLine(&undeletable{Store: memstore.New()}, nil)
		for range 20 {
			c := l.Begin(t.Context(), nil).(*Claim)
			if err := c.Raise(t.Context()); err != nil {
				t.Fatal(err)
			}
			c.End()
			time.Sleep(time.Second)
		}
	})
}

func TestAnUndeletedClaimIsUsedAgainButOvertakesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &undeletable{Store: memstore.New()}
		l := NewLine(store, nil)
		other := NewLine(store, nil)
		reports := 0
		l.ReportTo(func(error) { reports++ })
		for range 10 {
			c := raiseForCommit(t, l)
			other.Poll(t.Context())
			if other.ForVersion(true).Ahead != 1 || l.ForVersion(true).Ahead != 0 {
				t.Error("the claim must hold the other writer, and only that")
			}
			c.End()
			time.Sleep(time.Hour)
			other.Poll(t.Context())
		}
		if names := claimsIn(t, store); len(names) != 1 || reports != 1 {
			t.Errorf("%d reports, and the files %q", reports, names)
		}
		defer raiseForCommit(t, other).End()
		time.Sleep(claimLease)
		l.Poll(t.Context())
		defer raiseForCommit(t, l).End()
		if l.ForVersion(true).Ahead != 1 {
			t.Error("the later claim doesn't wait")
		}
	})
}

func TestTimesInWholeSecondsRenewNoClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = logPrefix + "1-other.3000ms"
		dir := t.TempDir()
		store, err := logstore.OpenLocal(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		if err := store.Put(t.Context(), name, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		l := NewLine(store, nil)
		for _, renewed := range []bool{true, true, true, false} {
			if renewed {
				if err := os.Chtimes(filepath.Join(dir, name), time.Now(), time.Now()); err != nil {
					t.Fatal(err)
				}
			}
			l.Poll(t.Context())
			if holds := l.ForVersion(true).Ahead > 0; holds != renewed {
				t.Errorf("renewed: %t, holds: %t", renewed, holds)
			}
			time.Sleep(claimLease)
		}
	})
}

// unlistable denies listings while denied is set.
type unlistable struct {
	logstore.Store
	denied bool
}

func (s *unlistable) List(ctx context.Context, dir, after string) iter.Seq2[logstore.Entry, error] {
	if s.denied {
		return func(yield func(logstore.Entry, error) bool) { yield(logstore.Entry{}, logstore.ErrDenied) }
	}
	return s.Store.List(ctx, dir, after)
}

func TestOneDeniedListingHidesNoAnnouncedPause(t *testing.T) {
	store := &unlistable{Store: memstore.New()}
	l := NewLine(store, nil)
	l.Poll(t.Context())
	l.SuspectPause()
	l.announced = fmt.Sprintf("%s%020d-other.20000ms", pausePrefix, time.Now().UnixMicro())
	store.denied = true
	l.Poll(t.Context())
	if !l.ForVersion(true).Paused {
		t.Error("the writer may commit")
	}
}

func TestAnExpiredTokenEndsNoPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &unlistable{Store: memstore.New()}
		ctx, pause := NewLine(store.Store, nil).Pause(t.Context())
		if err := pause.Raise(ctx); err != nil {
			t.Fatal(err)
		}
		defer pause.End()
		l := NewLine(store, nil)
		l.Poll(t.Context())
		store.denied = true
		for range 4 {
			time.Sleep(PauseLease)
			l.Poll(t.Context())
		}
		if !l.ForVersion(true).Paused {
			t.Error("the writer may commit")
		}

		unauthorized := NewLine(store, nil)
		unauthorized.Poll(t.Context())
		unauthorized.PauseAnnounced(Announcement(ctx))
		unauthorized.Poll(t.Context())
		if unauthorized.ForVersion(true).Paused {
			t.Error("a writer waits that could never see the end of the pause")
		}
	})
}

// overloaded fails all listings, but denies none.
type overloaded struct{ logstore.Store }

func (overloaded) List(context.Context, string, string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) { yield(logstore.Entry{}, errors.New("slow down")) }
}

func TestANewWriterWhoseListingsFailHeedsAnAnnouncedPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		ctx, pause := NewLine(store, nil).Pause(t.Context())
		if err := pause.Raise(ctx); err != nil {
			t.Fatal(err)
		}
		defer pause.End()
		l := NewLine(overloaded{store}, nil)
		l.Poll(t.Context())
		l.PauseAnnounced(Announcement(ctx))
		l.Poll(t.Context())
		if !l.ForVersion(true).Paused {
			t.Error("the writer may commit")
		}
	})
}
