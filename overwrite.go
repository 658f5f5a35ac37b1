package deltaskip

import (
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/params"
)

// OverwriteOptions say which rows an overwrite replaces; by default all. [params.OverwriteOptions] has the details.
//
//	Where             string                    only the rows for which this predicate is TRUE
//	Args              []any                     values of its parameters (?)
//	Partitions        bool                      only the partitions that the new rows have
//	AddColumns        bool                      add the columns that the table lacks
//	AllowEmpty        bool                      delete the old rows even if the stream has no rows
//	ReplaceConcurrent bool                      also replace what other writers commit during the call
//	Confirm           func(ChangeResult) error  may reject the commit
//	Actions, Files, Budget, Progress            as in ChangeOptions
//	UserMetadata                                as in ChangeOptions
type OverwriteOptions = params.OverwriteOptions

// Overwrite replaces rows of the table by those of a stream, in one commit: readers see the old rows or the new ones.
// By default it replaces all rows. It reads the stream as [Table.AppendStream] does. A new row for which
// [OverwriteOptions].Where isn't TRUE is a [*RowError]. If the stream has no rows, and rows would be deleted, the error
// matches [ErrEmptyStream], unless AllowEmpty is set.
//
//	result, err := table.Overwrite(ctx, deltaskip.OverwriteOptions{Where: "day = ?", Args: []any{day}}, batches)
//
// If others add, change or delete rows that it replaces after the call has begun, the error matches [ErrConflict], and
// nothing is written. Compactions and changes of other rows don't count. To replace such rows, too, set
// ReplaceConcurrent. If others rename or drop a column or field meanwhile, the error matches ErrConflict in any case.
// Otherwise Overwrite handles conflicts and errors like [Table.DeleteWith].
func (t *Table) Overwrite(
	ctx context.Context, o OverwriteOptions, batches iter.Seq2[arrow.RecordBatch, error],
) (ChangeResult, error) {
	return t.observeChange(ctx, opOverwrite, func(ctx context.Context) (_ ChangeResult, err error) {
		ctx, explain := t.track(ctx)
		defer explain(&err)
		return change.Overwrite(ctx, change.On(t.live), o, batches)
	})
}
