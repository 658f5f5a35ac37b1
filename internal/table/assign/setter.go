package assign

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Setter has the assignments of one call. It implements the interface of that name in package change.
type Setter struct {
	sql  string
	args []any

	now   time.Time     // of the first call of Prepare
	table *schema.Table // to which the list is bound
	list  *List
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
	if s.list, err = (&binder{table: table, env: env}).addAll(list); err != nil {
		return err
	}
	s.table = table
	return nil
}

// Columns returns the names of the outermost columns that get new values. The setter must be prepared.
func (s *Setter) Columns() []string {
	names := make([]string, len(s.list.targets))
	for i, t := range s.list.targets {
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
	rows := &Selection{Batch: old, Mem: zeroed.Allocator(mem)}
	defer rows.Release()
	return s.list.Values(rows, rows.Mem)
}
