package pacing

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/retry"
)

const ms = time.Millisecond

// halfway returns a pacer that always waits for half of the ceiling.
func halfway(rest *Rest, budget time.Duration) *Pacer {
	o := Options{
		Budget: budget, Retries: 3, MaxWait: time.Second, Clock: retry.Machine, Random: func() float64 { return 0.5 },
	}
	p := NewPacer(o, rest, 1)
	p.WriteTime = 10 * ms
	return p
}

func TestWaitsGrowOnlyAfterFailuresOfTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := halfway(&Rest{}, time.Minute)
		if s := p.AfterLostRace(); !s.AtOnce {
			t.Errorf("after the first race: %+v", s)
		}
		for range 10 {
			if s := p.AfterLostRace(); s != (Step{Wait: 15 * ms}) {
				t.Errorf("after %d races: %+v", p.Races(), s)
			}
		}
		var waits []time.Duration
		for s := p.AfterFailure(false, false); !s.GiveUp; s = p.AfterFailure(false, false) {
			waits = append(waits, s.Wait)
		}
		if !slices.Equal(waits, []time.Duration{10 * ms, 20 * ms, 40 * ms}) {
			t.Errorf("after failures: %v", waits)
		}
	})
}

func TestTheBudgetEndsTheLastWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := halfway(&Rest{}, 5*time.Second)
		for s := p.AfterFailure(false, true); !s.GiveUp; s = p.AfterFailure(false, true) {
			if err := p.Sleep(t.Context(), s.Wait); err != nil {
				t.Fatal(err)
			}
		}
		if p.Elapsed() != 5*time.Second || p.Slept() != p.Elapsed() {
			t.Errorf("gave up after %v, and slept %v", p.Elapsed(), p.Slept())
		}
	})
}

func TestAnIntervalEndsEvenIfItsWritersClockIsAhead(t *testing.T) {
	var rest Rest
	now := time.Now()
	if left := rest.After(1, now.Add(-time.Second), now, 3*time.Second); left != 2*time.Second {
		t.Errorf("%v are left", left)
	}
	ahead := now.Add(time.Hour)
	first := rest.After(2, ahead, now, time.Second)
	if later := rest.After(2, ahead, now.Add(time.Second), time.Second); first != time.Second || later != 0 {
		t.Errorf("%v are left, and then %v", first, later)
	}
}

func TestACommitterThatLeavesGapsRestsHalfAsOften(t *testing.T) {
	const attempt = 10 * ms
	for gap, want := range map[time.Duration][]int{0: {64, 128, 192, 256}, 2 * attempt: {128, 256}} {
		var rest Rest
		var rests, looks []int
		now := time.Now()
		for commits := range 300 {
			now = now.Add(gap)
			wait := rest.begin(now)
			if wait > 0 {
				rests = append(rests, commits)
			}
			if rest.EndsLongRun() {
				looks = append(looks, commits+1)
			}
			now = now.Add(wait + attempt)
			rest.end(now, attempt, 0)
		}
		if !slices.Equal(rests, want) || !slices.Equal(looks, []int{64, 128, 192, 256}) {
			t.Errorf("with gaps of %s, it rests after the commits %v, and looks for claims at %v", gap, rests, looks)
		}
	}
}
