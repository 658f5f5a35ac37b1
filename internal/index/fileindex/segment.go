package fileindex

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/logline"
)

// A segment is a list of files that commits added, in log order. The list never changes.
type segment struct {
	log   *deltalog.Log
	files []*file
	stats colstats.Options
	facts *facts

	dropped int // how many of the first files lack their lines; protected by recent.mu
}

func newSegment(log *deltalog.Log, files []*file, stats colstats.Options) *segment {
	s := &segment{log: log, files: files, stats: stats}
	s.stats.OwnTrust = colstats.FullTrust
	s.facts = newFacts(len(files), s.batches)
	return s
}

// decodeFiles is how many files are decoded at once. It bounds the memory for lines that are read again.
const decodeFiles = 8 << 10

// columnsFor is like [facts.load], without a limit. [generation.shrink] makes room for the columns afterwards.
func (s *segment) columnsFor(ctx context.Context, layout *colstats.Layout) (*decoded, error) {
	return s.facts.load(ctx, layout, math.MaxInt64)
}

// batches decodes all files.
func (s *segment) batches(ctx context.Context, layout *colstats.Layout) batches {
	return func(yield func(*colstats.Batch, error) bool) {
		for files := range slices.Chunk(s.files, decodeFiles) {
			b, err := s.decode(ctx, layout, files)
			err = cmp.Or(err, ctx.Err())
			more := yield(b, err)
			b.Release()
			if !more || err != nil {
				return
			}
		}
	}
}

// decode returns a batch even with an error. The caller releases it.
func (s *segment) decode(ctx context.Context, layout *colstats.Layout, files []*file) (*colstats.Batch, error) {
	b := colstats.NewBuilder(layout, s.stats)
	defer b.Close()
	lines, err := linesOf(ctx, s.log, files)
	if err != nil {
		return b.Flush(), err
	}
	var scanner logline.Line
	for i, f := range files {
		b.SetTrust(f.trust)
		if err := b.AppendLine(lines[i], &scanner); err != nil {
			return b.Flush(), fmt.Errorf("version %d: %w", f.added, err)
		}
	}
	return b.Flush(), nil
}

// survivorsOf returns the files that a selection keeps in some segments.
func survivorsOf(ctx context.Context, r *recent, segments []*segment, wanted *selection) ([]survivor, error) {
	var survivors []survivor
	var files []*file
	for _, s := range segments {
		columns, err := s.columnsFor(ctx, wanted.program.Layout())
		if err != nil {
			return nil, err
		}
		hits, err := columns.search(ctx, wanted, len(s.files)) // all, because later commits may have removed most
		if err != nil {
			return nil, err
		}
		for _, hit := range hits {
			if f := s.files[hit.File]; f.at(wanted.version) {
				files = append(files, f)
				survivors = append(survivors, survivor{all: hit.All, key: f.key, added: f.added})
			}
		}
	}
	if len(wanted.files)+len(files) > wanted.maxFiles {
		return nil, errManyFiles
	}
	lines, err := linesOf(ctx, r.log, files)
	for i := range lines {
		survivors[i].line = lines[i]
	}
	return survivors, err
}
