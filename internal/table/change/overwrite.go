package change

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/table/load"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Overwrite replaces rows of a table by those of a stream, in one commit. It reads the stream once. After a conflict,
// it only looks for the rows to delete again. By default, it fails if others have changed these rows since the call
// began, or if it would delete rows and write none. It always fails if others have renamed or dropped a column.
func Overwrite(
	ctx context.Context, t Target, o OverwriteOptions, batches iter.Seq2[arrow.RecordBatch, error],
) (result Result, err error) {
	switch {
	case o.Where != "" && o.Partitions:
		return Result{}, errors.New("an overwrite takes Where or Partitions, not both")
	case o.Where == "" && len(o.Args) > 0:
		return Result{}, errors.New("the overwrite has Args, but no predicate Where")
	}
	ctx = t.Table.Cleanups.Adopt(ctx)
	w := &overwrite{o: o}
	w.rows = load.Load{
		Batches: batches, Once: true, AddColumns: o.AddColumns, Options: o.Files,
		Source: t.Table.Source, Report: t.Table.Report,
		Table: func(ctx context.Context, p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
			table, err := t.Table.Inserting(ctx, p, m)
			if err != nil || w.where == nil {
				return table, err
			}
			return table.Requiring("the predicate of the overwrite: "+shortened(w.text), w.where)
		},
	}
	reply := t.BeginAnswer()
	defer func() {
		w.rows.Finish(ctx, err)
		err = reply(ctx, o.Actions, err) // the other writer may have been an earlier copy of this batch
		if err == errNotConfirmed {
			err = w.refusal
		}
	}()
	x := newExecution(t, Options{
		Actions: o.Actions, Files: o.Files, Budget: o.Budget, Progress: o.Progress, UserMetadata: o.UserMetadata,
	})
	w.confirms = func(r Result, files []File) error { return w.refusalOf(ctx, x, r, files) }
	x.workFor = func(v *View) (Work, error) {
		if err := v.checkSameColumns(x.first); err != nil {
			return nil, err
		}
		w.checked = x.first
		err := w.prepare(ctx, v)
		if t.sandbox != nil {
			w.checked, err = t.sandbox.x.Runs.check(v, w.text, w.rows.SawRows, err)
		}
		if err != nil {
			return nil, err
		}
		return w, x.poll(ctx) // the stream may have taken hours
	}
	x.once = true // rows that an old definition refuses can't be read again
	return x.run(ctx, x.attempt)
}

// An overwrite is a delete whose commit also has new rows.
type overwrite struct {
	Deletion
	parameters map[string]string
	confirms   func(Result, []File) error

	o     OverwriteOptions
	where predicate.Expr // nil without o.Where
	text  string         // of where, with the values of its parameters
	rows  load.Load
	// checked is the newest version in which the old rows are known to be the same as when the call began. A
	// transaction checks its reads when it commits, so there it is nil unless the run is a blind rerun.
	checked *conflict.Transaction
	// refusal is the error of confirm. No new attempt can help, even if it is a conflict or an unknown outcome in
	// another table.
	refusal error
}

// errNotConfirmed stands for the refusal until Overwrite returns.
var errNotConfirmed = errors.New("the overwrite was not confirmed")

func (w *overwrite) confirm(r Result, files []File) error {
	if w.refusal = w.confirms(r, files); w.refusal != nil {
		return errNotConfirmed
	}
	return nil
}

// refusalOf decides whether an attempt may commit. The caller's Confirm comes last, because it may ask a person.
func (w *overwrite) refusalOf(ctx context.Context, x *execution, r Result, files []File) error {
	if err := CheckEmptyStream(w.o, r); err != nil {
		return err
	}
	if w.checked != nil && !w.o.ReplaceConcurrent {
		if err := x.checkSameRows(ctx, w.checked, w.read, files); err != nil {
			return err
		}
		w.checked = x.view.Txn // so a later attempt compares only what is new
	}
	if w.o.Confirm == nil {
		return nil
	}
	return w.o.Confirm(r)
}

// ErrEmptyStream matches the error of an overwrite that would delete rows and write none.
var ErrEmptyStream = errors.New("the stream has no rows")

// CheckEmptyStream refuses an overwrite that would delete rows and write none, unless its options allow that. A failed
// export often has only a header, and a source that has been read before has nothing left.
func CheckEmptyStream(o OverwriteOptions, planned Result) error {
	if planned.RowsInserted > 0 || planned.RowsDeleted == 0 || o.AllowEmpty {
		return nil
	}
	rows := fmt.Sprint(planned.RowsDeleted, " rows")
	if planned.RowsDeleted == 1 {
		rows = "1 row"
	}
	if o.Where != "" {
		rows += " where " + shortened(o.Where)
	}
	return fmt.Errorf("%w: to delete %s and write none, set AllowEmpty", ErrEmptyStream, rows)
}

