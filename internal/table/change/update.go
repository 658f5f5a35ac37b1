package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
)

// An Updating passes the rows for which a predicate is TRUE through a setter.
type Updating struct {
	Where     conflict.Read
	Set       Setter
	Allocator memory.Allocator // may be nil
	// Confirm may refuse the commit of each attempt; nil means that nothing does.
	Confirm func(Result) error

	matching
}

// Operation implements [ByPredicate].
func (u *Updating) Operation() string { return "UPDATE" }

func (u *Updating) prepare(v *View, args []any) error {
	if err := u.bind(v, u.Where, args); err != nil {
		return err
	}
	return u.Set.Prepare(v.Schema, v.Txn.Env)
}

func (u *Updating) plan() plan {
	p := u.matching.plan()
	p.updates = true
	return p
}

func (u *Updating) confirm(r Result, _ []File) error {
	if u.Confirm == nil {
		return nil
	}
	return u.Confirm(r)
}

func (u *Updating) history() history { return predicateHistory(u.Operation(), predicateOf(u.read)) }

// Repeat returns n copies of the first row of a batch, for an update that sets constants. The caller releases them.
func Repeat(row arrow.RecordBatch, n int64) (arrow.RecordBatch, error) {
	fields, columns := row.Schema().Fields(), make([]arrow.Array, row.NumCols())
	defer datacolumn.Release(columns)
	for i, a := range row.Columns() {
		var err error
		if columns[i], err = datacolumn.Repeat(a, int(n), memory.DefaultAllocator); err != nil {
			return nil, fmt.Errorf("column %s: %w", fields[i].Name, err)
		}
		fields[i].Type = columns[i].DataType()
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, n), nil
}

func (u *Updating) find(ctx context.Context, v *View, f File, replacements *replacementBuffer) (Marks, error) {
	marks, err := v.Matching(ctx, f, u.read)
	if err != nil || !marks.All && marks.Rows.Cardinality() == 0 {
		return marks, err
	}
	marks.updated = marks.Rows
	apply := func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		updated, err := u.apply(ctx, v, old)
		if err != nil {
			return nil, filename.Wrap("updating rows of", f.Path, err)
		}
		return updated, nil
	}
	err = replaceRows(ctx, v, f, &marks, u.Allocator, apply, replacements)
	return marks, err
}

// A replacementSink is a [replacementBuffer], or drops the rows.
type replacementSink interface {
	add(*datafile.Rows) error
	awaitRoom(context.Context) error
}

// replaceRows reads the updated rows of some marks, and passes them through apply, which returns them in the stored
// form. It completes the marks.
func replaceRows(
	ctx context.Context, v *View, f File, marks *Marks, mem memory.Allocator,
	apply func(old arrow.RecordBatch) (arrow.RecordBatch, error), replacements replacementSink,
) (err error) {
	source := v.Source
	var leave func()
	// A file that is marked isn't read again, so a few rows only need their pages.
	if keys.Few(f.Add, marks.updated) && v.Txn.Metadata.Enabled("delta.enableDeletionVectors") {
		leave, err = v.enterLocal(ctx, f.Add)
	} else {
		source, leave, err = v.enterReading(ctx, f.Add)
	}
	if err != nil {
		return err
	}
	defer leave()
	read := datafile.ReadOptions{Allocator: mem, Among: marks.updated, Tracking: v.TracksRows(), Zone: v.Zone}
	marks.changed, marks.held = &changedColumns{}, source.Table
	var live int64
	for old, err := range v.Files.Read(ctx, source, f.Add, read) {
		if err != nil {
			return err
		}
		live += old.NumRows()
		updated, err := apply(old.RecordBatch)
		if err != nil {
			return err
		}
		marks.changed.note(old.RecordBatch, updated)
		// The rows keep their ids. They get a new commit version, that of the commit.
		err = replacements.add(&datafile.Rows{RecordBatch: updated, IDs: old.IDs})
		updated.Release()
		if err != nil {
			return filename.Wrap("updating rows of", f.Path, err)
		}
	}
	if marks.All { // partition values may have decided, without the footer
		marks.fileRows = live + deletedRows(f)
	}
	return replacements.awaitRoom(ctx)
}

// changedColumns are the columns in which an update has changed a value of a file.
type changedColumns struct{ names []string }

// note adds the columns that differ between two batches.
func (c *changedColumns) note(old, updated arrow.RecordBatch) {
	for i, a := range old.Columns() {
		if name := old.ColumnName(i); !slices.Contains(c.names, name) && !datacolumn.Same(a, updated.Column(i)) {
			c.names = append(c.names, name)
		}
	}
}

// apply returns the updated rows in their stored form.
func (u *Updating) apply(ctx context.Context, v *View, old arrow.RecordBatch) (arrow.RecordBatch, error) {
	table, err := v.forUpdates()
	if err != nil {
		return nil, err
	}
	changed, err := u.Set.Set(ctx, old, u.Allocator)
	if err != nil {
		return nil, err
	}
	defer changed.Release()
	if changed.NumRows() != old.NumRows() {
		return nil, fmt.Errorf("the function returned %d rows for %d: an update neither adds nor deletes rows",
			changed.NumRows(), old.NumRows())
	}
	updated, err := table.Updated(old, changed, u.Allocator)
	if err != nil {
		return nil, err
	}
	if err := CheckFieldsKept(old, updated, changed); err != nil {
		updated.Release()
		return nil, err
	}
	return updated, nil
}

// CheckFieldsKept returns an error if an update erases a value in a field that its function has left out of a struct.
// given is the function's result. Columns that it leaves out keep their values.
func CheckFieldsKept(old, updated, given arrow.RecordBatch) error {
	for _, g := range gapsOf(old.Schema(), given) {
		for row := 0; len(g.below) > 0 && row < int(old.NumRows()); row++ {
			path := g.lost(value{old.Column(g.position), row}, value{updated.Column(g.position), row}, row)
			if path != "" {
				return &datafile.RowError{
					Row: int64(row), Column: path,
					Reason: "the new value lacks the field " + path + ", and the row has a value in it: " +
						"add the field, with NULL to erase the value",
				}
			}
		}
	}
	return nil
}
