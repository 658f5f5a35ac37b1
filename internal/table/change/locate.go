package change

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A Locator finds the rows of a selector in data files.
type Locator struct {
	view   *View
	read   conflict.Read // covers these rows
	search *keys.Search  // nil for predicates
}

// Locate returns the locator of a selector that isn't empty.
func (v *View) Locate(s *overlay.Selector) (*Locator, error) {
	if s.Columns == nil {
		return &Locator{view: v, read: conflict.Read{Expr: s.Predicate()}}, nil
	}
	values, err := s.Keys()
	if err != nil {
		return nil, err
	}
	columns := make([]*schema.Column, len(s.Columns))
	for i, c := range s.Columns { // the selector may be of another view with the same definition
		if columns[i], err = v.Schema.Lookup(c.Path...); err != nil {
			return nil, err
		}
	}
	search := v.searchFor(columns, values)
	return &Locator{view: v, read: conflict.Read{Expr: search.Predicate}, search: search}, nil
}

// Files returns the files of a version that may have the rows.
func (l *Locator) Files(ctx context.Context, version *conflict.Transaction) ([]File, error) {
	return l.view.table.FilesFor(ctx, version, &live.Need{}, l.read)
}

// A FilePart is some of the live rows of a file.
type FilePart struct {
	*action.Add
	among *deletionvector.Vector // nil means all
}

// Has reports whether a live row of the file is in the part.
func (p FilePart) Has(row int64) bool { return p.among == nil || p.among.Contains(row) }

// positions calls found for the rows of a part that the locator finds, until it returns an error. fileRows is as for
// [View.eachHit].
func (l *Locator) positions(
	ctx context.Context, part FilePart, found func(row int64) error,
) (fileRows int64, err error) {
	c := &compiledRead{keys: l.search}
	if l.search == nil {
		if c, err = l.view.compile(l.read); err != nil {
			return 0, err
		}
	}
	// A row that can't be decided may be one that the transaction has deleted. A sandbox knows, and reports it if not.
	fileRows, err = l.view.eachHit(ctx, c, part, func(hit rows.Hit) error {
		if hit.Unsure {
			return overlay.ErrNeedsFiles
		}
		return found(hit.Row)
	})
	if _, raised := errors.AsType[*predicate.EvalError](err); raised {
		return 0, overlay.ErrNeedsFiles
	}
	return fileRows, err
}

// All is like Fetch for all files of the view's version.
func (l *Locator) All(ctx context.Context, room *overlay.Room) ([]*overlay.Row, error) {
	files, err := l.Files(ctx, l.view.Txn)
	if err != nil {
		return nil, err
	}
	if rowsOfWholeFiles(files) > room.MaxRows { // reading would only show the same, and the sandbox reads them again
		return nil, overlay.ErrNeedsFiles
	}
	parts := make([]FilePart, len(files))
	for i, f := range files {
		parts[i].Add = f.Add
	}
	return l.Fetch(ctx, parts, room)
}

// rowsOfWholeFiles returns how many live rows the log gives for the files of which all rows match.
func rowsOfWholeFiles(files []File) (n int64) {
	for _, f := range files {
		if logged, known := colstats.Statistics(f.Stats).NumRecords(); known && f.AllMatch {
			n += logged - deletedRows(f)
		}
	}
	return n
}

// Fetch returns the rows of some parts that the locator finds, with their places and ids.
func (l *Locator) Fetch(ctx context.Context, parts []FilePart, room *overlay.Room) (all []*overlay.Row, err error) {
	var mu sync.Mutex
	atOnce := maxOpenFiles
	if l.search != nil {
		atOnce = pagedFilesAtOnce(l.view.Source)
	}
	err = eachFile(ctx, atOnce, parts, func(ctx context.Context, part FilePart) error {
		some, err := l.fetchPart(ctx, part, room)
		if err != nil {
			return filename.Wrap("searching", part.Path, err)
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, some...)
		return nil
	})
	return all, err
}

func (l *Locator) fetchPart(ctx context.Context, part FilePart, room *overlay.Room) (all []*overlay.Row, err error) {
	var positions []int64
	fileRows, err := l.positions(ctx, part, func(row int64) error {
		positions = append(positions, row)
		return room.Take(1, 0)
	})
	if err != nil || len(positions) == 0 {
		return nil, err
	}
	v := l.view
	o := datafile.ReadOptions{
		Among: deletionvector.Of(positions...), Positions: true, Tracking: v.TracksRows(), Zone: v.Zone,
	}
	for batch, err := range v.Files.Read(ctx, v.Source, part.Add, o) {
		if err == nil {
			err = room.Take(0, batch.Bytes())
		}
		if err != nil {
			return nil, err
		}
		some, err := overlay.Copy(batch.RecordBatch)
		if err != nil {
			return nil, err
		}
		for i, r := range some {
			r.Origin, r.Path, r.Position = r, part.Path, batch.Positions.Value(i)
			r.FileRows = fileRows
			if batch.IDs != nil && batch.IDs.IsValid(i) {
				r.ID = new(batch.IDs.Value(i))
			}
		}
		all = append(all, some...)
	}
	if len(all) != len(positions) {
		return nil, fmt.Errorf("%d rows were found, and %d were read", len(positions), len(all))
	}
	return all, nil
}

// PartsOnlyIn returns the rows that are live in one list of files, and not in another.
func (v *View) PartsOnlyIn(ctx context.Context, own, other []File) (parts []FilePart, err error) {
	others := make(map[string]File, len(other))
	for _, f := range other {
		others[f.Path] = f
	}
	var marked []*FilePart
	for _, f := range own {
		if same, both := others[f.Path]; !both {
			parts = append(parts, FilePart{Add: f.Add})
		} else if same.Key() != f.Key() {
			marked = append(marked, &FilePart{Add: f.Add})
		}
	}
	err = eachFile(ctx, pagedFilesAtOnce(v.Source), marked, func(ctx context.Context, p *FilePart) error {
		here, err := v.Source.Vector(ctx, p.DeletionVector, -1)
		if err != nil {
			return err
		}
		there, err := v.Source.Vector(ctx, others[p.Path].DeletionVector, -1)
		p.among = there.AndNot(here)
		return err
	})
	for _, p := range marked {
		if p.among.Cardinality() > 0 {
			parts = append(parts, *p)
		}
	}
	return parts, err
}
