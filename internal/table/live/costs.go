package live

import (
	"context"
	"strconv"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// commitCounting commits the transaction of a call. A change of rows reports the read requests that the process has
// made since its last one. They can be most of a table's bill, and nothing else in the log shows them.
func (t *Table) commitCounting(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, error) {
	if len(txn.Reads) == 0 || txn.CommitInfo == nil {
		return t.versions.Commit(ctx, txn)
	}
	reads := t.reportReads(txn.CommitInfo)
	committed, err := t.versions.Commit(ctx, txn)
	if err != nil && reads > 0 {
		t.Reads.Add(reads) // for the next commit
	}
	if err == nil && t.Changed != nil {
		t.Changed(txn)
	}
	return committed, err
}

// reportReads moves the count of read requests into the metrics of a commit, and returns it. It returns 0 if the table
// counts no requests, or if the commit has no metrics.
func (t *Table) reportReads(info *action.CommitInfo) int64 {
	if t.Reads == nil {
		return 0
	}
	metrics := info.OperationMetrics()
	if metrics == nil {
		return 0
	}
	reads := t.Reads.Swap(0)
	metrics[operation.ReadsMetric] = strconv.FormatInt(reads, 10)
	operation.SetMetrics(info, metrics)
	return reads
}
