// Package ledger remembers what a log has shown lately, and notices when the log contradicts it.
//
// A view is what a process derives from the log and then moves on by commits: a head, a snapshot, an index of files, or
// a transaction. Two things change the log behind a view. Delta on Spark overwrites a commit on S3 or in a directory,
// and a checkpoint of delta-rs before 1.0 spells the paths of existing files differently. A checkpoint may also drop a
// file that a remove has missed: see package strays.
//
//	listings and commits that a Log reads ──► Ledger ──► Basis ──► view
//	                                            ▲                    │
//	                                            └── still valid? ────┘
//
// The ledger makes no request. Package deltalog feeds it, and asks it what to look at.
//
// Invariants:
//
//  1. Each view has the [Basis] of the listing that it began with. Moving on by a commit keeps the basis.
//  2. A view whose basis is outdated is dropped, never repaired. A transaction that depends on it isn't written.
//  3. Only different contents contradict. [Compare] is the only comparison of commits. Another ETag or time is a
//     reason to read a commit, and no proof.
//  4. A lone writer makes no request for the ledger. Once a minute, one of its listings starts earlier.
//  5. Only a checkpoint that may stem from an old delta-rs outdates paths. Any other costs the read of its footer.
package ledger
