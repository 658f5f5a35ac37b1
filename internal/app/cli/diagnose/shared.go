package diagnose

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A sharedScan answers several searches in one pass over the files. The reader skips the files that no search may
// match. Each search then evaluates its own program on the others, so it gets its own answer or error.
//
// The facts are decoded once, for the demands of all searches. They are always proofs, but their strength may depend on
// the other demands: an empty file is only recognized if bounds are demanded, and a demanded key that occurs twice in
// a file's statistics makes the other columns doubtful, too.
type sharedScan struct {
	searches []*search
	options  deltalog.BatchOptions // Stats and Report
	workers  int                   // searches to evaluate in parallel; 0 means one per processor
	steps    *base.Steps           // counts the files that are evaluated

	everyFile bool // the reader skips nothing
	first     bool // each search only finds its first hit

	// visit gets the result of a search for a batch, in log order; it may be nil. Its calls never overlap.
	visit    func(search int, b pathsBatch, r vectorized.Result) error
	visiting sync.Mutex

	outcomes  []outcome            // by search
	scratches []vectorized.Scratch // by worker
}

// An outcome is what a shared scan has found out about one search.
type outcome struct {
	counts vectorized.Stats // zero if only the first hit is wanted
	hit    *vectorized.Hit
	err    error // its predicate fails on the values of a partition
}

func (o *outcome) isFinal() bool { return o.hit != nil || o.err != nil }

// run scans a snapshot. It forgets the outcomes of an earlier call. An error of one search is no error of the scan.
func (s *sharedScan) run(ctx context.Context, snapshot *deltalog.Snapshot) error {
	s.outcomes = make([]outcome, len(s.searches))
	if len(s.searches) == 0 {
		return nil
	}
	s.scratches = make([]vectorized.Scratch, min(cmp.Or(s.workers, runtime.GOMAXPROCS(0)), len(s.searches)))
	var fields storedadds.Fields
	if s.visit != nil {
		fields = storedadds.Path
	}
	layout, o := s.plan(ctx)
	err := fileindex.EachPruned(ctx, snapshot, layout, o, fields, func(b *fileindex.Batch) error {
		return s.answerBatch(ctx, b)
	})
	if err == errAllFinal {
		return nil
	}
	return err
}

var errAllFinal = errors.New("all searches have their final outcomes")

// A pathsBatch is a batch whose paths are found by the rows of its facts.
type pathsBatch struct {
	facts *colstats.Batch
	paths []string // nil if the scan visits nothing
	kept  []uint64 // the rows that the reader has kept, which have paths; nil for all
}

func byRows(b *fileindex.Batch) pathsBatch {
	if b.Len == b.Facts.Len() {
		return pathsBatch{facts: b.Facts, paths: b.Paths}
	}
	rows := pathsBatch{facts: b.Facts, paths: make([]string, b.Facts.Len()), kept: bitset.New(b.Facts.Len())}
	for i, path := range b.Paths {
		rows.paths[b.Row(i)] = path
		bitset.Set(rows.kept, b.Row(i))
	}
	return rows
}

// answerBatch runs the searches on a batch.
func (s *sharedScan) answerBatch(ctx context.Context, b *fileindex.Batch) error {
	s.steps.Add(b.Facts.Len())
	rows := byRows(b)
	err := s.eachSearch(ctx, func(i int, scratch *vectorized.Scratch) error {
		return s.evaluate(ctx, i, rows, scratch)
	})
	if err == nil && !slices.ContainsFunc(s.outcomes, func(o outcome) bool { return !o.isFinal() }) {
		return errAllFinal
	}
	return err
}

// plan returns what the reader decodes and skips.
func (s *sharedScan) plan(ctx context.Context) (*colstats.Layout, deltalog.BatchOptions) {
	o := s.options
	var all, partitions []*colstats.Layout
	if union := s.union(); union != nil {
		o.Prune = union.Prune()
		all = append(all, union.Layout()) // Prune needs its columns first
	}
	for _, search := range s.searches {
		all = append(all, search.program.Layout())
		partitions = append(partitions, search.program.PartitionOnly().Layout())
	}
	if !s.first {
		o.Left = &checkpoint.Left{Layout: merged(partitions), Take: func(b *colstats.Batch) error {
			return s.eachSearch(ctx, func(i int, scratch *vectorized.Scratch) error {
				return s.countLeft(i, b, scratch)
			})
		}}
	}
	return merged(all), o
}

