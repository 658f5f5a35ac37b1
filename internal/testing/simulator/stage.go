package simulator

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"iter"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A stage schedules the writers. One writer runs until it pauses, and then the dice choose the next one. Nothing else
// affects the order in which they reach the log, so a seed determines it.
type stage struct {
	d      dice
	passed atomic.Int64 // nanoseconds since the beginning
	turns  *turns       // nil unless the run has claims and pauses
	late   []func()     // writes that the store will still make, although their callers have been answered
}

// An actor is a writer on the stage.
type actor struct {
	stage  *stage
	number int
	faulty bool
	d      dice  // for the faults of its calls
	line   *line // nil unless requests may straggle or be silent

	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	cancel context.CancelFunc // cancels the transaction that is being committed
	epoch  atomic.Int64       // number of listings of the log since Commit was called
	cached atomic.Bool        // this isn't the first call of Commit for this transaction
	down   int                // number of listings that will still fail
	seed   uint64

	committer *conflict.Committer
	claims    *claims.Line          // of the committer
	read      int64                 // the version that its transaction has read
	cache     *conflict.WinnerCache // of the committer alone; nil if writers share one
	begun     *conflict.Transaction // the first that the committer began
	name      string                // of the transaction that is being committed
}

// close frees what the actor's committer has cached.
func (a *actor) close() {
	if a.cache != nil {
		a.cache.Close()
		a.cache = nil
	}
}

// play runs actors until all have finished and all late writes have been made.
func (s *stage) play(actors []*actor, body func(a *actor)) {
	active := slices.Clone(actors)
	for _, a := range actors {
		var stop func()
		a.resume, stop = iter.Pull(func(yield func(struct{}) bool) {
			a.yield = yield
			body(a)
		})
		defer stop()
	}
	for len(active)+len(s.late) > 0 {
		s.turns.settle()
		if n := s.d.IntN(len(active) + len(s.late)); n < len(active) {
			if _, more := active[n].resume(); !more {
				active = slices.Delete(active, n, n+1)
			}
		} else {
			n -= len(active)
			write := s.late[n]
			s.late = slices.Delete(s.late, n, n+1)
			write()
		}
	}
}

// pause lets others run. It must be called from the actor's own goroutine.
func (a *actor) pause() { a.yield(struct{}{}) }

// Now and Sleep make an actor a [conflict.Clock]. Only sleeping and slow commits advance this clock.
func (a *actor) Now() time.Time { return beginning.Add(time.Duration(a.stage.passed.Load())) }

var beginning = time.UnixMilli(1_700_000_000_000)

// Sleep implements [conflict.Clock].
func (a *actor) Sleep(ctx context.Context, d time.Duration) error {
	a.stage.passed.Add(int64(d))
	a.pause()
	return ctx.Err()
}

var (
	errDown  = errors.New("service unavailable")
	errReset = fmt.Errorf("connection reset: %w", logstore.ErrOutcomeUnknown)
)

// store returns the store as the actor sees it. It pauses where the log is listed or written. If the actor is faulty,
// calls may fail.
func (a *actor) store(s logstore.Store) logstore.Store {
	if a.line != nil {
		s = a.line.to(s)
	}
	return stepped{storetest.Faulty(s, func(c storetest.Call) storetest.Fault {
		a.stage.turns.letBegin()
		inLog := path.Dir(c.Name) == deltalog.Dir
		switch {
		case strings.HasPrefix(c.Name, claims.Dir):
			return a.stage.turns.request(a, c)
		case c.Op == storetest.List:
			a.epoch.Add(1)
			a.pause()
			if a.faulty && a.isDown() {
				return storetest.Fail(errDown)
			}
		case c.Op == storetest.PutIfAbsent && inLog:
			a.stage.turns.beforeCommit(a, c.Name)
			a.pause()
			if a.faulty {
				return a.write(c.Name)
			}
		case !a.faulty:
		// The checker's goroutines read commits and data files in any order. So whether a call fails may only depend on
		// its name and on the progress of the transaction. After the first listing, and when a transaction is committed
		// again, a commit may already be in the winners' cache.
		case inLog && (a.cached.Load() || a.epoch.Load() > 1):
		default:
			return sparingComparisons(a.fileFault(c))
		}
		return nil
	})}
}

