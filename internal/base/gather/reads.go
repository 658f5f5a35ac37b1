package live

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/retry"
	"github.com/deltaskip/deltaskip/internal/engine/guard"
)

// looks lets callers share their looks at the log.
//
// A caller must see every commit that was acknowledged before its call. So it can't use a look that is under way, which
// may have listed the log earlier. It joins the next one, which begins when that one has ended.
type looks struct {
	refresh func(context.Context) error

	mu            sync.Mutex
	running, next *look // nil if there is none
}

type look struct {
	done    chan struct{}
	err     error
	callers int                // that still wait
	cancel  context.CancelFunc // is called when all of them have left
}

// lookPatience is how long a look waits for the one before it, whose request may hang.
const lookPatience = time.Second

// lookGathering is how long a look waits for more callers if the one before it had several. Callers that one commit has
// answered call again together. If the first began a look by itself, all others would wait for two.
const lookGathering = 2 * time.Millisecond

// do returns after a look that began during the call.
func (s *looks) do(ctx context.Context) error {
	l := s.join(ctx)
	select {
	case <-l.done:
		return l.err
	case <-ctx.Done():
	}
	s.mu.Lock()
	l.callers--
	last := l.callers == 0
	if last && s.next == l {
		s.next = nil
	}
	s.mu.Unlock()
	if last { // no request outlives its callers
		l.cancel()
		<-l.done
	}
	return ctx.Err()
}

func (s *looks) join(ctx context.Context) *look {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		shared, cancel := context.WithCancel(context.WithoutCancel(ctx))
		s.next = &look{done: make(chan struct{}), cancel: cancel}
		go s.run(shared, s.next, s.running)
	}
	s.next.callers++
	return s.next
}

// run carries out a look after the one before it, which may be nil.
func (s *looks) run(ctx context.Context, l, before *look) {
	defer close(l.done)
	defer l.cancel()
	if before != nil {
		select {
		case <-before.done:
		case <-time.After(lookPatience):
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	crowded := before != nil && before.callers > 1
	s.mu.Unlock()
	if crowded {
		_ = retry.Machine.Sleep(ctx, lookGathering) // fails only if all callers have left
	}
	s.mu.Lock()
	abandoned := s.next != l
	if !abandoned {
		s.running, s.next = l, nil
	}
	s.mu.Unlock()
	if !abandoned {
		l.err = guard.Call(func() error { return s.refresh(ctx) })
	}
}
