// Package history replays a table's log. For every commit that raced, it finds the result of the conflict check in each
// mode and at each isolation level.
//
//	commit v, readVersion r < v-1 ──► Reads: an estimate of what it read ────► a transaction at r
//	                                                                              │
//	commits r+1 … v-1, the winners ───────────────────────────────────► conflict.Checker, Off and Stats,
//	                                                                    Serializable and WriteSerializable
//	                                                                              │
//	                                                                       Race.Verdicts ──► Groups
//
// Merge does the same for two logs that diverged after a common version: can the commits of one follow those of the
// other?
//
// The log only contains commits that succeeded. Aborted transactions leave no trace in it, so Replay shows contention
// and what-if results, not which transactions were aborted. The events of a process (conflict.Observer) count those.
//
// Invariants:
//  1. What a log records about reads is never proof: engines write commitInfo for people. Replay marks such reads as an
//     estimate (Reads.Estimate), and its verdicts on them are estimates, too: a commit that it calls Clear may have
//     read rows that a winner changed. If commitInfo doesn't show what a commit read, Replay assumes the whole table. A
//     conflict that may be due to this assumption is Undetermined.
//  2. Merge only returns Clear if no winner changed what the commit read. Three things prove what a commit read: a
//     blind append by an engine that derives isBlindAppend from the reads, an operation that only moves rows
//     (OPTIMIZE), and one that only changes metadata. Any other commit counts as having read what the caller declares
//     (Options.BranchReads) or, without a declaration, the whole table.
//  3. Estimates err towards more reads: a text with several meanings counts with all of them, or is dropped, which
//     widens the read. Estimates still miss what a commit read besides the predicate of its operation, and the files
//     that it read and left unchanged.
//  4. Commits are processed in version order, and a few are read ahead. Memory holds the commits in progress, and one
//     record for each of the others.
package history
