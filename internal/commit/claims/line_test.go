package claims

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var errLost = errors.New("lost")

func isLost(err error) bool { return err == errLost }

func claimsIn(t *testing.T, store logstore.Store) (names []string) {
	for e, err := range store.List(t.Context(), Dir, "") {
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, e.Name)
	}
	return names
}

// change makes a change that takes a millisecond.
func change(ctx context.Context, l *Line) error {
	return retry.Policy{Turns: l}.Do(ctx, func() error {
		defer l.Committing(ctx, true)()
		return retry.Machine.Sleep(ctx, time.Millisecond)
	}, isLost)
}

func TestWorkThatAlwaysLosesGivesUpItsClaim(t *testing.T) {
	for _, exclusive := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New()
			ctx, turns := t.Context(), retry.Turns(NewLine(store, nil))
			if exclusive {
				ctx, turns = NewLine(store, nil).Exclusive(ctx)
			}
			began, attempts := time.Now(), 0
			var claimedUntil time.Duration
			err := retry.Policy{Turns: turns}.Do(ctx, func() error {
				time.Sleep(10 * time.Millisecond)
				if attempts++; len(claimsIn(t, store)) > 0 {
					claimedUntil = time.Since(began)
				}
				return errLost
			}, isLost)
			const longest = pacing.MaxFirst + claimLease
			if !errors.Is(err, errLost) || attempts > 1000 || claimedUntil == 0 || claimedUntil > longest {
				t.Errorf("%v after %d attempts, with a claim for %v", err, attempts, claimedUntil)
			}
		})
	}
}

// A service makes calls of a millisecond without a pause, and each has a deadline.
func TestClaimsOfDeadWritersDelayShortCallsOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		claims    []string
		refused   storetest.Op  // from the second listing on
		withdrawn time.Duration // when the first claim's writer deletes it; 0 means never
		want      time.Duration
	}{
		"one claim":              {claims: []string{"1.4s", "notes.txt"}, want: 4 * time.Second},
		"a lease beyond a limit": {claims: []string{"1.1h"}, want: maxLease},
		"several claims":         {claims: []string{"1.20s", "2.20s", "3.20s"}, want: 20 * time.Second},
		"no right to delete":     {claims: []string{"1.4s"}, refused: storetest.Delete, want: 4 * time.Second},
		"listings fail":          {claims: []string{"1.4s"}, refused: storetest.List, want: 4 * time.Second},
		"a writer that lives":    {claims: []string{"1.16s"}, withdrawn: 2 * time.Second, want: 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			mem := memstore.New()
			for _, claim := range tt.claims {
				if err := mem.Put(t.Context(), Dir+"/"+claim, nil); err != nil {
					t.Fatal(err)
				}
			}
			if tt.withdrawn > 0 {
				time.AfterFunc(tt.withdrawn, func() { _ = mem.Delete(t.Context(), Dir+"/"+tt.claims[0]) })
			}
			began := time.Now()
			l := NewLine(storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				if c.Op == tt.refused && time.Since(began) > time.Second {
					return storetest.Fail(errors.ErrUnsupported)
				}
				return nil
			}), nil)
			done := 0
			for done < 100 && time.Since(began) < 2*maxLease {
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				if change(ctx, l) == nil {
					done++
				}
				cancel()
			}
			if waited := time.Since(began); waited < tt.want || waited > tt.want+2*pacing.MaxPoll {
				t.Errorf("%s: %d calls took %v, want %v", name, done, waited, tt.want)
			}
		})
	}
}

func TestANewWriterDoesNotWaitForAnAbandonedPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		_, pause := NewLine(store, nil).Pause(t.Context())
		if err := pause.write(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			l := NewLine(store, nil)
			if l.Poll(t.Context()); l.ForVersion(true).Paused != want || len(claimsIn(t, store)) > 0 != want {
				t.Errorf("%+v, %v", l.ForVersion(true), claimsIn(t, store))
			}
			time.Sleep(abandoned + time.Second)
		}
	})
}

func TestClaimsGoByKindAndThenByAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, store := t.Context(), memstore.New()
		var claims []*Claim
		for _, newClaim := range []func(*Line) *Claim{
			func(l *Line) *Claim { return l.Begin(ctx, &retry.Budget{}).(*Claim) },
			(*Line).ForCommit,
			(*Line).ForCommit,
			func(l *Line) *Claim { _, pause := l.Pause(ctx); return pause },
		} {
			time.Sleep(pacing.SameAge + time.Millisecond)
			c := newClaim(NewLine(store, nil))
			if err := c.Raise(ctx); err != nil {
				t.Fatal(err)
			}
			defer c.End()
			claims = append(claims, c)
		}
		time.Sleep(2 * claimLease) // they are renewed
		for i, want := range []int{3, 1, 2, 0} {
			claims[i].line.Poll(ctx)
			if h := claims[i].line.ForVersion(true); h.Ahead != want || h.Paused != (want > 0) {
				t.Errorf("claim %d: %+v", i, h)
			}
		}
		child := NewLine(store, nil)
		child.inherited = []string{claims[3].name}
		if child.Poll(ctx); child.ForVersion(true).Ahead > 0 || !child.ForVersion(false).Paused {
			t.Error("the command of a pause commits its own transactions, and collects no others")
		}
	})
}

func TestACommandInheritsAllPausesAroundIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := memstore.New(), memstore.New()
		t.Setenv(PauseVariable, "")
		for _, store := range []logstore.Store{a, b, a} { // each is the command of the one before
			ctx, pause := NewLine(store, nil).Pause(t.Context())
			if err := pause.Raise(ctx); err != nil {
				t.Fatal(err)
			}
			defer pause.End()
			t.Setenv(PauseVariable, PausesIn(ctx))
			time.Sleep(time.Millisecond)
		}
		for i, store := range []logstore.Store{a, b} {
			command := NewLine(store, nil)
			if command.Poll(t.Context()); command.ForVersion(true).Ahead > 0 {
				t.Errorf("table %d: the command waits for its own pause", i)
			}
		}
	})
}

// Otherwise a command that keeps losing would hold all writers for ever.
func TestTheCommandOfAPauseSpendsItsBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		ctx, pause := NewLine(store, nil).Pause(t.Context())
		if err := pause.Raise(ctx); err != nil {
			t.Fatal(err)
		}
		defer pause.End()
		t.Setenv(PauseVariable, PausesIn(ctx))
		command := NewLine(store, nil)
		command.Poll(t.Context())
		budget := &retry.Budget{Limit: time.Second, SincePause: command.SincePause}
		budget.Lose()
		time.Sleep(budget.Limit)
		command.Poll(t.Context())
		if !budget.Spent() {
			t.Errorf("%s are left", budget.Left())
		}
	})
}

// The change has lost once before the pause, and loses again to what was done in it.
func TestAPauseDoesNotSpendTheBudgetOfAChange(t *testing.T) {
	for _, ownPause := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx, store := t.Context(), memstore.New()
			l, holder := NewLine(store, nil), NewLine(store, nil)
			if ownPause {
				holder = l
			}
			attempts := 0
			err := retry.Policy{Turns: l, Budget: &retry.Budget{SincePause: l.SincePause}}.Do(ctx, func() error {
				switch attempts++; attempts {
				case 1:
					return errLost
				case 2:
					_, pause := holder.Pause(ctx)
					raised := pause.Raise(ctx)
					go func() {
						time.Sleep(2 * retry.DefaultBudget)
						pause.End()
					}()
					admitted := l.Admit(ctx)
					l.Poll(ctx)
					l.await(ctx, afterLog, &retry.Budget{}, func() {})
					return cmp.Or(raised, admitted, errLost)
				}
				return nil
			}, isLost)
			if err != nil {
				t.Errorf("own pause %t: %v", ownPause, err)
			}
		})
	}
}

func FuzzNamesOfClaims(f *testing.F) {
	f.Add(pausePrefix + "00000000000000000001-id-1.20000ms")
	f.Add("99999999999999999999.-1h")
	f.Fuzz(func(t *testing.T, name string) {
		now := time.Now()
		if lease := leaseOf(name); lease < 0 || lease > maxLease {
			t.Errorf("a lease of %v", lease)
		}
		if isAbandoned(logstore.Entry{Name: name, ModTime: now}, now) {
			t.Error("a new file counts as abandoned")
		}
	})
}

// The work makes a change of its own in each attempt, so that change can't wait for the end of the claim.
func TestChangesWaitForAClaimOfTheirProcessForOneWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, l := t.Context(), NewLine(memstore.New(), nil)
		const attempt = time.Second
		var waits []time.Duration
		err := retry.Policy{Turns: l}.Do(ctx, func() error {
			time.Sleep(attempt)
			began := time.Now()
			l.Begin(ctx, &retry.Budget{})
			if waits = append(waits, time.Since(began)); len(waits) < 8 {
				return errLost
			}
			return nil
		}, isLost)
		const window = pacing.AttemptsPerWindow * attempt
		if err != nil || !slices.Equal(waits, []time.Duration{0, 0, 0, window, 0, 0, 0, window}) {
			t.Errorf("%v, and the changes have waited for %v", err, waits)
		}
	})
}

