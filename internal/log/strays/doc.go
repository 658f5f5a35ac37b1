// Package strays finds the files that a remove has missed.
//
// A remove is stray if it names a data file of the table, but with another deletion vector or another spelling. By the
// protocol, the file stays. But the remove's writer has moved or deleted the rows, and may leave the file out of its
// next checkpoint, as Trino does. A commit that adds the file again, or copies its rows, outlives that checkpoint. The
// table then has these rows twice, or has deleted rows again. So such a commit is refused until there is a checkpoint.
// Our own checkpoint would keep the file for good, so only a person may ask for one.
//
// Only the table's files show whether a remove is stray. A [Record] has the removes that may be, so that nearly all
// commits need no look at these files.
//
//	commits that a snapshot replays ──► its own Record ──┐
//	commits that a Log reads otherwise ──► [Recent] ◄────┘
//	                                          └──► [View] of a transaction ──► suspects ──► lookup in a snapshot
//
// This package makes no request. Package deltalog feeds the records, and reads the commits that a view lacks.
//
// Invariants:
//
//  1. A record knows which commits it has seen. A view that lacks one gives no answer about a fragile file: see
//     [IsFragile]. So forgetting costs a lookup, and never hides a remove.
//  2. A table without deletion vectors and escapes has no entries, regardless of its writers. Writers that match files
//     exactly cause no entries in any table: see [IsExact].
//  3. [Recent] has a limit, and drops its entries when a checkpoint has their commits. A transaction keeps the record
//     that it began with, because its files may be from before that checkpoint.
package strays