// union returns a program that keeps the files that any search may match, or nil if all files must be read.
func (s *sharedScan) union() *vectorized.Program {
	switch {
	case s.everyFile:
		return nil
	case len(s.searches) == 1:
		return s.searches[0].program
	}
	var reads []*predicate.Predicate
	for _, search := range s.searches {
		reads = append(reads, search.reads...)
	}
	union, err := vectorized.Compile(reads, vectorized.Options{})
	if err != nil { // each search was compiled, so they can only exceed a limit together. Skipping nothing is right
		return nil
	}
	return union
}

// merged returns a layout that has all that some layouts demand. It begins with the columns of the first.
func merged(layouts []*colstats.Layout) *colstats.Layout {
	all := &colstats.Layout{Table: layouts[0].Table}
	for _, layout := range layouts {
		for _, d := range layout.Demands {
			i := slices.IndexFunc(all.Demands, func(other colstats.Demand) bool { return other.Column == d.Column })
			if i < 0 {
				all.Demands = append(all.Demands, d)
				continue
			}
			all.Demands[i].Bounds = all.Demands[i].Bounds || d.Bounds
			all.Demands[i].Nulls = all.Demands[i].Nulls || d.Nulls
		}
	}
	return all
}

// eachSearch calls do for the searches that have no final outcome, in parallel.
func (s *sharedScan) eachSearch(ctx context.Context, do func(search int, scratch *vectorized.Scratch) error) error {
	workers, ctx := errgroup.WithContext(ctx)
	for w := range s.scratches {
		workers.Go(func() error {
			for i := w; i < len(s.searches); i += len(s.scratches) {
				if s.outcomes[i].isFinal() {
					continue
				}
				err := cmp.Or(do(i, &s.scratches[w]), ctx.Err())
				if predicate.ErrorClass(err) != "" {
					s.outcomes[i].err = err
				} else if err != nil {
					return err
				}
			}
			return nil
		})
	}
	return workers.Wait()
}

// evaluate runs a search on a batch.
func (s *sharedScan) evaluate(ctx context.Context, search int, b pathsBatch, scratch *vectorized.Scratch) error {
	program := s.searches[search].program
	b.facts = b.facts.Select(program.Layout())
	defer b.facts.Release()
	if s.first {
		var err error
		s.outcomes[search].hit, _, err = program.FirstOf(ctx, []*colstats.Batch{b.facts})
		return err
	}
	r, err := program.Eval(b.facts, scratch)
	if err != nil {
		return err
	}
	for w, kept := range b.kept { // the reader has proven that no search matches the other files
		r.May[w] &= kept
	}
	s.outcomes[search].count(b.facts.Len(), bitset.Count(r.Partition), bitset.Count(r.May))
	if s.visit == nil {
		return nil
	}
	s.visiting.Lock()
	defer s.visiting.Unlock()
	return s.visit(search, b, r)
}

// countLeft counts files that the reader has skipped, as a [vectorized.Census] does. A census for each search would
// take kilobytes.
func (s *sharedScan) countLeft(search int, b *colstats.Batch, scratch *vectorized.Scratch) error {
	program := s.searches[search].program.PartitionOnly()
	if program.MatchesAll() {
		s.outcomes[search].count(b.Len(), b.Len(), 0)
		return nil
	}
	own := b.Select(program.Layout())
	defer own.Release()
	r, err := program.Eval(own, scratch)
	s.outcomes[search].count(b.Len(), bitset.Count(r.May), 0)
	return err
}

// count counts some files, of which some are in a partition that may match, and some of these are kept.
func (o *outcome) count(files, inPartition, kept int) {
	o.counts.Add(vectorized.Stats{
		Considered:         int64(files),
		SkippedByPartition: int64(files - inPartition),
		SkippedByStats:     int64(inPartition - kept),
	})
}
