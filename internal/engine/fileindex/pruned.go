package fileindex

import (
	"context"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
)

// EachPruned is like [EachBatch], for callers that evaluate the facts themselves, because they have several programs or
// need the excluded files, too. The columns have the files that o.Prune keeps, or all files if it is nil. Don't call
// [Batch.Verdict]. The fields must not be [storedadds.Whole].
func EachPruned(
	ctx context.Context, s *deltalog.Snapshot, layout *colstats.Layout, o deltalog.BatchOptions,
	fields storedadds.Fields, visit func(*Batch) error,
) error {
	return visitBatches(ctx, nil, scanOps.Batches(s, ctx, layout, o, storedadds.Request{Fields: fields}), visit)
}
