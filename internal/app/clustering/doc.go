// Package clustering measures how well statistics separate a table's files. For each column it reports how many files
// have bounds, how wide their ranges are, and how many of these ranges overlap.
//
//	files' ranges      ├───a───┤        ├──b──┤
//	                       ├────c────┤
//	depth              1   2    1    0  1           files that a lookup of one value has to keep
//
// A file without bounds may hold any value. Lookups keep it, so it adds one to the depth everywhere. If a column has no
// bounds, the report says why.
//
// Sources: Snowflake's clustering depth; Delta protocol, "Per-file Statistics".
//
// Invariants:
//  1. While a column is measured, it takes memory for two bounds per file. One pass over the log measures as many
//     columns as fit Options.MaxBytes. A larger column is sampled, and then read in up to 16 windows of its values.
//     So beyond that memory, a file takes at most 8 bytes. The windows change no result.
//  2. Depth and points are exact for every type: no bound is converted to a float. Widths are estimates.
package clustering