// A claim that is in line keeps looking at the claims, so the other changes of its process never come to poll.
func TestChangesWaitInLineWithAClaimOfTheirProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, store := t.Context(), memstore.New()
		earlier := NewLine(store, nil).Begin(ctx, &retry.Budget{})
		earlier.Lost(ctx, retry.Loss{Took: time.Millisecond}, &retry.Budget{})
		time.Sleep(time.Millisecond)
		l := NewLine(store, nil)
		var work sync.WaitGroup
		defer work.Wait()
		work.Go(func() {
			later := l.Begin(ctx, &retry.Budget{})
			defer later.End()
			later.Lost(ctx, retry.Loss{Took: time.Millisecond}, &retry.Budget{})
		})
		synctest.Wait()
		var ended atomic.Bool
		work.Go(func() {
			time.Sleep(time.Second)
			ended.Store(true)
			earlier.End()
		})
		if err := change(ctx, l); err != nil || !ended.Load() {
			t.Errorf("the change has passed the claim of another process: %v", err)
		}
	})
}

func TestRenewalsAreASecondApartAndOutlastASilentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		var writes []time.Time
		l := NewLine(storetest.Faulty(memstore.New(), func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.Put {
				return nil
			}
			writes = append(writes, time.Now())
			if len(writes) == 3 {
				return storetest.Delay(nil)
			}
			return nil
		}), nil)
		_, pause := l.Pause(ctx)
		for _, c := range []*Claim{pause, l.ForCommit()} {
			writes = nil
			if err := c.Raise(ctx); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * c.lease)
			c.End()
			for i := 1; i < len(writes); i++ {
				if gap := writes[i].Sub(writes[i-1]); gap <= time.Second {
					t.Errorf("write %d comes after %s", i, gap)
				}
			}
			if gap := writes[3].Sub(writes[1]); c == pause && gap >= PauseLease {
				t.Errorf("the pause was not renewed for %s", gap)
			}
		}
	})
}

func TestSilentDeletionOfAClaimDoesNotHoldAPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := memstore.New()
		if err := files.Put(t.Context(), Dir+"/dead.3000ms", nil); err != nil {
			t.Fatal(err)
		}
		l := NewLine(storetest.Faulty(files, storetest.OnCall(storetest.Delete, 1, storetest.Delay(nil))), nil)
		l.Poll(t.Context())
		time.Sleep(claimLease)
		began := time.Now()
		l.Poll(t.Context())
		if took := time.Since(began); took != claimLease {
			t.Errorf("the look took %v", took)
		}
	})
}

// Processes of earlier releases read these files.
func TestFormatOfClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, store := t.Context(), memstore.New()
		l := NewLine(store, nil)
		l.id = "id"
		_, pause := l.Pause(ctx)
		for _, c := range []*Claim{pause, l.ForCommit(), l.Begin(ctx, &retry.Budget{}).(*Claim)} {
			if err := c.Raise(ctx); err != nil {
				t.Fatal(err)
			}
			defer c.End()
		}
		for _, name := range []string{
			"0-1-pause-v1-00000946684800000000-id-1.20000ms",
			"0-2-log-v1-00000946684800000000-id-2.3000ms",
			"00000946684800000000-id-3.3000ms",
		} {
			content, _, err := store.Get(ctx, "_delta_log/_deltaskip/claims/"+name, 100)
			if err != nil || string(content) != `{"format":1,"renewal":0}` {
				t.Errorf("%s has %q: %v", name, content, err)
			}
		}
	})
}

// A leapingClock moves by a step at each reading.
type leapingClock struct {
	retry.Clock
	now  time.Time
	step time.Duration
}

func (c *leapingClock) Now() time.Time {
	c.now = c.now.Add(c.step)
	return c.now
}

func TestNoClaimWaitsForItself(t *testing.T) {
	for _, step := range []time.Duration{-time.Minute, 0, time.Minute} {
		c := NewLine(memstore.New(), &leapingClock{retry.Machine, time.Now(), step}).ForCommit()
		if c.name < c.rank {
			t.Errorf("with steps of %v, %s waits for all claims before %s", step, c.name, c.rank)
		}
	}
}

// A sorting by another process can spoil many changes at once. In a queue, each would hold up all writers in turn.
func TestChangesThatLoseToOthersShareTheirPlace(t *testing.T) {
	for _, foreign := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			ctx, l := t.Context(), NewLine(memstore.New(), nil)
			loss := retry.Loss{Took: time.Millisecond, Foreign: foreign}
			first := l.Begin(ctx, &retry.Budget{})
			second := l.Begin(ctx, &retry.Budget{})
			defer second.End()
			first.Lost(ctx, loss, &retry.Budget{})
			var work sync.WaitGroup
			defer work.Wait()
			work.Go(func() {
				time.Sleep(time.Second)
				first.End()
			})
			began := time.Now()
			second.Lost(ctx, loss, &retry.Budget{})
			if waited := time.Since(began) >= time.Second; waited == foreign {
				t.Errorf("foreign is %t, and the second change has waited for %v", foreign, time.Since(began))
			}
		})
	}
}
