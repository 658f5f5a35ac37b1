package change

import (
	"context"
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Setter computes the new values of one update: by a program's function, or by expressions (package assign).
type Setter interface {
	// Prepare is called before any row is read, and again if the table's definition may have changed. It doesn't run at
	// the same time as Set.
	Prepare(table *schema.Table, env predicate.Env) error
	// Set returns a row for each old row, in the same order. Columns that the result lacks keep their values. Set may
	// be called by several goroutines at once. mem may be nil. The caller releases the result.
	Set(ctx context.Context, old arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error)
}

// ByFunction returns the setter for a program's function. set borrows its argument, and may return it if nothing
// changes. The setter releases any other result. Calls of set don't overlap.
func ByFunction(set func(arrow.RecordBatch) (arrow.RecordBatch, error)) Setter {
	return &function{set: set, calling: semaphore.NewWeighted(1)}
}

type function struct {
	set     func(arrow.RecordBatch) (arrow.RecordBatch, error)
	calling *semaphore.Weighted // keeps calls of set apart
}

func (f *function) Prepare(*schema.Table, predicate.Env) error {
	if f.set == nil {
		return errors.New("an update needs a function that changes the rows")
	}
	return nil
}

// Set calls the function when no other goroutine does. It returns a copy of the result, because the next call may fill
// the same buffers.
func (f *function) Set(ctx context.Context, old arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	if err := f.calling.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer f.calling.Release(1)
	var changed arrow.RecordBatch
	var err error
	callProgram(ctx, func() { changed, err = f.set(old) })
	if err != nil {
		return nil, err
	}
	if changed == nil {
		return nil, fmt.Errorf("the function returned no batch for %d rows", old.NumRows())
	}
	if err := datafile.CheckBatch(changed); err != nil {
		return nil, err
	}
	if changed != old { // which its reader releases
		defer changed.Release()
	}
	return copyBatch(changed, old.Columns(), mem)
}
