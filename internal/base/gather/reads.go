package gather

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/retry"
)

// Reads lets the calls that wait together share one read. Set Read before the first Do. It is safe for concurrent use.
//
// A call never uses a read that is under way. Such a read lacks the call's request, and a look at the log may have
// missed a commit that was acknowledged before the call. So the call joins the next read, which begins when the current
// one has ended. Unlike the group of a [Queue], a read goes on until its last caller has left.
type Reads[Request, Result any] struct {
	// Read serves the requests of some calls. Its context has the values of the first call's context.
	Read func(context.Context, []Request) (Result, error)
	// Heavy is for reads that take much memory and processor time. They never overlap. One that had several callers is
	// followed by a pause of the same length, in which other work has the processors, and its callers return.
	Heavy bool

	mu            sync.Mutex
	running, next *read[Request, Result] // nil if there is none
	gathering     time.Duration          // how long the next read waits for more calls
	pauseEnds     time.Time              // only if Heavy
}

type read[Request, Result any] struct {
	requests []Request
	callers  int                // that still wait
	cancel   context.CancelFunc // is called when all of them have left

	done     chan struct{} // closed when the fields below are set
	result   Result
	err      error
	panicked any
}

// patience is how long a read waits for the one before it, whose request may hang.
const patience = time.Second

// maxGathering limits how long a read waits for more calls if the one before it had several. Callers that one commit
// has answered call again together. If the first began a read by itself, all others would wait for two.
const maxGathering = 2 * time.Millisecond

// Do returns the result of a read that began during the call. All callers of that read get the same result. If Read
// panics, so does Do.
func (s *Reads[Request, Result]) Do(ctx context.Context, request Request) (result Result, err error) {
	r := s.join(ctx, request)
	select {
	case <-r.done:
		if r.panicked != nil {
			panic(r.panicked)
		}
		return r.result, r.err
	case <-ctx.Done():
		s.leave(r)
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

func (s *Reads[Request, Result]) join(ctx context.Context, request Request) *read[Request, Result] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		shared, cancel := context.WithCancel(context.WithoutCancel(ctx))
		s.next = &read[Request, Result]{done: make(chan struct{}), cancel: cancel}
		go s.run(shared, s.next, s.running)
	}
	s.next.requests = append(s.next.requests, request)
	s.next.callers++
	return s.next
}

// leave removes a caller from a read. The last one ends the read, so that no request outlives its callers.
func (s *Reads[Request, Result]) leave(r *read[Request, Result]) {
	s.mu.Lock()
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
		var impatient <-chan time.Time
		if !s.Heavy {
			impatient = time.After(patience)
		}
		select {
		case <-before.done:
		case <-impatient:
		case <-ctx.Done():
		}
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
	r.result, r.err = s.Read(ctx, r.requests)
}

// begin closes a read to further calls. It returns false if all callers have left.
func (s *Reads[Request, Result]) begin(r *read[Request, Result]) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != r {
		return false
	}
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
	if s.Heavy && len(r.requests) > 1 {
		s.pauseEnds = time.Now().Add(time.Since(began))
	}
	if s.running == r {
		s.running = nil
	}
}
