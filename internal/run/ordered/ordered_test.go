package ordered

import (
	"context"
	"errors"
	"iter"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
)

func TestPanicIsAnError(t *testing.T) {
	same := func(_ context.Context, i int) (int, error) { return i, nil }
	broken := func(context.Context, int) (int, error) { panic("a bug") }
	brokenSource := func(context.Context) iter.Seq2[int, error] { panic("a bug") }
	for name, results := range map[string]iter.Seq2[int, error]{
		"worker": Map(t.Context(), 2, count(5), broken, nil),
		"source": Map(t.Context(), 2, brokenSource, same, nil),
	} {
		var last error
		for _, last = range results {
		}
		if last == nil || !strings.Contains(last.Error(), "a bug") {
			t.Errorf("%s: %v", name, last)
		}
	}
}

func count(n int) func(context.Context) iter.Seq2[int, error] {
	return func(context.Context) iter.Seq2[int, error] {
		return func(yield func(int, error) bool) {
			for i := range n {
				if !yield(i, nil) {
					return
				}
			}
		}
	}
}

// Invariant 1.
func TestResultsComeInOrder(t *testing.T) {
	for _, workers := range []int{1, 2, 7} {
		next := 0
		for got, err := range Map(t.Context(), workers, count(100), func(_ context.Context, i int) (int, error) {
			if i%3 == 0 {
				runtime.Gosched()
			}
			return i * i, nil
		}, nil) {
			if err != nil || got != next*next {
				t.Fatalf("%d workers, item %d: got %d, %v", workers, next, got, err)
			}
			next++
		}
		if next != 100 {
			t.Errorf("%d workers: %d results", workers, next)
		}
	}
}

// Invariant 3.
func TestTheFirstErrorInOrderEndsTheResults(t *testing.T) {
	bad := errors.New("bad")
	var seen []int
	var last error
	for got, err := range Map(t.Context(), 4, count(100), func(_ context.Context, i int) (int, error) {
		if i >= 10 {
			return 0, bad
		}
		return i, nil
	}, nil) {
		if last = err; err == nil {
			seen = append(seen, got)
		}
	}
	if len(seen) != 10 || last != bad {
		t.Errorf("got %v, %v", seen, last)
	}
}

func TestAnErrorOfTheSourceComesAfterWhatItYielded(t *testing.T) {
	bad := errors.New("bad")
	source := func(context.Context) iter.Seq2[int, error] {
		return func(yield func(int, error) bool) {
			_ = yield(1, nil) && yield(0, bad)
		}
	}
	n := 0
	var last error
	for _, err := range Map(t.Context(), 4, source,
		func(_ context.Context, i int) (int, error) { return i, nil }, nil) {
		n++
		last = err
	}
	if n != 2 || last != bad {
		t.Errorf("%d results, %v", n, last)
	}
}

// Invariant 2.
func TestStoppingEarlyDropsWhatWasMade(t *testing.T) {
	var made, dropped atomic.Int64
	n := 0
	for range Map(t.Context(), 4, count(100), func(_ context.Context, i int) (int, error) {
		made.Add(1)
		return i, nil
	}, func(int) { dropped.Add(1) }) {
		if n++; n == 5 {
			break
		}
	}
	if made.Load() != dropped.Load()+5 {
		t.Errorf("made %d, dropped %d, used 5", made.Load(), dropped.Load())
	}
}

func TestACancelledContextIsAnError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	n := 0
	var last error
	for _, err := range Map(ctx, 2, count(1000), func(_ context.Context, i int) (int, error) { return i, nil }, nil) {
		if last = err; err == nil {
			n++
		}
		if n == 3 {
			cancel()
		}
	}
	if !errors.Is(last, context.Canceled) || n == 1000 {
		t.Errorf("%d results, %v", n, last)
	}
}

// Invariant 4.
func TestEveryItemOfTheSourceIsProcessedOnce(t *testing.T) {
	for _, alone := range []bool{false, true} {
		process := Map[int, int]
		if alone {
			process = FirstAlone[int, int]
		}
		for last := range 20 {
			var given, made, dropped atomic.Int64
			source := func(context.Context) iter.Seq2[int, error] {
				return func(yield func(int, error) bool) {
					for yield(int(given.Add(1)-1), nil) {
					}
				}
			}
			f := func(_ context.Context, i int) (int, error) {
				made.Add(1)
				return i, nil
			}
			for i := range process(t.Context(), 1+last%3, source, f, func(int) { dropped.Add(1) }) {
				if i == last {
					break
				}
			}
			if given.Load() != made.Load() || made.Load() != dropped.Load()+int64(last+1) {
				t.Errorf("alone %t, %d used: given %d, made %d, dropped %d",
					alone, last+1, given.Load(), made.Load(), dropped.Load())
			}
			if alone && last == 0 && given.Load() != 1 {
				t.Errorf("the first result took %d items", given.Load())
			}
		}
	}
}

func TestASourceThatExitsIsAnError(t *testing.T) {
	source := func(context.Context) iter.Seq2[int, error] {
		return func(func(int, error) bool) { runtime.Goexit() }
	}
	var last error
	for _, last = range Map(t.Context(), 2, source,
		func(_ context.Context, i int) (int, error) { return i, nil }, nil) {
	}
	if last != errExited {
		t.Errorf("got %v", last)
	}
}
