package load

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// A Load is the new rows of an append or an overwrite.
type Load struct {
	Batches    iter.Seq2[arrow.RecordBatch, error]
	Once       bool // Batches can be read only once
	AddColumns bool
	Options    datafile.Options
	Source     rows.Source // its Table gets the files
	// Table returns the rules for rows under a definition.
	Table  func(context.Context, *action.Protocol, *action.Metadata) (*datafile.Table, error)
	Report func(error) // is told if files can't be deleted

	Files         // the result of WriteFor
	SawRows bool  // some batch had rows, even if they weren't written
	failed  error // why Batches, which can be read only once, weren't written
}

// Files are the data files of a load, for one definition of the table.
type Files struct {
	Adds []*action.Add
	Rows int64
	// Grown is the table's definition with the columns that the load adds.
	Grown retry.Definition

	base    retry.Definition
	columns []string        // that some batch had
	schemas []*arrow.Schema // that added columns
}

// Actions returns the actions that add columns to the table.
func (f *Files) Actions() []action.Action { return Changes(f.base, f.Grown) }

// WriteFor writes the rows for a definition of the table, unless it has done so before. Files that were written for
// another definition are deleted afterwards: their rows weren't checked against this one.
func (l *Load) WriteFor(ctx context.Context, d retry.Definition) error {
	written := l.base.Metadata != nil
	switch {
	case l.failed != nil:
		return l.failed
	case l.Batches == nil:
		return errors.New("the stream of record batches is nil")
	case written && l.base.Same(d):
		return nil
	}
	next, batches := Files{base: d, Grown: d}, l.Batches
	if written && l.Once {
		batches = l.readBack(ctx)
	}
	err := l.write(ctx, &next, batches)
	if err == nil {
		l.Files, next = next, l.Files
	} else if written && l.Once {
		err = l.rewriteError(ctx, d, err)
	} else if l.Once {
		l.failed = err
	}
	l.delete(ctx, next.Adds)
	return err
}

// rewriteError explains why the rows of a stream couldn't be written again for another definition.
func (l *Load) rewriteError(ctx context.Context, d retry.Definition, cause error) error {
	switch {
	case ctx.Err() != nil:
		return cause
	case d.Metadata.ID != l.base.Metadata.ID:
		return live.Replaced(cause)
	case errors.Is(cause, logstore.ErrNotFound):
		return fmt.Errorf("not committed: %w: write the rows again: %v", conflict.ErrFilesGone, cause)
	}
	return fmt.Errorf("another writer changed the table's definition after the rows were written: %w", cause)
}

// Finish deletes the files, unless the result of the commit says that the table has them, or may have.
func (l *Load) Finish(ctx context.Context, result error) {
	if result != nil && !errors.Is(result, conflict.ErrOutcomeUnknown) {
		l.delete(ctx, l.Adds)
	}
}

func (l *Load) delete(ctx context.Context, adds []*action.Add) {
	if len(adds) == 0 {
		return
	}
	store, report := l.Source.Table, l.Report
	adds = slices.Clone(adds)
	cleanup.Run(ctx, func(ctx context.Context) {
		if err := datafile.Delete(ctx, store, adds...); err != nil {
			report(fmt.Errorf("deleting data files that were not committed: %w", err))
		}
	})
}

