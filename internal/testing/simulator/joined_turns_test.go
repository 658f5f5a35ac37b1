package simulator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

const (
	popularKey     = 0
	joinedReplicas = 3
	sparkEngine    = "Apache-Spark/4.0.0 Delta-Lake/4.0.0"
	// settling is how long replicas that start together usually need to find their turns.
	settling = 12 * time.Second
	// forever ends a load whose goal is out of reach. It is many times what a slow start takes.
	forever = 5 * time.Minute
	// hanging is how long a Build hangs, and unhindered is far more than a wait that doesn't depend on such a Build.
	hanging    = time.Minute
	unhindered = hanging / 3
)

// A joinedService is replicas of a joiner, whose calls don't wait for each other.
type joinedService struct {
	*guestBook
	replicas []*conflict.Joiner[int, *entry]
	random   *rand.Rand
	offers   atomic.Int64
	writes   writeOrder
	running  sync.WaitGroup

	commonKeys []int // the joiner gets them with each call
	entries    []*entry
	waits      sync.Map // of a time.Duration for each answered entry
}

// A writeOrder records which replicas have written versions since the last lost race.
type writeOrder struct {
	mu       sync.Mutex
	newest   string   // the greatest name of a commit so far
	replicas []uint64 // consecutive versions of one replica count once
}

func (w *writeOrder) note(replica uint64, op bucket.Op, name string) {
	if op != bucket.PutIfAbsent || path.Dir(name) != deltalog.Dir || path.Ext(name) != ".json" {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if name <= w.newest {
		w.replicas = nil
	}
	w.newest = max(w.newest, name)
	w.replicas = slices.Compact(append(w.replicas, replica))
}

// rotates reports whether the last three rounds had all replicas in the same order, and no lost race.
func (w *writeOrder) rotates() bool {
	const turns = 3 * joinedReplicas
	w.mu.Lock()
	defer w.mu.Unlock()
	last := w.replicas[max(len(w.replicas)-turns, 0):]
	return len(last) == turns && slices.Equal(last[:turns-joinedReplicas], last[joinedReplicas:])
}

// newJoinedService starts three replicas, whose transactions take some time to write their files.
func newJoinedService(t *testing.T, shared bool, seed uint64, writing time.Duration) *joinedService {
	s := &joinedService{guestBook: newGuestBook(t, shared), random: rand.New(rand.NewPCG(seed, 0))}
	for i := range uint64(joinedReplicas) {
		line := bucket.Line{Trip: joinedTrip, Seed: seed<<8 + i}
		line.Sent = func(op bucket.Op, name string, bytes int64) {
			countOffers(&s.offers)(op, name, bytes)
			s.writes.note(i, op, name)
		}
		s.replicas = append(s.replicas, s.open(line, writing))
	}
	return s
}

// countOffers returns a [bucket.Line].Sent that counts the offers that are made.
func countOffers(offers *atomic.Int64) func(bucket.Op, string, int64) {
	return func(op bucket.Op, name string, _ int64) {
		if op != bucket.Get && op != bucket.Delete && strings.Contains(name, "/offers/") {
			offers.Add(1)
		}
	}
}

// start sends a call to a replica, without waiting for the answer.
func (s *joinedService) start(replica int, e *entry) *entry {
	e.number = len(s.entries)
	s.entries = append(s.entries, e)
	joiner := s.replicas[replica]
	keys := slices.Concat(e.keys, s.commonKeys)
	s.running.Go(func() {
		began := time.Now()
		_, e.err = joiner.Commit(s.t.Context(), keys, e)
		s.waits.Store(e, time.Since(began))
	})
	return e
}

// send sends a call to the next replica, and waits for about 50 ms. If popular is set, every other call of each replica
// has the popular key. All other calls have new keys. The gaps vary little, because a replica that is idle for a moment
// gives up its turns.
func (s *joinedService) send(popular bool) {
	const meanGap = 50 * time.Millisecond
	e := &entry{keys: []int{s.newKey()}}
	if round := len(s.entries) / len(s.replicas); popular && round%2 == 0 {
		e.keys = []int{popularKey}
	}
	s.start(len(s.entries)%len(s.replicas), e)
	time.Sleep(meanGap/2 + time.Duration(s.random.Int64N(int64(meanGap))))
}

func (s *joinedService) sendMixed() { s.send(true) }
func (s *joinedService) sendFree()  { s.send(false) }

// serve repeats send for some time, and returns the calls.
func (s *joinedService) serve(length time.Duration, send func()) []*entry {
	end := time.Now().Add(length)
	return s.serveUntil(func() bool { return !time.Now().Before(end) }, send)
}

// serveUntil repeats send until a goal is reached, and returns the calls.
func (s *joinedService) serveUntil(reached func() bool, send func()) []*entry {
	s.t.Helper()
	before := len(s.entries)
	for began := time.Now(); !reached(); send() {
		if time.Since(began) > forever {
			s.t.Errorf("the load has not reached its goal in %v", forever)
			break
		}
	}
	return slices.Clone(s.entries[before:])
}

// settle repeats send until the replicas take turns. The time that this takes varies widely.
func (s *joinedService) settle(send func()) {
	s.t.Helper()
	s.serveUntil(s.writes.rotates, send)
}

// answered returns a function that reports whether a call has its answer.
func (s *joinedService) answered(e *entry) func() bool {
	return func() bool {
		_, ok := s.waits.Load(e)
		return ok
	}
}

func (s *joinedService) newKey() int { return 1 + len(s.entries) }

func withFreeKeys(entries []*entry) []*entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return e.keys[0] == popularKey })
}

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

