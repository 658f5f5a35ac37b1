package live

import (
	"context"
	"strconv"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/base/operation"
)

// commitCounting commits the transaction of a call. A change of rows reports the read requests that the process has
// made since its last one. They can be most of a table's bill, and nothing else in the log shows them.
func (t *Table) commitCounting(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, error) {
	if len(txn.Reads) == 0 || txn.CommitInfo == nil {
		return t.versions.Commit(ctx, txn)
	}
	var reads int64
	metrics := txn.CommitInfo.OperationMetrics()
	if t.Reads != nil && metrics != nil {
		reads = t.Reads.Swap(0)
		metrics[operation.ReadsMetric] = strconv.FormatInt(reads, 10)
		operation.SetMetrics(txn.CommitInfo, metrics)
	}
	committed, err := t.versions.Commit(ctx, txn)
	if err != nil && reads > 0 {
		t.Reads.Add(reads) // for the next commit
	}
	if err == nil && t.Changed != nil {
		t.Changed(txn)
	}
	return committed, err
}