// sparingComparisons spares the reads by which a committer confirms the table, which bypass all caches. They run beside
// the writer's steps, so their faults would make a run depend on the order of goroutines. The fault may be nil.
func sparingComparisons(fault storetest.Fault) storetest.Fault {
	return func(ctx context.Context, do func() error) error {
		if fault == nil || caching.Bypassed(ctx) {
			return do()
		}
		return fault(ctx, do)
	}
}

// fileFault returns the fault for a call that may come in any order.
func (a *actor) fileFault(c storetest.Call) storetest.Fault {
	switch a.hash(string(c.Op), lasting(c.Name)) % 16 {
	case 0:
		return storetest.Fail(errDown)
	case 1:
		return a.line.delayed(c.Name, delay{copies: 1, wait: stragglerWait})
	case 2:
		return a.line.delayed(c.Name, delay{copies: 1, wait: silentWait})
	}
	return nil
}

// Committers give random names to merged deletion vectors, and to notices.
var (
	vectorsName = regexp.MustCompile(`\S*deletion_vector_\S*\.bin`)
	noticeName  = regexp.MustCompile(notice.Dir + `/\S*`)
)

// lasting replaces the file names in a text that may differ when a run is repeated.
func lasting(text string) string {
	text = vectorsName.ReplaceAllString(text, "deletion vector")
	return noticeName.ReplaceAllString(text, "notice")
}

// isDown draws whether the store is down. An outage lasts for several calls.
func (a *actor) isDown() bool {
	switch {
	case a.down > 0:
		a.down--
	case a.d.once(15):
		a.down = a.d.IntN(8)
	default:
		return false
	}
	return true
}

func (a *actor) hash(parts ...string) uint64 {
	h := fnv.New64a()
	fmt.Fprint(h, a.seed, a.number, a.epoch.Load(), parts)
	return h.Sum64() >> 7
}

// write draws the fault for the creation of a commit.
func (a *actor) write(name string) storetest.Fault {
	switch a.d.IntN(16) {
	case 0:
		return storetest.Fail(errReset)
	case 1:
		return storetest.Fail(errDown)
	case 2:
		return storetest.LoseAnswer(errReset)
	case 3:
		return storetest.Retry()
	case 4: // the write is made later, when the dice say so
		return func(_ context.Context, do func() error) error {
			a.stage.late = append(a.stage.late, func() { _ = do() })
			if a.d.once(2) {
				a.cancel()
			}
			return errReset
		}
	case 5: // the write is made later, and twice
		return func(_ context.Context, do func() error) error {
			a.stage.late = append(a.stage.late, func() { _ = do() }, func() { _ = do() })
			return errReset
		}
	case 6: // the caller may cancel during the write
		return func(ctx context.Context, do func() error) error {
			if a.d.once(2) {
				a.cancel()
			}
			return do()
		}
	case 7, 8, 9:
		if a.line != nil {
			return a.slowWrite(name)
		}
	}
	return nil
}

// slowWrite draws the fault for a commit that straggles or gets no answer.
func (a *actor) slowWrite(name string) storetest.Fault {
	slow := a.line.delayed(name, delay{copies: pick(a.d, 1, 2, allCopies), wait: pick(a.d, stragglerWait, silentWait)})
	return func(ctx context.Context, do func() error) error {
		switch a.d.IntN(3) { // otherwise the copies without an answer have no effect
		case 0: // one takes effect at once
			_ = do()
		case 1: // one takes effect when the dice say so
			a.stage.late = append(a.stage.late, func() { _ = do() })
		}
		return slow(ctx, do)
	}
}
