package change

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// An effect is the net effect of an overlay on the stored rows, as a [Work].
type effect struct {
	noSteps
	planned   plan
	described history // a bundle sets it

	view           *View
	removed, added []*overlay.Row
	places         map[string][]int64    // the positions of removed rows, by path, as far as they are known
	fileRows       map[string]int64      // the physical rows of the files in places
	searches       map[string][]*Locator // by path: they find the other removed rows
}

// newEffect returns the work that writes the net effect of an overlay. The rows of the overlay must be those of the
// view's version. reads must cover all rows that it removes.
func newEffect(ctx context.Context, v *View, o *overlay.Overlay, reads overlay.Selection) (*effect, error) {
	e := &effect{
		view: v, places: map[string][]int64{}, fileRows: map[string]int64{}, searches: map[string][]*Locator{},
	}
	e.removed, e.added = o.Net()
	if err := e.locateRemoved(ctx, o.Edits); err != nil {
		return nil, err
	}
	e.planned.marksRowsRead = o.Removes.Covers(reads)
	for _, s := range reads {
		l, err := v.Locate(s)
		if err != nil {
			return nil, err
		}
		e.planned.reads = append(e.planned.reads, l.read)
		if len(reads) == 1 && l.search != nil {
			e.planned.findRow = finderOf(l.search)
		}
	}
	return e, nil
}

func (e *effect) plan() plan       { return e.planned }
func (e *effect) history() history { return e.described }

func (e *effect) settle([]File) (s settlement, _ error) {
	for _, r := range e.added {
		if r.Origin != nil {
			s.updated++
		}
	}
	return s, nil
}

// locateRemoved prepares finding the stored rows that edits remove. If a lookup hasn't told the place of one, or the
// row has moved, the keys or the predicate of its edit are searched again. Each edit removes all rows that they choose.
func (e *effect) locateRemoved(ctx context.Context, edits []overlay.Edit) error {
	var searched overlay.Selection
	for _, edit := range edits {
		var unplaced bool
		for _, r := range edit.Old {
			switch {
			case !r.Stored():
			case r.Path == "" || edit.Moved:
				unplaced = true
			default:
				e.places[r.Path] = append(e.places[r.Path], r.Position)
				e.fileRows[r.Path] = r.FileRows
			}
		}
		if unplaced {
			searched.Add(edit.Removes)
		}
	}
	for _, s := range searched {
		l, err := e.view.Locate(s)
		if err != nil {
			return err
		}
		files, err := l.Files(ctx, e.view.Txn)
		if err != nil {
			return err
		}
		for _, f := range files {
			e.searches[f.Path] = append(e.searches[f.Path], l)
		}
	}
	return nil
}

func (e *effect) find(ctx context.Context, _ *View, f File, _ *replacementBuffer) (Marks, error) {
	positions := slices.Clone(e.places[f.Path])
	fileRows := e.fileRows[f.Path]
	for _, l := range e.searches[f.Path] {
		counted, err := l.positions(ctx, FilePart{Add: f.Add}, func(row int64) error {
			positions = append(positions, row)
			return nil
		})
		if err != nil {
			return Marks{}, filename.Wrap("searching", f.Path, err)
		}
		fileRows = cmp.Or(counted, fileRows)
	}
	return Marks{Rows: deletionvector.Of(positions...), fileRows: fileRows}, nil
}

// confirm refuses to commit unless as many rows were marked as the transactions have removed. That can only fail if
// statistics are wrong, if files have changed in place, or if a checkpoint has respelled their paths.
func (e *effect) confirm(r Result, _ []File) error {
	if r.RowsDeleted == int64(len(e.removed)) {
		return nil
	}
	version := e.view.Txn.ReadVersion
	refusal := fmt.Errorf("%d rows were to be replaced or deleted, but version %d has %d of them, so nothing "+
		"was written: the statistics of a file may be wrong", len(e.removed), version, r.RowsDeleted)
	for path := range e.places {
		if ledger.MayBeRespelled(path) {
			e.view.Txn.Basis().Contradict(version)
			return fmt.Errorf("%w, or a checkpoint has changed its path: %w", refusal, conflict.ErrCleanedUp)
		}
	}
	return refusal
}

// insertEarly writes all new rows. A row that takes the place of a stored one keeps that row's id.
func (e *effect) insertEarly(_ context.Context, v *View, write batchSink) error {
	if len(e.added) == 0 {
		return nil
	}
	batch, err := overlay.Batch(v.Files.ArrowSchema(), e.added, overlay.Memory)
	if err != nil {
		return err
	}
	rows := &datafile.Rows{RecordBatch: batch}
	inheritsID := func(r *overlay.Row) bool { return r.Origin != nil && r.Origin.ID != nil }
	if slices.ContainsFunc(e.added, inheritsID) {
		ids := array.NewInt64Builder(overlay.Memory)
		for _, r := range e.added {
			if inheritsID(r) {
				ids.Append(*r.Origin.ID)
			} else {
				ids.AppendNull()
			}
		}
		rows.IDs = ids.NewInt64Array()
	}
	return write(rows)
}

// changeData writes the net effect, without reading a file. Readers can't order the changes of one version, so a row
// that was changed several times appears only with its first and its last values.
func (e *effect) changeData(ctx context.Context, _ []File, feed *feedWriter) error {
	byType, updated := map[string][]*overlay.Row{}, map[*overlay.Row]bool{}
	for _, r := range e.added {
		changeType := typeInsert
		if r.Origin != nil {
			changeType, updated[r.Origin] = typePostimage, true
		}
		byType[changeType] = append(byType[changeType], r)
	}
	for _, r := range e.removed {
		changeType := typeDelete
		if updated[r] {
			changeType = typePreimage
		}
		byType[changeType] = append(byType[changeType], r)
	}
	for changeType, rows := range byType {
		batch, err := overlay.Batch(e.view.Files.ArrowSchema(), rows, overlay.Memory)
		if err == nil {
			err = feed.write(ctx, batch, changeType)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
