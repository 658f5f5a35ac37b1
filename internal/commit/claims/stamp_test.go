package claims

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
)

// skewed is a store as a writer with a wrong clock sees it. Its times are whole seconds. It counts writes.
type skewed struct {
	logstore.Store
	ahead   time.Duration // the writer's clock
	puts    int
	refusal error // of writes
}

func (s *skewed) List(ctx context.Context, dir, after string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Store.List(ctx, dir, after) {
			e.ModTime = e.ModTime.Add(-s.ahead).Truncate(time.Second)
			if !yield(e, err) {
				return
			}
		}
	}
}

func (s *skewed) Put(ctx context.Context, name string, data []byte) error {
	s.puts++
	if s.refusal != nil {
		return s.refusal
	}
	return s.Store.Put(ctx, name, data)
}

// putClaim writes a claim that nobody renews.
func putClaim(t *testing.T, store logstore.Store, prefix string, at time.Time) string {
	name := fmt.Sprintf("%s%020d-other.3000ms", prefix, at.UnixMicro())
	if err := store.Put(t.Context(), name, content(0)); err != nil {
		t.Fatal(err)
	}
	return name
}

// holding polls a few times, and returns the number of claims that the writer heeds.
func holding(t *testing.T, l *Line) int {
	for range 3 {
		l.Poll(t.Context())
	}
	return l.before(afterAll, false).Ahead
}

var skews = []time.Duration{0, 5 * time.Minute, -5 * time.Minute}

func TestANewWriterDropsDeadClaimsButNoPause(t *testing.T) {
	for _, ahead := range skews {
		for prefix, want := range map[string]int{logPrefix: 0, rowsPrefix: 0, pausePrefix: 1} {
			synctest.Test(t, func(t *testing.T) {
				store := &skewed{Store: memstore.New(), ahead: ahead}
				putClaim(t, store.Store, prefix, time.Now().Add(-ahead))
				time.Sleep(2 * claimLease)
				l := NewLine(store, nil)
				l.Poll(t.Context())
				if store.puts > 0 {
					t.Error("opening a table writes a stamp")
				}
				if n := holding(t, l); n != want || len(claimsIn(t, store)) != want {
					t.Errorf("%v ahead: %d claims hold, of %q", ahead, n, claimsIn(t, store))
				}
			})
		}
	}
}

func TestAWrongClockDropsNoLiveClaimAndCostsOneStamp(t *testing.T) {
	for _, ahead := range skews {
		synctest.Test(t, func(t *testing.T) {
			store := &skewed{Store: memstore.New(), ahead: ahead}
			l := NewLine(store, nil)
			time.Sleep(time.Second - time.Millisecond) // the store rounds this down
			for range 3 {
				name := putClaim(t, store.Store, logPrefix, time.Now().Add(-ahead))
				time.Sleep(claimLease - time.Millisecond)
				if n := holding(t, l); n != 1 || len(claimsIn(t, store)) != 1 {
					t.Errorf("%v ahead: %d claims hold, of %q", ahead, n, claimsIn(t, store))
				}
				if err := store.Delete(t.Context(), name); err != nil {
					t.Fatal(err)
				}
			}
			if store.puts > 1 || ahead == 0 && store.puts > 0 {
				t.Errorf("%v ahead: %d stamps", ahead, store.puts)
			}
		})
	}
}

func TestDoubtfulTimesDropNoClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refusing := &skewed{Store: memstore.New(), ahead: time.Minute, refusal: logstore.ErrDenied}
		putClaim(t, refusing.Store, logPrefix, time.Now())
		if n := holding(t, NewLine(refusing, nil)); n != 1 || refusing.puts != 1 {
			t.Errorf("%d claims hold after %d refused stamps", n, refusing.puts)
		}

		misdated := memstore.New()
		putClaim(t, misdated, logPrefix, time.Now())
		misdated.SetModTime(putClaim(t, misdated, rowsPrefix, time.Now()), time.Now().Add(time.Minute))
		if n := holding(t, NewLine(misdated, nil)); n != 2 {
			t.Errorf("%d claims hold if one is from the future", n)
		}

		const claims = 10
		counting := &memstore.Store{}
		for i := range time.Duration(claims) {
			putClaim(t, counting, logPrefix, time.Now().Add(i*time.Millisecond))
		}
		if n := holding(t, NewLine(counting, nil)); n != claims {
			t.Errorf("%d claims hold in a store without a clock", n)
		}
	})
}

func TestAnUndeletedStampServesLaterWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &undeletable{Store: memstore.New()}
		putClaim(t, store, logPrefix, time.Now())
		for range 3 {
			time.Sleep(time.Minute)
			l := NewLine(store, nil)
			holding(t, l)
			if known := l.ForVersion(true); known.Ahead > 0 || len(claimsIn(t, store)) != 2 {
				t.Errorf("%+v, with %q", known, claimsIn(t, store))
			}
		}
	})
}
