package compaction

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// commit commits merged groups. After a conflict, it leaves out the groups that can't follow what other writers did to
// their files, and commits the others.
func (c *compactor) commit(ctx context.Context, groups []*group) error {
	at, groups, err := c.catchUp(ctx, groups)
	if err != nil || len(groups) == 0 {
		return err
	}
	defer c.place.BeginWait()() // the table may be paused
	return c.commitAt(ctx, at, groups)
}

// commitAt commits groups that follow the version of a transaction. It takes several commits if one would be too large.
func (c *compactor) commitAt(ctx context.Context, at *conflict.Transaction, groups []*group) error {
	repeat := false
	attempt := func() error {
		repeat = false
		committed, err := c.call.Commit(ctx, c.transaction(at, groups))
		if err == nil {
			c.count(committed, c.written(committed.Written, groups))
		}
		if doubt, ok := errors.AsType[*strays.Error](err); ok {
			left := c.excludeDoubted(groups, doubt.Paths, err)
			if len(left) == 0 {
				return nil
			}
			repeat = len(left) < len(groups)
			groups = left
			return err
		}
		lost, ok := errors.AsType[*conflict.Conflict](err)
		if !ok {
			return err
		}
		c.result.Conflicts = append(c.result.Conflicts, lost)
		next, listing, failed := c.beginWhere(ctx, c.o.Where)
		if failed != nil {
			return failed
		}
		if next.ReadVersion == at.ReadVersion || !live.DefinitionOf(next).Same(live.DefinitionOf(at)) {
			return err
		}
		if groups, _, failed = c.follow(ctx, groups, listing); failed != nil || len(groups) == 0 {
			return failed
		}
		repeat = true
		at = next
		return err
	}
	err := retry.Policy{}.Do(ctx, attempt, func(error) bool { return repeat })
	if !commitsize.Exceeded(err) || len(groups) == 1 {
		return err
	}
	half := len(groups) / 2
	if err := c.commitAt(ctx, at, groups[:half]); err != nil {
		return err
	}
	return c.commitAt(ctx, at, groups[half:])
}

const (
	// fewMarks are taken over so fast that few versions are committed meanwhile.
	fewMarks = 20_000
	// fewVersions cost the committer less than selecting the files again would.
	fewVersions = 16
	// briefMerge is a time in which a remote log gets about that many, so a poll would waste a round trip.
	briefMerge = time.Second
	// maxCatchUps ends the pursuit of writers who mark rows faster than that.
	maxCatchUps = 5
	// groupsAtOnce is how many merged groups read and write deletion vectors at once.
	groupsAtOnce = 16
)

// catchUp makes groups follow the newest version, without checking each version in between. It returns the transaction
// to commit them in, and the groups that are left. The committer still searches these versions for VACUUMs.
func (c *compactor) catchUp(ctx context.Context, groups []*group) (*conflict.Transaction, []*group, error) {
	at := c.txn
	for range maxCatchUps {
		if !c.isWorthCatchingUp(ctx, at) {
			break
		}
		next, listing, err := c.beginWhere(ctx, c.o.Where)
		if err != nil {
			return nil, nil, err
		}
		if !live.DefinitionOf(next).Same(live.DefinitionOf(at)) { // the committer knows which changes are conflicts
			break
		}
		at = next
		var marks int64
		if groups, marks, err = c.follow(ctx, groups, listing); err != nil {
			return nil, nil, err
		}
		if marks <= fewMarks {
			break
		}
	}
	return at, groups, nil
}

// isWorthCatchingUp polls the log. If that fails, the commit goes ahead, because the committer retries its requests.
func (c *compactor) isWorthCatchingUp(ctx context.Context, at *conflict.Transaction) bool {
	if !c.order.sorts() && time.Since(c.began) < briefMerge {
		return false
	}
	if c.call.Poll(ctx) != nil {
		return false
	}
	if c.order.sorts() { // even one version may have many marks, which take long to follow
		return true
	}
	newest, err := c.call.Begin(ctx)
	return err == nil && newest.ReadVersion-at.ReadVersion > fewVersions
}

// follow returns the groups that can be committed on the newer version of a listing, and discards the others.
// Groups that know where their rows went take over the marks of that version, which follow counts.
func (c *compactor) follow(
	ctx context.Context, groups []*group, listing fileindex.Listing,
) (left []*group, marks int64, err error) {
	files, err := c.addsIn(ctx, listing, groups)
	if err != nil {
		return nil, 0, err
	}
	byPath := map[string]*action.Add{}
	for _, f := range files {
		byPath[f.Path] = f
	}
	type outcome struct {
		marks int64
		ok    bool
	}
	outcomes := make([]outcome, len(groups))
	workers, working := errgroup.WithContext(ctx)
	workers.SetLimit(groupsAtOnce)
	if c.order.sorts() { // following trails takes memory
		workers.SetLimit(1)
	}
	for i, g := range groups {
		workers.Go(func() error {
			return host.Guard(func() (err error) {
				outcomes[i].marks, outcomes[i].ok, err = c.takeMarks(working, g, byPath)
				return err
			})
		})
	}
	if err := workers.Wait(); err != nil {
		return nil, 0, err
	}
	for i, g := range groups {
		if outcomes[i].ok {
			marks += outcomes[i].marks
			left = append(left, g)
			continue
		}
		c.discard(ctx, []*group{g})
		c.result.FilesLeft += g.Files
	}
	// Changes of rows leave files in the table if they can mark them. So usually another compaction was faster.
	c.setbacks.overtaken = len(left) == 0 && c.mayMark()
	return left, marks, nil
}

