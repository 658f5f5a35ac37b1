package transact

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// reservations let slow functions commit on rows that other calls of the process keep changing. They are advice: every
// run is checked as if there were none.
//
//   - A reservation is granted when no earlier one is in dispute with it. Its function then runs outside the queue.
//   - The queue holds back the calls that would change or add rows that a granted reservation reads. All others pass.
//   - A call that is held back gets a reservation for its writes, right behind the one that it waits for. So it waits
//     for one run, however many slow functions are in line.
//
// No wait is circular. A call with a granted reservation waits only for earlier ones that are granted, and a function
// that takes much longer than before loses its reservation.
type reservations struct {
	closed  chan struct{}    // is closed with the queue
	holders []*holdup.Record // the queues in which calls with reservations commit

	mu       sync.Mutex
	isClosed bool
	line     []*reservation
	commits  map[<-chan struct{}]bool // the groups and appends in flight, true for appends; each is closed at its end
}

// A reservation is the place of one call in the line.
type reservation struct {
	*footprint
	all      *reservations
	released chan struct{}
	granted  bool         // all.mu guards it
	heldBack bool         // its call waits for another reservation, and then commits
	expiry   *alarm.Timer // nil until the function runs
}

// ask puts a reservation at the end of the line. The caller releases it.
func (s *reservations) ask(f *footprint) *reservation {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.insert(len(s.line), f)
}

func (s *reservations) insert(at int, f *footprint) *reservation {
	r := &reservation{footprint: f, all: s, released: make(chan struct{})}
	s.line = slices.Insert(s.line, at, r)
	return r
}

// seize grants a reservation at once, and returns the appends that may have begun without knowing of it. It is for the
// queue's own group, which can't wait in line: the calls before it may be waiting for the queue.
func (s *reservations) seize(f *footprint) (r *reservation, appends []<-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r = s.insert(len(s.line), f)
	r.granted = true
	for ended, isAppend := range s.commits {
		if isAppend {
			appends = append(appends, ended)
		}
	}
	return r, appends
}

// reserveReads reserves the rows that a slow change has read, if it commits alone and has lost. If that isn't possible,
// the change goes on without a reservation.
//
// Only the attempt after the first loss reserves rows. Later ones have a claim, and the queue may be waiting for that
// claim, so they must not wait for the queue.
func (s *reservations) reserveReads(ctx context.Context, loss change.Loss) (release func()) {
	if len(loss.Conflicts) > 1 || loss.Took < rerunTimeout {
		return func() {}
	}
	reads := footprintOfReads(loss.View, loss.Reads)
	reads.lostToAppend = lostToAppend(loss.Conflicts)
	first := loss.Conflicts[0]
	reads.ignoresAppends = first.Isolation.Level == conflict.WriteSerializable && !first.Winner.BlindAppend
	r := s.ask(reads)
	if r.await(ctx, loss.Budget) == nil {
		r.limitTo(loss.Took)
	}
	return r.release
}

// await waits until the reservation is granted, and no other call is still changing its rows. It returns early, without
// an error, if the budget is spent.
func (r *reservation) await(ctx context.Context, b *retry.Budget) error {
	for {
		obstacles, granted := r.tryGrant()
		for _, obstacle := range obstacles {
			if err := r.all.wait(ctx, obstacle, b); err != nil {
				return err
			}
		}
		if granted || b.Spent() {
			return nil
		}
	}
}

// tryGrant returns what the reservation has to wait for. Once it is granted, these are the commits that may have begun
// without knowing of it.
func (r *reservation) tryGrant() (obstacles []<-chan struct{}, granted bool) {
	s := r.all
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, earlier := range slices.Backward(s.line[:slices.Index(s.line, r)]) {
		if earlier.disturbs(r.footprint) || r.disturbs(earlier.footprint) {
			return []<-chan struct{}{earlier.released}, false
		}
	}
	r.granted = true
	return slices.Collect(maps.Keys(s.commits)), true
}

var forRows = holdup.Cause{Kind: holdup.Turn, Text: "its turn (another call of this process needs the same rows)"}

// wait waits until a channel is closed, or the budget is spent.
func (s *reservations) wait(ctx context.Context, obstacle <-chan struct{}, b *retry.Budget) error {
	defer holdup.For(ctx, forRows).End()
	for _, queue := range s.holders {
		defer holdup.Behind(ctx, queue).End()
	}
	for !b.Spent() {
		var due <-chan time.Time
		if b.Running() {
			due = time.After(max(b.Left(), time.Millisecond)) // a pause may put it off
		}
		select {
		case <-obstacle:
			return nil
		case <-s.closed:
			return conflict.ErrClosed
		case <-ctx.Done():
			return change.NotCommitted(ctx)
		case <-due:
		}
	}
	return nil
}

// limitTo ends the reservation if the function takes much longer than its last run. It may be waiting for a call that
// is held back.
func (r *reservation) limitTo(lastRun time.Duration) {
	r.expiry = alarm.AfterFunc(gather.ReservationTime(lastRun), r.leaveLine)
}

// keep undoes limitTo when the function has returned, and reports whether that was in time.
func (r *reservation) keep() bool { return r.expiry.Stop() }

// release ends a reservation, which may be nil.
func (r *reservation) release() {
	if r == nil {
		return
	}
	if r.expiry != nil {
		r.expiry.Stop()
	}
	r.leaveLine()
}

func (r *reservation) leaveLine() {
	s := r.all
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.line, r); i >= 0 {
		s.line = slices.Delete(s.line, i, i+1)
		close(r.released)
	}
}

// close ends all waits. It returns when the calls that were held back have their answers, or when life ends.
func (s *reservations) close(life context.Context) {
	s.mu.Lock()
	if !s.isClosed {
		s.isClosed = true
		close(s.closed)
	}
	waiting := slices.DeleteFunc(slices.Clone(s.line), func(r *reservation) bool { return !r.heldBack })
	s.mu.Unlock()
	for _, r := range waiting {
		select {
		case <-r.released:
		case <-life.Done():
		}
	}
}

// beginCommit records that a group or an append is in flight, until end is called or it stalls. Otherwise a slow
// function would spend its whole budget on waiting for a lost upload of other rows.
func (s *reservations) beginCommit(isAppend bool) (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ended := make(chan struct{})
	s.commits[ended] = isAppend
	forget := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.commits, ended)
		close(ended)
	}
	stall := alarm.AfterFunc(gather.StalledAfter, forget)
	return func() {
		if stall.Stop() {
			forget()
		}
	}
}

// anyGranted reports whether some rows are reserved.
func (s *reservations) anyGranted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.line, func(r *reservation) bool { return r.granted })
}

// holdBack reports whether a call has to wait for a reservation, and sets c.heldBy if so. It asks for the call's writes
// only if some rows are reserved.
func (s *reservations) holdBack(c *call, writes func(*change.View) *footprint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.nested || s.isClosed {
		return false
	}
	var f *footprint
	for i, r := range s.line {
		if !r.granted {
			continue
		}
		if r == c.reservation {
			break
		}
		if f == nil {
			f = writes(r.view)
		}
		if f.disturbs(r.footprint) {
			c.heldBy = r
			if c.reservation == nil {
				c.reservation = s.insert(i+1, f)
				c.reservation.heldBack = true
			}
			return true
		}
	}
	return false
}
