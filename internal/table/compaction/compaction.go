package compaction

import (
	"cmp"
	"context"
	"errors"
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
	"github.com/deltaskip/deltaskip/internal/run/errtext"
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

// Run merges small files. Its result also tells what was committed before an error. If it has to leave out a file or a
// partition, it merges the rest, and then returns the reason.
func Run(ctx context.Context, t *live.Table, o Options) (Result, error) {
	c := &compactor{table: t, excluded: &exclusions{}, part: &part{}}
	defer func() { c.censusLease.Release() }()
	if !o.DryRun {
		place, err := t.AwaitPlace(ctx, budget.Job{Manual: true})
		if err != nil {
			return Result{Version: -1}, errtext.Errorf("compacting the table: %w", err)
		}
		defer place.Release()
		c.place = place
	}
	result, err := c.run(ctx, o)
	if c.badOrder != nil {
		t.Report(c.badOrder)
	}
	return result, cmp.Or(err, c.excluded.takeReport())
}

func (c *compactor) run(ctx context.Context, o Options) (Result, error) {
	ctx = c.table.Cleanups.Adopt(ctx)
	c.result = Result{Version: -1}
	c.made = map[uint64]bool{}
	c.reporting = make(chan struct{}, 1)
	err := c.table.Do(ctx, func(call *live.Call) error {
		c.call = call
		if c.current && o.DryRun { // it only decides whether to try, which isn't worth a request
			call.PassOn()
		} else if err := call.Poll(ctx); err != nil { // no commit would notice the files that an old version lacks
			return err
		}
		err := c.compact(ctx, o)
		if err == nil && c.overtaken && c.result.Commits == 0 && !c.automatic {
			return c.compactAlone(ctx, o)
		}
		return err
	})
	if err != nil {
		err = errtext.Errorf("compacting the table: %w", err)
	}
	return c.result, err
}

// A compactor carries out one compaction.
type compactor struct {
	table       *live.Table
	call        *live.Call
	place       *budget.Place // may be nil
	o           Options
	fixedMemory bool                  // the caller has chosen o.MemoryBytes
	txn         *conflict.Transaction // as it began
	schema      *schema.Table
	files       *datafile.Table
	tracked     bool  // the table has row tracking
	clustered   bool  // the table has clustering columns, whether rows are sorted by them or not
	badOrder    error // see CheckOrder
	result      Result
	made        map[uint64]bool // the files that it has committed, by the hashes of their paths
	merging     int             // the number of groups that are merged at once

	listing     fileindex.Listing // of txn
	census      *census           // nil before the first count
	lasting     bool              // the census serves the next compaction, too
	censusLease *budget.Lease     // unless it is lasting
	part        *part
	plannedAt   fileindex.Cursor // of the last plan
	mostFiles   int              // in one commit

	// If rows are sorted:
	sortedBy  []*schema.Column
	byKey     bool          // these columns are the declared key, and not the clustering columns
	order     string        // see orderName
	trailRoom *atomic.Int64 // see trail. Trails outlast the compactor, and must not keep its table alive

	automatic bool            // files are chosen as by [Auto]
	current   bool            // the program's own commits keep the table up to date
	lightOnly bool            // it leaves files alone that would make a group heavy
	taken     map[uint64]bool // like made, for the files that another compactor of the process is merging
	excluded  *exclusions
	refused   atomic.Bool   // see isRefused
	newest    action.Add    // see census
	heavyTime time.Duration // that heavy groups took

	began     time.Time // when txn began
	overtaken bool      // see compactAlone
	leased    bool      // it holds the lease, so no other process compacts automatically

	recounted    bool // see errMiscounted
	hasBacklog   bool // see [part.hasBacklog]
	needsCompact bool // automatic compaction has left files alone; see plan_disk.go

	reporting chan struct{} // holds a value while progress is in use. No mutex: Options.Progress may make requests
	progress  Progress
}

// maxRounds limits how often a call plans. Only sorting new rows shows which large files they overlap, and merging them
// into these may leave some small files.
const maxRounds = 3

func (c *compactor) compact(ctx context.Context, o Options) error {
	if err := c.begin(ctx, o); err != nil {
		return err
	}
	ctx, end := labels.Begin(ctx, labels.Compact, c.table.Name, c.txn.Metadata)
	defer end()
	for {
		if err := c.compactPart(ctx, o); err != nil {
			return err
		}
		if c.automatic || c.part.isLast() { // an Auto moves on between its polls
			return nil
		}
		c.part = new(c.part.next())
		clear(c.made) // these files are done, although their age puts them into a later part
		if err := c.begin(ctx, o); err != nil {
			return err
		}
	}
}

// compactPart merges the files of the census.
func (c *compactor) compactPart(ctx context.Context, o Options) error {
	var only map[string]bool
	for round := 1; ; {
		groups := c.choose(only)
		err := c.carryOut(ctx, groups)
		if !c.tracked && turnsOnRowTracking(err) { // the merged files lack the ids that their rows have got
			return c.startOver(ctx, o, groups)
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
		again := c.byKey && len(groups) > 0 && !c.automatic && !o.DryRun && c.result.FilesLeft == 0
		again = again && round < maxRounds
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

// compactAlone starts over while automatic compactions wait. In a busy table, they would take its small files again.
// The first attempt doesn't hold them up, because it may take hours, and a few lost files don't harm a large group.
func (c *compactor) compactAlone(ctx context.Context, o Options) error {
	release, err := c.table.Turns.AwaitCompactionLease(ctx, c.table.Source.Table)
	if release == nil {
		return err
	}
	defer release()
	c.leased = true
	c.result.Groups = nil
	c.result.FilesLeft = 0
	return c.startOver(ctx, o, nil)
}

// turnsOnRowTracking reports whether an error is a conflict with a commit that has turned on row tracking.
func turnsOnRowTracking(err error) bool {
	lost, ok := errors.AsType[*conflict.Conflict](err)
	return ok && slices.ContainsFunc(lost.Metadata, func(d conflict.Difference) bool {
		return d.Field == property.RowTracking && strings.EqualFold(d.Now, "true")
	})
}

// startOver takes the groups that weren't committed out of the result, and compacts the newest version.
func (c *compactor) startOver(ctx context.Context, o Options, planned []*group) error {
	c.unplan(planned, func(g *group) bool { return !g.committed })
	c.progress = Progress{}
	if !c.automatic {
		c.part = &part{}
	}
	if err := c.call.Poll(ctx); err != nil {
		return err
	}
	return c.compact(ctx, o)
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
	c.hasBacklog = slices.ContainsFunc(groups, c.part.hasBacklog)
	if c.o.DryRun {
		return c.findDoubted(ctx, groups)
	}
	if c.leased && !c.lightOnly && slices.ContainsFunc(groups, func(g *group) bool { return c.isHeavy(g.Bytes) }) {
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
		if c.automatic && len(c.sortedBy) > 0 { // trails stay until the commit
			disk += diskBytes(g.files, c.o.MemoryBytes/int64(c.o.Workers))
		}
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
	if len(c.sortedBy) > 0 {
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
