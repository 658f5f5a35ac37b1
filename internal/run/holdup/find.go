package holdup

import (
	"slices"
	"time"
)

// long is after how much time a request counts as silent, and a cause that nothing has confirmed counts as over.
const long = time.Second

// A finding is a cause, with the time for which it is known to have held up some work.
type finding struct {
	Cause
	from, to time.Time
}

func (f finding) lasted() time.Duration { return f.to.Sub(f.from) }

// extend adds the time of another finding of the same cause.
func (f *finding) extend(other finding) {
	if other.from.Before(f.from) {
		f.from = other.from
	}
	if other.to.After(f.to) {
		f.to = other.to
	}
}

// dominates reports whether a request is the real cause of a wait that has lasted for some time. For example, a pause
// may be long over while the listing that would show this gets no response.
func (f finding) dominates(wait time.Duration) bool {
	return f.Kind == Store && f.lasted() > min(long, wait/2)
}

// A search collects the causes in a record, and in the records that it is behind.
type search struct {
	now     time.Time
	visited map[*Record]bool // work may wait for itself, for a limited time
	best    finding          // of the highest kind, and then the longest
	request finding          // the longest
	earlier finding          // of the highest kind among those that count as over
}

// find returns the cause of the work's waits, or none. It ignores waits that were cut before a time.
func (r *Record) find(since time.Time) finding {
	s := search{now: time.Now(), visited: map[*Record]bool{}}
	s.visit(r, since)
	if s.best.Kind <= Store && s.earlier.Kind > s.best.Kind { // the work may be on its way to meet that cause again
		s.best = s.earlier
	}
	if s.request.dominates(s.best.lasted()) {
		return s.request
	}
	return s.best
}

func (s *search) visit(r *Record, since time.Time) {
	if r == nil || s.visited[r] {
		return
	}
	s.visited[r] = true
	r.mu.Lock()
	open := slices.Clone(r.open)
	cut := r.cut
	r.mu.Unlock()
	switch {
	case cut.to.Before(since):
	case r.call != nil || s.now.Sub(cut.to) < long: // the next call of a queue needs a moment to meet the same cause
		s.add(cut)
	case cut.Kind > s.earlier.Kind:
		s.earlier = cut
	}
	for _, w := range open {
		s.add(finding{w.cause, w.began, s.now})
		s.visit(w.behind, w.began)
	}
}

func (s *search) add(f finding) {
	switch {
	case f.Kind > Store && f.Cause == s.best.Cause: // a later wait confirms that the cause is still there
		s.best.extend(f)
	case f.Kind > s.best.Kind, f.Kind == s.best.Kind && f.lasted() > s.best.lasted():
		s.best = f
	}
	if f.Kind == Store && f.lasted() > s.request.lasted() {
		s.request = f
	}
}
