package predicate

import "github.com/deltaskip/deltaskip/schema"

// GatherBoxes returns the groups for bound conjunctions of comparisons with constants, in no particular order.
//
// Deprecated: Use [Gather].
func GatherBoxes(boxes []Expr, t *schema.Table, env Env) []Group { return gatherBoxes(boxes, t, env) }

// Comparisons returns the comparisons of each row without a NULL, or nil if the batch has more than maxRows rows.
//
// Deprecated: To evaluate a batch, use [Eval] or package vectorized.
func (e *Batch) Comparisons(maxRows int) (rows [][]Expr) { return e.comparisons(maxRows) }

// Members returns the constants of the IN list that a bound batch stands for, or nil for other batches.
//
// Deprecated: To evaluate a batch, use [Eval] or package vectorized.
func (e *Batch) Members() (members []Expr) { return e.members() }