// waitBounds limit the longest wait of a run. A seed doesn't fix the order of goroutines, so that wait varies.
type waitBounds struct {
	each   time.Duration // far above any right run, and below the wait that the fault causes; 0 means no bound
	median time.Duration // judged only with all cases
}

// check plays one seed, or a fixed number with all cases.
func (b waitBounds) check(t *testing.T, play func(t *testing.T, seed uint64) time.Duration) {
	t.Helper()
	const seeds = 31
	waits := allcases.Runs(seeds, func(run uint64) (longest time.Duration) {
		synctest.Test(t, func(t *testing.T) { longest = play(t, *seedFlag+run) })
		return longest.Round(time.Millisecond)
	})
	t.Logf("the longest waits are %v", waits)
	if b.each > 0 && slices.Max(waits) > b.each {
		t.Errorf("want at most %v in each run", b.each)
	}
	median := allcases.Median(waits, func(wait time.Duration) time.Duration { return wait })
	if allcases.Wanted() && median > b.median {
		t.Errorf("the median is %v, want at most %v", median, b.median)
	}
}

// observed returns for how long settled replicas are observed: a few rounds of turns, or many with all cases.
func observed() time.Duration { return allcases.Share(3*time.Second, 12*time.Second) }

// Without trouble, a call waits for at most a round of turns and its own, which is about a second.
func TestOneBadCallHoldsUpNoTurnsOfOtherKeys(t *testing.T) {
	const bad = "bad"
	for _, tt := range []struct {
		trouble string
		popular bool // the call has the popular key
	}{
		{trouble: bad},
		{trouble: bad, popular: true},
		{trouble: "slow"},
		{trouble: "slow", popular: true},
	} {
		t.Run(fmt.Sprintf("%s/popular=%t", tt.trouble, tt.popular), func(t *testing.T) {
			bounds := waitBounds{each: unhindered, median: 2500 * time.Millisecond}
			bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
				s := newJoinedService(t, seed%2 == 0, seed, 2*joinedTrip)
				troubled := &entry{}
				if tt.trouble == bad {
					troubled.bad = errBadOrder
				} else {
					hangBefore(s.replicas[0], troubled)
				}
				s.settle(s.sendMixed)
				troubled.keys = []int{s.newKey()}
				if tt.popular {
					troubled.keys = []int{popularKey}
				}
				s.start(0, troubled)
				others := slices.DeleteFunc(s.serve(observed(), s.sendMixed), func(e *entry) bool {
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

// hangBefore makes each Build with a call hang before it reads.
func hangBefore(j *conflict.Joiner[int, *entry], slow *entry) {
	build := j.Build
	j.Build = func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
		if slices.Contains(entries, slow) {
			if err := retry.Machine.Sleep(ctx, hanging); err != nil {
				return nil, err
			}
		}
		return build(ctx, entries)
	}
}

// delayCalls makes each Build take longer if it has a slow call. The delay follows its reads.
func delayCalls(j *conflict.Joiner[int, *entry], delay func(context.Context) error) {
	build := j.Build
	j.Build = func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
		txn, err := build(ctx, entries)
		if err == nil && slices.ContainsFunc(entries, func(e *entry) bool { return e.slow }) {
			err = delay(ctx)
		}
		return txn, err
	}
}

// Each slow call makes its turn overdue. The length of a turn must not grow with their number.
func TestSlowCallsDoNotAddUp(t *testing.T) {
	const slow = 20 * time.Second
	bounds := waitBounds{each: slow * 3 / 4, median: 3 * time.Second}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		delayCalls(s.replicas[0], func(ctx context.Context) error { return retry.Machine.Sleep(ctx, slow) })
		s.settle(s.sendMixed)
		var sent []*entry
		for range allcases.Share(6, 15) {
			s.start(0, &entry{keys: []int{s.newKey()}, slow: true})
			sent = append(sent, s.serve(2*time.Second, s.sendMixed)...)
		}
		return s.longestWait(withFreeKeys(sent))
	})
}

// Such a call can only commit while all replicas wait for its claim. Other keys wait for about one run of its Build.
func TestASlowCallWithThePopularKeyHoldsUpOthersOnce(t *testing.T) {
	const slow = 10 * time.Second
	bounds := waitBounds{each: 4 * slow, median: slow + 1500*time.Millisecond}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		delayCalls(s.replicas[0], func(ctx context.Context) error { return retry.Machine.Sleep(ctx, slow) })
		s.settle(s.sendMixed)
		call := s.start(0, &entry{keys: []int{popularKey}, slow: true})
		longest := s.longestWait(withFreeKeys(s.serveUntil(s.answered(call), s.sendMixed)))
		s.verify(s.entries)
		return longest
	})
}