// written returns the groups that a commit has. The others were dropped because of
// [conflict.CommitOptions.PartialCompaction], and their new files are deleted.
func (c *compactor) written(commit *deltalog.Commit, groups []*group) (written []*group) {
	if commit == nil {
		return groups
	}
	added := map[string]bool{}
	for a, err := range commit.Adds() {
		if err != nil {
			return groups
		}
		added[a.Path] = true
	}
	for _, g := range groups {
		if len(g.adds) == 0 || added[g.adds[0].Path] {
			written = append(written, g)
		} else {
			c.result.FilesLeft += g.Files
		}
	}
	return written
}

// transaction returns the transaction that puts the merged files in the place of their sources.
func (c *compactor) transaction(at *conflict.Transaction, groups []*group) *conflict.Transaction {
	txn := *at
	txn.Reads = nil
	txn.ReadFiles = nil
	txn.Actions = nil
	now := time.Now().UnixMilli()
	const changesData = false
	var records []conflict.CompactedFile
	for _, g := range groups {
		for _, f := range g.sources {
			txn.ReadFiles = append(txn.ReadFiles, conflict.ReadFile{
				Path: f.Path, PartitionValues: f.PartitionValues, DeletionVector: f.DeletionVector.UniqueID(),
			})
			txn.Actions = append(txn.Actions, f.Removal(&now, changesData))
		}
		for _, a := range g.adds {
			txn.Actions = append(txn.Actions, a)
		}
		if g.record != nil {
			records = append(records, *g.record)
		}
		if g.moves != nil && len(g.adds) > 0 {
			txn.Sortings = append(txn.Sortings, g.sorting())
		}
	}
	txn.CommitInfo = c.describe(groups)
	if len(records) > 0 {
		conflict.RecordCompaction(txn.CommitInfo, records)
	}
	return &txn
}

// describe returns a commitInfo like that of Spark's OPTIMIZE.
func (c *compactor) describe(groups []*group) *action.CommitInfo {
	metrics := map[string]int64{"numAddedBytes": 0, "numDeletionVectorsRemoved": 0}
	var sizes []int64
	for _, g := range groups {
		metrics["numRemovedFiles"] += int64(g.Files)
		metrics["numRemovedBytes"] += g.Bytes
		for _, f := range g.sources {
			if f.DeletionVector != nil {
				metrics["numDeletionVectorsRemoved"]++
			}
		}
		for _, a := range g.adds {
			metrics["numAddedBytes"] += a.Size
			sizes = append(sizes, a.Size)
		}
	}
	if metrics["numAddedFiles"] = int64(len(sizes)); len(sizes) > 0 {
		slices.Sort(sizes)
		for quartile, name := range []string{
			"minFileSize", "p25FileSize", "p50FileSize", "p75FileSize", "maxFileSize",
		} {
			metrics[name] = sizes[min(quartile*len(sizes)/4, len(sizes)-1)]
		}
	}
	auto := strconv.FormatBool(c.policy.isAutomatic())
	parameters := map[string]string{"predicate": "[]", "zOrderBy": "[]", "auto": auto}
	if c.o.Where != "" {
		parameters["predicate"] = operation.List(c.o.Where)
	}
	info := operation.Info("OPTIMIZE", parameters, metrics)
	operation.SetUserMetadata(info, c.o.UserMetadata)
	operation.PreservesRowIDs(info, c.txn.Metadata)
	return info
}

// count adds a commit to the result. Its files are the table's now.
func (c *compactor) count(committed conflict.Committed, groups []*group) {
	one := Result{Version: committed.Version, Commits: 1}
	for _, g := range groups {
		one.FilesRemoved += g.Files
		one.BytesRemoved += g.Bytes
		one.Rows += g.rows
		for _, a := range g.adds {
			one.FilesAdded++
			one.BytesAdded += a.Size
			c.made[fileindex.PathHash(a.Path)] = true
		}
		g.committed = true
		g.adds = nil
	}
	addCommits(&c.result, one)
}

// addCommits adds what one run has committed to a total. A run without commits has only zeros, and version -1.
func addCommits(total *Result, run Result) {
	total.Version = max(total.Version, run.Version)
	total.Commits += run.Commits
	total.FilesRemoved += run.FilesRemoved
	total.BytesRemoved += run.BytesRemoved
	total.FilesAdded += run.FilesAdded
	total.BytesAdded += run.BytesAdded
	total.Rows += run.Rows
}
