package hedge

import (
	"container/list"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// silence is how long a small request may go without an answer before it is repeated, whatever its kind takes.
	silence = 5 * time.Second
	// patience is how long a small request may go without an answer before it is given up.
	patience = 90 * time.Second
	// A store that reports no progress may still be moving bytes. Both times above grow by what the transfer would take
	// at these rates, in bytes a second.
	slowLine    = 256 << 10
	slowestLine = 32 << 10
	// mostSharing is with how many transfers of its own size a request is assumed to share the line at most.
	mostSharing = 64

	mostSlowCopies = 3 // of a straggler, with the first
	mostCopies     = 6

	// longestNap is the longest time for which a waiting call isn't judged.
	longestNap = time.Second
)

// A Sender knows the open and the recent requests to one store or service. The zero value is ready to use.
type Sender struct {
	mu       sync.Mutex
	classes  [kinds][sizeClasses]class
	small    latency // of small requests of all kinds
	distance distance
	budget   budget
	calls    int   // that are open
	bytes    int64 // of those calls
	orphans  orphans
	counts   []Counts

	reads atomic.Int64 // see Reads
}

// A class is the requests of one kind and about one size.
type class struct {
	latency
	open     list.List // of *flight, oldest first
	answered int64
	newest   time.Duration // how long the newest answer took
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
	class    *class
	place    *list.Element
	began    time.Time
	answered int64         // class.answered at that time
	shared   int64         // the most bytes that were seen on their way together with it
	excused  time.Duration // for which the process itself was late
	lately   time.Duration // the part of that since the newest copy was sent
	copies   []*attempt
	probes   int
	ended    bool
}

// begin registers a call, and returns when to judge it first. The caller holds s.mu.
func (s *Sender) begin(f *flight) time.Duration {
	f.class = &s.classes[f.Kind][sizeClass(f.Bytes)]
	f.place = f.class.open.PushBack(f)
	f.began = time.Now()
	f.answered = f.class.answered
	s.calls++
	s.bytes += f.Bytes
	f.shared = s.bytes
	if slow, ok := s.straggles(f); ok {
		return min(slow, longestNap)
	}
	return longestNap
}

// straggles returns after which time a call is a straggler. ok is false if it can't be one.
func (s *Sender) straggles(f *flight) (after time.Duration, ok bool) {
	const kindsDiffer = 4 // a write may take several times as long as a read
	switch {
	case f.Repeat != IfSlow, !s.distance.far():
		return 0, false
	case f.class.known():
		return f.class.limit(f.Bytes), true
	}
	return kindsDiffer * s.small.limit(f.Bytes), s.small.known()
}

// end forgets a call. The caller holds s.mu.
func (s *Sender) end(f *flight) {
	f.ended = true
	f.class.open.Remove(f.place)
	s.calls--
	s.bytes -= f.Bytes
	if s.calls == 0 {
		s.budget.probes = 0
	}
}

// learn notes the result of a copy that its call has waited for. The caller holds s.mu.
func (s *Sender) learn(f *flight, a *attempt, took time.Duration, err error) {
	if err == errLarge { // other large files need a probe, too, before they are given up
		s.budget.probeAnswered(s.calls > 1)
		return
	}
	if !isAnswer(err) {
		if a.Err() == nil {
			s.budget.charge()
		}
		return
	}
	switch {
	case a.probe:
		s.budget.probeAnswered(s.calls > 1)
	case a.first && len(f.copies) > 1 && time.Since(f.copies[1].sent) > f.class.limit(f.Bytes):
		s.budget.inVain()
	}
	if f.uncounted {
		return
	}
	if a.instant {
		if f.Kind != ReadingAhead { // distant files, too, answer most of those at once
			s.distance.addInstant()
		}
		return
	}
	s.distance.addTrip()
	s.budget.earn()
	f.class.answered++
	f.class.newest = took
	if sizeClass(a.found.Load()) > sizeClass(f.Bytes) {
		return // it was larger than its class
	}
	if a.first && f.probes > 0 { // even the probe was slow, so what was learned no longer holds
		f.class.latency = latency{}
	}
	peers := f.class.answered - f.answered + int64(f.class.open.Len())
	f.class.add(took, f.Bytes, peers)
	if f.Bytes <= smallBytes {
		s.small.add(took, f.Bytes, peers)
	}
}

