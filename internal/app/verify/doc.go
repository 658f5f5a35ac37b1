// Package verify compares the statistics in a table's log with the rows of its files.
//
//	log ──────── colstats ────► claims (claims.go, files.go) ───────┐
//	                                                                ├── judge.go ──► Report
//	data file ── datacolumn ──► summaries (read.go, summary.go) ────┤
//	                                                                └── missing.go, restate.go ──► new statistics
//
// Invariants:
//
//  1. A claim about a column is a fact of package colstats. So what the engine ignores or widens raises no alarm.
//     Bounds of booleans and reversed bounds are always checked, although the engine believes them only at times.
//     So are bounds of char(n), which only other readers use.
//  2. Only the values of live rows contradict such a claim. The statistics in a file's footer may be false as well.
//  3. A file that can't be read doesn't stop the check of the others.
//  4. No row is kept beyond its batch, and no file beyond its check, unless the report lists it.
//  5. New statistics are those that package datafile would write for all rows of the file, including deleted ones.
//     So they hold for any deletion vector, and a file that has them needs no others. They also cover what the
//     old ones did, as far as the rows confirm it: see kept.go.
package verify
