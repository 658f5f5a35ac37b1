// Package keys finds the rows of a table that have one of many keys, and describes those rows by a predicate.
//
//	keys ── Convert ──► Set ──┬─► Predicate ──► files that may have a key
//	                          ├─► Search ── bounds of a file's pages ── keys in the remaining pages ──► rows
//	                          └─► Search ── Index of a file, in memory ──► the same rows, without reading
//
// A [Set] has its keys as columns of numbers or texts. Arrow arrays reach it in blocks of rows (block.go). One hash
// table finds equal keys (table.go). One sort serves the predicate and the bounds of pages (zones.go).
//
// [Convert] converts keys exactly to the type of their column. A key that the column can't hold equals no row.
// [ListedBy] goes the other way, from a predicate to the keys that it spells out.
package keys
