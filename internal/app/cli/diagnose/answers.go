package diagnose

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/predicate"
)

// An answerer answers the queries of deltaskip files.
type answerer struct {
	*app
	table *table
	flags filesFlags
	w     *bufio.Writer

	waiting  []waitingQuery // for the next scan, in the order of the input
	searches []*search      // one for each valid query
	bytes    int64          // estimated memory of the waiting queries

	failed     int
	firstError error
}

type waitingQuery struct {
	Query
	search int   // its place among the searches of the scan, if it is valid
	err    error // why it is invalid
}

// answerQueries answers all queries. It then fails if one of them has, because a script may see only the exit code.
func (a *app) answerQueries(ctx context.Context, t *table, f filesFlags) error {
	x := &answerer{app: a, table: t, flags: f}
	err := base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		x.w = w
		return x.answerAll(ctx)
	})
	if err != nil || x.failed == 0 {
		return err
	}
	return base.PartialError{Text: fmt.Sprintf("%s failed, so any file may match; the first error is: %s",
		base.Count(x.failed, "query", "queries"), base.OneLine(x.firstError))}
}

func (x *answerer) answerAll(ctx context.Context) error {
	for q, err := range readQueries(ctx, x.flags.queries) {
		waiting := waitingQuery{Query: q, search: len(x.searches), err: err}
		if err == nil {
			waiting.err = x.addSearch(q.Predicate)
		}
		if waiting.err != nil && classOf(waiting.err) == "" { // the queries before it still get their answers
			return cmp.Or(x.answerWaiting(ctx), q.explain(waiting.err))
		}
		x.waiting = append(x.waiting, waiting)
		x.bytes += textFootprint(q)
		if x.bytes < maxScanBytes {
			continue
		}
		if err := x.answerWaiting(ctx); err != nil {
			return err
		}
	}
	return x.answerWaiting(ctx)
}

// addSearch compiles a query for the next scan.
func (x *answerer) addSearch(sql string) error {
	x.table.widened = false // by an earlier query
	x.table.assumptions = nil
	read, err := x.table.bind(sql)
	if err != nil {
		return invalidQuery{err}
	}
	s, err := newSearch(x.table, []*predicate.Predicate{read}, x.flags)
	if err != nil {
		return err
	}
	if x.flags.verbose {
		x.printPlan(s)
	}
	x.searches = append(x.searches, s)
	x.bytes += treeFootprint(read.Root)
	return nil
}

// answerWaiting scans the table once, and answers the queries that wait.
func (x *answerer) answerWaiting(ctx context.Context) error {
	paths := &sortedPaths{verdicts: x.flags.verdict}
	defer paths.close()
	outcomes, err := x.scan(ctx, paths)
	if err != nil {
		return err
	}
	for _, q := range x.waiting {
		found := outcome{err: q.err}
		if q.err == nil {
			found = outcomes[q.search]
		}
		if found.err != nil {
			x.failed++
			x.firstError = cmp.Or(x.firstError, q.explain(found.err))
		}
		if err := base.PrintObject(x.w, func(j *base.JSONWriter) { x.write(ctx, j, q, found, paths) }); err != nil {
			return err
		}
	}
	x.waiting = nil
	x.searches = nil
	x.bytes = 0
	x.table.now = time.Time{} // the next queries may come much later
	return nil
}

// scan runs the searches. If the answers are lists, paths gets their files.
func (x *answerer) scan(ctx context.Context, paths *sortedPaths) (_ []outcome, err error) {
	var report checkpoint.Report
	if x.flags.verbose {
		defer x.printSteps(&report)
	}
	scan := &sharedScan{
		searches: x.searches,
		options:  deltalog.BatchOptions{Stats: x.flags.statsOptions(x.table), Report: &report},
		workers:  x.flags.workers,
		steps:    &base.Steps{App: x.App},
		first:    x.flags.first,
	}
	scan.steps.Pass(x.table.files())
	defer scan.steps.End()
	if x.flags.count || x.flags.first { // the paths of first hits are read on demand
		err = x.table.snapshot.WithFallback(ctx, func(s *deltalog.Snapshot) error { return scan.run(ctx, s) })
	} else {
		err = paths.collect(ctx, x.table.snapshot, scan)
	}
	return scan.outcomes, err
}

// write writes the members of an answer.
func (x *answerer) write(ctx context.Context, j *base.JSONWriter, q waitingQuery, found outcome, paths *sortedPaths) {
	j.Member("id", q.ID)
	switch {
	case found.err != nil:
		j.Member("candidates", nil)
		j.Member("error", errorJSON{Class: classOf(found.err), Message: found.err.Error()})
	case x.flags.count:
		j.Member("candidates", nil)
		j.Member("error", nil)
		j.Member("count", kept(found.counts))
	case x.flags.first:
		candidates := []string{}
		if found.hit != nil {
			candidates = append(candidates, found.hit.Path)
		}
		j.Member("candidates", candidates)
		j.Member("error", nil)
	default:
		paths.writeCandidates(ctx, j, q.search)
		j.Member("error", nil)
		paths.writeVerdicts(ctx, j, q.search, found.counts.Considered)
	}
}

// errorJSON is why a query has failed.
type errorJSON struct {
	Class   string `json:"class"`
	Message string `json:"message"`
}
