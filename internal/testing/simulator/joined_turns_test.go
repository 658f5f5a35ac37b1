package simulator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/base/retry"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

const (
	popularKey = 0
	// settling is how long replicas that start together may need to find their turns.
	settling = 12 * time.Second
)

// A joinedService is replicas of a joiner, whose calls don't wait for each other.
type joinedService struct {
	*guestBook
	replicas []*conflict.Joiner[int, *entry]
	random   *rand.Rand
	offers   atomic.Int64
	running  sync.WaitGroup

	entries []*entry
	waits   sync.Map // of a time.Duration for each answered entry
}

// newJoinedService starts three replicas, whose transactions take some time to write their files.
func newJoinedService(t *testing.T, shared bool, seed uint64, writing time.Duration) *joinedService {
	s := &joinedService{guestBook: newGuestBook(t, shared), random: rand.New(rand.NewPCG(seed, 0))}
	countOffer := func(op bucket.Op, name string, _ int64) {
		if op != bucket.Get && op != bucket.Delete && strings.Contains(name, "/offers/") {
			s.offers.Add(1)
		}
	}
	for i := range uint64(3) {
		line := bucket.Line{Trip: joinedTrip, Seed: seed<<8 + i, Sent: countOffer}
		s.replicas = append(s.replicas, s.open(line, writing))
	}
	return s
}

// start sends a call to a replica, without waiting for the answer.
func (s *joinedService) start(replica int, e *entry) *entry {
	e.number = len(s.entries)
	s.entries = append(s.entries, e)
	s.running.Go(func() {
		began := time.Now()
		e.send(s.t.Context(), s.replicas[replica])
		s.waits.Store(e, time.Since(began))
	})
	return e
}

// serve sends about 20 calls a second for some time, and returns them. A share of them has the popular key, and each of
// the others has a new one.
func (s *joinedService) serve(length time.Duration, popular float64) (sent []*entry) {
	const meanGap = 50 * time.Millisecond
	for began := time.Now(); time.Since(began) < length; {
		e := &entry{keys: []int{s.newKey()}}
		if s.random.Float64() < popular {
			e.keys = []int{popularKey}
		}
		sent = append(sent, s.start(len(s.entries)%len(s.replicas), e))
		time.Sleep(time.Duration(s.random.ExpFloat64() * float64(meanGap)))
	}
	return sent
}

func (s *joinedService) newKey() int { return 1 + len(s.entries) }

// longestWait waits for all answers, and returns the longest wait of some calls, which must have succeeded.
func (s *joinedService) longestWait(entries []*entry) (longest time.Duration) {
	s.running.Wait()
	for _, e := range entries {
		if e.err != nil {
			s.t.Errorf("call %d: %v", e.number, e.err)
		}
		wait, _ := s.waits.Load(e)
		longest = max(longest, wait.(time.Duration))
	}
	return longest
}

// boundMedian plays several seeds, and bounds the median of their results. A seed doesn't fix the order of goroutines,
// so a single run may be unlucky.
func boundMedian(t *testing.T, bound time.Duration, play func(t *testing.T, seed uint64) time.Duration) {
	const minSeeds, maxSeeds = 3, 11
	var results []time.Duration
	for seed := range uint64(maxSeeds) {
		synctest.Test(t, func(t *testing.T) { results = append(results, play(t, *seedFlag+seed)) })
		slices.Sort(results)
		if len(results) >= minSeeds && results[len(results)/2] <= bound {
			return
		}
	}
	t.Errorf("the longest waits are %v, want a median of at most %v", results, bound)
}

// Without trouble, a call waits for at most a round of turns and its own, which is about a second.
func TestOneBadCallHoldsUpNoTurnsOfOtherKeys(t *testing.T) {
	const bad = "bad"
	for _, tt := range []struct {
		trouble string
		popular bool // the call has the popular key
		bound   time.Duration
	}{
		{trouble: bad, bound: 2500 * time.Millisecond},
		{trouble: bad, popular: true, bound: 2500 * time.Millisecond},
		{trouble: "slow", bound: 4500 * time.Millisecond},
		{trouble: "slow", popular: true, bound: 4500 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%s/popular=%t", tt.trouble, tt.popular), func(t *testing.T) {
			boundMedian(t, tt.bound, func(t *testing.T, seed uint64) time.Duration {
				s := newJoinedService(t, seed%2 == 0, seed, 2*joinedTrip)
				troubled := &entry{}
				if tt.trouble == bad {
					troubled.bad = errBadOrder
				} else {
					hangOn(s.replicas[0], troubled, retry.Machine.Sleep)
				}
				s.serve(settling, 0.5)
				troubled.keys = []int{s.newKey()}
				if tt.popular {
					troubled.keys = []int{popularKey}
				}
				s.start(0, troubled)
				others := slices.DeleteFunc(s.serve(8*time.Second, 0.5), func(e *entry) bool {
					return e.keys[0] == troubled.keys[0]
				})
				longest := s.longestWait(others)
				if troubled.err != troubled.bad {
					t.Errorf("the troubled call: %v", troubled.err)
				}
				s.verify(s.entries)
				return longest
			})
		})
	}
}

