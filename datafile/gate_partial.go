package datafile

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Draft is like [Table.Conform] for rows of which some values will still be replaced. It checks no rule of the table.
// Values that the rows lack are their default, or else NULL, even if they are generated. Then call [Table.Finish].
func (t *Table) Draft(batch arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	mem = zeroed.Allocator(mem)
	rules, err := t.rules.current()
	if err != nil {
		return nil, err
	}
	r, err := t.convertNew(batch, mem)
	if err != nil {
		return nil, err
	}
	defer r.release()
	for i, f := range t.columns {
		switch {
		case r.lacks(i) && rules != nil && hasExpression(f) && !isGenerated(f):
			if err := t.fillDefault(i, r, rules, mem); err != nil {
				return nil, err
			}
		case r.columns[i] == nil:
			r.columns[i] = array.MakeArrayOfNull(mem, t.arrow.Field(i).Type, r.len)
		}
	}
	return array.NewRecordBatch(t.arrow, r.columns, int64(r.len)), nil
}

// Finish is like [Table.Conform] for drafts that have got their values. The bits of replaces are set for the drafts
// that replace a row, which old has at the same position. old needs the columns of [Table.GeneratedAndSources], and is
// nil if no draft replaces a row. A generated column keeps its value if its sources do.
func (t *Table) Finish(
	drafts, old arrow.RecordBatch, replaces []uint64, mem memory.Allocator,
) (arrow.RecordBatch, error) {
	if old == nil {
		return t.Conform(drafts, mem)
	}
	mem = zeroed.Allocator(mem)
	before, err := t.convertNew(old, mem)
	if err != nil {
		return nil, err
	}
	defer before.release()
	lacksColumn := func(name string) bool { return before.columns[indexOf(t.columns, name)] == nil }
	if old.NumRows() != drafts.NumRows() || len(replaces) != len(bitset.New(before.len)) ||
		slices.ContainsFunc(t.GeneratedAndSources(), lacksColumn) {
		return nil, errors.New("each draft needs a bit, and an old row with the generated columns and their sources")
	}
	r, err := t.conformReplacing(drafts, &oldRows{before, replaces}, mem)
	if err != nil {
		return nil, err
	}
	defer r.release()
	return &conformed{array.NewRecordBatch(t.arrow, r.columns, int64(r.len)), t}, nil
}

// GeneratedAndSources returns the names of the generated columns, and of the columns from which they are computed. It
// includes [Table.AlwaysIdentityColumns].
func (t *Table) GeneratedAndSources() []string {
	return t.names(func(f *schema.Field) bool {
		return isGenerated(f) || t.rules.generatesFrom(f) || idcolumn.IsAlways(f)
	})
}

// generatesFrom reports whether a generated column is computed from a column, or from a field below it.
func (r *rules) generatesFrom(f *schema.Field) bool {
	if r == nil {
		return false
	}
	for _, e := range r.expressions {
		if slices.ContainsFunc(e.columns, func(c *schema.Column) bool { return c.Path[0] == f.Name }) {
			return true
		}
	}
	return false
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