// An idle replica learns of a claim only by the poll of its turn. A Build in that turn could defeat the claim.
func TestNoBuildBeginsInATurnThatHasFoundAClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newJoinedService(t, true, *seedFlag, 2*joinedTrip)
		s.settle(s.sendMixed)
		s.longestWait(s.entries)
		held := &entry{keys: []int{popularKey}}
		rival := s.open(bucket.Line{}, 0).Committer
		err := rival.Pause(t.Context(), func(context.Context) error {
			s.start(0, held)
			time.Sleep(5 * time.Second)
			if s.isBuilt(held) {
				return errors.New("a call was built during the claim")
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
		s.longestWait([]*entry{held})
		s.verify(s.entries)
	})
}

// A slow call that reads every row loses to calls of any key, so these must heed its claim, too.
func TestASlowCallThatReadsAllGetsItsTurn(t *testing.T) {
	const slow = 3 * time.Second
	bounds := waitBounds{median: 6 * slow}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		reader := &entry{keys: []int{-1}, slow: true}
		delayCalls(s.replicas[0], func(ctx context.Context) error { return retry.Machine.Sleep(ctx, slow) })
		s.changeTransactions(func(txn *conflict.Transaction, entries []*entry) {
			txn.ReadWholeTable = slices.Contains(entries, reader)
		})
		s.settle(s.sendMixed)
		s.start(0, reader)
		s.replicas = s.replicas[1:] // its own process heeds no claim of a joiner
		s.serveUntil(s.answered(reader), s.sendMixed)
		return s.longestWait([]*entry{reader})
	})
}

// changeTransactions makes the Builds of all replicas call a function with their results.
func (s *joinedService) changeTransactions(change func(*conflict.Transaction, []*entry)) {
	for _, j := range s.replicas {
		build := j.Build
		j.Build = func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
			txn, err := build(ctx, entries)
			if err == nil {
				change(txn, entries)
			}
			return txn, err
		}
	}
}

