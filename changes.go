package deltaskip

import (
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/feed"
)

// These are the reasons in a [ChangesError] that callers handle, with [errors.Is].
var (
	// ErrChangesGone means that a clean-up or a vacuum deleted the changes, or that the table was deleted and created
	// again. Scan the table, and go on from there.
	ErrChangesGone = feed.ErrGone
	// ErrChangesNotRecorded means that the version rewrote rows without change data files, usually because
	// delta.enableChangeDataFeed was off.
	ErrChangesNotRecorded = feed.ErrNotRecorded
	// ErrSchemaChanged means that the version renamed or dropped a column, or the like. Start again from that version.
	ErrSchemaChanged = feed.ErrSchemaChanged
)

// Changes yields the rows that a range of versions inserted, deleted and updated, as Spark's table_changes does. A
// batch has the table's columns, and then _change_type, _commit_version and _commit_timestamp. The type is "insert",
// "delete", "update_preimage" or "update_postimage". A batch is valid until the next iteration; call Retain to keep it.
//
//	for batch, err := range table.Changes(ctx, deltaskip.ChangeQuery{From: 12, Follow: true}) { … }
//
// Versions come in order, and no batch has rows of two. Rows within a version have no order. All batches have the same
// schema, unless columns are added while the table is followed, or the range ends in [ErrSchemaChanged]. To resume
// without loss, save the version in [ChangeQuery].AfterVersion.
//
// Updates, upserts and deletes that rewrite files need the table property delta.enableChangeDataFeed. Appends, and
// deletes by deletion vectors, don't. Iteration stops at the first error.
func (t *Table) Changes(ctx context.Context, q ChangeQuery) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		reading := t.state.Readers.Begin(q.From - 1) // deleted rows are in the files of the version before
		defer reading.End()
		tracked := q
		tracked.AfterVersion = func(version int64) error {
			reading.Advance(version)
			if q.AfterVersion == nil {
				return nil
			}
			return q.AfterVersion(version)
		}
		t.feed().Read(ctx, tracked)(yield)
	}
}

// ChangesSchema returns the schema of the batches of [Table.Changes], for callers that need it even if there are none.
func (t *Table) ChangesSchema(ctx context.Context, q ChangeQuery) (*arrow.Schema, error) {
	return t.feed().Schema(ctx, q)
}

func (t *Table) feed() feed.Table {
	table := feed.Table{
		Log:       t.log,
		Known:     t.Head(),
		Source:    t.state.Uncached(),
		Zone:      t.o.Commit.PartitionZone,
		Allocator: t.o.Commit.Memory,
	}
	return feed.InBudget(table, t.live.Cache.Work())
}

// History yields the commits that the log still has, from the newest to the oldest, as Spark's DESCRIBE HISTORY does.
// It reads only a few commits ahead of the loop. Iteration stops at the first error.
func (t *Table) History(ctx context.Context) iter.Seq2[HistoryEntry, error] {
	return t.log.History(ctx)
}