// write writes batches to f. It begins new data files whenever a batch adds columns.
func (l *Load) write(ctx context.Context, f *Files, batches iter.Seq2[arrow.RecordBatch, error]) (err error) {
	var w *datafile.Writer
	defer func() {
		if v := recover(); v != nil { // of the stream, or of an array whose buffers are too short
			err = host.Recovered(v)
		}
		if w != nil {
			w.Abort()
		}
	}()
	finishFiles := func() error {
		adds, err := w.Close()
		f.Adds = append(f.Adds, adds...)
		return err
	}
	beginFiles := func() error {
		table, err := l.Table(ctx, f.Grown.Protocol, f.Grown.Metadata)
		if err == nil {
			w = table.NewWriter(ctx, l.Source.Table, l.Options)
		}
		return err
	}
	for _, s := range l.schemas { // data files don't have all that these say, such as comments
		if _, err := f.grow(s); err != nil {
			return err
		}
	}
	if err := beginFiles(); err != nil {
		return err
	}
	var last *arrow.Schema
	writeBatch := func(batch arrow.RecordBatch) error {
		if err := datafile.CheckBatch(batch); err != nil {
			return err
		}
		l.SawRows = l.SawRows || batch.NumRows() > 0
		if s := batch.Schema(); last == nil || s != last && !s.Equal(last) {
			last = s
			grew, err := l.admit(f, s)
			if grew {
				if err = finishFiles(); err == nil {
					err = beginFiles()
				}
			}
			if err != nil {
				return err
			}
		}
		return w.Write(batch)
	}
	n := 0
	for batch, err := range batches {
		if err != nil {
			return err
		}
		if err := writeBatch(batch); err != nil && n > 0 {
			return fmt.Errorf("record batch %d, after %d rows: %w", n, f.Rows, err)
		} else if err != nil {
			return err
		}
		n, f.Rows = n+1, f.Rows+batch.NumRows()
	}
	if err := ctx.Err(); err != nil { // the stream may have ended early because of it
		return err
	}
	return finishFiles()
}

// admit notes the columns of a batch, and reports whether it added some to the table.
func (l *Load) admit(f *Files, s *arrow.Schema) (grew bool, err error) {
	for i := 0; l.Once && i < s.NumFields(); i++ {
		if name := s.Field(i).Name; !has(f.columns, name) {
			f.columns = append(f.columns, name)
		}
	}
	if !l.AddColumns {
		return false, nil
	}
	return f.grow(s)
}

func has(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
}

func (f *Files) grow(s *arrow.Schema) (grew bool, err error) {
	grown, err := Grow(f.Grown, s)
	if err != nil || grown == f.Grown {
		return false, err
	}
	f.Grown, f.schemas = grown, append(f.schemas, s)
	return true, nil
}

// readBack returns the rows of the files, with the columns that the batches had. The next definition fills in the
// others.
func (l *Load) readBack(ctx context.Context) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		table, err := datafile.NewStored(l.Grown.Protocol, l.Grown.Metadata)
		if err != nil {
			yield(nil, err)
			return
		}
		o := datafile.ReadOptions{Allocator: l.Options.Allocator, Columns: []string{}}
		for _, f := range table.ArrowSchema().Fields() {
			if has(l.columns, f.Name) && !has(table.AlwaysIdentityColumns(), f.Name) { // the batches had only NULL
				o.Columns = append(o.Columns, f.Name)
			}
		}
		for _, add := range l.Adds {
			for rows, err := range table.Read(ctx, l.Source, add, o) {
				if err != nil {
					yield(nil, err)
					return
				}
				if !yield(rows.RecordBatch, nil) {
					return
				}
			}
		}
	}
}

// Grow returns a definition with the columns of s that it lacks. The result equals d if there are none.
func Grow(d retry.Definition, s *arrow.Schema) (retry.Definition, error) {
	changes, err := definition.AddColumns(d.Protocol, d.Metadata, s)
	for _, changed := range changes {
		switch changed := changed.(type) {
		case *action.Protocol:
			d.Protocol = changed
		case *action.Metadata:
			d.Metadata = changed
		}
	}
	return d, err
}

// Changes returns the actions that lead from a definition to one that [Grow] made of it.
func Changes(base, grown retry.Definition) (actions []action.Action) {
	if grown.Protocol != base.Protocol {
		actions = append(actions, grown.Protocol)
	}
	if grown.Metadata != base.Metadata {
		actions = append(actions, grown.Metadata)
	}
	return actions
}
