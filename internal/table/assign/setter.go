package assign

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Setter has the assignments of one call. It implements the interface of that name in package change.
type Setter struct {
	sql  string
	args []any

	now     time.Time     // of the first call of Prepare
	table   *schema.Table // to which the targets are bound
	targets []*target     // of the outermost columns
}

// New returns the setter for a SET clause and the values of its parameters.
func New(sql string, args []any) *Setter { return &Setter{sql: sql, args: args} }

// Prepare binds and compiles the assignments, unless it has done so for the same table.
func (s *Setter) Prepare(table *schema.Table, env predicate.Env) error {
	if table == s.table {
		return nil
	}
	if s.now.IsZero() {
		s.now = env.Now
	}
	env.Now = s.now
	list, err := predicate.ParseAssignments(s.sql, s.args, table)
	if syntax, ok := errors.AsType[*predicate.SyntaxError](err); ok && syntax.Class == windowInFilter {
		syntax.Message = "an update computes one value from each row, so it can't use a window function"
	}
	if err != nil {
		return fmt.Errorf("the assignments: %w", err)
	}
	b := &binder{table: table, env: env}
	for _, a := range list {
		if err := b.add(a); err != nil {
			return fmt.Errorf("the new value of %s: %w", a.Column, err)
		}
	}
	s.table = table
	s.targets = b.targets
	return nil
}

// Columns returns the names of the outermost columns that get new values. The setter must be prepared.
func (s *Setter) Columns() []string {
	names := make([]string, len(s.targets))
	for i, t := range s.targets {
		names[i] = t.column.Field.Name
	}
	return names
}

// Set returns the new values of these columns, for rows that have all columns of the table. If an expression fails, the
// error is a [*datafile.RowError]. Set is safe for concurrent use. mem may be nil. The caller releases the result.
func (s *Setter) Set(ctx context.Context, old arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	rows := &oldRows{batch: old, mem: zeroed.Allocator(mem), plain: map[string]arrow.Array{}}
	defer rows.release()
	fields := make([]arrow.Field, len(s.targets))
	columns := make([]arrow.Array, len(s.targets))
	defer datacolumn.Release(columns)
	for i, t := range s.targets {
		var err error
		if columns[i], err = t.values(rows); err != nil {
			return nil, err
		}
		fields[i] = arrow.Field{Name: t.column.Field.Name, Type: columns[i].DataType(), Nullable: true}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, old.NumRows()), nil
}
