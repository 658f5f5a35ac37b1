package fileindex

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Match is a file in which rows may match.
type Match struct {
	Add *action.Add
	All bool // every row of the file matches
}

// Find returns the files of a version in which rows may match one of the predicates, in log order. The caller may
// change them. The error matches ErrVersion if the version is newer than the index, or too old: then ask for the newest
// one. It also does if the index has the files of another table, because the table was replaced.
func (x *Index) Find(
	ctx context.Context, version int64, tableID string, where []predicate.Expr, env predicate.Env,
) ([]Match, error) {
	table, err := x.tableAt(version, tableID)
	if err != nil {
		return nil, err
	}
	program, err := Compile(table, where, env, x.o.Workers)
	if err != nil {
		return nil, err
	}
	for {
		f, err := x.evaluate(ctx, version, program)
		if err != nil {
			return nil, err
		}
		if f != nil {
			defer f.release()
			return f.matches(ctx)
		}
		if err := x.prepare(ctx, version, program.Layout()); err != nil {
			return nil, err
		}
	}
}

// Compile compiles predicates into a program that also proves that all rows of a file match.
func Compile(table *schema.Table, where []predicate.Expr, env predicate.Env, workers int) (*vectorized.Program, error) {
	reads := make([]*predicate.Predicate, len(where))
	for i, e := range where {
		var err error
		if reads[i], err = predicate.Bind(e, table, env); err != nil {
			return nil, err
		}
	}
	return vectorized.Compile(reads, vectorized.Options{Verdicts: true, Workers: workers})
}

// Scan finds the same files as an index, in a snapshot.
func Scan(
	ctx context.Context, s *deltalog.Snapshot, where []predicate.Expr, env predicate.Env, o Options,
) ([]Match, error) {
	table, err := s.Table()
	if err != nil {
		return nil, err
	}
	program, err := Compile(table, where, env, o.Workers)
	if err != nil {
		return nil, err
	}
	var matches []Match
	stats := colstats.Options{Allocator: o.Allocator, Zone: o.Zone, Lines: true}
	batches := s.Batches(ctx, program.Layout(), deltalog.BatchOptions{Stats: stats, Prune: program.Prune()})
	_, err = program.Scan(ctx, batches, func(b *colstats.Batch, _ int64, r vectorized.Result) error {
		rows := slices.Collect(colstats.EachSet(r.May))
		if len(rows) == 0 {
			return nil
		}
		lines, err := b.Lines(rows)
		if err != nil {
			return err
		}
		for i, row := range rows {
			m, err := parseMatch(lines[i], r.Verdict(row) == vectorized.All)
			if err != nil {
				return err
			}
			matches = append(matches, m)
		}
		return nil
	})
	return matches, err
}

// tableAt returns the schema of a version that the index has.
func (x *Index) tableAt(version int64, id string) (*schema.Table, error) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	err := x.has(version)
	if err == nil && id != x.metadata.ID {
		err = fmt.Errorf("%w: it has the files of table %s, not of %s", ErrVersion, x.metadata.ID, id)
	}
	return x.table, err
}

// has returns an error unless the index can answer for a version. The caller holds mu.
func (x *Index) has(version int64) error {
	switch {
	case x.err != nil:
		return x.err
	case version < x.oldest || version > x.version:
		return fmt.Errorf("%w: it has %d to %d, not %d", ErrVersion, x.oldest, x.version, version)
	}
	return nil
}

// found has the files that a predicate selected. Their adds have not been read yet.
type found struct {
	x       *Index
	version int64
	stored  *stored // retained; nil if there is none
	old     []*selection
	recent  []match
}

type match struct {
	line []byte
	all  bool
}

// evaluate selects files by their facts alone. It returns nil if facts are missing.
func (x *Index) evaluate(ctx context.Context, version int64, program *vectorized.Program) (_ *found, err error) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if err := x.has(version); err != nil {
		return nil, err
	}
	layout := program.Layout()
	if x.table != layout.Table {
		return nil, fmt.Errorf("%w: version %d has another schema", ErrVersion, version)
	}
	if x.layout == nil || !covers(x.layout, layout) || len(x.pending) > 0 && x.pending[0].added <= version {
		return nil, nil
	}
	f := &found{x: x, version: version}
	defer func() {
		if err != nil {
			f.release()
		}
	}()
	if x.stored != nil {
		x.stored.refs.Add(1)
		f.stored = x.stored
		zones := x.zones.Select(layout)
		defer zones.Release()
		if _, err := program.ScanIn(ctx, zones, f.add); err != nil {
			return nil, err
		}
	}
	scratch := scratches.Get().(*vectorized.Scratch)
	defer scratches.Put(scratch)
	for _, s := range x.segments {
		if err := f.addSegment(program, s, scratch); err != nil {
			return nil, err
		}
	}
	return f, nil
}

var scratches = sync.Pool{New: func() any { return new(vectorized.Scratch) }}

// add adds the selected files of a batch of the checkpoint.
func (f *found) add(b *colstats.Batch, base int64, r vectorized.Result) error {
	s := &selection{batch: b, base: base}
	for row := range colstats.EachSet(r.May) {
		s.rows, s.all = append(s.rows, row), append(s.all, r.Verdict(row) == vectorized.All)
	}
	if len(s.rows) > 0 {
		b.Retain()
		f.old = append(f.old, s)
	}
	return nil
}

// addSegment adds the selected files of a segment.
func (f *found) addSegment(program *vectorized.Program, s *segment, scratch *vectorized.Scratch) error {
	b := s.batch.Select(program.Layout())
	defer b.Release()
	r, err := program.Eval(b, scratch)
	if err != nil {
		return err
	}
	for row := range colstats.EachSet(r.May) {
		if file := s.files[row]; file.at(f.version) {
			f.recent = append(f.recent, match{file.line, r.Verdict(row) == vectorized.All})
		}
	}
	return nil
}

func (f *found) release() {
	for _, s := range f.old {
		s.batch.Release()
	}
	f.old = nil
	if f.stored != nil {
		f.stored.release()
		f.stored = nil
	}
}

// matches reads the adds of the selected files.
func (f *found) matches(ctx context.Context) ([]Match, error) {
	var lines []match
	for _, s := range f.old {
		files, err := f.stored.files(ctx, s)
		if err != nil {
			return nil, err
		}
		f.x.mu.RLock()
		for i, file := range files {
			if a, ok := f.x.histories[file.key]; !ok || a.first > f.version {
				lines = append(lines, match{file.line, s.all[i]})
			}
		}
		err = f.x.err // the histories are gone if the index was closed
		f.x.mu.RUnlock()
		if err != nil {
			return nil, err
		}
	}
	matches := make([]Match, 0, len(lines)+len(f.recent))
	for _, m := range append(lines, f.recent...) {
		match, err := parseMatch(m.line, m.all)
		if err != nil {
			return nil, err
		}
		matches = append(matches, match)
	}
	return matches, nil
}

func parseMatch(line []byte, all bool) (Match, error) {
	a, err := action.Parse(line)
	if err != nil {
		return Match{}, err
	}
	add, ok := a.(*action.Add)
	if !ok {
		return Match{}, fmt.Errorf("a %s where an add should be", a.Name())
	}
	return Match{add, all}, nil
}
