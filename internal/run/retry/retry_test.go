package retry

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

var errLost = errors.New("lost")

func isLost(err error) bool { return err == errLost }

func TestWorkThatAlwaysLosesEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		attempts := 0
		lose := func() error { attempts++; return errLost }
		began := time.Now()
		err := Policy{}.Do(t.Context(), lose, isLost)
		if took := time.Since(began); !errors.Is(err, errLost) || took < DefaultBudget ||
			took > DefaultBudget+longestWait {
			t.Errorf("%v after %v", err, took)
		}
		if attempts > 1000 {
			t.Errorf("%d attempts", attempts)
		}
		attempts = 0
		if err := (Policy{Budget: &Budget{Limit: -1}}).Do(t.Context(), lose, isLost); err != errLost || attempts != 1 {
			t.Errorf("without a budget: %v after %d attempts", err, attempts)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := (Policy{}).Do(ctx, lose, isLost); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a deadline: %v", err)
		}
	})
}

func TestRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waits := Waits{First: 2 * time.Second, Longest: 6 * time.Second, Random: func() float64 { return 0.5 }}
		lose, began := func() error { return errLost }, time.Now()
		err := waits.Repeat(t.Context(), lose, func(_ error, failures int) bool { return failures < 5 })
		if took := time.Since(began); err != errLost || took != (1+2+3+3)*time.Second {
			t.Errorf("%v after %v", err, took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := waits.Repeat(ctx, lose, func(error, int) bool { return true }); err != context.DeadlineExceeded {
			t.Errorf("with a deadline: %v", err)
		}
	})
}

func TestSleepOfNoTimeReportsTheContext(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for d := time.Duration(0); d > -50; d-- { // a select between a due timer and the context would choose at random
		if err := Machine.Sleep(t.Context(), d); err != nil {
			t.Fatalf("%s with a live context: %v", d, err)
		}
		if err := Machine.Sleep(ended, d); err != context.Canceled {
			t.Fatalf("%s with a canceled context: %v", d, err)
		}
	}
}

func TestDefinitionsAreComparedByValue(t *testing.T) {
	with := func(value string) Definition {
		return Definition{
			Protocol: &action.Protocol{MinReaderVersion: 1},
			Metadata: &action.Metadata{Configuration: map[string]string{"a": value}},
		}
	}
	if !with("1").Same(with("1")) || with("1").Same(with("2")) || with("1").Same(Definition{}) {
		t.Error("definitions are not compared by their values")
	}
}

func TestTheBudgetGoesOnFromAnEarlierLossUnlessThereWasAPause(t *testing.T) {
	for paused, want := range map[bool]int{false: 3, true: 11} {
		synctest.Test(t, func(t *testing.T) {
			p := Policy{Budget: &Budget{Limit: 10 * time.Second}}
			p.Budget.Lose()
			time.Sleep(7 * time.Second)
			if paused {
				ends := time.Now().Add(time.Second)
				p.Budget.SincePause = func() time.Duration { return max(time.Since(ends), 0) }
			}
			p.Random = func() float64 { return 0 }
			var attempts int
			err := p.Do(t.Context(), func() error {
				attempts++
				time.Sleep(time.Second)
				return errors.New("lost")
			}, func(error) bool { return true })
			if spent := p.Budget.Used(); err == nil || attempts != want || spent != p.Budget.Limit {
				t.Errorf("paused %t: %d attempts, %s after the first loss: %v", paused, attempts, spent, err)
			}
		})
	}
}
