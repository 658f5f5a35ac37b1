// Package checkpoint is for programs that handle the checkpoint files of a Delta table themselves. Call [Open], and
// then [Checkpoint.Batches] for the statistics of the adds, or [Checkpoint.Actions] for the other actions. [Write]
// writes a checkpoint. Most programs need only package deltalog, which finds the checkpoint and applies later commits.
//
//	N.checkpoint.parquet ───────────┐
//	N.checkpoint.o.p.parquet ───────┤
//	N.checkpoint.<uuid>.json ───────┼── Open ──► Checkpoint
//	N.checkpoint.<uuid>.parquet ────┤
//	      └─ _sidecars/*.parquet ───┘
//
// A [Scan] has one selection of adds. Each step narrows it, and reads only what is left. [Report] counts the steps.
//
//	footers ─► pages ─► partitions ─► columns of statistics ─► texts of statistics ─► paths, later commits
//
// Results come in checkpoint order. A damaged file gives an [*Error], and never a shorter result.
package checkpoint

// Invariants, for maintainers:
//
//  1. Results come in checkpoint order (file by file, row by row), whatever the number of workers.
//  2. A row group or a page is left out only if its bounds prove that no add in it survives. A leaf counts as proof
//     only if every add there has it. Single adds are left out only if Prune has seen and excluded them. Without
//     Prune, the batches have exactly the adds that Seen doesn't report.
//  3. Only demanded columns are read. A text is read only for an add without a usable struct. A path is read only for
//     an add that Prune keeps, unless the caller asks for it or counts live adds. A count isn't read if the footer
//     shows that it is the same in all adds, or that its differences don't matter.
//  4. Bytes from a file never cause a panic, and never allocate more than the limits in [Options]. They fail as an
//     [*Error]. A failure is never a shorter result.
//  5. A statistic of an unexpected type, unit or encoding counts as missing. It is not an error.
//  6. A sidecar stays unopened only if a valid tag shows that it has nothing but removes. Write names it again only if
//     intact hashes prove that no later action replaces one of its rows.
//  7. Write puts a tombstone before any add of its path, whatever the order of the previous checkpoint. Readers accept
//     any order.
