// Package assign computes the new values of an update by SQL expressions: SET amount = amount * 1.1.
//
//	text ── Prepare (bind.go, types.go) ──► a target for each column or field ── Set (values.go) ──► changed columns
//
// Package change finds the rows, and passes the changed columns through the table's gate. So the gate decides about
// NOT NULL, lengths and constraints, and computes generated columns.
//
// The rules are those of UPDATE in Delta on Spark, in ANSI mode. It allows every cast that CAST allows, also from a
// string to a number, which Spark's INSERT refuses. testdata/updates in the module's root has Spark's answers.
//
// Invariants:
//
//  1. Every expression sees the old row, and only rows that the update changes.
//  2. A value is the one that Spark stores, or there is an error.
//  3. Errors about names and types, and about functions that can't be evaluated exactly, don't depend on any row.
//  4. The current time has one value for a Setter, however often it is prepared.
package assign
