// Package budget divides one limit of memory among the caches and the calls of an open table.
//
//	Commits   a fixed quarter: recent commits, and their decoded statistics
//	Files     the table's files and their statistics: at most half, unless the caller sets a limit for them
//	Work      the calls that are under way: a quarter, and up to half while the caches leave that much
//	Rows      what the others leave: indexes of keys, footers, pages, deletion vectors, small data files
//
// The package never calls a cache, so no order of locks has to be kept. A cache finds out that others have grown by
// asking [Account.Over] when it is next used, and then shrinks.
//
// # Why waiting ends
//
// A plain semaphore would deadlock: a program calls the table from the loop of a scan, and waits for memory that only
// the same loop can release. So a caller of [Work.Reserve] depends only on the leases of its own [Kind], and gets its
// turn at the latest when none of them is left, however much it asks for. These leases end without the program's help:
//
//   - A holder reserves only earlier kinds, so waits form no cycle.
//   - A scan whose consumer has paused gives its leases back when they are [Work.Wanted], and reads the rows again.
//   - Work that can't be repeated, such as an update, runs the program's code through [Series.CallProgram].
//
// Kinds also keep a lookup from queuing behind a thousand scans. Each kind is sure of a [Work.Share], so the limit may
// be exceeded by these shares until the kind that has filled it finishes some work.
package budget
