package hedge

import (
	"container/list"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// A Sender knows the open and the recent requests to one store or service. The zero value is ready to use.
type Sender struct {
	// Ping sends a tiny request, to tell a slow store from an unreachable one. It may be nil.
	Ping func(context.Context) error

	mu       sync.Mutex
	classes  [kinds][sizeClasses]class
	small    latency // of small requests of all kinds
	distance distance
	budget   budget
	calls    int   // that are open
	bytes    int64 // of those calls
	orphans  orphans
	counts   []Counts

	responded time.Time // when the last response arrived
	pinged    time.Time // when the last ping was sent
	congested time.Time // a response counts as a sign of a queue for as long again as it took

	reads atomic.Int64  // see Reads
	waits holdup.Record // see Requests
}

// A class is the requests of one kind and about one size.
type class struct {
	latency
	open      list.List // of *flight, oldest first
	responses int64
	newest    time.Duration // how long the newest response took
}

// Counts names the counters of one observer.
type Counts struct{ Requests, Repeats, Timeouts *atomic.Int64 }

// mostCounts keeps a program that makes counters without end from filling the memory. The oldest ones stop counting.
const mostCounts = 16

func (s *Sender) count(c Counts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.counts, c) {
		s.counts = append(s.counts[max(len(s.counts)+1-mostCounts, 0):], c)
	}
}

// A flight is what the sender knows about an open call. Sender.mu protects the fields that change.
type flight struct {
	Request
	class     *class
	place     *list.Element
	began     time.Time
	responses int64         // class.responses at that time
	queued    time.Duration // about the longest time that other responses have taken meanwhile
	transfer  time.Duration // for its bytes and those in flight with it, at the slowest rate
	excused   time.Duration // for which the process itself was late
	lately    time.Duration // the part of that since the newest copy was sent
	copies    []*attempt
	retries   int
	trial     time.Duration // how long the newest copy may compete with an older one

	noContext   bool // the store has no way to take a context, so copies need none of their own, and can't be canceled
	hasDeadline bool
	ended       bool
}

func (f *flight) newest() *attempt { return f.copies[len(f.copies)-1] }

// begin registers a call, and returns when to judge it first. The caller holds s.mu.
func (s *Sender) begin(f *flight) time.Duration {
	f.class = &s.classes[f.Kind][sizeClass(f.Bytes)]
	f.place = f.class.open.PushBack(f)
	f.began = time.Now()
	f.responses = f.class.responses
	s.calls++
	s.bytes += f.Bytes
	if slow, ok := s.straggles(f); ok {
		return min(slow, judgeEvery)
	}
	return judgeEvery
}

// end forgets a call. The caller holds s.mu.
func (s *Sender) end(f *flight) {
	f.ended = true
	f.class.open.Remove(f.place)
	s.calls--
	s.bytes -= f.Bytes
	if s.calls == 0 {
		s.budget.retries = 0
	}
}

// learn notes the result of a copy that its call has waited for. The caller holds s.mu.
func (s *Sender) learn(f *flight, a *attempt, took time.Duration, err error) {
	if !isResponse(err) {
		if a.Err() == nil {
			s.budget.charge()
		}
		return
	}
	switch {
	case a.retry:
		s.budget.retrySucceeded(s.calls > 1)
	case a.first && len(f.copies) > 1 && time.Since(f.copies[1].sent) > f.class.limit(f.Bytes):
		s.budget.inVain()
	}
	if f.uncounted {
		return
	}
	if a.instant {
		if f.Kind != ReadingAhead { // remote files, too, answer most of those at once
			s.distance.addInstant()
		}
		return
	}
	s.distance.addTrip()
	s.noteResponse(took)
	s.budget.earn()
	f.class.responses++
	f.class.newest = took
	if sizeClass(a.size) > sizeClass(f.Bytes) {
		return // it was larger than its class
	}
	if a.first && f.retries > 0 { // even the retry was slow, so what was learned no longer holds
		f.class.latency = latency{}
	}
	peers := f.class.responses - f.responses + int64(f.class.open.Len())
	f.class.add(took, f.Bytes, peers)
	if f.Bytes <= smallBytes {
		s.small.add(took, f.Bytes, peers)
	}
}

// noteResponse records that the store is reachable. The caller holds s.mu.
func (s *Sender) noteResponse(took time.Duration) {
	s.responded = time.Now()
	if until := s.responded.Add(took); until.After(s.congested) {
		s.congested = until
	}
}

func (s *Sender) countTimeout() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.counts {
		c.Timeouts.Add(1)
	}
}

// oldest returns the call that has made no progress for the longest time.
func (s *Sender) oldest() (r Request, longest time.Duration, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for kind := range s.classes {
		for size := range s.classes[kind] {
			for e := s.classes[kind][size].open.Front(); e != nil; e = e.Next() {
				f := e.Value.(*flight)
				if idle := f.stall(now).idle; !ok || idle > longest {
					r, longest, ok = f.Request, idle, true
				}
			}
		}
	}
	return r, longest, ok
}
