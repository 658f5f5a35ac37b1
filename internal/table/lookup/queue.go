package lookup

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	// MaxKeys limits the keys of a call. With more, a lookup gains little from company.
	MaxKeys = 16
	// Crowd is how many lookups must be under way before the next one waits for others. Fewer don't keep the processors
	// busy with a distant store, so waiting would only delay them.
	Crowd = 64
	// groupKeys is the number of keys that completes a group.
	groupKeys = 256
	// minLanes is the least number of groups that run at once, so that some compute while others wait for the store.
	minLanes = 4
	// laneTime is how long a group may keep its lane. Groups take a fraction of it, unless a request hangs.
	laneTime = time.Second
)

// A Call is a lookup. Nobody releases its keys or its rows. So the keys, and the allocators in its options, must use
// memory that the garbage collector frees.
type Call struct {
	Version    int64
	KeyColumns []*schema.Column
	Keys       []arrow.Array // as for [keys.Set.Add]

	// A group uses these fields of its first call for all of its calls.
	Files  func(context.Context, predicate.Expr) ([]params.File, error) // of the version
	Search keys.SearchOptions
	Reader Reader

	ctx   context.Context // of its caller
	taken chan struct{}   // closed when the call has its group
	group *group
	found Found // only the group uses it until group.done is closed
}

// Found is the result of a call.
type Found struct {
	Rows  []Placed // one for each row
	Files int64    // that have some of the rows
}

// fits reports whether two calls can be answered by one search.
func (c *Call) fits(other *Call) bool {
	same := func(a, b *schema.Column) bool { return slices.Equal(a.Physical, b.Physical) }
	return c.Version == other.Version &&
		c.Reader.Table == other.Reader.Table &&
		slices.Equal(c.Reader.Options.Columns, other.Reader.Options.Columns) &&
		slices.EqualFunc(c.KeyColumns, other.KeyColumns, same)
}

// A Queue has the lookups of an open table. The zero value is ready, and is safe for concurrent use.
type Queue struct {
	Opened context.Context // supplies the values that a group's first call lacks; may be nil

	underWay atomic.Int64

	setUp   sync.Once
	waiting gather.Queue[*Call]
	lanes   chan struct{} // has an element for each group that runs, and isn't overdue
}

// Crowded reports whether a new lookup should wait for others.
func (q *Queue) Crowded() bool { return q.underWay.Load() >= Crowd }

// Count counts a lookup as under way, alone or in a group, until end is called.
func (q *Queue) Count() (end func()) {
	q.underWay.Add(1)
	return func() { q.underWay.Add(-1) }
}

// Do answers a call together with others. It returns false if the group has failed or ctx has ended. After a failure,
// the caller reads the rows by itself, and so gets only an error that concerns its own keys.
func (q *Queue) Do(ctx context.Context, c *Call) (Found, bool) {
	q.setUp.Do(func() {
		q.lanes = make(chan struct{}, max(minLanes, ordered.Decoders()))
		q.waiting.Begin = q.begin
		q.waiting.Commit = q.start
	})
	c.ctx = ctx
	c.taken = make(chan struct{})
	q.waiting.Join(c) // the queue is never closed
	select {
	case <-c.taken:
	case <-ctx.Done():
		if q.waiting.Leave(c) {
			return Found{}, false
		}
		<-c.taken // at once: begin has waited for the lane
	}
	g := c.group
	select {
	case <-g.done:
		return c.found, g.err == nil
	case <-ctx.Done():
	}
	if g.callers.Add(-1) == 0 { // no request outlives its callers
		g.cancel()
		<-g.done
	}
	return Found{}, false
}

// begin waits for a free lane, while more calls arrive. The lane stays free, because only start takes lanes, and the
// same goroutine calls it next.
func (q *Queue) begin() gather.Group[*Call] {
	q.lanes <- struct{}{}
	<-q.lanes
	var first *Call
	var admitted int // keys
	return gather.Group[*Call]{Admit: func(c *Call) (joins, complete bool) {
		if first == nil {
			first = c
		}
		if admitted >= groupKeys || !c.fits(first) {
			return false, false
		}
		admitted += c.Keys[0].Len()
		return true, admitted >= groupKeys
	}}
}

// start starts a group in a free lane. It doesn't wait for the group, so the queue forms the next one meanwhile.
func (q *Queue) start(calls []*Call) gather.Outcome[*Call] {
	q.lanes <- struct{}{}
	ctx, cancel := context.WithCancel(context.WithoutCancel(calls[0].ctx))
	g := &group{calls: calls, cancel: cancel, done: make(chan struct{})}
	g.callers.Store(int64(len(calls)))
	for _, c := range calls {
		c.group = g
		close(c.taken)
	}
	freeLane := sync.OnceFunc(func() { <-q.lanes })
	overdue := alarm.AfterFunc(laneTime, freeLane)
	go func() {
		g.err = host.Guard(func() error { return g.run(host.Shared(ctx, q.Opened)) })
		cancel()
		overdue.Stop()
		freeLane()
		close(g.done)
	}()
	return gather.Outcome[*Call]{}
}
