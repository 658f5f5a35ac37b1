// Package scan reads the rows of one version of a table that match a predicate. Programs use it through Scan, Reader
// and Count of the package deltaskip.
//
//	Query ──► Version.Files ──► select ──► fetch ──► filter and decode ──► Reader
//	          statistics of     by keys,
//	          files             by bounds
//
// Package datacolumn explains these steps, which all readers of data files share. A scan adds parallelism. A row group
// is the unit of work: it has a goroutine, which holds one of Query.Workers turns while it computes, and none while it
// waits for a remote store.
//
// Usually one pass filters a row group and decodes its matches. The filter gets a pass of its own where that saves more
// than decoding some columns twice costs: see task.readsOnce. A remote store then sends only the pages with matches.
//
// To follow a scan from Table.Scan to its batches, read:
//
//	version.go   Shared      the version; live.State.Read checks meanwhile that it is the newest, or opens another scan
//	query.go     newPlan     checks the query, prepares its selectors, and finds the files
//	run.go       start       starts the goroutine of the scan; Open returns here
//	file.go      selectRows  opens a file, and finds its candidates
//	dispatch.go  add         starts the row groups in order, each when there is memory for it
//	task.go      task.read   fetches, filters and decodes one row group, and sends its batches
//	reader.go    Next        receives them in the program's goroutine
//
// If many lookups are in flight, newPlan finds no files, and lookUpTogether passes the keys to package lookup. That
// package searches for the keys of many callers at once. Each row then comes in a batch of its own.
//
// Invariants:
//
//  1. A scan returns each live row for which the predicate is TRUE once, and no other row, or it ends with an error. A
//     row for which the predicate can't be evaluated is an error. False statistics in the log or in a footer may hide
//     rows, but never add one: see whole.go.
//  2. The rows don't depend on the number of workers, on caches, or on how far away the store is. Their order does,
//     unless Query.Ordered is set.
//  3. Memory doesn't grow with the number of rows. Pages, bitmaps and batches are reserved from the table's budget,
//     except for the reader's one batch. A scan whose reader pauses keeps them, and no other call waits for them.
//  4. When a Reader is released, no goroutine, request, open file or Arrow buffer of it is left. A group of lookups
//     goes on for its other callers, and the garbage collector frees its buffers.
package scan