// A turn then has a version for each key, and the other replicas must wait for all of them.
func TestTransactionsWithOwnVersionsTakeTurns(t *testing.T) {
	bounds := waitBounds{median: 3 * time.Second}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, seed%2 == 0, seed, 2*joinedTrip)
		s.changeTransactions(func(txn *conflict.Transaction, _ []*entry) { txn.OwnVersion = true })
		s.settle(s.sendMixed)
		longest := s.longestWait(s.serve(observed(), s.sendMixed))
		s.verify(s.entries)
		return longest
	})
}

// If many keys are contended, no key is known to be free. A Build outside of the turn would then often be lost.
func TestOnlyKeysThatMayBeContendedWaitForASeat(t *testing.T) {
	for _, spreading := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newJoinedService(t, true, *seedFlag, 2*joinedTrip)
			for key := range 30 {
				s.serve(time.Second, s.sendMixed)
				for i := 0; spreading && i < 3; i++ {
					s.start(0, &entry{keys: []int{-1 - key}})
				}
			}
			atOnce := 0
			const probes = 10
			for range probes {
				probe := s.start(0, &entry{keys: []int{s.newKey()}})
				synctest.Wait()
				if s.isBuilt(probe) {
					atOnce++
				}
				s.serve(100*time.Millisecond, s.sendMixed)
			}
			if spreading && atOnce > 0 || !spreading && atOnce < probes {
				t.Errorf("spreading: %t; %d of %d calls with free keys were built at once", spreading, atOnce, probes)
			}
			s.longestWait(s.entries)
		})
	}
}

// That is the manual's remedy for transactions of different keys that conflict.
func TestACommonKeyMakesOneTransactionOfATurn(t *testing.T) {
	bounds := waitBounds{median: 3 * time.Second}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, seed%2 == 0, seed, 2*joinedTrip)
		s.changeTransactions(func(txn *conflict.Transaction, _ []*entry) { txn.ReadWholeTable = true })
		s.commonKeys = []int{-1}
		s.settle(s.sendMixed)
		longest := s.longestWait(s.serve(observed(), s.sendMixed))
		s.verify(s.entries)
		return longest
	})
}

// Most calls connect the keys of two groups that wait for the turn. They must not miss it.
func TestCallsWithSeveralKeysCatchTheNextTurn(t *testing.T) {
	bounds := waitBounds{median: 2 * time.Second}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		const keys, gap = 40, 10 * time.Millisecond
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		send := func() {
			s.start(len(s.entries)%len(s.replicas), &entry{keys: s.random.Perm(keys)[:2]})
			time.Sleep(gap)
		}
		s.settle(send)
		return s.longestWait(s.serve(3*time.Second, send))
	})
}

func TestABuildThatIgnoresItsContextHoldsUpNoLaterCall(t *testing.T) {
	bounds := waitBounds{each: unhindered, median: 3 * time.Second}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		delayCalls(s.replicas[0], func(context.Context) error {
			time.Sleep(hanging)
			return nil
		})
		s.settle(s.sendMixed)
		s.start(0, &entry{keys: []int{s.newKey()}, slow: true})
		s.serve(2*time.Second, s.sendMixed)
		longest := s.longestWait(s.serve(observed(), s.sendFree))
		s.verify(s.entries)
		return longest
	})
}

// A transaction takes longer than the twelve round trips of a usual turn, and than the first limit of a Build.
func TestTurnsAdaptToSlowBuilds(t *testing.T) {
	const writing = 1500 * time.Millisecond
	bounds := waitBounds{median: 6 * writing}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, seed%2 == 0, seed, writing)
		if allcases.Wanted() { // such replicas may need minutes to settle, so the default run only checks the results
			s.serve(2*settling, s.sendMixed)
			end := time.Now().Add(forever) // a run that never settles counts against the median
			s.serveUntil(func() bool { return s.writes.rotates() || !time.Now().Before(end) }, s.sendMixed)
		}
		longest := s.longestWait(s.serve(observed(), s.sendMixed))
		s.verify(s.entries)
		return longest
	})
}

