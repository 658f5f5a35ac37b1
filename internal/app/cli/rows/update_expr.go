package rows

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file has what update needs for --set-expr.

// assignments returns all texts of --set-expr as one. The line break keeps a comment from hiding the next text.
func (f *updateFlags) assignments() string { return strings.Join(f.expressions, ",\n") }

// checkExpressions refuses what is wrong with --set-expr whatever the rows are.
func (u *updating) checkExpressions() error {
	if len(u.expressions) == 0 {
		return nil
	}
	table, err := u.table.Columns()
	if err != nil {
		return err
	}
	if err := u.checkMistakes(table); err != nil {
		return err
	}
	zone, err := u.Location()
	if err != nil {
		return err
	}
	set := assign.New(u.assignments(), nil)
	err = set.Prepare(table, predicate.Env{Zone: u.Writers(zone), Now: time.Now()})
	if needs, ok := errors.AsType[*assign.ZoneError](err); ok {
		return base.Usagef("the new value of %s depends on the time zone: add --zone NAME, such as --zone UTC",
			needs.Column)
	}
	if err != nil {
		return base.InputError{Err: fmt.Errorf("--set-expr: %w", err)}
	}
	for _, name := range set.Columns() {
		if u.values != nil && base.HasColumn(u.values.Schema().Fields(), name) {
			return base.Usagef("column %s gets two values: give one", schema.QuoteName(name))
		}
	}
	return nil
}

// checkMistakes runs before the assignments are bound, because its advice is better than an error about types.
func (u *updating) checkMistakes(table *schema.Table) error {
	list, err := predicate.ParseAssignments(u.assignments(), nil, table)
	if err != nil || u.verbatim {
		return nil // binding reports a syntax error
	}
	for _, a := range list {
		if err := checkAssignment(a, table); err != nil {
			return err
		}
	}
	return nil
}

// newSetter returns the setter for one run. Each run has its own current time, because a user may answer late.
func (u *updating) newSetter() change.Setter {
	var all setters
	if u.values != nil {
		all = append(all, change.ByFunction(u.setValues))
	}
	if len(u.expressions) > 0 {
		all = append(all, assign.New(u.assignments(), nil))
	}
	return all
}

// setters set different columns of the same rows.
type setters []change.Setter

func (all setters) Prepare(table *schema.Table, env predicate.Env) error {
	for _, s := range all {
		if err := s.Prepare(table, env); err != nil {
			return err
		}
	}
	return nil
}

func (all setters) Set(ctx context.Context, old arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	var fields []arrow.Field
	var columns []arrow.Array
	for _, s := range all {
		changed, err := s.Set(ctx, old, mem)
		if err != nil {
			return nil, err
		}
		defer changed.Release()
		fields = slices.Concat(fields, changed.Schema().Fields())
		columns = slices.Concat(columns, changed.Columns())
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, old.NumRows()), nil
}
