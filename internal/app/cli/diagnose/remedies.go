package diagnose

import (
	"bufio"
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/exception"
	"github.com/deltaskip/deltaskip/internal/app/remedy"
)

// remedies returns what helps against a conflict, or nil if the conflict's hint says it.
func (c *checking) remedies(ctx context.Context, found *conflict.Conflict) []remedy.Remedy {
	if found == nil {
		return nil
	}
	job := remedy.Job{
		Conflict: found, Engines: c.engines(), Txn: c.txn, Filter: c.filter, Selecting: c.selecting,
		Table: base.SqlName(c.table), Snapshot: c.snapshot, Current: c.txn.Metadata, Zone: c.options.PartitionZone,
		RemovedRows: c.options.RemovedRows,
	}
	if head, err := c.log.Head(ctx); err == nil { // otherwise, the version that was read has to do
		job.Current = head.Metadata
	}
	if c.facts != nil {
		for _, r := range c.facts.Winners {
			if r.Version == found.Winner.Version {
				job.Rearranged = r.Rearranged
				job.Removed = r.Removes
			}
		}
	}
	if c.loss != nil {
		job.Message = c.loss.Message
		if base.TargetPattern().MatchString(c.loss.Table) {
			job.Table = c.loss.Table
		}
		if c.loss.unknownReads {
			job.Txn = nil
		}
	}
	return remedy.For(ctx, job)
}

// engines returns the engines that remedies are for: the one that wrote the error message, or those that write to the
// table.
func (c *checking) engines() (list []exception.Engine) {
	if c.loss != nil {
		return []exception.Engine{c.loss.Engine}
	}
	names := slices.Clone(c.writers)
	if c.snapshot != nil && c.snapshot.Info != nil {
		names = append(names, c.snapshot.Info.EngineInfo())
	}
	for _, name := range names {
		if e := exception.EngineOf(name); e != 0 && !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	if len(list) == 0 {
		list = []exception.Engine{exception.Spark}
	}
	slices.Sort(list)
	return list
}

// printRemedies prints what to do.
func printRemedies(w *bufio.Writer, kind conflict.Kind, list []remedy.Remedy) {
	fmt.Fprintln(w, "What to do:")
	if kind != conflict.ConcurrentTransaction { // the other run may have written the same batch
		base.Wrap(w, 2, 0, "Run the job again, including its reads. The aborted attempt wrote nothing.")
	}
	for i, r := range list {
		text := r.Text
		if r.For != remedy.AllEngines && (i == 0 || list[i-1].For != r.For) {
			text = "To avoid it with " + r.For + ": " + text
		}
		base.Wrap(w, 2, 0, text)
		for _, sql := range r.SQL {
			base.WrapCode(w, 4, sql)
		}
		if r.Python != "" {
			base.WrapCode(w, 4, r.Python)
		}
	}
}
