package live

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Files returns the files of a recent version in which one of the predicates may be TRUE, for reading their rows.
func (s *State) Files(ctx context.Context, v Version, where ...predicate.Expr) ([]params.File, error) {
	s.rows.inUse.Store(true)
	matches, err := s.find(ctx, v, where)
	return filesOf(matches), err
}

// FilesIn is like Files for a snapshot. It doesn't load the files of the newest version into memory.
func (s *State) FilesIn(
	ctx context.Context, snapshot *deltalog.Snapshot, env predicate.Env, where ...predicate.Expr,
) ([]params.File, error) {
	s.rows.inUse.Store(true)
	table, err := snapshot.Table()
	if err != nil {
		return nil, err
	}
	program, err := s.compile(table, where, env)
	if err != nil {
		return nil, err
	}
	matches, err := fileindex.Scan(ctx, snapshot, program, s.statsOptions())
	return filesOf(matches), err
}

// FileCount returns the number of files in a version, or 0 if counting them would take requests.
func (s *State) FileCount(version int64) int64 {
	if head := s.Head(); head.Version == version && head.Size != nil {
		return head.Size.Files
	}
	return s.files.Count(version)
}

// find returns the files of a version in which one of the predicates may be TRUE.
func (s *State) find(ctx context.Context, v Version, where []predicate.Expr) ([]fileindex.Match, error) {
	table, err := s.schemaOf(v.Metadata)
	if err != nil {
		return nil, err
	}
	program, err := s.compile(table, where, v.Env)
	if err != nil {
		return nil, err
	}
	return s.files.Select(ctx, fileindex.Version{Number: v.Number, TableID: v.Metadata.ID}, program)
}

// compile compiles predicates into a program that also proves that all rows of a file match.
func (s *State) compile(table *schema.Table, where []predicate.Expr, env predicate.Env) (*vectorized.Program, error) {
	reads := make([]*predicate.Predicate, len(where))
	for i, e := range where {
		var err error
		if reads[i], err = predicate.Bind(e, table, env); err != nil {
			return nil, err
		}
	}
	return vectorized.Compile(reads, vectorized.Options{Verdicts: true, Workers: s.o.Commit.Workers})
}

// A parsedSchema is the schema of some metadata. Actions never change, so their pointers tell them apart.
type parsedSchema struct {
	metadata *action.Metadata
	table    *schema.Table
}

// schemaOf parses a schema, and remembers its last result. Unlike [State.Stored], it also works for a table whose rows
// can't be read.
func (s *State) schemaOf(m *action.Metadata) (*schema.Table, error) {
	if last := s.schema.Load(); last != nil && last.metadata == m {
		return last.table, nil
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err == nil {
		s.schema.Store(&parsedSchema{metadata: m, table: table})
	}
	return table, err
}

func (s *State) statsOptions() colstats.Options {
	return colstats.Options{Allocator: s.o.Commit.Memory, Zone: s.o.Commit.PartitionZone}
}

func filesOf(matches []fileindex.Match) []params.File {
	files := make([]params.File, len(matches))
	for i, m := range matches {
		files[i] = params.File{Add: m.Add, AllMatch: m.All}
	}
	return files
}
