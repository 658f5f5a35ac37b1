package pacing

import (
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// attempts returns the history of a transaction that has lost some races, and has backed off.
func attempts(age time.Duration, races int) Attempts {
	o := Options{Budget: time.Minute, Retries: 3, MaxWait: time.Second}
	a := Attempts{Options: o, Began: noon.Add(-age), WriteTime: 10 * ms}
	for range races {
		a.Note(LostRace, 0)
	}
	a.BackedOff()
	return a
}

// after returns the step after a setback, with half of the longest backoff.
func after(a *Attempts, s Setback, now time.Time) Step {
	a.Note(s, 0.5)
	return Next(Facts{Attempts: *a}, now)
}

func TestNext(t *testing.T) {
	soon := noon.Add(time.Second)
	wait := func(r Reason, d time.Duration, ahead int) Step { return Step{Wait, noon.Add(d), r, ahead} }
	write, claim := Step{Act: Write}, Step{Act: Claim}
	free := Rivals{MayClaim: true}
	collector := Rivals{MayClaim: true, Collector: true}
	spent := attempts(time.Hour, 0)
	three := Claims{Ahead: 3, LookedAt: noon, Trip: 50 * ms}
	pause := Claims{Ahead: 1, Paused: true, Since: noon.Add(-time.Hour), LookedAt: noon}
	for name, tt := range map[string]struct {
		facts Facts
		want  Step
	}{
		"nothing in the way":       {Facts{}, write},
		"a rest":                   {Facts{RestEnds: soon}, wait(ForRest, time.Second, 0)},
		"the interval comes first": {Facts{IntervalEnds: soon, Claims: three}, wait(ForInterval, time.Second, 0)},
		"the interval is over":     {Facts{IntervalEnds: noon}, write},
		"a suspicion":              {Facts{Claims: Claims{Suspected: true}}, wait(ForClaims, 0, 0)},
		"fourth in line":           {Facts{Claims: three}, wait(ForClaims, 200*ms, 3)},
		"no time for claims":       {Facts{Attempts: spent, Claims: three}, write},
		"always time for a pause":  {Facts{Attempts: spent, Claims: pause}, wait(ForPause, MaxPoll, 1)},
		"chance is still cheaper":  {Facts{Attempts: attempts(time.Second, 9), Rivals: free}, write},
		"overdue":                  {Facts{Attempts: attempts(Overdue, 3), Rivals: free}, claim},
		"one claim is enough":      {Facts{Attempts: attempts(Overdue, 3)}, write},
		"against a collector":      {Facts{Attempts: attempts(0, 1), Rivals: collector}, claim},
		"a lease that lives":       {Facts{Lease: &Lease{noon, time.Second}}, wait(ForLease, time.Second, 0)},
		"a lease that has lapsed":  {Facts{Lease: &Lease{noon.Add(-time.Second), time.Second}}, claim},
	} {
		if got := Next(tt.facts, noon); got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestWaitsGrowOnlyAfterFailuresOfTheStore(t *testing.T) {
	a := attempts(0, 0)
	if s := after(&a, LostRace, noon); s.Act != Write {
		t.Errorf("after the first race: %+v", s)
	}
	for range 10 {
		if s := after(&a, LostRace, noon); s != (Step{Act: Wait, For: ForBackoff, Until: noon.Add(15 * ms)}) {
			t.Errorf("after %d races: %+v", a.Races(), s)
		}
	}
	var waits []time.Duration
	for s := after(&a, Failure, noon); s.Act != GiveUp; s = after(&a, Failure, noon) {
		waits = append(waits, s.Until.Sub(noon))
	}
	if !slices.Equal(waits, []time.Duration{10 * ms, 20 * ms, 40 * ms}) {
		t.Errorf("after failures: %v", waits)
	}
}

func TestTheBudgetEndsTheLastWait(t *testing.T) {
	a := attempts(0, 0)
	now := noon
	for s := after(&a, FailureOfAppend, now); s.Act != GiveUp; s = after(&a, FailureOfAppend, now) {
		now = s.Until
	}
	if now.Sub(noon) != a.Budget {
		t.Errorf("gave up after %v", now.Sub(noon))
	}
}

func TestAnIntervalEndsEvenIfItsWritersClockIsAhead(t *testing.T) {
	var rest Rest
	if left := rest.IntervalEnds(1, noon.Add(-time.Second), noon, 3*time.Second).Sub(noon); left != 2*time.Second {
		t.Errorf("%v are left", left)
	}
	ahead := noon.Add(time.Hour)
	first := rest.IntervalEnds(2, ahead, noon, time.Second)
	later := rest.IntervalEnds(2, ahead, first, time.Second)
	if first.Sub(noon) != time.Second || !later.Equal(first) {
		t.Errorf("it ends at %v, and then at %v", first, later)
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
			wait := rest.Begin(now)
			if wait > 0 {
				rests = append(rests, commits)
			}
			if rest.EndsLongRun() {
				looks = append(looks, commits+1)
			}
			now = now.Add(wait + attempt)
			rest.End(now, attempt, 0)
		}
		if !slices.Equal(rests, want) || !slices.Equal(looks, []int{64, 128, 192, 256}) {
			t.Errorf("with gaps of %s, it rests after the commits %v, and looks for claims at %v", gap, rests, looks)
		}
	}
}