// The first transaction that is built must not end the turn of the other one.
func TestTwoJoinersShareTheirTurns(t *testing.T) {
	bounds := waitBounds{median: 4500 * time.Millisecond}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		processes := len(s.replicas)
		for _, j := range s.replicas {
			second := &conflict.Joiner[int, *entry]{Committer: j.Committer, Build: j.Build}
			delayCalls(second, func(ctx context.Context) error { return retry.Machine.Sleep(ctx, joinedTrip) })
			s.replicas = append(s.replicas, second)
		}
		const gap = 50 * time.Millisecond
		send := func() {
			joiner := len(s.entries) % len(s.replicas)
			s.start(joiner, &entry{keys: []int{joiner / processes}, slow: true})
			time.Sleep(gap)
		}
		s.settle(send)
		return s.longestWait(s.serve(observed(), send))
	})
}

// A call fails alone, and a slow one is next. No further call arrives that would take the others with it.
func TestNoCallStaysBehindASlowOneAfterAnError(t *testing.T) {
	bounds := waitBounds{each: unhindered, median: 4 * time.Second}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		bad := &entry{keys: []int{-1}, bad: errBadOrder}
		slow := &entry{keys: []int{-2}}
		hangBefore(s.replicas[0], slow)
		s.settle(s.sendMixed)
		s.longestWait(s.entries)
		s.start(0, bad)
		for !s.isBuilt(bad) {
			time.Sleep(time.Millisecond)
		}
		s.start(0, slow)
		synctest.Wait()
		return s.longestWait([]*entry{s.start(0, &entry{keys: []int{-3}})})
	})
}

func (b *guestBook) isBuilt(e *entry) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.builds, func(entries []*entry) bool { return slices.Contains(entries, e) })
}

// Calls without keys are committed at once. Their versions must not use up the turn of the other calls.
func TestOtherCommitsLeaveTheTurnToJoinedCalls(t *testing.T) {
	bounds := waitBounds{median: 2500 * time.Millisecond}
	bounds.check(t, func(t *testing.T, seed uint64) time.Duration {
		s := newJoinedService(t, true, seed, 2*joinedTrip)
		s.settle(s.sendMixed)
		var sent []*entry
		for i := range 30 {
			s.running.Go(func() {
				if _, err := s.replicas[0].Commit(t.Context(), nil, &entry{keys: []int{-1 - i}}); err != nil {
					t.Error(err)
				}
			})
			sent = append(sent, s.serve(200*time.Millisecond, s.sendMixed)...)
		}
		return s.longestWait(sent)
	})
}

func TestJoinersOfferOnlyWhileNoKeyIsPopular(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memory = 15 * time.Second // of a clash
		s := newJoinedService(t, true, *seedFlag, 2*joinedTrip)
		s.settle(s.sendMixed)
		s.offers.Store(0)
		s.serve(memory+5*time.Second, s.sendMixed)
		if n := s.offers.Load(); n > 0 {
			t.Errorf("%d offers while a key is popular", n)
		}
		s.serve(memory+5*time.Second, s.sendFree)
		if s.offers.Load() == 0 {
			t.Error("no offers after the key has stopped being popular")
		}
		s.longestWait(s.entries)
		s.verify(s.entries)
	})
}

// At a high rate, some call loses to another replica several times a second. Turns would make all others wait for it.
func TestLossesByChanceJoinNoUnrelatedCalls(t *testing.T) {
	const keys, gap = 20_000, 2 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		s := newJoinedService(t, true, *seedFlag, 2*joinedTrip)
		for i := range int(allcases.Share(2*time.Second, 4*time.Second) / gap) {
			s.start(i%len(s.replicas), &entry{keys: []int{s.random.IntN(keys)}})
			time.Sleep(gap)
		}
		s.longestWait(s.entries)
		built := 0
		for _, calls := range s.builds {
			built += len(calls)
		}
		if built == len(s.entries) || len(s.builds) < len(s.entries)*9/10 {
			t.Errorf("%d calls were built %d times, in %d transactions", len(s.entries), built, len(s.builds))
		}
	})
}