// A verdict is what to do about a call that has no answer.
type verdict uint8

const (
	wait verdict = iota
	repeat
	probe
	giveUp
)

// judge decides about a call, and returns when to ask again. late is how much later than planned it is asked: an
// overloaded or suspended process must not blame the store.
func (s *Sender) judge(f *flight, late time.Duration) (verdict, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	f.excused += late
	f.lately += late
	f.shared = max(f.shared, s.bytes)
	silent, quiet, unseen := f.silence(now)
	usual := max(f.class.limit(f.Bytes), s.small.limit(0))
	if f.class.answered > f.answered { // it may stand in a long queue that is being served
		usual = max(usual, f.class.newest)
	}

	if silent >= max(patience, 4*usual)+transferTime(unseen, slowestLine) {
		for _, c := range s.counts {
			c.Timeouts.Add(1)
		}
		return giveUp, 0
	}
	nap := longestNap
	if slow, ok := s.straggles(f); ok && len(f.copies) < mostSlowCopies {
		due := slow << (len(f.copies) - 1)
		switch {
		case quiet < due:
			nap = due - quiet
		case f.standsOut(now) && s.budget.spend():
			return repeat, min(2*due, longestNap)
		default:
			nap = quiet / 16
		}
		nap = min(max(nap, instant), longestNap)
	}
	if f.Repeat != Never && len(f.copies) < mostCopies {
		due := max(silence, 2*usual)<<f.probes + transferTime(unseen, slowLine)
		if quiet >= due && s.budget.probe(now, silent) {
			f.probes++
			return probe, longestNap
		}
	}
	return wait, nap
}

// silence returns for how long no copy has made progress, and for how long none has been sent either. unseen is how
// many bytes may be moving although the store doesn't say so.
func (f *flight) silence(now time.Time) (silent, quiet time.Duration, unseen int64) {
	silent = now.Sub(f.began)
	bytes := f.Bytes
	reports := false
	for _, a := range f.copies {
		bytes = max(bytes, a.found.Load())
		if still, ok := a.still(now); ok {
			silent = min(silent, still)
		}
		reports = reports || a.reports()
	}
	if !reports {
		unseen = max(bytes, min(f.shared, mostSharing*max(bytes, smallBytes)))
	}
	quiet = min(silent, now.Sub(f.copies[len(f.copies)-1].sent))
	return silent - f.excused, quiet - f.lately, unseen
}

// transferTime returns how long bytes take at a rate, in whole seconds.
func transferTime(bytes, rate int64) time.Duration {
	const longest = 1 << 30 // seconds; keeps the sums from overflowing
	return time.Duration(min(bytes/rate, longest)) * time.Second
}

// standsOut reports whether a call is slow by itself. If many of its class have waited about as long, and few were
// answered meanwhile, they stand in one queue, and a repeat would only join it. So does a call whose peers are still
// being answered after about as long a wait.
func (f *flight) standsOut(now time.Time) bool {
	const answersForEach = 10
	age := now.Sub(f.began)
	answers := f.class.answered - f.answered
	if answers > 0 && (age-f.class.newest).Abs() < age/16 {
		return false
	}
	allowed := answers / answersForEach
	peers := f.began.Add(age / 4)
	for e := f.class.open.Front(); e != nil && allowed >= 0; e = e.Next() {
		other := e.Value.(*flight)
		if other.began.After(peers) {
			break
		}
		if other != f && len(other.copies) == 1 {
			allowed--
		}
	}
	return allowed >= 0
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
				if silent, _, _ := f.silence(now); !ok || silent > longest {
					r, longest, ok = f.Request, silent, true
				}
			}
		}
	}
	return r, longest, ok
}