// hangOn makes each Build with a call take a minute.
func hangOn(j *conflict.Joiner[int, *entry], slow *entry, sleep func(context.Context, time.Duration) error) {
	build := j.Build
	j.Build = func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
		if slices.Contains(entries, slow) {
			if err := sleep(ctx, time.Minute); err != nil {
				return nil, err
			}
		}
		return build(ctx, entries)
	}
}

// The calls of that Build can't be given to another one. Later calls with other keys must go on.
func TestABuildThatIgnoresItsContextHoldsUpNoLaterCall(t *testing.T) {
	boundMedian(t, 3*time.Second, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		slow := &entry{}
		hangOn(s.replicas[0], slow, func(_ context.Context, d time.Duration) error {
			time.Sleep(d)
			return nil
		})
		s.serve(settling, 0.5)
		slow.keys = []int{s.newKey()}
		s.start(0, slow)
		s.serve(2*time.Second, 0.5)
		longest := s.longestWait(s.serve(5*time.Second, 0))
		s.verify(s.entries)
		return longest
	})
}

// A transaction takes longer than the twelve round trips of a usual turn, and than the first limit of a Build.
func TestTurnsAdaptToSlowBuilds(t *testing.T) {
	const writing = 1500 * time.Millisecond
	boundMedian(t, 6*writing, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, seed%2 == 0, seed, writing)
		s.serve(4*settling, 0.5)
		longest := s.longestWait(s.serve(settling, 0.5))
		s.verify(s.entries)
		return longest
	})
}

// Calls without keys are committed at once. Their versions must not use up the turn of the other calls.
func TestOtherCommitsLeaveTheTurnToJoinedCalls(t *testing.T) {
	boundMedian(t, 2500*time.Millisecond, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		s.serve(settling, 0.5)
		var sent []*entry
		for i := range 30 {
			s.running.Go(func() {
				if _, err := s.replicas[0].Commit(t.Context(), nil, &entry{keys: []int{-1 - i}}); err != nil {
					t.Error(err)
				}
			})
			sent = append(sent, s.serve(200*time.Millisecond, 0.5)...)
		}
		return s.longestWait(sent)
	})
}

func TestJoinersOfferOnlyWhileNoKeyIsPopular(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memory = 15 * time.Second // of a clash
		s := newJoinedService(t, true, *seedFlag, 2*joinedTrip)
		s.serve(2*settling, 0.5)
		s.offers.Store(0)
		s.serve(2*memory, 0.5)
		if n := s.offers.Load(); n > 0 {
			t.Errorf("%d offers while a key is popular", n)
		}
		s.serve(memory+5*time.Second, 0)
		if s.offers.Load() == 0 {
			t.Error("no offers after the key has stopped being popular")
		}
		s.longestWait(s.entries)
		s.verify(s.entries)
	})
}

func TestLossesToAnotherEngineJoinNoUnrelatedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newJoinedService(t, false, *seedFlag, 4*joinedTrip)
		s.replicas = s.replicas[:1]
		engine := s.open(bucket.Line{}, 0).Committer
		for range 10 {
			s.serve(300*time.Millisecond, 0.5)
			txn, err := signBook(t.Context(), engine.Index(), []*entry{{keys: []int{popularKey}}})
			if err != nil {
				t.Fatal(err)
			}
			txn.Describe("MERGE", "Apache-Spark/4.0.0 Delta-Lake/4.0.0")
			txn.OwnVersion = true
			if _, err := engine.Commit(t.Context(), txn); err != nil && !errors.Is(err, conflict.ErrConflict) {
				t.Fatal(err)
			}
		}
		s.longestWait(s.entries)
		built := 0
		for _, calls := range s.builds {
			built += len(calls)
			if len(calls) > 1 && slices.ContainsFunc(calls, func(e *entry) bool { return e.keys[0] != popularKey }) {
				t.Errorf("a call with a free key was joined with %d others", len(calls)-1)
			}
		}
		if built == len(s.entries) {
			t.Error("no call has lost")
		}
	})
}

// The committers close at random times: while calls find their turns, wait for them, are built, or are scattered.
func TestClosingBusyJoiners(t *testing.T) {
	for i := range uint64(max(*runsFlag, allcases.Share(4, 24))) {
		synctest.Test(t, func(t *testing.T) {
			seed := *seedFlag + i
			s := newJoinedService(t, seed%2 == 0, seed, 2*joinedTrip)
			for _, j := range s.replicas {
				after := time.Duration(s.random.Int64N(int64(8 * time.Second)))
				patience := time.Duration(s.random.IntN(2)) * time.Minute
				s.running.Go(func() {
					time.Sleep(after)
					ctx, cancel := context.WithTimeout(t.Context(), patience)
					defer cancel()
					began := time.Now()
					j.Committer.Shutdown(ctx)
					if took := time.Since(began); took > 10*time.Second {
						t.Errorf("seed %d: Shutdown took %v", seed, took)
					}
				})
			}
			for i := range 9 {
				s.serve(time.Second, 0.5)
				s.start(i%len(s.replicas), &entry{keys: []int{s.newKey()}, bad: errBadOrder})
			}
			s.running.Wait()
			for _, e := range s.entries {
				if e.err != e.bad && !errors.Is(e.err, conflict.ErrClosed) && !errors.Is(e.err, conflict.ErrOutcomeUnknown) {
					t.Errorf("seed %d, call %d: %v", seed, e.number, e.err)
				}
			}
			s.verify(s.entries)
		})
	}
}
