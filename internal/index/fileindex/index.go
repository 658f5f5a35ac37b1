package fileindex

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// Options configure an index.
type Options struct {
	Memory *budget.Account  // has the limit, and is told what the index uses
	Stats  colstats.Options // how statistics are decoded
	// Head returns the newest version that the caller knows. It may save a listing.
	// Its size reveals a checkpoint that lacks files.
	Head func() *deltalog.Head
	// Scanned is told of each selection that had to scan. It may be nil.
	Scanned func(context.Context, ScanReport)
	// Warn logs advice for the operator. It may be nil.
	Warn func(text string)
}

// retryAfter is how many scans or passes do without a generation or a column that has failed, before the next attempt.
const retryAfter = 100

// An Index keeps the files of a table in memory, from the first selection on. Its owner tells it of each commit. It is
// safe for concurrent use.
type Index struct {
	log   *deltalog.Log
	o     Options
	scans *scanQueue
	meter *backlog.Meter

	handle    *budget.Handle // has all but [usage.adds]; may be nil
	addHandle *budget.Handle // may be nil
	others    sync.WaitGroup // the goroutines that release evicted generations, or build trees

	life context.Context // ends with Close
	end  context.CancelFunc

	selecting atomic.Int64 // how many selections are under way
	gaps      atomic.Int64 // how often the owner has skipped commits
	bypass    atomic.Int64 // for how many more selections no generation is built
	lacking   atomic.Int64 // for how many selections in a row files have seemed to be missing
	building  gather.Relay // held while a generation is built, which takes requests
	replacing atomic.Int64 // how many goroutines hold that lock, or wait for it
	warned    atomic.Bool  // of downloads

	mu      sync.Mutex    // protects the fields below
	current *generation   // nil if there is none
	lease   lease         // ends with the current generation. It has a limit of its own
	resets  int           // how often Reset was called
	dropped error         // why the last generation was abandoned; nil if there is a newer one
	upkeep  chan struct{} // closed when the work in the background ends; nil if there is none
}

// New returns an index that has read nothing yet. ctx only gives its values to the work in the background.
func New(ctx context.Context, log *deltalog.Log, o Options) *Index {
	x := &Index{log: log, o: o, scans: newScanQueue(o), meter: &log.SharedState().Backlog}
	x.life, x.end = context.WithCancel(host.Detach(ctx))
	x.handle = o.Memory.Shared().Handle(budget.Files, x.evict)
	x.addHandle = o.Memory.Shared().Handle(budget.Rows, x.evictAdds)
	return x
}

// Close frees the memory of the index. It doesn't wait for selections that are under way. Later ones scan the log.
func (x *Index) Close() {
	x.end()
	x.Reset()
	x.Wait()
	x.others.Wait()
}

// Apply moves the index on by a commit that is in the log. It makes no request, and ignores commits that the index has.
//
// A nil commit means that the owner has skipped some. The next selection reads them, if the log still continues the
// index.
func (x *Index) Apply(c *deltalog.Commit) {
	if c == nil {
		x.gaps.Add(1)
		return
	}
	g := x.acquire()
	defer g.release()
	if g == nil || g.gaps.Load() != x.gaps.Load() {
		return
	}
	if err := g.applyTold(c); err != nil {
		x.abandon(g, err, 0) // a newer checkpoint may help
	}
	x.settle()
}

// settle accounts for the current generation, and drops it if it isn't worth keeping.
//
// One that is too large stays while selections use it, because each would need as much for a scan of its own. One whose
// overflow grows without selections doesn't look for newer checkpoints, so the next selection had better start over.
func (x *Index) settle() {
	g := x.acquire()
	defer g.release()
	if g != nil && x.selecting.Load() == 0 {
		v := g.recent.view.Load()
		unused := v.head.Version - max(v.held(), g.selectedAt.Load())
		if g.tooLarge() || unused > keptVersions {
			x.abandon(g, errTooLarge, 0)
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.account()
}

// Reset forgets all files, because the log may no longer have the commits that were applied.
func (x *Index) Reset() {
	x.mu.Lock()
	x.resets++
	old := x.swap(nil)
	x.mu.Unlock()
	old.release()
}

// Count returns the number of files in the newest version, after a selection. It returns 0 for other versions. The
// checkpoint isn't searched, so a file of it that a commit added again counts twice.
func (x *Index) Count(version int64) int64 {
	g := x.acquire()
	defer g.release()
	if g == nil || g.gaps.Load() != x.gaps.Load() {
		return 0
	}
	v := g.recent.view.Load()
	if v.head.Version != version || len(v.overflow) > 0 {
		return 0
	}
	files, _ := g.count(v)
	return files
}

// acquire returns the current generation, or nil. The caller releases it.
func (x *Index) acquire() *generation {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current != nil {
		x.current.refs.Add(1)
	}
	return x.current
}

// swap replaces the current generation. The caller holds mu, and releases the result without it.
func (x *Index) swap(g *generation) (old *generation) {
	old = x.current
	x.current = g
	x.dropped = nil
	x.endLease()
	x.account()
	return old
}

// account tells the budget and the meter what the index uses. The caller holds mu.
func (x *Index) account() {
	var u usage
	var tail backlog.Tail
	if x.current != nil {
		u = x.current.usage()
		tail = x.current.tail()
	}
	x.o.Memory.Set(u.total() + x.lease.bytes)
	x.addHandle.Set(u.adds() + x.lease.bytes)
	if x.current != nil && u.exceeds(x.current.limit) {
		x.handle.Set(0) // it is dropped when its selections end, so no other index has to make room for it
	} else {
		x.handle.Set(u.total() - u.adds())
	}
	x.meter.SetTail(tail)
}

// abandon drops a generation if it is the current one. The given number of selections then scan the log.
func (x *Index) abandon(g *generation, cause error, selections int64) {
	x.mu.Lock()
	if x.current != g {
		x.mu.Unlock()
		return
	}
	x.bypass.Store(selections)
	x.swap(nil)
	x.dropped = cause
	x.mu.Unlock()
	g.release()
}

// whyAbsent returns why there is no generation.
func (x *Index) whyAbsent() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case x.life.Err() != nil:
		return errClosed
	case x.o.Memory.Limit() == 0:
		return errTooLarge
	}
	return cmp.Or(x.dropped, errStale)
}
