package fileindex

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A file is an add of a commit.
type file struct {
	line    []byte
	key     key
	trust   colstats.Trust // in the statistics that the commit computed itself
	added   int64
	removed atomic.Int64 // the version that removed or replaced the file; math.MaxInt64 if none did
}

// at reports whether the file is in a version of the table.
func (f *file) at(version int64) bool { return f.added <= version && version < f.removed.Load() }

func (f *file) bytes() int64 { return int64(cap(f.line)) + bytesPerEntry }

// addedBy returns the files that a commit adds. Each has a copy of its line, so that it can be freed by itself.
func addedBy(c *deltalog.Commit) ([]*file, error) {
	trust := colstats.Trust(0)
	if c.Info != nil {
		trust = colstats.TrustOf(c.Info.EngineInfo(), c.Info.Operation())
	}
	files := make([]*file, c.NumAdds())
	var scanner colstats.Line
	for i := range files {
		k, err := keyOfAdd(c.AddLine(i), &scanner)
		if err != nil {
			return nil, fmt.Errorf("version %d: %w", c.Version, err)
		}
		files[i] = &file{line: bytes.Clone(c.AddLine(i)), key: k, trust: trust, added: c.Version}
		files[i].removed.Store(math.MaxInt64)
	}
	return files, nil
}

// A segment is a list of files that commits added, in log order. The list never changes.
type segment struct {
	files []*file
	stats colstats.Options
	facts *facts
}

func newSegment(files []*file, stats colstats.Options) *segment {
	s := &segment{files: files, stats: stats}
	s.stats.OwnTrust = colstats.FullTrust
	s.facts = newFacts(len(files), s.batches)
	return s
}

// batches decodes all files.
func (s *segment) batches(ctx context.Context, layout *colstats.Layout) batches {
	return func(yield func(*colstats.Batch, error) bool) {
		for files := range slices.Chunk(s.files, colstats.MaxBatchLen) {
			b, err := s.decode(layout, files)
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
func (s *segment) decode(layout *colstats.Layout, files []*file) (*colstats.Batch, error) {
	b := colstats.NewBuilder(layout, s.stats)
	defer b.Close()
	var scanner colstats.Line
	for _, f := range files {
		b.SetTrust(f.trust)
		if err := b.AppendLine(f.line, &scanner); err != nil {
			return b.Flush(), fmt.Errorf("version %d: %w", f.added, err)
		}
	}
	return b.Flush(), nil
}

// appendSurvivors appends the files of a version that a program keeps.
func (s *segment) appendSurvivors(
	ctx context.Context, survivors []survivor, version int64, p *vectorized.Program,
) ([]survivor, error) {
	columns, err := s.facts.load(ctx, p.Layout(), math.MaxInt64) // they are smaller than the lines
	if err != nil {
		return nil, err
	}
	hits, err := columns.search(ctx, p)
	for _, hit := range hits {
		if f := s.files[hit.File]; f.at(version) {
			survivors = append(survivors, survivor{line: f.line, all: hit.All, added: f.added})
		}
	}
	return survivors, err
}
