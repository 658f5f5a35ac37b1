package base

import (
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/internal/table/scan"
)

var tableOps = bridge.Of[bridge.Tables[live.Table, live.Query, live.Reader]]()

// Preview returns the rows that a change would take. Scan may return more, if a file has false statistics.
func (t *Writable) Preview(ctx context.Context, q live.Query) iter.Seq2[arrow.RecordBatch, error] {
	return scan.Batches(func() (*live.Reader, error) { return tableOps.FilteringReader(t.Table, ctx, q) })
}