// changeKey commits a change of a key under the name of an engine, unless that conflicts.
func changeKey(t *testing.T, committer *conflict.GroupCommitter, key int, engine string) {
	txn, err := signBook(t.Context(), committer.Index(), []*entry{{keys: []int{key}}})
	if err == nil {
		txn.Describe("MERGE", engine)
		txn.OwnVersion = true
		_, err = committer.Commit(t.Context(), txn)
	}
	if err != nil && !errors.Is(err, conflict.ErrConflict) {
		t.Error(err)
	}
}

func TestLossesToNoReplicaJoinNoUnrelatedCalls(t *testing.T) {
	for _, engine := range []string{sparkEngine, bookEngine} {
		synctest.Test(t, func(t *testing.T) {
			s := newJoinedService(t, false, *seedFlag, 4*joinedTrip)
			s.replicas = s.replicas[:1]
			winner := s.replicas[0].Committer // the process loses to itself
			if engine == sparkEngine {
				winner = s.open(bucket.Line{}, 0).Committer
			}
			for range 10 {
				s.serve(300*time.Millisecond, s.sendMixed)
				changeKey(t, winner, popularKey, engine)
			}
			s.longestWait(s.entries)
			built := 0
			for _, calls := range s.builds {
				built += len(calls)
				if len(calls) > 1 && len(withFreeKeys(calls)) > 0 {
					t.Errorf("%s: a call with a free key was joined with %d others", engine, len(calls)-1)
				}
			}
			if built == len(s.entries) {
				t.Errorf("%s: no call has lost", engine)
			}
		})
	}
}

// Any call may lose or be slow, so groups take seats, miss turns and make claims in all orders.
func TestJoinedCallsSurviveLossesAndSlowBuilds(t *testing.T) {
	delays := []int{10, 50, 50, 200, 1500, 2800}
	for i := range uint64(max(*runsFlag, allcases.Share(20, 100))) {
		synctest.Test(t, func(t *testing.T) {
			b := newGuestBook(t, false)
			j := b.open(bucket.Line{Trip: 5 * time.Millisecond}, 0)
			rival := b.open(bucket.Line{}, 0).Committer
			random := rand.New(rand.NewPCG(*seedFlag+i, 0))
			var mu sync.Mutex // guards random
			build := j.Build
			j.Build = func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
				mu.Lock()
				loses := random.IntN(10) < 8
				millis := delays[random.IntN(len(delays))]
				mu.Unlock()
				txn, err := build(ctx, entries)
				if loses {
					changeKey(t, rival, entries[0].keys[0], bookEngine)
				}
				time.Sleep(time.Duration(millis) * time.Millisecond)
				return txn, err
			}
			const calls = 3
			var all sync.WaitGroup
			for key := range calls {
				all.Go(func() {
					popular := []int{key, key, key} // although no call waits for another
					if _, err := j.Commit(t.Context(), popular, &entry{number: 1, keys: []int{key}}); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
			table := b.read(rival.Log())
			for key := range calls {
				if n := table[fmt.Sprint("key ", key, ", call 1")]; n != 1 {
					t.Errorf("seed %d: key %d has its call %d times", *seedFlag+i, key, n)
				}
			}
		})
	}
}

// The committers close at random times: while calls find their turns, wait for them, are built, or are late.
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
			const slow = 2 * time.Second
			delayCalls(s.replicas[0], func(ctx context.Context) error { return retry.Machine.Sleep(ctx, slow) })
			for i := range 9 {
				s.start(0, &entry{keys: []int{s.newKey()}, slow: true})
				s.serve(time.Second, s.sendMixed)
				s.start(i%len(s.replicas), &entry{keys: []int{s.newKey()}, bad: errBadOrder})
			}
			s.running.Wait()
			for _, e := range s.entries {
				closed := errors.Is(e.err, conflict.ErrClosed) || errors.Is(e.err, conflict.ErrOutcomeUnknown)
				if e.err != e.bad && !closed {
					t.Errorf("seed %d, call %d: %v", seed, e.number, e.err)
				}
			}
			s.verify(s.entries)
		})
	}
}
