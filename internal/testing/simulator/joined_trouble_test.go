package simulator

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

var errBadOrder = errors.New("a bad order")

// delayBuilds makes each transaction take longer, by a time that depends on its first call.
func delayBuilds(j *conflict.Joiner[int, *entry], delay func(first *entry) time.Duration) {
	build := j.Build
	j.Build = func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
		if err := retry.Machine.Sleep(ctx, delay(entries[0])); err != nil {
			return nil, err
		}
		return build(ctx, entries)
	}
}

func TestAReservedKeyDoesNotWaitForASlowCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		j := b.open(bucket.Line{Trip: joinedTrip}, joinedTrip)
		slow := &entry{number: 1, keys: []int{0}}
		both := &entry{number: 2, keys: []int{0, 1}}
		delays := map[*entry]time.Duration{slow: time.Minute}
		delayBuilds(j, func(first *entry) time.Duration { return delays[first] })
		var all sync.WaitGroup
		defer all.Wait()
		all.Go(func() { sendAll(t.Context(), j, []*entry{slow, both}) })
		began := time.Now()
		for range 20 {
			time.Sleep(time.Millisecond)
			b.call(j, &entry{keys: []int{1}}, 0)
		}
		if took := time.Since(began); took > 7*time.Second {
			t.Errorf("twenty calls of the other key took %v", took)
		}
	})
}

func TestInnocentCallsJoinAgainAtFullSize(t *testing.T) {
	const calls, halvings = 65, 6
	for bad := 1; bad < calls; bad += 9 {
		synctest.Test(t, func(t *testing.T) {
			b := newGuestBook(t, false)
			entries := entriesOfOneKey(calls)
			entries[bad].bad = errBadOrder
			sendAll(t.Context(), b.open(bucket.Line{Trip: joinedTrip}, joinedTrip), entries)
			const others = 4 // the first call, the whole group, one call alone, and the rest
			if len(b.builds) > halvings+others {
				t.Errorf("call %d is bad: %d builds", bad, len(b.builds))
			}
			b.verify(entries)
		})
	}
}

// The call always loses, so the shutdowns meet it in a transaction, in a wait for its turn, and in a backoff.
func TestShutdownEndsALosingJoinedCallWithErrClosed(t *testing.T) {
	for after := 70 * time.Millisecond; after < 10*time.Second; after += after / 2 {
		synctest.Test(t, func(t *testing.T) {
			j := newGuestBook(t, false).open(bucket.Line{Trip: joinedTrip}, joinedTrip)
			ended, end := context.WithCancel(t.Context())
			end()
			e := &entry{keys: []int{0}, bad: &conflict.Conflict{Kind: conflict.ConcurrentAppend}}
			var caller sync.WaitGroup
			caller.Go(func() { e.send(t.Context(), j) })
			time.Sleep(after)
			j.Committer.Shutdown(ended)
			caller.Wait()
			if !errors.Is(e.err, conflict.ErrClosed) {
				t.Errorf("after %v: %v", after, e.err)
			}
		})
	}
}
