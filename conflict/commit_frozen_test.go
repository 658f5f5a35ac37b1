package conflict

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A thawedClock is ahead by the time for which its process was frozen.
type thawedClock struct {
	retry.Clock
	ahead atomic.Int64
}

func (c *thawedClock) Now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// Writing the merged vectors is the last request before the commit.
func TestFilesAreJudgedAfterTheLastRequest(t *testing.T) {
	for _, tt := range []struct {
		name        string
		age, frozen time.Duration
		want        error // nil if no vacuum runs during the freeze
	}{
		{"new files are vacuumed", 0, 2 * time.Hour, ErrFilesGone},
		{"new files stay", 0, 2 * time.Hour, nil},
		{"files come of age", notice.Valid - time.Second, 2 * time.Second, ErrFilesGone},
		{"the notice of old files expires", notice.Valid, 2 * time.Hour, ErrFilesGone},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMarkingRace(t)
			m.loser.Actions = append(m.loser.Actions, ten(m.rowTable, "new"))
			m.loser.began = time.Now()
			m.loser.WrittenSince = time.Now()
			time.Sleep(tt.age)
			clock := &thawedClock{Clock: retry.Machine}
			store := m.faulty(func(c storetest.Call) storetest.Fault {
				writesVector := c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".bin")
				if writesVector && clock.ahead.CompareAndSwap(0, int64(tt.frozen)) && tt.want != nil {
					if err := m.store.Delete(t.Context(), "new"); err != nil {
						t.Error(err)
					}
				}
				return nil
			})
			o := CommitOptions{Clock: clock, Mode: Stats, RowLevel: true}
			c := newCommitter(t, store, o)
			defer c.Close()
			if _, err := c.Commit(t.Context(), m.loser); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
			}
		})
	}
}

// A process takes its own offers from memory, where no store has dated them.
func TestOwnOffersAge(t *testing.T) {
	for _, vacuumed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			clock := &thawedClock{Clock: retry.Machine}
			options := sharingChanges()
			options.Clock = clock
			options.Budget = 24 * time.Hour
			o, q := offering(t, options)
			want := ErrFilesGone
			if !vacuumed {
				want = nil
				o.put("a", "rows")
			}
			txn := replacing(t, o.store, "a", 1)
			txn.began = time.Now()
			txn.WrittenSince = time.Now()
			q.submit(t.Context(), "a", txn)
			name, _ := o.awaitOffer()
			clock.ahead.Store(int64(2 * time.Hour))
			if err := o.store.Delete(t.Context(), name); err != nil {
				t.Fatal(err)
			}
			if err := q.err("a"); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		})
	}
}
