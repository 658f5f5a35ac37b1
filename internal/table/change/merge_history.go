package change

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/predicate"
)

// mergeCounts are the rows that a MERGE changes.
type mergeCounts struct {
	inserted          int64
	matched, bySource struct{ updated, deleted int64 }
}

// count counts a row of the table. source is the source row that it matches.
func (c *mergeCounts) count(a clauses.Action, source int32) {
	rows := &c.matched
	if source == clauses.NoRow {
		rows = &c.bySource
	}
	if a == clauses.Delete {
		rows.deleted++
	} else {
		rows.updated++
	}
}

func (c *mergeCounts) add(other mergeCounts) {
	c.inserted += other.inserted
	c.matched.updated += other.matched.updated
	c.matched.deleted += other.matched.deleted
	c.bySource.updated += other.bySource.updated
	c.bySource.deleted += other.bySource.deleted
}

// result returns the counts as a [Result] has them.
func (c mergeCounts) result() Result {
	updated := c.matched.updated + c.bySource.updated
	deleted := c.matched.deleted + c.bySource.deleted
	return Result{RowsInserted: c.inserted, RowsReplaced: updated, RowsDeleted: updated + deleted}
}

func (w *mergeWork) history() history {
	return mergeHistory(w.parameters(), w.source.NumRows()).with(map[string]int64{
		"numTargetRowsMatchedUpdated":            w.total.matched.updated,
		"numTargetRowsMatchedDeleted":            w.total.matched.deleted,
		"numTargetRowsNotMatchedBySourceUpdated": w.total.bySource.updated,
		"numTargetRowsNotMatchedBySourceDeleted": w.total.bySource.deleted,
	})
}

// parameters returns the operationParameters, by Spark's names.
func (c *MergeCall) parameters() map[string]string {
	lists := map[predicate.MergeRows][]map[string]string{
		predicate.Matched: {}, predicate.NotMatched: {}, predicate.NotMatchedBySource: {},
	}
	for _, clause := range c.statement.Clauses {
		described := map[string]string{"actionType": "update"}
		if clause.Deletes {
			described["actionType"] = "delete"
		} else if clause.Rows == predicate.NotMatched {
			described["actionType"] = "insert"
		}
		if clause.If != nil {
			described["predicate"] = clause.IfText
		}
		lists[clause.Rows] = append(lists[clause.Rows], described)
	}
	return map[string]string{
		"predicate":                    operation.List(c.statement.OnText),
		"matchedPredicates":            operation.JSON(lists[predicate.Matched]),
		"notMatchedPredicates":         operation.JSON(lists[predicate.NotMatched]),
		"notMatchedBySourcePredicates": operation.JSON(lists[predicate.NotMatchedBySource]),
	}
}

// hasConditionsOf reports whether two calls have the same operationParameters.
func (c *MergeCall) hasConditionsOf(other *MergeCall) bool {
	same := func(a, b predicate.MergeClause) bool {
		return a.Rows == b.Rows && a.Deletes == b.Deletes && a.IfText == b.IfText
	}
	return c.statement.OnText == other.statement.OnText &&
		slices.EqualFunc(c.statement.Clauses, other.statement.Clauses, same)
}
