// Package scan reads the rows of one version of a table that match a predicate. Programs use it through Scan, Reader
// and Count of the package deltaskip.
//
//	Query ──► Version.Files ──► open ──► candidates ──► filter ──► decode ──► Reader
//	          statistics of     footer,  rows of one    columns    the other
//	          files             keys     row group      of the     columns of the
//	                                                    predicate  rows that match
//
// The same kernels ([vectorized]) judge files, row groups, pages and rows. A row group is the unit of work: it has a
// goroutine, which holds one of Query.Workers turns while it computes, and none while it waits for a distant store. It
// requests the pages of the predicate's columns at once. It requests the other pages with them if they are small, and
// otherwise when it knows which rows match.
//
// To follow a scan from Table.Scan to its batches, read:
//
//	version.go  Shared      the version; live.State.Read checks meanwhile that it is the newest, or opens another scan
//	query.go    newPlan     checks the query, compiles its predicate, and finds the files
//	run.go      start       starts the goroutine of the scan; Open returns here
//	            findGroups  opens a file, and finds its candidates
//	            dispatch    starts the row groups in order
//	group.go    group.read  fetches, filters and decodes one row group, and sends its batches
//	reader.go   Next        receives them in the program's goroutine
//
// # Lookups
//
// With Query.Keys, the candidates are the rows that package keys finds in a file. Two shortcuts (lookup.go) bypass the
// row groups if the query has no predicate:
//
//   - If a file has few such rows, lookUp reads them from pages that all callers share.
//   - If many lookups are under way, newPlan finds no files, and lookUpTogether passes the keys to package lookup.
//     That package searches for the keys of many callers at once. Each row then comes in a batch of its own.
//
// Invariants:
//
//  1. A scan returns each live row for which the predicate is TRUE once, and no other row, or it ends with an error. A
//     row for which the predicate can't be evaluated is an error.
//  2. The rows don't depend on the number of workers, on caches, or on how far away the store is. Their order does,
//     unless Query.Ordered is set.
//  3. Memory doesn't grow with the number of rows: a scan holds two batches for each worker, the footers of the files
//     that are open, and a limited number of bytes that were read ahead.
//  4. When a Reader is released, no goroutine, request, open file or Arrow buffer of it is left. A group of lookups
//     goes on for its other callers, and the garbage collector frees its buffers.
package scan
