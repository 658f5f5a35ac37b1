// Package clauses decides what a MERGE does to rows. It works on columns, and knows no files or commits.
//
//	statement ── Compile ──► Merge: the source, hashed by its keys (join.go), and a List for each kind of row
//	                           │
//	                           ├── Reads (reads.go)   which rows of the target it has to see
//	target rows ──────────────►├── Decide (match.go)  their source rows, and the clause for each
//	the source rows left ─────►└── Unmatched          the clause for each
//
// A [List] gives each pair of rows to its first clause whose condition holds (clause.go). Package assign computes the
// values, and package change passes them through the table's gate.
//
// The rules are those of MERGE in Delta on Spark, in ANSI mode. testdata/merges in the module's root has Spark's
// answers.
//
// Invariants:
//
//  1. What happens to a target row depends only on that row and on the source. So files can be decided in any order.
//  2. No target row outside the reads matches a source row, or gets a clause.
//  3. A condition sees only the pairs that no earlier clause has taken, and a value only those of its clause.
//  4. Errors about names and types, and about functions that can't be evaluated exactly, don't depend on any row.
//  5. Time and memory grow with the rows, and not with the pairs, unless ON has more than equalities and conditions on
//     one side. Then time grows with the pairs that have equal keys.
package clauses
