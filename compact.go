package deltaskip

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/table/compaction"
)

// Compact merges the small files of each partition into larger ones, as OPTIMIZE does. It leaves out deleted rows,
// sorts the others by the table's clustering columns if it has any, and keeps the row ids of row tracking. No row
// changes, so readers and appends are not affected.
//
//	result, err := table.Compact(ctx, deltaskip.CompactOptions{})
//
// A table with a declared key (property deltaskip.keys) is sorted by that instead. Each partition ends up with large
// files that follow each other in the order of the key, and with at most one run of recent rows.
//
// Other writers may delete or change rows meanwhile. With deletion vectors, the new files then lack the deleted rows,
// too. Without them, the files that others changed are left to the next call. After an error, what was committed before
// it stays; nothing else is left behind, unless the error matches [ErrOutcomeUnknown].
//
// Files that another program has clustered are left to it, unless Purge is set and they have deleted rows. A table that
// is managed by a catalog is refused, unless the catalog allows its clients to compact.
func (t *Table) Compact(ctx context.Context, o CompactOptions) (CompactResult, error) {
	return compaction.Run(ctx, t.live, o)
}
