package change

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/internal/table/load"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A MergeCall is one MERGE statement with its source. Package clauses decides about the rows.
//
//	merge.go           the call compiles the statement for the table's definition
//	merge_work.go      in files: each file is decided by itself, and then the source rows that are left
//	merge_memory.go    in a transaction that has its rows in memory, so that small calls share a version
//	merge_values.go    on both routes, the new rows pass the table's gate
//	merge_history.go   what the commit says
type MergeCall struct {
	// Confirm may refuse the commit of each attempt; nil means that nothing does.
	Confirm func(Result) error
	// DryRun checks and counts the rows, and writes nothing.
	DryRun bool
	// ZoneUnknown says that the table's time zone is only assumed. A statement that depends on it is then refused.
	ZoneUnknown bool

	statement *predicate.Merge
	source    arrow.RecordBatch
	o         Options // without Args

	now      time.Time      // when the statement was first compiled. It is the time for all attempts
	table    *schema.Table  // for which it is compiled, without the columns that it adds
	compiled *clauses.Merge // nil until then
}

// NewMerge parses a statement, whose parameters are in o. The caller releases the result, which borrows the source.
func NewMerge(sql string, source arrow.RecordBatch, o Options) (*MergeCall, error) {
	if err := datafile.CheckBatch(source); err != nil {
		return nil, err
	}
	statement, err := predicate.ParseMerge(sql, o.Args)
	if err != nil {
		return nil, err
	}
	o.Args = nil
	return &MergeCall{statement: statement, source: source, o: o}, nil
}

// Release releases the memory of the call.
func (c *MergeCall) Release() {
	if c.compiled != nil {
		c.compiled.Release()
	}
	c.table, c.compiled = nil, nil
}

// compile compiles the statement, unless it has done so for the same definition. existing is the view's table without
// the columns that the statement adds.
func (c *MergeCall) compile(v *View, existing *schema.Table) error {
	if c.table == v.Schema && c.table == existing {
		return nil
	}
	c.Release()
	if c.now.IsZero() {
		c.now = v.Txn.Env.Now
	}
	env := v.Txn.Env
	env.Now = c.now
	if c.ZoneUnknown {
		env.Zone = nil
	}
	err := host.Guard(func() (err error) {
		c.compiled, err = clauses.Compile(c.statement, existing, v.Schema, c.source, env, c.allocator())
		return err
	})
	if err == nil {
		c.table = existing
	} else if !IsAboutRow(err) && !host.IsPanic(err) {
		err = &StatementError{err}
	}
	return err
}

// A StatementError says that a MERGE doesn't fit the columns of its table and its source, whatever their rows are.
type StatementError struct{ err error }

func (e *StatementError) Error() string { return e.err.Error() }
func (e *StatementError) Unwrap() error { return e.err }

// newColumns returns the columns that the statement adds to the table, or nil.
func (c *MergeCall) newColumns(v *View) *arrow.Schema {
	if added := clauses.NewColumns(c.statement, v.Schema, c.source.Schema()); added.NumFields() > 0 {
		return added
	}
	return nil
}

// addColumns gives a view the new columns, and returns the actions that give them to the table.
func (c *MergeCall) addColumns(v *View) ([]action.Action, error) {
	added := c.newColumns(v)
	if added == nil {
		return nil, nil
	}
	grown, err := load.Grow(v.definition, added)
	if err != nil {
		return nil, err
	}
	growth := load.Changes(v.definition, grown)
	return growth, v.define(grown)
}

// InFiles carries out the call by itself.
func (c *MergeCall) InFiles(ctx context.Context, t Target) (Result, error) {
	o := c.o
	if c.DryRun {
		o.Actions = nil
	}
	x := newExecution(t, o)
	x.dry = c.DryRun
	x.small = c.source.NumRows() <= MaxMemoryRows
	var w *mergeWork
	x.workFor = func(v *View) (Work, error) {
		existing := v.Schema
		growth, err := c.addColumns(v)
		if err != nil {
			return nil, err
		}
		if err := c.compile(v, existing); err != nil {
			return nil, err
		}
		w = newMergeWork(c, x, v, growth)
		return w, nil
	}
	result, err := x.run(ctx, x.attempt)
	switch {
	case IsAboutRow(err): // the counts are those of the search, but no row has changed
		result = Result{Attempts: result.Attempts, Conflicts: result.Conflicts}
	case err == nil && c.DryRun:
		SetRows(&result, w.total.result())
	}
	return result, err
}

// Options returns the options of the call, without the parameters.
func (c *MergeCall) Options() Options { return c.o }

// Operation returns MERGE.
func (c *MergeCall) Operation() string { return "MERGE" }
