package change

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/data/confirm"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// A Statement is a DELETE or an UPDATE in SQL, whose parameters are in its options.
type Statement struct {
	Where   string
	Set     Setter // nil for a DELETE
	Options Options
}

// Operation returns DELETE or UPDATE.
func (s Statement) Operation() string { return s.work().Operation() }

func (s Statement) work() ByPredicate {
	if s.Set == nil {
		return &Deletion{Where: conflict.Read{SQL: s.Where}}
	}
	return &Updating{Where: conflict.Read{SQL: s.Where}, Set: s.Set, Allocator: s.Options.Files.Allocator}
}

// InFiles carries out the statement by itself.
func (s Statement) InFiles(ctx context.Context, t Target) (Result, error) {
	return Run(ctx, t, s.work(), s.Options)
}

// InMemory is described at [Memory].
func (s Statement) InMemory(ctx context.Context, m Memory) (e overlay.Edit, _ Result, err error) {
	if s.Set == nil {
		e, err := s.removing(ctx, m)
		if confirm.IsLoss(err) { // a sandbox may not need the rows, and reports the error if it does
			err = overlay.ErrNeedsFiles
		}
		return e, Result{RowsDeleted: int64(len(e.Old))}, err
	}
	if err := s.Set.Prepare(m.Schema, m.Txn.Env); err != nil {
		return e, Result{}, err
	}
	if e, err = s.removing(ctx, m); err != nil || len(e.Old) == 0 {
		return e, Result{}, err
	}
	u := &Updating{Set: s.Set}
	apply := func(old arrow.RecordBatch) (arrow.RecordBatch, error) { return u.apply(ctx, m.View, old) }
	if e.New, err = m.replace(e.Old, apply); err != nil {
		return e, Result{}, fmt.Errorf("updating rows: %w", err)
	}
	return e, Result{RowsDeleted: int64(len(e.Old)), RowsReplaced: int64(len(e.New))}, nil
}

// removing returns the edit that removes the rows of the predicate.
func (s Statement) removing(ctx context.Context, m Memory) (e overlay.Edit, err error) {
	if m.appendOnly() {
		return e, ErrAppendOnly
	}
	if e.Removes, err = m.selectWhere(s.Where, s.Options.Args, m.Bind); err != nil {
		return e, overlay.ErrNeedsFiles
	}
	e.Old, err = m.Read(ctx, e.Removes)
	return e, err
}
