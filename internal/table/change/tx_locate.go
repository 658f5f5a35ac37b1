package change

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/deltaskip/deltaskip/action"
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

// errNeedsFiles says that a read or a write can't be done in memory: it has too many rows, or is unusual. It never
// reaches a caller.
var errNeedsFiles = errors.New("the rows can't be kept in memory")

// A locator finds the rows of a selector in data files.
type locator struct {
	view   *View
	read   conflict.Read // covers these rows
	search *keys.Search  // nil for predicates
}

// locate returns the locator of a selector that isn't empty.
func (v *View) locate(s *overlay.Selector) (*locator, error) {
	if s.Columns == nil {
		return &locator{view: v, read: conflict.Read{Expr: s.Predicate()}}, nil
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
	return &locator{view: v, read: conflict.Read{Expr: search.Predicate}, search: search}, nil
}

// files returns the files of a version that may have the rows.
func (l *locator) files(ctx context.Context, version *conflict.Transaction) ([]File, error) {
	return l.view.table.FilesFor(ctx, version, &live.Need{}, l.read)
}

// A filePart is some of the live rows of a file.
type filePart struct {
	*action.Add
	among *deletionvector.Vector // nil means all
}

// has reports whether a live row of the file is in the part.
func (p filePart) has(row int64) bool { return p.among == nil || p.among.Contains(row) }

// positions calls found for the rows of a part that the locator finds, until it returns an error. fileRows is as for
// [View.eachHit].
func (l *locator) positions(
	ctx context.Context, part filePart, found func(row int64) error,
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
			return errNeedsFiles
		}
		return found(hit.Row)
	})
	if _, raised := errors.AsType[*predicate.EvalError](err); raised {
		return 0, errNeedsFiles
	}
	return fileRows, err
}

// fetch returns the rows of some parts that the locator finds, with their places and ids.
func (l *locator) fetch(ctx context.Context, parts []filePart, room *room) (all []*overlay.Row, err error) {
	var mu sync.Mutex
	atOnce := maxOpenFiles
	if l.search != nil {
		atOnce = pagedFilesAtOnce(l.view.Source)
	}
	err = eachFile(ctx, atOnce, parts, func(ctx context.Context, part filePart) error {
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

func (l *locator) fetchPart(ctx context.Context, part filePart, room *room) (all []*overlay.Row, err error) {
	var positions []int64
	fileRows, err := l.positions(ctx, part, func(row int64) error {
		positions = append(positions, row)
		return room.take(1, 0)
	})
	if err != nil || len(positions) == 0 {
		return nil, err
	}
	v := l.view
	o := datafile.ReadOptions{
		Among: deletionvector.Of(positions...), Positions: true, Tracking: v.tracksRows(), Zone: v.Zone,
	}
	for batch, err := range v.Files.Read(ctx, v.Source, part.Add, o) {
		if err == nil {
			err = room.take(0, batch.Bytes())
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
