package budget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultJobs = 4
	// stallTime is how long a job may wait for a response, or for its commit, before it stops counting.
	stallTime = 5 * time.Second
	// countedFor is how long a job counts at most. Some stalls can't be seen, such as those of a local disk,
	// and compactions that take hours must not starve the checkpoints of other tables.
	countedFor = 5 * time.Minute
	watchEvery = time.Second
)

// ErrNoPlace matches the error of a job whose context has ended in the queue.
var ErrNoPlace = errors.New("waiting for the maintenance of other tables with the same SharedLimit")

// A Job is a checkpoint or a compaction. Its functions must not block.
type Job struct {
	Silence func() time.Duration // how long the table's store has left a request without a response
	Urgent  func() bool          // may be nil
	Manual  bool                 // a caller has asked for it, and no schedule
}

// places limits how many jobs run at once.
type places struct {
	most int // 0 means defaultJobs

	mu        sync.Mutex
	running   []*Place // that count; they exceed most when stalled jobs go on
	waiting   []*Place // the oldest first
	overtaken bool     // the last job to begin was not the oldest
}

// A Place lets a job run. The methods do nothing on a nil Place.
type Place struct {
	places       *places
	job          Job
	granted      chan struct{}
	released     chan struct{}
	watching     sync.WaitGroup
	waitingSince atomic.Pointer[time.Time] // see BeginWait
	began        time.Time                 // set before granted is closed
}

// AwaitPlace waits until a job may begin. The caller releases the place, which is nil if s is.
func (s *Shared) AwaitPlace(ctx context.Context, job Job) (*Place, error) {
	if s == nil {
		return nil, nil
	}
	p := &Place{places: &s.places, job: job, granted: make(chan struct{}), released: make(chan struct{})}
	s.places.enter(p)
	select {
	case <-p.granted:
		p.watching.Go(p.watch)
		return p, nil
	case <-ctx.Done():
		s.places.leave(p)
		return nil, fmt.Errorf("%w: %w", ErrNoPlace, ctx.Err())
	}
}

// Release ends the job. Call it once.
func (p *Place) Release() {
	if p != nil {
		close(p.released)
		p.watching.Wait()
		p.places.leave(p)
	}
}

// BeginWait records that the job waits for its table until end is called. Waits must not overlap.
func (p *Place) BeginWait() (end func()) {
	if p == nil {
		return func() {}
	}
	p.waitingSince.Store(new(time.Now()))
	return func() { p.waitingSince.Store(nil) }
}

// watch lends the place to others while the job is stalled. A job that goes on doesn't queue again, because it has its
// memory already.
func (p *Place) watch() {
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	for time.Since(p.began) < countedFor {
		select {
		case <-p.released:
			return
		case <-ticker.C:
			p.places.count(p, !p.stalled())
		}
	}
	p.places.count(p, false)
}

func (p *Place) stalled() bool {
	since := p.waitingSince.Load()
	return since != nil && time.Since(*since) >= stallTime || p.job.Silence() >= stallTime
}

func (p *Place) scheduled() bool { return !p.job.Manual }

func (p *Place) urgent() bool { return p.scheduled() && p.job.Urgent != nil && p.job.Urgent() }

func (q *places) enter(p *Place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, p)
	q.serve()
}

// leave forgets a job, whether it waits or runs.
func (q *places) leave(p *Place) {
	q.mu.Lock()
	q.waiting = slices.DeleteFunc(q.waiting, func(other *Place) bool { return other == p })
	q.mu.Unlock()
	q.count(p, false)
}

// count sets whether a job counts as running.
func (q *places) count(p *Place, counts bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running = slices.DeleteFunc(q.running, func(other *Place) bool { return other == p })
	if counts {
		q.running = append(q.running, p)
	}
	q.serve()
}

func (q *places) queued() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}

// serve grants the free places. Urgent jobs go first, and manual ones last, but the oldest job that may begin gets at
// least every other place. The caller holds mu.
func (q *places) serve() {
	for {
		scheduled, manual := q.vacancies()
		if !scheduled {
			return
		}
		oldest := slices.IndexFunc(q.waiting, func(p *Place) bool { return manual || p.scheduled() })
		if oldest < 0 {
			return
		}
		next := oldest
		if !q.overtaken {
			next = q.mostPressing()
		}
		q.overtaken = next > oldest
		p := q.waiting[next]
		q.waiting = slices.Delete(q.waiting, next, next+1)
		q.running = append(q.running, p)
		p.began = time.Now()
		close(p.granted)
	}
}

// vacancies reports which kinds of jobs may begin. Manual jobs leave one place to the schedules. They may still have
// all places, if there is only one, or if stalled jobs go on. After stallTime, one scheduled job then runs beside them.
// The caller holds mu.
func (q *places) vacancies() (scheduled, manual bool) {
	var manualJobs, longManualJobs int
	for _, p := range q.running {
		if p.scheduled() {
			continue
		}
		manualJobs++
		if time.Since(p.began) >= stallTime {
			longManualJobs++
		}
	}
	most := cmp.Or(q.most, defaultJobs)
	free := len(q.running) < most
	scheduled = free || longManualJobs == len(q.running)
	manual = free && manualJobs < max(most-1, 1)
	return scheduled, manual
}

// mostPressing returns the position of the first urgent job, or else of the first scheduled one, or else 0. The caller
// holds mu.
func (q *places) mostPressing() int {
	if i := slices.IndexFunc(q.waiting, (*Place).urgent); i >= 0 {
		return i
	}
	return max(slices.IndexFunc(q.waiting, (*Place).scheduled), 0)
}
