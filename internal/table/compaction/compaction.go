package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/schema"
)

// Users know these types from package deltaskip.
type (
	Options  = params.CompactOptions
	Progress = params.CompactProgress
	Group    = params.CompactGroup
	Result   = params.CompactResult
)

func withDefaults(o Options, t *schema.Table) Options {
	o.TargetBytes = cmp.Or(o.TargetBytes, bytesOf(t.Configuration["delta.targetFileSize"]))
	if len(declared.SortedBy(t)) > 0 {
		// Each file that a version marks costs two actions, so files should be few. But one is rewritten at a time, and
		// each lookup may need its footer.
		o.TargetBytes = cmp.Or(o.TargetBytes, 64<<20)
	}
	o.TargetBytes = cmp.Or(o.TargetBytes, 256<<20)
	o.CommitBytes = cmp.Or(o.CommitBytes, 4<<30)
	o.Files.Allocator = zeroed.Allocator(o.Files.Allocator)
	return o
}

// workersIn returns how many workers fit into some memory. They divide the memory for sorting, but each has its own
// downloads and its own new file.
func workersIn(memory int64) int {
	const (
		workerBytes = 40 << 20
		maxWorkers  = 4
	)
	return int(min(max(memory/workerBytes, 1), maxWorkers))
}

// A compactor plans, merges and commits. [Run] and [Auto] decide when it does that, and its policy chooses the files.
type compactor struct {
	// The compactor's creator sets these:
	table        *live.Table
	place        *budget.Place // may be nil
	owner        owner
	choosePolicy func(c *compactor, clusterBy [][]string) policy // calledPolicy or automaticPolicy
	fixedMemory  bool                                            // the user has chosen o.MemoryBytes

	// Whatever the policy, the compactor keeps to these files:
	part     *part
	kind     planKind
	taken    map[uint64]bool // like made, for the files that another compactor of the process is merging
	excluded *exclusions

	// begin derives these from the newest version:
	txn       *conflict.Transaction // as it began
	began     time.Time             // when txn began
	listing   fileindex.Listing     // of txn
	schema    *schema.Table
	files     *datafile.Table
	tracked   bool // the table has row tracking
	clustered bool // the table has clustering columns, whether rows are sorted by them or not
	o         Options
	mostFiles int // in one commit
	order     order
	policy    policy

	census      *census          // nil before the first count
	censusLease *budget.Lease    // if the owner is a caller
	plannedAt   fileindex.Cursor // of the last plan
	newest      action.Add       // see census

	// The progress of a run:
	call      *live.Call
	leased    bool // it holds the lease, so no other process compacts automatically
	result    Result
	made      map[uint64]bool // the files that it has committed, by the hashes of their paths
	merging   int             // the number of groups that are merged at once
	trailRoom *atomic.Int64   // see trail. Trails outlast the compactor, and must not keep its table alive
	reporting chan struct{}   // holds a value while progress is in use. No mutex: Options.Progress may make requests
	progress  Progress
	setbacks  setbacks
	findings  findings
}

// An owner is what a compactor works for: a [caller], or an [Auto]. The census lives as long as the owner needs it.
type owner interface {
	// beginPoll is called before a plan that only decides whether to compact.
	beginPoll(context.Context, *live.Call) error
	// updateCensus brings a compactor's census up to the version of its listing.
	updateCensus(context.Context, *compactor) error
	// beside returns a compactor for the small files that arrive during the heavy work of another.
	beside(heavy *compactor) *compactor
}

// setbacks record the failures that affect a compactor's later steps.
type setbacks struct {
	overtaken bool        // see compactAlone
	recounted bool        // see errMiscounted
	refused   atomic.Bool // see isRefused
}

// findings are what a compactor tells its owner besides the result. They don't affect its own work.
type findings struct {
	badOrder     error         // see CheckOrder
	needsCompact bool          // automatic compaction has left files alone; see plan_disk.go
	hasBacklog   bool          // see [part.hasBacklog]
	heavyTime    time.Duration // that heavy groups took
}

