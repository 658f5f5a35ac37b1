package gather

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
)

// Reads lets the calls that wait together share one read. Set Read before the first Do. It is safe for concurrent use.
//
// A call never uses a read that is under way. Such a read lacks the call's request, and a poll of the log may have
// missed a commit that was acknowledged before the call. So the call joins the next read, which begins when the current
// one has ended. Unlike the group of a [Queue], a read goes on until its last caller has left.
type Reads[Request, Result any] struct {
	// Read serves the requests of some calls. Its context has the values of the first call's context.
	Read func(context.Context, []Request) (Result, error)
	// Opened supplies the values that this context lacks: see [host.Shared]. It may be nil.
	Opened context.Context
	// Heavy is for reads that take much memory and processor time. They call [Progress], and overlap only if one has
	// stalled. One that has served several callers is followed by a pause as long as its work, in which other work has
	// the processors, and its callers return.
	Heavy bool

	waits holdup.Record

	mu            sync.Mutex
	running, next *read[Request, Result] // nil if there is none
	gathering     time.Duration          // how long the next read waits for more calls
	pauseEnds     time.Time              // only if Heavy
}

type read[Request, Result any] struct {
	calls    []call[Request]
	joined   int                // how many calls have ever joined
	progress *progress          // set when the read begins
	callers  int                // that still wait
	cancel   context.CancelFunc // is called when all of them have left

	done     chan struct{} // closed when the fields below are set
	result   Result
	err      error
	panicked any
}

// A call has a number that is unique within its read.
type call[Request any] struct {
	number  int
	request Request
}

// patience is how long a read waits for the one before it, whose request may hang.
const patience = time.Second

// maxGathering limits how long a read waits for more calls if the one before it had several. Callers that one commit
// has answered call again together. If the first began a read by itself, all others would wait for two.
const maxGathering = 2 * time.Millisecond

// Do returns the result of a read that began during the call. All callers of that read get the same result. If Read
// panics, so does Do.
func (s *Reads[Request, Result]) Do(ctx context.Context, request Request) (result Result, err error) {
	defer holdup.Behind(ctx, &s.waits).End()
	r, number := s.join(ctx, request)
	select {
	case <-r.done:
		if r.panicked != nil {
			panic(r.panicked)
		}
		return r.result, r.err
	case <-ctx.Done():
		s.leave(r, number)
		return result, ctx.Err()
	}
}

// Expect announces that several calls may arrive together, because they have waited for the same work. took is how
// long that work took.
func (s *Reads[Request, Result]) Expect(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gathering = max(s.gathering, gatheringAfter(took))
}

// gatheringAfter returns how long a read may wait for callers that have just waited for some time.
func gatheringAfter(took time.Duration) time.Duration {
	gap := took / gapShare
	if gap < minGap {
		return 0
	}
	return min(gap, maxGathering)
}

func (s *Reads[Request, Result]) join(ctx context.Context, request Request) (_ *read[Request, Result], number int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		shared, cancel := context.WithCancel(context.WithoutCancel(ctx))
		s.next = &read[Request, Result]{done: make(chan struct{}), cancel: cancel}
		go s.run(shared, s.next, s.running)
	}
	s.next.joined++
	s.next.calls = append(s.next.calls, call[Request]{number: s.next.joined, request: request})
	s.next.callers++
	return s.next, s.next.joined
}

// leave removes a caller from a read. The last one ends the read, so that no request outlives its callers.
func (s *Reads[Request, Result]) leave(r *read[Request, Result], number int) {
	s.mu.Lock()
	if s.next == r { // it hasn't begun
		r.calls = slices.DeleteFunc(r.calls, func(c call[Request]) bool { return c.number == number })
	}
	r.callers--
	last := r.callers == 0
	if last && s.next == r {
		s.next = nil
	}
	s.mu.Unlock()
	if last {
		r.cancel()
		<-r.done
	}
}

// run carries out a read after the one before it, which may be nil.
func (s *Reads[Request, Result]) run(ctx context.Context, r, before *read[Request, Result]) {
	defer close(r.done)
	defer r.cancel()
	if before != nil {
		s.await(ctx, before)
	}
	s.mu.Lock()
	gathering := max(s.gathering, time.Until(s.pauseEnds))
	s.mu.Unlock()
	_ = retry.Machine.Sleep(ctx, gathering) // fails only if all callers have left
	if !s.begin(r) {
		return
	}
	defer s.end(r, time.Now())
	defer func() { r.panicked = recover() }()
	requests := make([]Request, len(r.calls))
	for i, c := range r.calls {
		requests[i] = c.request
	}
	ctx = s.waits.Attach(host.Shared(ctx, s.Opened))
	r.result, r.err = s.Read(context.WithValue(ctx, progressKey{}, r.progress), requests)
}

// await returns when a read has ended or seems to hang, or when ctx ends.
func (s *Reads[Request, Result]) await(ctx context.Context, r *read[Request, Result]) {
	for {
		select {
		case <-r.done:
			return
		case <-ctx.Done():
			return
		case <-time.After(patience):
		}
		if !s.Heavy || r.progress.stalled() {
			return
		}
	}
}

// begin closes a read to further calls. It returns false if all callers have left.
func (s *Reads[Request, Result]) begin(r *read[Request, Result]) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != r {
		return false
	}
	r.progress = &progress{last: time.Now()}
	s.running = r
	s.next = nil
	return true
}

// end notes how long the next read gathers calls. It drops the read, whose result may be large.
func (s *Reads[Request, Result]) end(r *read[Request, Result], began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gathering = 0
	if r.callers > 1 {
		s.gathering = gatheringAfter(time.Since(began))
	}
	if s.Heavy && len(r.calls) > 1 && r.err == nil {
		s.pauseEnds = time.Now().Add(r.progress.step())
	}
	if s.running == r {
		s.running = nil
	}
}
