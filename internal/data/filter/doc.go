// Package filter finds the rows for which a predicate is TRUE. Scans, changes, checks by rows and constraints use it.
//
// A [Filter] takes columns and a selection. Each evaluator leaves what it can't decide to the next:
//
//	selection ──► vectorized ──► lanes ──► predicate.Eval ──► undecided: an error, or a part that can't be evaluated
//	              a row is       64 rows    one row
//	              a file         at once
//
// A [Sieve] does that for a row group while it is read. It splits the predicate into conditions, each of which narrows
// the selection before the columns of the next are decoded. Cheap and selective conditions come first. A condition on
// columns with dictionaries is evaluated once for each combination of their values, if those are fewer than the rows.
//
// Invariants:
//
//  1. A row matches if [predicate.Eval] says that each conjunct is TRUE for it.
//  2. A row doesn't match, and causes no error, if some conjunct is FALSE or NULL for it. So a guard protects the other
//     conjuncts wherever it stands, and the order of conditions changes only the cost.
//  3. Any other row is undecided. Its error is that of the first conjunct that fails, in the written order.
//  4. A value that can't be converted to its column's type is only an error if no other condition drops its row. A
//     damaged page is an error if it is read, which may depend on the order.
package filter