// run does some work as one call on the table.
func (c *compactor) run(ctx context.Context, work func(context.Context) error) (Result, error) {
	ctx = c.table.Cleanups.Adopt(ctx)
	c.result = Result{Version: -1}
	c.made = map[uint64]bool{}
	c.reporting = make(chan struct{}, 1)
	err := c.table.Do(ctx, func(call *live.Call) error {
		c.call = call
		return work(ctx)
	})
	if err != nil {
		err = fmt.Errorf("compacting the table: %w", err)
	}
	return c.result, err
}

// errStartOver means that another writer has turned on row tracking, so the merged files lack the ids that their rows
// have got. The groups that weren't committed are no longer in the result.
var errStartOver = errors.New("row tracking was turned on during the compaction")

// compactPart counts the files of the current part, and merges those that the policy chooses.
func (c *compactor) compactPart(ctx context.Context, o Options) error {
	if err := c.begin(ctx, o); err != nil {
		return err
	}
	ctx, end := labels.Begin(ctx, labels.Compact, c.table.Name, c.txn.Metadata)
	defer end()
	var only map[string]bool
	for round := 1; ; {
		groups := c.choose(only)
		err := c.carryOut(ctx, groups)
		if !c.tracked && turnsOnRowTracking(err) {
			c.unplan(groups, func(g *group) bool { return !g.committed })
			return errStartOver
		}
		if errors.Is(err, errMiscounted) {
			if err := c.countAgain(ctx, o, groups); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		mergedAll := len(groups) > 0 && !o.DryRun && c.result.FilesLeft == 0
		again := mergedAll && round < c.policy.rounds()
		failed := failedPartitions(groups)
		switch {
		case len(failed) > 0: // each failure excludes more, so these rounds end, too
			c.unplan(groups, func(g *group) bool { return g.failed })
		case again:
			round++
		default:
			return nil
		}
		only = failed
		if again {
			only = nil
		}
		if err := c.begin(ctx, o); err != nil {
			return err
		}
	}
}

// turnsOnRowTracking reports whether an error is a conflict with a commit that has turned on row tracking.
func turnsOnRowTracking(err error) bool {
	lost, ok := errors.AsType[*conflict.Conflict](err)
	return ok && slices.ContainsFunc(lost.Metadata, func(d conflict.Difference) bool {
		return d.Field == property.RowTracking && strings.EqualFold(d.Now, "true")
	})
}

// unplan takes some groups of the last plan out of the result.
func (c *compactor) unplan(planned []*group, dropped func(*group) bool) {
	c.result.Groups = c.result.Groups[:len(c.result.Groups)-len(planned)]
	for _, g := range planned {
		if !dropped(g) {
			c.result.Groups = append(c.result.Groups, g.Group)
		}
	}
}

// carryOut merges and commits groups.
func (c *compactor) carryOut(ctx context.Context, groups []*group) error {
	for _, g := range groups {
		c.result.Groups = append(c.result.Groups, g.Group)
		c.expect(g.Files, g.Bytes)
	}
	if c.o.DryRun {
		return c.findDoubted(ctx, groups)
	}
	if c.leased && c.isHeavyWork(groups) {
		defer c.beginHeavyWork(ctx, groups)()
	}
	for isFirst := true; len(groups) > 0; isFirst = false {
		c.call.ExpectCommit()
		n := c.inOneCommit(groups)
		loaded, err := c.loadSources(ctx, groups[:n], isFirst)
		if err != nil {
			return err
		}
		if err := c.mergeAndCommit(ctx, loaded); err != nil {
			return err
		}
		groups = groups[n:]
	}
	return nil
}

// inOneCommit returns how many of the first groups are merged and committed together; at least one.
func (c *compactor) inOneCommit(groups []*group) int {
	var bytes, disk int64
	files := 0
	for i, g := range groups {
		bytes += g.Bytes
		files += g.Files
		disk += c.policy.limitedDisk(g)
		if i > 0 && (bytes > c.o.CommitBytes || disk > autoDiskBytes || files > c.mostFiles) {
			return i
		}
	}
	return len(groups)
}

// mergeAndCommit merges some groups, and commits the result.
func (c *compactor) mergeAndCommit(ctx context.Context, groups []*group) (err error) {
	if len(groups) == 0 {
		return nil
	}
	if err := c.table.TestStore(ctx); err != nil { // a read-only role fails here, before it reads any file
		return err
	}
	defer func() {
		if !errors.Is(err, conflict.ErrOutcomeUnknown) {
			c.discard(ctx, groups) // those that weren't committed
		}
		for _, g := range groups {
			c.closeMoves(g)
			g.sources = nil // later groups need the memory
			g.record = nil
			g.marked = nil
		}
	}()
	lease, memory := c.reserve(groups)
	defer lease.Release()
	c.trailRoom = new(atomic.Int64)
	c.trailRoom.Store(c.o.MemoryBytes / 4)
	c.merging = min(c.o.Workers, len(groups))
	share := memory / int64(c.merging)
	merge := c.merge
	if c.order.sorts() {
		merge = func(ctx context.Context, g *group) error { return c.sort(ctx, g, share) }
	}
	workers, merging := errgroup.WithContext(ctx)
	workers.SetLimit(c.o.Workers)
	for _, g := range groups {
		workers.Go(func() error {
			if c.isRefused(merging, g) {
				g.failed = true
				return nil
			}
			err := host.Guard(func() error { return merge(merging, g) })
			g.failed = err != nil && c.exclude(merging, g, err)
			if g.failed { // the other groups go on
				return nil
			}
			return err
		})
	}
	if err := workers.Wait(); err != nil {
		return err
	}
	return c.commit(ctx, slices.DeleteFunc(slices.Clone(groups), func(g *group) bool { return g.failed }))
}

// reserve gets the memory for merging some groups, and returns how much sorting may use. It never waits, because a busy
// table needs compaction most. Instead, sorting spills more rows to the disk.
func (c *compactor) reserve(groups []*group) (_ *budget.Lease, memory int64) {
	work := c.table.Cache.Work()
	wanted := c.memoryFor(groups)
	if c.fixedMemory {
		return work.Charge(wanted), c.o.MemoryBytes
	}
	lease, granted := work.Borrow(wanted)
	if granted < wanted {
		return lease, granted
	}
	return lease, c.o.MemoryBytes
}

// memoryFor estimates what merging some groups takes of the budget. The caches drop that much, so the frequent merges
// of a few small files must not claim all that they are allowed.
func (c *compactor) memoryFor(groups []*group) int64 {
	const expansion = 8 // for a file, its decoded rows, and its copy
	var bytes float64
	for _, g := range groups {
		for _, add := range g.sources {
			f := c.fileOf(add)
			bytes += expansion*float64(f.bytes()) + sortBytes*float64(f.rows())
		}
	}
	return int64(min(bytes, float64(c.o.MemoryBytes)))
}

// discard deletes the files of groups that were not committed.
func (c *compactor) discard(ctx context.Context, groups []*group) {
	var written []*action.Add
	for _, g := range groups {
		written = append(written, g.adds...)
		g.adds = nil
	}
	if len(written) > 0 {
		cleanup.Run(ctx, func(ctx context.Context) {
			c.table.Report(datafile.Delete(ctx, c.table.Source.Table, written...))
		})
	}
}

// expect changes how much the compaction has to read. No worker may be running.
func (c *compactor) expect(files int, bytes int64) {
	c.progress.Files += files
	c.progress.Bytes += bytes
}

// reportRead counts a file that was read.
func (c *compactor) reportRead(add *action.Add) {
	c.reporting <- struct{}{}
	defer func() { <-c.reporting }()
	c.progress.FilesDone++
	c.progress.BytesDone += add.Size
	if c.o.Progress != nil {
		c.o.Progress(c.progress)
	}
}
