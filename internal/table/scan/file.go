package scan

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// An openFile is a data file with the rows that its selectors have chosen.
type openFile struct {
	File
	candidates []candidates
	filters    bool // some candidates may not match
	sparse     bool // they are a small part of the file
	scattered  int  // how many rows with keys are apart from the one before

	stored rows.Data // nil until the file is open

	// These are only set if there are candidates.
	data    *rows.File
	search  *rows.Search
	reader  *datafile.Reader
	parquet *datacolumn.File

	early   *budget.Lease // until its row groups have been started
	refs    atomic.Int64
	closers []func()

	freeDescriptor func()
}

func (f *openFile) release() {
	if f.refs.Add(-1) == 0 {
		f.early.Release()
		for _, end := range f.closers {
			end()
		}
		f.freeDescriptor()
	}
}

// openAll opens files in order, and concurrently as far as the budget allows. The caller releases them.
func (r *execution) openAll(files []File) iter.Seq2[*openFile, error] {
	var descriptors *budget.Descriptors
	if logstore.IsLocal(r.version.Source.Table) {
		descriptors = budget.NewDescriptors()
	}
	reserved := func(ctx context.Context) iter.Seq2[*openFile, error] {
		return func(yield func(*openFile, error) bool) {
			for _, file := range files {
				if !yield(r.reserve(ctx, file, descriptors)) {
					return
				}
			}
		}
	}
	atOnce := min(len(files), r.tasks(remoteTasks))
	return ordered.Map(r.ctx, atOnce, reserved, r.open, (*openFile).release)
}

// reserve waits for the descriptor and the memory of a file.
func (r *execution) reserve(ctx context.Context, file File, descriptors *budget.Descriptors) (*openFile, error) {
	freeDescriptor, err := descriptors.Take(ctx)
	if err != nil {
		return nil, err
	}
	lease, err := r.memory.Next(ctx, budget.Need{Kind: budget.Spare, Bytes: r.openBytes(file)})
	if err != nil {
		freeDescriptor()
		return nil, err
	}
	return &openFile{File: file, early: lease, freeDescriptor: freeDescriptor}, nil
}

// openBytes estimates the memory of an open file by its end. A search for keys reserves for itself, and closes most
// files at once.
func (r *execution) openBytes(f File) int64 {
	if r.keys != nil {
		return 0
	}
	return min(f.Size, filecache.TailBytes)
}

// open opens a file. It is read after the call, so it gets the run's context.
func (r *execution) open(_ context.Context, f *openFile) (*openFile, error) {
	f.refs.Store(1)
	if err := leaf.Guard(func() error { return r.selectRows(f) }); err != nil {
		r.doubt(f, err)
		f.release()
		return nil, filename.Wrap("reading", f.Path, err)
	}
	return f, nil
}

// doubt drops a file from the caches, if it may be to blame for an error.
func (r *execution) doubt(f *openFile, err error) {
	filecache.Doubt(r.ctx, r.version.Source.Table, f.stored, err)
}

// selectRows finds the candidates of a file: by the keys, and then by what statistics say about the predicate.
func (r *execution) selectRows(f *openFile) error {
	if err := r.ctx.Err(); err != nil {
		return err
	}
	// A search would list each row of a file that has only the predicate's keys. Filtering it takes less memory.
	if r.keys == nil || f.AllMatch && r.Keys == nil {
		return r.selectAmong(f, f.Add, nil)
	}
	matches, _, err := r.keys.Live(r.ctx, f.Add)
	if err != nil {
		return err
	}
	if len(matches) == 0 {
		r.count(func(s *Stats) {
			if s.Files.Skipped >= 0 {
				s.Files.Skipped++
			}
		})
		return nil
	}
	for i := 1; i < len(matches); i++ {
		if matches[i].Row > matches[i-1].Row+1 {
			f.scattered++
		}
	}
	whole := *f.Add
	whole.DeletionVector = nil // the search has left out deleted rows
	return r.selectAmong(f, &whole, keys.Positions(matches))
}

// selectAmong finds the candidates among some rows; nil means all.
func (r *execution) selectAmong(f *openFile, add *action.Add, among *deletionvector.Vector) error {
	file, closeFile, err := r.version.Source.Open(r.ctx, add)
	if err != nil {
		return err
	}
	f.closers = append(f.closers, func() { _ = closeFile() }) // only read: nothing is lost when closing fails
	f.stored = file.Data
	file.Among = among
	matcher, err := r.matcherFor(r.ctx, f.File, file)
	if err != nil {
		return err
	}
	if f.search, err = matcher.Search(file); err != nil {
		return err
	}
	f.closers = append(f.closers, f.search.Close)
	f.candidates = make([]candidates, len(f.search.Candidates))
	for i, selected := range f.search.Candidates {
		f.candidates[i].Selection = selected
		f.candidates[i].shrink()
	}
	f.filters = matcher != r.everyRow
	r.count(func(s *Stats) {
		s.Files.Kept++
		s.RowGroups.Kept += int64(len(f.candidates))
		s.RowGroups.Skipped += int64(f.search.Groups - len(f.candidates))
	})
	if len(f.candidates) == 0 {
		return nil
	}
	return r.prepare(f)
}

// prepare finds the columns of the result. It also gets their page indexes, so that no row group takes a round trip
// for its plan.
func (r *execution) prepare(f *openFile) (err error) {
	o := datafile.ReadOptions{
		Allocator: r.Allocator, Columns: r.Columns, Zone: r.version.Zone, Positions: r.version.TellsPlaces,
	}
	if f.reader, err = r.table.NewReader(f.search, f.Add, o); err != nil {
		return err
	}
	f.closers = append(f.closers, f.reader.Close)
	f.data, f.parquet = f.search.File()
	var count int64
	for _, selected := range f.candidates {
		count += selected.count
	}
	f.sparse = f.parquet.ShortRange(count)
	if f.parquet.Near() {
		return nil
	}
	var partial []int
	for _, selected := range f.candidates {
		if f.filters || f.sparse || selected.count < selected.Len {
			partial = append(partial, selected.Group)
		}
	}
	return f.parquet.LoadIndexes(r.ctx, f.allColumns(), partial)
}

// allColumns returns the columns of the predicate and of the result.
func (f *openFile) allColumns() []*datacolumn.Column {
	return slices.Concat(f.search.Columns(), f.reader.Columns())
}
