package budget

import (
	"context"
	"time"
)

// A Series reserves memory for the files or row groups of one call. The call needs one lease to make progress. Further
// leases are read-ahead, and never stand in the queue. Leases of kind [Spare] form a second such sequence. One
// goroutine calls Next for each sequence, and any goroutine may release the leases.
type Series struct {
	// BeforeWait is called before the series waits for other calls; may be nil.
	BeforeWait func()

	work  *Work
	began time.Time

	// work.mu protects these.
	byKind, byPool [kinds]int64  // bytes of the leases
	changed        chan struct{} // is closed when more read-ahead may fit; nil unless Next waits for that
	pauses         int
	pausedAt       time.Time
	paused         time.Duration // in all pauses that have ended
	progressed     bool          // a file or a row group is done
	readBound      bool          // see judge
}

// Series returns a series without leases. If w is nil, the series has a default budget to itself.
func (w *Work) Series() *Series {
	if w == nil {
		w = New(0, 0).Rows.Work()
	}
	return &Series{work: w, began: time.Now()}
}

// Next is like [Work.Reserve]. Unless there is memory for read-ahead, it first waits for the earlier leases of the
// series.
func (s *Series) Next(ctx context.Context, n Need) (*Lease, error) {
	if err := ctx.Err(); err != nil || n.total() <= 0 {
		return nil, err
	}
	l := &Lease{work: s.work, series: s, need: n}
	for {
		granted, retry := s.tryAhead(l)
		if granted {
			return l, nil
		}
		if retry == nil {
			return s.reserveFirst(ctx, l)
		}
		select {
		case <-retry:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s *Series) reserveFirst(ctx context.Context, l *Lease) (*Lease, error) {
	if s.work.enter(l) {
		return l, nil
	}
	if s.BeforeWait != nil {
		s.BeforeWait()
	}
	return s.work.await(ctx, l)
}

// tryAhead grants a lease as read-ahead, or says when to try again. It does neither for the first lease of a sequence.
func (s *Series) tryAhead(l *Lease) (granted bool, retry <-chan struct{}) {
	s.work.mu.Lock()
	defer s.work.mu.Unlock()
	held := s.byKind[Lookup] + s.byKind[Scan] + s.byKind[File]
	if l.need.Kind == Spare {
		held = s.byKind[Spare]
	}
	if held == 0 {
		return false, nil
	}
	if s.work.admitAhead(l, held) {
		return true, nil
	}
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return false, s.changed
}

// Pause must be called before the call hands control to the program. Until Resume, no other call waits for the leases
// of the series. Any goroutine may call Pause, and pauses may overlap.
func (s *Series) Pause() {
	s.work.mu.Lock()
	defer s.work.mu.Unlock()
	if s.pauses == 0 {
		s.pausedAt = time.Now()
	}
	s.update(func() { s.pauses++ })
	s.work.serve()
}

// Resume ends a pause. It never waits, because the call has kept its memory.
func (s *Series) Resume() {
	s.work.mu.Lock()
	defer s.work.mu.Unlock()
	s.update(func() { s.pauses-- })
	if s.pauses == 0 {
		s.paused += time.Since(s.pausedAt)
	}
	s.judge()
}

// CallProgram runs code of the program within a pause. The series may be nil.
func (s *Series) CallProgram(f func()) {
	if s != nil {
		s.Pause()
		defer s.Resume()
	}
	f()
}

// The caller of the following methods holds work.mu.

// judge decides whether the call is read-bound: it has spent more time on reading than in the program's code. If it
// isn't, no read-ahead could double its speed. The first batches prove nothing, as many consumers stall after them.
func (s *Series) judge() {
	if !s.progressed || s.pauses > 0 {
		return
	}
	if bound := 2*s.paused <= time.Since(s.began); bound != s.readBound {
		s.update(func() { s.readBound = bound })
		s.wake()
	}
}

// update changes the series, and the sums of its Work with it.
func (s *Series) update(change func()) {
	s.addToWork(-1)
	change()
	s.addToWork(1)
}

func (s *Series) addToWork(sign int64) {
	for kind := range kinds {
		if s.byKind[kind] > 0 {
			s.work.holders[kind] += sign
			if s.readBound {
				s.work.readBound[kind] += sign
			}
		}
		pool := kind
		if s.pauses > 0 {
			pool = Spare
		}
		s.work.used[pool] += sign * s.byPool[kind]
	}
}

func (s *Series) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}
