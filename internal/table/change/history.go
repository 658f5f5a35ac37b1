package change

import (
	"maps"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// describe returns the commitInfo of a transaction.
func (x *execution) describe(txn *conflict.Transaction) *action.CommitInfo {
	h := x.work.history()
	metrics := h.metrics(x.metrics(txn.Actions), &x.result)
	if operation.ChangesRows(x.given()) { // readers of change data skip a MERGE whose counts are 0
		maps.DeleteFunc(metrics, func(name string, _ int64) bool { return strings.HasPrefix(name, "numTargetRows") })
	}
	info := operation.Info(h.operation, h.parameters, metrics)
	operation.SetUserMetadata(info, x.o.UserMetadata)
	operation.PreservesRowIDs(info, txn.Metadata)
	return info
}

// predicateHistory returns the history of a DELETE or an UPDATE.
func predicateHistory(name string, parameters map[string]string) history {
	metric := "numUpdatedRows"
	if name == "DELETE" {
		metric = "numDeletedRows"
	}
	return history{name, parameters, func(metrics map[string]int64, r *Result) map[string]int64 {
		metrics[metric] = r.RowsDeleted // which includes the replaced ones
		return metrics
	}}
}

// predicateOf returns the operationParameters of a DELETE or an UPDATE.
func predicateOf(where conflict.Read) map[string]string {
	return map[string]string{"predicate": operation.List(where.String())}
}

// mergeHistory returns the history of a MERGE whose source has the given number of rows.
func mergeHistory(parameters map[string]string, source int64) history {
	return history{"MERGE", parameters, func(metrics map[string]int64, r *Result) map[string]int64 {
		for usual, name := range mergeMetrics {
			metrics[name] = metrics[usual]
			delete(metrics, usual)
		}
		updated := r.RowsUpdated + r.RowsReplaced
		maps.Copy(metrics, map[string]int64{
			"numSourceRows":                          source,
			"numOutputRows":                          r.RowsInserted + r.RowsReplaced + r.RowsCopied,
			"numTargetRowsInserted":                  r.RowsInserted - r.RowsUpdated,
			"numTargetRowsUpdated":                   updated,
			"numTargetRowsMatchedUpdated":            updated,
			"numTargetRowsDeleted":                   r.RowsDeleted - updated,
			"numTargetRowsMatchedDeleted":            r.RowsDeleted - updated,
			"numTargetRowsNotMatchedBySourceUpdated": 0,
			"numTargetRowsNotMatchedBySourceDeleted": 0,
			"materializeSourceTimeMs":                0,
		})
		return metrics
	}}
}

// with returns a history in which some metrics have other values.
func (h history) with(other map[string]int64) history {
	usual := h.metrics
	h.metrics = func(ofFiles map[string]int64, r *Result) map[string]int64 {
		metrics := usual(ofFiles, r)
		maps.Copy(metrics, other)
		return metrics
	}
	return h
}

// writeMetrics returns the operationMetrics that every WRITE has.
func writeMetrics(ofFiles map[string]int64, r *Result) map[string]int64 {
	return map[string]int64{
		"numFiles": ofFiles["numAddedFiles"], "numOutputBytes": ofFiles["numAddedBytes"],
		"numOutputRows": r.RowsInserted + r.RowsCopied,
	}
}

// transactionHistory returns the history of the net effect of transactions, which inserts some rows.
func transactionHistory(m *action.Metadata, removes bool, inserted int64) history {
	if removes {
		return mergeHistory(nil, inserted)
	}
	parameters := map[string]string{"mode": "Append", "partitionBy": operation.List(m.PartitionColumns...)}
	return history{"WRITE", parameters, writeMetrics}
}

// mergeMetrics maps Spark's metric names for a DELETE or an UPDATE to its names for a MERGE.
var mergeMetrics = map[string]string{
	"numAddedFiles":             "numTargetFilesAdded",
	"numAddedBytes":             "numTargetBytesAdded",
	"numRemovedFiles":           "numTargetFilesRemoved",
	"numRemovedBytes":           "numTargetBytesRemoved",
	"numCopiedRows":             "numTargetRowsCopied",
	"numAddedChangeFiles":       "numTargetChangeFilesAdded",
	"numDeletionVectorsAdded":   "numTargetDeletionVectorsAdded",
	"numDeletionVectorsUpdated": "numTargetDeletionVectorsUpdated",
	"numDeletionVectorsRemoved": "numTargetDeletionVectorsRemoved",
}

// metrics returns the operationMetrics about files, by their names for a DELETE.
func (x *execution) metrics(actions []action.Action) map[string]int64 {
	took := x.clock.Now().Sub(x.began)
	m := map[string]int64{
		"executionTimeMs": took.Milliseconds(),
		"scanTimeMs":      x.searching.Milliseconds(),
		"rewriteTimeMs":   (took - x.searching).Milliseconds(),
	}
	for name := range mergeMetrics {
		m[name] = 0
	}
	m["numCopiedRows"] = x.result.RowsCopied
	removed := map[string]*action.Remove{}
	for _, a := range actions {
		switch a := a.(type) {
		case *action.CDC:
			m["numAddedChangeFiles"]++
		case *action.Remove:
			removed[a.Path] = a
			m["numRemovedFiles"]++
			if a.Size != nil {
				m["numRemovedBytes"] += *a.Size
			}
			if a.DeletionVector != nil {
				m["numDeletionVectorsRemoved"]++
			}
		case *action.Add:
			before := removed[a.Path]
			if before == nil {
				m["numAddedFiles"]++
				m["numAddedBytes"] += a.Size
				continue
			}
			m["numRemovedFiles"]--
			m["numRemovedBytes"] -= a.Size
			m["numDeletionVectorsAdded"]++
			if before.DeletionVector != nil {
				m["numDeletionVectorsUpdated"]++
			}
		}
	}
	return m
}