// check parses the predicate, and refuses what it can before the stream is read.
func (w *overwrite) check(v *View) error {
	switch {
	case v.appendOnly():
		return ErrAppendOnly
	case w.o.Partitions && len(v.Schema.PartitionColumns) == 0:
		return errors.New("the table has no partitions to overwrite: " +
			"use Where, or leave out Partitions to replace all rows")
	case w.o.Where == "":
		return nil
	}
	read, err := v.parse(w.o.Where, w.o.Args)
	if err != nil {
		return err
	}
	w.where = read.Expr
	w.text = w.o.Where
	if len(w.o.Args) > 0 {
		w.text = read.String()
	}
	bound, err := v.Bind(read)
	switch {
	case err != nil:
		return err
	case predicate.ReadsClock(w.where): // the new rows are checked long before the old ones are deleted
		return fmt.Errorf("the predicate %q depends on the current time, which changes during an overwrite: "+
			"pass the time as a parameter", shortened(w.text))
	case bound.Env.Zone == nil && bound.NeedsZone():
		return fmt.Errorf("it is unknown which rows match %q: %s", shortened(w.text), bound.WhyUnknown())
	}
	return nil
}

// prepare writes the new rows for the table's definition, and finds the predicate of the old ones.
func (w *overwrite) prepare(ctx context.Context, v *View) error {
	if err := w.check(v); err != nil {
		return err
	}
	if err := w.rows.WriteFor(ctx, v.definition); err != nil {
		return err
	}
	if w.rows.Actions() != nil {
		if err := v.define(w.rows.Grown); err != nil {
			return err
		}
	}
	w.read = conflict.Read{SQL: "true"}
	w.parameters = map[string]string{"mode": "Overwrite", "partitionBy": operation.List(v.Schema.PartitionColumns...)}
	switch {
	case w.where != nil:
		w.read, w.parameters["predicate"] = conflict.Read{Expr: w.where}, w.text
	case w.o.Partitions:
		where, err := inPartitions(v.Schema, v.Schema.PartitionColumns, w.rows.Adds)
		if err != nil {
			return err
		}
		w.read, w.parameters["isDynamicPartitionOverwrite"] = conflict.Read{Expr: where}, "true"
	}
	return nil
}

func (w *overwrite) plan() plan {
	return plan{
		reads: []conflict.Read{w.read}, byPredicate: true,
		actions: w.rows.Actions(), loaded: insertedFiles{files: w.rows.Adds, rows: w.rows.Rows},
	}
}

func (w *overwrite) history() history {
	return history{"WRITE", w.parameters, func(ofFiles map[string]int64, r *Result) map[string]int64 {
		m := writeMetrics(ofFiles, r)
		m["numRemovedFiles"], m["numRemovedBytes"] = ofFiles["numRemovedFiles"], ofFiles["numRemovedBytes"]
		if w.where != nil {
			m["numAddedChangeFiles"] = ofFiles["numAddedChangeFiles"]
			m["numDeletedRows"], m["numCopiedRows"] = r.RowsDeleted, r.RowsCopied
		}
		return m
	}}
}

// inPartitions returns a predicate that is TRUE for exactly the values that new files have in some partition columns,
// such as (a = 1 AND b IN (5, 6)) OR (a IS NULL AND b IN (5)).
func inPartitions(table *schema.Table, columns []string, files []*action.Add) (predicate.Expr, error) {
	if len(files) == 0 {
		return predicate.Lit(false), nil
	}
	c, err := table.Lookup(columns[0])
	if err != nil {
		return nil, err
	}
	byValue := map[string][]*action.Add{} // "" is NULL
	for _, f := range files {
		var text string
		if value := f.PartitionValues[c.Physical[0]]; value != nil {
			text = *value
		}
		byValue[text] = append(byValue[text], f)
	}
	column := predicate.Col(c.Field.Name)
	var anyOf, list []predicate.Expr
	for _, text := range slices.Sorted(maps.Keys(byValue)) {
		value, err := partitionLiteral(table, c, byValue[text][0])
		if err != nil {
			return nil, err
		}
		equal := predicate.Null(column)
		if value != nil {
			equal = predicate.Eq(column, value)
		}
		switch {
		case len(columns) > 1:
			rest, err := inPartitions(table, columns[1:], byValue[text])
			if err != nil {
				return nil, err
			}
			anyOf = append(anyOf, predicate.AllOf(equal, rest))
		case value == nil:
			anyOf = append(anyOf, equal)
		default:
			list = append(list, value)
		}
	}
	if len(list) > 0 {
		anyOf = append(anyOf, predicate.OneOf(column, list...))
	}
	return predicate.AnyOf(anyOf...), nil
}

// partitionLiteral returns the value of a partition column in a new file, or nil for NULL.
func partitionLiteral(table *schema.Table, c *schema.Column, f *action.Add) (predicate.Expr, error) {
	// Our own timestamps have their zone, so there is no upper bound.
	a, _, err := datacolumn.PartitionValue(table, c, f.PartitionValues, time.UTC, zeroed.Allocator(nil))
	if err != nil {
		return nil, datacolumn.ColumnError(c.String(), err)
	}
	defer a.Release()
	if a.IsNull(0) {
		return nil, nil
	}
	value := cell.At(a, c.Type, 0)
	value.S = strings.Clone(value.S)
	return predicate.Lit(value), nil
}
