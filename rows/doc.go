// Package rows is for programs that search single data files for the rows that match a predicate. Call [Compile] with
// the predicates, open a file with [Source.Open], and pass it to [Matcher.First] or [Matcher.All].
//
// Most programs need only [Source], which tells package datafile where a table's files are. To query a table, use
// package deltaskip.
package rows

// Design notes
//
// The search is the last resort if statistics can't exclude a file.
//
//	add action ── Open ──► File: data, deletion vector, partition values
//	                         │
//	reads ── Compile ──► Matcher ── row groups ── pages ──► ranges that may match        statistics in the footer
//	                                                          │
//	                                                          ▼
//	                                                        filter ──► Hits                      values
//
// The program that excludes files ([vectorized]) also excludes row groups, and then pages. Package filter decides the
// remaining rows. With one read, each of its conditions narrows them before the next decodes its columns. With several,
// the program finds the candidates of each read, for which a row is a file. A [Search] is for queries: it works on row
// groups in parallel, and a row that it can't decide is an error.
//
// Sources: Delta protocol, "Column Mapping", "Type Widening", "Deletion Vectors"; the Apache Parquet format.
//
// Invariants:
//
//  1. A row in the deletion vector is never a hit. Any other row for which a predicate is TRUE always is.
//  2. A row is also a hit if its predicate has a part that this engine can't evaluate, unless the rest of the predicate
//     excludes the row.
//  3. It is an error if a file can't be read according to the table schema, or if a predicate fails on a row that
//     none of its conjuncts excludes. The outcome is then undetermined. A value that this package can't represent
//     never counts as NULL.
//  4. Hits are in ascending order of rows. Each hit has the first read that matches the row.
//  5. Panics never leave the package. Memory is limited by the size of a block of rows and by the limits of the parquet
//     reader.
