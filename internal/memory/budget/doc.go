// Package budget divides one limit of memory among the caches and the calls of an open table.
//
//	Commits   a fixed quarter: recent commits, and their decoded statistics
//	Files     the table's files and their statistics: at most half, unless the caller sets a limit for them
//	Work      the calls in flight: a quarter, and up to half while the caches leave that much
//	Rows      what the others leave: indexes of keys, footers, pages, deletion vectors, small data files
//
// A cache finds out that others of its table have grown by asking [Account.Over] when it is next used.
//
// # Many tables
//
// Tables may have a [Shared] limit on top of their own. As with the block cache that Pebble's stores share, each user
// has a [Handle], and none has a fixed part. An idle cache never asks, so a goroutine evicts it. That goroutine holds
// no lock when it calls a cache, so no order of locks has to be kept. Checkpoints and compactions queue for a [Place].
//
// What is cheapest to get back goes first: see [steps]. An index is built only within its [Handle.Room]. If that is too
// small, its table works and warns as it would with so small a limit of its own.
//
// # Backpressure
//
// The memory of [Work] has a pool for each kind of use that may wait. The rest is spare:
//
//	| Lookup | Scan | File |               spare               |
//
// A lease takes spare memory, and reads less ahead if little is left. Without any, it waits for its pool. A program may
// take any time for a batch, or call the table from its loop. So while the program's code runs, the leases of its call
// leave their pools, and count as spare memory in use, even beyond the limit. They are never revoked.
//
// # Many cores
//
// The number of cores only caps a call's workers. No estimate of memory shrinks with it. Work that has no lease passes
// a [Gate], and local files that are read ahead take [Descriptors].
//
// Invariants:
//
//  1. Waiting ends without the program's help. A caller waits at most until its pool is empty. The holders of a pool
//     are at work, or wait for an earlier kind.
//  2. Until a call pauses, leases stay within the limit. The exceptions are one lease for each pool that is larger than
//     the pool, leases of kind [Spare], which can't wait, and leases that grow by [Lease.Resize].
//  3. Without spare memory, the nth holder of a kind reads ahead by an nth of [Work.Share], or by as much as decoding
//     takes. So each of many paused calls keeps little more than its current pages. A call whose consumer has kept
//     up counts only the holders whose consumers have, too.
//  4. No call waits for the memory of another table.
//  5. Each job gets a place, whatever the jobs before it do. Manual jobs don't keep the others waiting for long.
//  6. Busy tables download about as much under a shared limit as if it were divided among them, or less.
package budget
