// Package keys finds the rows of a table that have one of many keys, and describes those rows by a predicate.
//
//	keys ── Convert ──► Set ──┬─► Predicate ──► files that may have a key
//	                          ├─► Search ── bounds of a file's pages ── keys in the remaining pages ──► rows
//	                          └─► Search ── Index of a file, in memory ──► the same rows, without reading
//
// [Convert] converts keys exactly to the type of their column. A key that the column can't hold equals no row.
// [ListedBy] goes the other way, from a predicate to the keys that it spells out.
package keys
