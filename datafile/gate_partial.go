package datafile

import (
	"cmp"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/predicate"
)

// Draft is like [Table.Conform] for rows of which some values will still be replaced. It checks no rule of the table.
// Columns that the batch lacks have their default, or else NULL, even if they are generated. Conform the finished rows.
func (t *Table) Draft(batch arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	mem = zeroed.Allocator(mem)
	rules, err := t.rules.current()
	if err != nil {
		return nil, err
	}
	r, err := t.convert(batch, converter{mem: mem, accepts: sameKind})
	if err != nil {
		return nil, err
	}
	defer r.release()
	for i, f := range t.columns {
		switch {
		case r.columns[i] != nil:
		case rules == nil || !hasExpression(f) || isGenerated(f):
			r.columns[i] = array.MakeArrayOfNull(mem, t.arrow.Field(i).Type, r.len)
		default:
			if r.columns[i], err = t.evaluate(i, r, rules, mem); err != nil {
				return nil, err
			}
		}
	}
	return array.NewRecordBatch(t.arrow, r.columns, int64(r.len)), nil
}

// Requiring returns a table that also refuses rows for which a predicate isn't TRUE. Errors call the predicate by name.
// It fails if the predicate can't be evaluated here.
func (t *Table) Requiring(name string, holds predicate.Expr) (_ *Table, err error) {
	stricter := *t
	stricter.required = append(t.required[:len(t.required):len(t.required)], requirement{name, holds})
	if stricter.rules, err = newRules(&stricter, cmp.Or(t.zone, time.UTC)); err != nil {
		return nil, err
	}
	return &stricter, nil
}

// A requirement is a constraint that the caller has added.
type requirement struct {
	text  string
	holds predicate.Expr
}
