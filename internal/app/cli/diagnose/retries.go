package diagnose

import (
	"bufio"
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/delta/catalyst"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// skipRetries finds the newest commits that are later attempts of the job itself: a job that was aborted is run again,
// and what it then commits isn't what it lost to.
func (f *checkFlags) skipRetries(
	ctx context.Context, log *deltalog.Log, newest *deltalog.Snapshot, env predicate.Env,
) error {
	table, err := newest.Table()
	if err != nil || len(f.wheres.sql) == 0 {
		return nil // the check reports the error
	}
	for version := newest.Version; version > 1; version-- {
		commit, err := log.Commit(ctx, version)
		if err != nil || !f.isAttempt(commit, table, env) { // the log may no longer have it
			break
		}
		f.retries = append(f.retries, version)
	}
	return ctx.Err()
}

// isAttempt reports whether a commit has the job's own condition. A printed part with several meanings may be all that
// tells two conditions apart, so the commit then counts as another job's.
func (f *checkFlags) isAttempt(commit *deltalog.Commit, table *schema.Table, env predicate.Env) bool {
	var own []string
	for _, sql := range f.wheres.sql {
		c, err := base.ParseRead(sql, table, env)
		if err != nil || c.Doubtful { // the check reports the error
			return false
		}
		own = append(own, comparisons(c.Expr, table, c.Env(env))...)
	}
	reads, err := history.EstimateReads(commit, table, env)
	if len(own) == 0 || err != nil || reads.Source != history.Predicate || catalyst.Printed(reads.Note) {
		return false
	}
	e, err := predicate.Parse(reads.Predicate, predicate.ParseOptions{})
	return err == nil && sameMembers(own, comparisons(e, table, env))
}

// comparisons returns the conjuncts of a condition that compare columns of the table with constants, in one spelling.
func comparisons(e predicate.Expr, table *schema.Table, env predicate.Env) (list []string) {
	env.Joined = true
	for _, conjunct := range predicate.Conjuncts(e) {
		bound, err := predicate.Bind(conjunct, table, env)
		if err == nil && len(bound.Columns()) == 1 && bound.Deterministic() {
			list = append(list, bound.Root.String())
		}
	}
	return list
}

func sameMembers(a, b []string) bool {
	a, b = slices.Clone(a), slices.Clone(b)
	slices.Sort(a)
	slices.Sort(b)
	return slices.Equal(slices.Compact(a), slices.Compact(b))
}

// printStart says which start of the job was assumed, if none was given.
func (f *checkFlags) printStart(w *bufio.Writer) {
	switch {
	case len(f.retries) > 0:
		base.Wrap(w, 0, 0,
			fmt.Sprintf("Assumed that version %d, which has the same condition, is a later attempt of this job, and "+
				"that the first one lost to version %d. Otherwise, add --lost-to VERSION.", f.retries[0], f.lostTo))
	case f.readVersion == base.Latest && f.readTimestamp == "" && f.lostTo == base.Latest:
		base.Wrap(w, 0, 0,
			"Assumed that the job started just before the newest commit. If it started earlier, add "+
				"--read-timestamp TIME.")
	}
}
