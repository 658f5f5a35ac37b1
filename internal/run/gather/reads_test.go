package gather

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const readTime = 50 * time.Millisecond

// slowReads returns reads whose result is their requests. A read whose first request is negative hangs.
func slowReads() *Reads[int, []int] {
	return &Reads[int, []int]{Read: func(ctx context.Context, requests []int) ([]int, error) {
		answered := time.After(readTime)
		if requests[0] < 0 {
			answered = nil
		}
		select {
		case <-answered:
			return requests, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}}
}

// An answer is what a call of Do has returned, and how long it took.
type answer struct {
	requests []int
	err      error
	took     time.Duration
}

// start begins a call, and returns a function that waits for its answer.
func start(ctx context.Context, reads *Reads[int, []int], request int) func() answer {
	answered := make(chan answer, 1)
	go func() {
		began := time.Now()
		requests, err := reads.Do(ctx, request)
		answered <- answer{requests, err, time.Since(began)}
	}()
	synctest.Wait()
	return sync.OnceValue(func() answer { return <-answered })
}

func expectAnswer(t *testing.T, call func() answer, want answer) {
	t.Helper()
	if got := call(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCallsShareTheNextRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := slowReads()
		first := start(t.Context(), reads, 1)
		second := start(t.Context(), reads, 2)
		third := start(t.Context(), reads, 3)
		expectAnswer(t, first, answer{requests: []int{1}, took: readTime})
		expectAnswer(t, second, answer{requests: []int{2, 3}, took: 2 * readTime})
		expectAnswer(t, third, second())

		// The callers of that read come back together.
		second = start(t.Context(), reads, 2)
		third = start(t.Context(), reads, 3)
		expectAnswer(t, second, answer{requests: []int{2, 3}, took: maxGathering + readTime})
		expectAnswer(t, third, second())

		start(t.Context(), reads, 4)()
		expectAnswer(t, start(t.Context(), reads, 5), answer{requests: []int{5}, took: readTime})
	})
}

func TestCallerThatLeavesAReadFailsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := slowReads()
		reads.Expect(readTime)
		hasty, cancel := context.WithTimeout(t.Context(), readTime/2)
		defer cancel()
		first := start(hasty, reads, 1)
		second := start(t.Context(), reads, 2)
		expectAnswer(t, first, answer{err: context.DeadlineExceeded, took: readTime / 2})
		expectAnswer(t, second, answer{requests: []int{1, 2}, took: maxGathering + readTime})
	})
}

func TestHangingReadDelaysLaterCallsOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := slowReads()
		ctx, cancel := context.WithCancel(t.Context())
		hanging := start(ctx, reads, -1)
		expectAnswer(t, start(t.Context(), reads, 2), answer{requests: []int{2}, took: patience + readTime})
		cancel()
		if err := hanging().err; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

func TestSharedReadHasTheValuesOfItsFirstCaller(t *testing.T) {
	type key struct{}
	synctest.Test(t, func(t *testing.T) {
		const opener = 0
		of := func(who int) context.Context { return context.WithValue(t.Context(), key{}, who) }
		var seen []any
		reads := &Reads[int, []int]{Opened: of(opener), Read: func(ctx context.Context, _ []int) ([]int, error) {
			seen = append(seen, ctx.Value(key{}))
			time.Sleep(time.Millisecond)
			return nil, nil
		}}
		for _, wait := range []func() answer{start(of(1), reads, 1), start(of(2), reads, 2), start(of(3), reads, 3)} {
			wait()
		}
		start(t.Context(), reads, 4)()
		if !reflect.DeepEqual(seen, []any{1, 2, opener}) {
			t.Errorf("the reads have the values of %v", seen)
		}
	})
}

func TestPanicOfAReadReachesItsCaller(t *testing.T) {
	reads := Reads[int, int]{Read: func(context.Context, []int) (int, error) { panic("bug") }}
	defer func() {
		if got := recover(); got != "bug" {
			t.Errorf("recovered %v", got)
		}
	}()
	_, _ = reads.Do(t.Context(), 1)
}

func TestHeavyReadsTakeTurnsAndPauseIfShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes = 10 * patience
		reads := &Reads[int, []int]{Heavy: true, Read: func(ctx context.Context, requests []int) ([]int, error) {
			for range takes / patience {
				time.Sleep(patience)
				Progress(ctx)
			}
			return requests, nil
		}}
		first := start(t.Context(), reads, 1)
		second := start(t.Context(), reads, 2)
		start(t.Context(), reads, 3)
		expectAnswer(t, first, answer{requests: []int{1}, took: takes})
		expectAnswer(t, second, answer{requests: []int{2, 3}, took: 2 * takes})
		expectAnswer(t, start(t.Context(), reads, 4), answer{requests: []int{4}, took: 2 * takes})
	})
}

func TestStalledHeavyReadIsOvertakenAndCausesNoPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := &Reads[int, []int]{Heavy: true, Read: func(_ context.Context, requests []int) ([]int, error) {
			if requests[0] < 0 {
				time.Sleep(time.Minute)
			}
			return requests, nil
		}}
		reads.Expect(readTime)
		stalled := start(t.Context(), reads, -1)
		start(t.Context(), reads, -2)
		time.Sleep(readTime)
		expectAnswer(t, start(t.Context(), reads, 3), answer{requests: []int{3}, took: stallTime + maxGathering})
		expectAnswer(t, stalled, answer{requests: []int{-1, -2}, took: maxGathering + time.Minute})
		expectAnswer(t, start(t.Context(), reads, 4), answer{requests: []int{4}, took: maxGathering})
	})
}

func TestReadOmitsCallersThatLeftBeforeItBegan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := slowReads()
		hasty, cancel := context.WithTimeout(t.Context(), readTime/2)
		defer cancel()
		start(t.Context(), reads, 1)
		start(hasty, reads, 2)
		expectAnswer(t, start(t.Context(), reads, 3), answer{requests: []int{3}, took: 2 * readTime})
	})
}
