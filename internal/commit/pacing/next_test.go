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
	a := Attempts{Options: o, Began: noon.Add(-age)}
	for range races {
		a.SetBack(LostRace, 0)
	}
	a.forgetSetback()
	return a
}

// after returns the step after a setback, with half of the longest backoff.
func after(a *Attempts, s Setback, now time.Time) Step {
	a.SetBack(s, 0.5)
	return newWriter().Next(a, View{Stage: Checked}, now)
}

// newWriter returns a writer whose round trips take 10 ms.
func newWriter() *Writer {
	w := NewWriter("a")
	w.Measured(10 * ms)
	return w
}

func TestStepsOfACheckedTransaction(t *testing.T) {
	inLine := func(r Reason, d time.Duration) Step {
		return Step{Act: Wait, For: r, Sleep: d, PollClaims: r != ForInterval, InLine: true}
	}
	write, claim := Step{Act: Write}, Step{Act: Claim}
	poll := Step{Act: Wait, For: ForClaims, PollClaims: true}
	fresh, spent := attempts(0, 0), attempts(time.Hour, 0)
	three := Claims{Ahead: 3, PolledAt: noon}
	pause := Claims{Ahead: 1, Paused: true, Since: noon.Add(-time.Hour), PolledAt: noon}
	running := Interval{Length: time.Second, Began: noon}
	over := Interval{Length: time.Second, Began: noon.Add(-time.Second)}
	for name, tt := range map[string]struct {
		attempts Attempts
		view     View
		want     Step
	}{
		"nothing in the way":       {fresh, View{}, write},
		"the interval comes first": {fresh, View{Interval: running, Claims: three}, inLine(ForInterval, time.Second)},
		"the interval is over":     {fresh, View{Interval: over}, write},
		"a suspicion":              {fresh, View{Claims: Claims{Suspected: true}}, poll},
		"fourth in line":           {fresh, View{Claims: three}, inLine(ForClaims, 40*ms)},
		"no time for claims":       {spent, View{Claims: three}, write},
		"always time for a pause":  {spent, View{Claims: pause}, inLine(ForPause, MaxPoll)},
		"chance is still cheaper":  {attempts(chanceTime, 9), View{}, write},
		"overdue":                  {attempts(time.Second, 3), View{}, claim},
		"one claim is enough":      {attempts(time.Second, 3), View{HasClaim: true}, write},
		"against a collector":      {attempts(0, 1), View{Collector: true}, claim},
		"with a collector":         {fresh, View{Collector: true, MayOffer: true}, Step{Act: Offer}},
	} {
		tt.view.Stage = Checked
		w := newWriter()
		for range tt.attempts.races {
			w.Lost(&tt.attempts, tt.attempts.Began)
		}
		if got := w.Next(&tt.attempts, tt.view, noon); got != tt.want {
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
		if s := after(&a, LostRace, noon); s != (Step{Act: Wait, For: ForBackoff, Sleep: 15 * ms, Follow: true}) {
			t.Errorf("after %d races: %+v", a.Races(), s)
		}
	}
	var waits []time.Duration
	for s := after(&a, Failure, noon); s.Act != GiveUp; s = after(&a, Failure, noon) {
		waits = append(waits, s.Sleep)
	}
	if !slices.Equal(waits, []time.Duration{10 * ms, 20 * ms, 40 * ms}) {
		t.Errorf("after failures: %v", waits)
	}
}

func TestTheBudgetEndsTheLastWait(t *testing.T) {
	a := attempts(0, 0)
	now := noon
	for s := after(&a, FailureOfAppend, now); s.Act != GiveUp; s = after(&a, FailureOfAppend, now) {
		now = now.Add(s.Sleep)
	}
	if now.Sub(noon) != a.Budget {
		t.Errorf("gave up after %v", now.Sub(noon))
	}
}

func TestAnIntervalEndsEvenIfItsWritersClockIsAhead(t *testing.T) {
	w := newWriter()
	if left := w.intervalLeft(Interval{3 * time.Second, 1, noon.Add(-time.Second)}, noon); left != 2*time.Second {
		t.Errorf("%v are left", left)
	}
	ahead := Interval{time.Second, 2, noon.Add(time.Hour)}
	first := w.intervalLeft(ahead, noon)
	later := w.intervalLeft(ahead, noon.Add(first))
	if first != time.Second || later != 0 {
		t.Errorf("%v are left, and then %v", first, later)
	}
}

func TestClashesOnlyStopTheOffersThatTurnsCanReplace(t *testing.T) {
	for v, want := range map[View]Act{
		{}:            Write,
		{Blind: true}: Offer,
		{Interval: Interval{Length: time.Second}}: Offer,
	} {
		w := newWriter()
		w.SawClash(noon.Add(-minTrip))
		w.SawClash(noon)
		v.Stage = Checked
		v.MayOffer, v.Collector = true, true
		if got := w.Next(&Attempts{}, v, noon); got.Act != want {
			t.Errorf("%+v: %+v, want act %d", v, got, want)
		}
	}
}
