package diagnose

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// clockSlack is the largest assumed difference between the clocks of two machines.
const clockSlack = time.Hour

// session returns the environment in which a transaction that read the snapshot evaluated its predicates. It ran at
// some time between that version and now.
func session(env predicate.Env, read *deltalog.Snapshot) predicate.Env {
	env.Now = time.Now().Add(clockSlack)
	if began := read.Timestamp(); began != nil {
		env.Since = time.UnixMilli(*began).Add(-clockSlack)
	}
	return env
}

// selection is what the predicates of a transaction select at the version that it read.
type selection struct {
	files []conflict.ReadFile // of these, the ones that winners removed
	stats vectorized.Stats    // of all files; zero if winners removed none
}

// selectRemoved returns the files that the reads select at the version that was read, and that a later commit removed.
// Only these can conflict as files that were read. It skips files by statistics in every mode, because every engine
// does that when it reads: mode off is about how it compares what others added since.
func selectRemoved(
	ctx context.Context, removed map[string]bool, read *deltalog.Snapshot, reads []*predicate.Predicate,
	o colstats.Options,
) (s selection, err error) {
	if len(removed) == 0 || len(reads) == 0 {
		return s, nil
	}
	s, err = selectAmong(ctx, removed, read, reads, o)
	if predicate.ErrorClass(err) != "" { // a predicate fails for some partition: then any file may have been read
		all, err := predicate.Bind(predicate.Lit(true), reads[0].Table, predicate.Env{})
		if err != nil {
			return s, err
		}
		return selectAmong(ctx, removed, read, []*predicate.Predicate{all}, o)
	}
	return s, err
}

func selectAmong(
	ctx context.Context, removed map[string]bool, read *deltalog.Snapshot, reads []*predicate.Predicate,
	o colstats.Options,
) (s selection, err error) {
	program, err := vectorized.Compile(reads, vectorized.Options{})
	if err != nil {
		return s, err
	}
	batches := read.Batches(ctx, program.Layout(), deltalog.BatchOptions{Stats: o, Paths: true})
	s.stats, err = program.Scan(ctx, batches, func(b *colstats.Batch, _ int64, r vectorized.Result) error {
		return eachBit(r.May, func(row int) error {
			file, err := b.Path(row)
			if err == nil && removed[fileName(file)] {
				s.files = append(s.files, conflict.ReadFile{Path: file})
			}
			return err
		})
	})
	return s, err
}

// asSpark returns a condition that selects the files that Delta on Spark reads for e. Spark skips files when it reads,
// but only by comparisons of a column with constants. Everything else may be TRUE for any file.
func asSpark(e predicate.Expr) predicate.Expr {
	var args []predicate.Expr
	for _, arg := range e.Children() {
		args = append(args, asSpark(arg))
	}
	switch e.(type) {
	case *predicate.And:
		return predicate.AllOf(args...)
	case *predicate.Or:
		return predicate.AnyOf(args...)
	}
	if comparesConstants(e) {
		return e
	}
	return predicate.Lit(true)
}

// comparesConstants reports whether an expression compares columns with constants, and nothing else.
func comparesConstants(e predicate.Expr) bool {
	column := func(e predicate.Expr) bool { _, ok := e.(*predicate.Column); return ok }
	switch e := e.(type) {
	case *predicate.Literal:
		return true
	case *predicate.And, *predicate.Or, *predicate.Not:
		return !slices.ContainsFunc(e.Children(), func(c predicate.Expr) bool { return !comparesConstants(c) })
	case *predicate.IsNull:
		return column(e.X)
	case *predicate.Compare:
		return column(e.L) && base.Constant(e.R) || base.Constant(e.L) && (column(e.R) || base.Constant(e.R))
	case *predicate.In:
		return column(e.X) && !slices.ContainsFunc(e.List, func(c predicate.Expr) bool { return !base.Constant(c) })
	case *predicate.Call:
		known := slices.Contains([]string{"between", "isnull", "isnotnull", "startswith"}, e.Name)
		return known && column(e.Args[0]) &&
			!slices.ContainsFunc(e.Args[1:], func(c predicate.Expr) bool { return !base.Constant(c) })
	case *predicate.Like:
		pattern, ok := e.Pattern.(*predicate.Literal)
		return ok && column(e.X) && !e.Fold && strings.IndexAny(pattern.Value.S, "%_") == len(pattern.Value.S)-1
	}
	return false
}

// fileName returns the last part of a path, which is the same however a writer spells the path.
func fileName(file string) string { return path.Base(logpath.Canonical(action.ReplayPath(file))) }

// maxCommitsAtOnce is how many commits are read in parallel.
const maxCommitsAtOnce = 16

// A since is what is known about the commits after the version that a transaction read.
type since struct {
	removed map[string]bool // names of the files that they removed
	infos   []*action.CommitInfo
}

// commitsSince reads the commits after a version, up to version last.
func commitsSince(ctx context.Context, log *deltalog.Log, version, last int64, steps *base.Steps) (*since, error) {
	files, err := log.After(ctx, version)
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(f deltalog.CommitFile) bool { return f.Version > last })
	commits := make([]*deltalog.Commit, len(files))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxCommitsAtOnce)
	names := make([][]string, len(files))
	steps.Begin("commits read", int64(len(files)))
	for i, f := range files {
		group.Go(func() error {
			c, err := log.Commit(caching.Listed(ctx, f.Entry), f.Version)
			if err != nil {
				return err
			}
			steps.Add(1)
			commits[i] = &deltalog.Commit{Info: c.Info} // without the text of its files
			for _, r := range c.Removes {
				names[i] = append(names[i], strings.Clone(fileName(r.Path)))
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	s := &since{removed: map[string]bool{}}
	for i, list := range names {
		for _, name := range list {
			s.removed[name] = true
		}
		if info := commits[i].Info; info != nil {
			s.infos = append(s.infos, info)
		}
	}
	return s, nil
}
