package live

import (
	"cmp"
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Files returns the files of a recent version in which a predicate may be TRUE, for reading their rows. The adds may be
// trimmed: see [Need].
func (s *State) Files(ctx context.Context, v Version, where predicate.Expr) ([]params.File, error) {
	return collect(func(visit PartVisitor) error { return s.EachPart(ctx, v, where, visit) })
}

// FilesIn is like Files for a snapshot. It doesn't load the files of the newest version into memory.
func (s *State) FilesIn(
	ctx context.Context, snapshot *deltalog.Snapshot, env predicate.Env, where predicate.Expr,
) ([]params.File, error) {
	return collect(func(visit PartVisitor) error { return s.EachPartIn(ctx, snapshot, env, where, visit) })
}

// FileCount returns the number of files in a version, or 0 if counting them would take requests.
func (s *State) FileCount(version int64) int64 {
	if head := s.Head(); head.Version == version && head.Size != nil {
		return head.Size.Files
	}
	return s.files.Count(version)
}

// ForgetFiles drops the files in memory, because they may come from a wrong checkpoint.
func (s *State) ForgetFiles() { s.files.Reset() }

// find returns the files of a version in which one of the predicates may be TRUE. need may be nil.
func (s *State) find(ctx context.Context, v Version, need *Need, reads []conflict.Read) ([]params.File, error) {
	if need != nil {
		return collect(func(visit PartVisitor) error { return s.eachPart(ctx, v, reads, *need, visit) })
	}
	ctx, end := labels.Begin(ctx, labels.Select, s.o.Commit.Table, v.Metadata)
	defer end()
	program, err := s.compile(v.Metadata, v.Env, reads)
	if err != nil {
		return nil, err
	}
	matches, err := s.files.Select(ctx, fileindex.Version{Number: v.Number, TableID: v.Metadata.ID}, program)
	return FilesOf(matches), err
}

// compile compiles reads into a program that also proves that all rows of a file match.
func (s *State) compile(m *action.Metadata, env predicate.Env, reads []conflict.Read) (*vectorized.Program, error) {
	workers := cmp.Or(s.o.Commit.Workers, ordered.Decoders()) // each holds a batch
	return conflict.CompileReads(m, env, reads, vectorized.Options{Verdicts: true, Workers: workers})
}

func (s *State) statsOptions() colstats.Options {
	return colstats.Options{Allocator: s.o.Commit.Memory, Zone: s.o.Commit.PartitionZone}
}

// FilesOf returns the files of a selection.
func FilesOf(matches []fileindex.Match) []params.File {
	files := make([]params.File, len(matches))
	for i, m := range matches {
		files[i] = params.File{Add: m.Add, AllMatch: m.All}
	}
	return files
}
