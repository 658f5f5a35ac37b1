package budget

import (
	"context"
	"slices"
	"time"
)

// A Series reserves memory for the files or row groups of one call. The call needs one lease to make progress. Further
// leases only make it faster, so they get what is spare, and never stand in the queue. One goroutine calls Next, and
// any goroutine may release the leases.
type Series struct {
	// BeforeWait is called before the series waits for other calls; may be nil.
	BeforeWait func()

	work    *Work
	changed chan struct{} // has an element after a lease has changed

	// work.mu protects these.
	leases  []*Lease // that were granted; some may have been released
	bytes   int64    // of the leases
	stalled int      // calls of the program that have outlasted the patience
}

// Series returns a series without leases. If w is nil, the series has a default budget to itself.
func (w *Work) Series() *Series {
	if w == nil {
		w = New(0, 0).Rows.Work()
	}
	return &Series{work: w, changed: make(chan struct{}, 1)}
}

// Spare returns how much a series gets if the table is idle.
func (w *Work) Spare() int64 { return spareOf(shares * w.Share()) }

// spareOf returns how much a series may take of what other calls leave. The next call can then read ahead too.
func spareOf(free int64) int64 { return free - free/shares }

// Next is like [Work.Reserve]. Unless memory is spare, it first waits for the earlier leases of the series.
func (s *Series) Next(ctx context.Context, kind Kind, bytes int64) (*Lease, error) {
	if err := ctx.Err(); err != nil || bytes <= 0 {
		return nil, err
	}
	l, err := s.reserve(ctx, &Lease{work: s.work, kind: kind, bytes: bytes, series: s})
	if err != nil {
		return nil, err
	}
	s.work.mu.Lock()
	defer s.work.mu.Unlock()
	s.leases = slices.DeleteFunc(s.leases, func(l *Lease) bool { return l.bytes == 0 })
	s.leases = append(s.leases, l)
	if s.stalled > 0 {
		l.change(detached, bytes)
	}
	return l, nil
}

func (s *Series) reserve(ctx context.Context, l *Lease) (*Lease, error) {
	for {
		granted, alone := s.trySpare(l)
		if granted || alone && s.work.enter(l) {
			return l, nil
		}
		if alone {
			if s.BeforeWait != nil {
				s.BeforeWait()
			}
			return s.work.await(ctx, l)
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// trySpare grants a lease if memory is spare. Otherwise it reports whether the series has no other lease.
func (s *Series) trySpare(l *Lease) (granted, alone bool) {
	w := s.work
	w.mu.Lock()
	defer w.mu.Unlock()
	inShare := max(w.used[l.kind], s.bytes)+l.bytes <= w.Share() // the kind lacks the leases that are detached
	others := w.Used() - s.bytes
	spare := l.kind != Opened && s.bytes+l.bytes <= spareOf(w.limit()-others)
	if len(w.waiting[l.kind]) > 0 || !inShare && !spare {
		return false, s.bytes == 0
	}
	w.count(l, l.bytes)
	return true, false
}

// patience is how long the program may take for one batch while other calls wait. A busy machine must not exceed it,
// because the limit then gives way. A nested call that finds no memory is delayed by as much.
const patience = time.Second

// CallProgram runs code of the program, for work that can't give its memory back. If f takes long, it may be waiting
// for that memory in another call of the table. All leases of the series are then detached, because their holders may
// in turn wait for f. Any goroutine may call CallProgram, also on a nil Series.
func (s *Series) CallProgram(f func()) {
	if s == nil {
		f()
		return
	}
	stalled := make(chan struct{})
	timer := time.AfterFunc(patience, func() {
		s.stall()
		close(stalled)
	})
	defer func() {
		if !timer.Stop() {
			<-stalled
			s.work.mu.Lock()
			defer s.work.mu.Unlock()
			s.stalled--
		}
	}()
	f()
}

func (s *Series) stall() {
	s.work.mu.Lock()
	defer s.work.mu.Unlock()
	s.stalled++
	for _, l := range s.leases {
		l.change(detached, l.bytes)
	}
}

func (s *Series) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}
