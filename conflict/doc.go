// Package conflict is for programs that write the data files of a Delta table themselves. It decides whether a
// transaction may commit after concurrent ones, rebases it, and commits it exactly once. Start with [OpenCommitter], or
// with [Check] if you also write the commits yourself. Package deltaskip reads and writes the rows for you.
// [ListFiles] lists the files that a predicate may match, without a transaction.
//
// # Commit transactions
//
// Open one committer for each table, and let all goroutines share it. The store comes from package logstore, or from
// the module cloud. Errors are left out here:
//
//	committer, err := conflict.OpenCommitter(ctx, store, conflict.GroupOptions{})
//	defer committer.Close()
//
//	txn, err := committer.Index().Begin(ctx)
//	files, err := committer.Index().SelectFiles(ctx, txn, conflict.Read{SQL: "id < 500"})
//	txn.Actions = rewrite(files) // your code: it writes data files, and returns removes and adds
//	txn.Describe("UPDATE", "loader/1.2")
//	committed, err := committer.Commit(ctx, txn)
//
// The example of [OpenCommitter] is a whole program. It removes files by [action.Add.Removal], and describes new ones
// with their statistics.
//
// After [ErrConflict], redo the work in a new transaction, unless the error also matches [ErrAlreadyCommitted]. After
// [ErrOutcomeUnknown], call [GroupCommitter.Resolve] first. If many calls change the same rows, commit through a
// [Joiner].
//
// Package datafile reads and writes data files, and [Engine.MarkRows] deletes rows by deletion vectors. The table also
// needs checkpoints: see package maintenance. The program examples/committer is a whole service.
//
// # Check a transaction
//
// A committer that lost the race for version 8 calls [Check] with what it read, what it wants to commit, and the commit
// that got in first. The call needs no store.
//
//	winner, err := conflict.ParseWinner(8, commit8)
//	…
//	txn := &conflict.Transaction{
//		ReadVersion: 7, Protocol: protocol, Metadata: metadata,
//		Reads: []conflict.Read{{SQL: "id < 500"}}, Actions: actions,
//	}
//	txn.Describe("DELETE", "loader/1.2") // sets the txnId, by which a check recognizes this commit
//	result, err := conflict.Check(ctx, txn, winner)
//	switch {
//	case errors.Is(err, conflict.ErrAlreadyCommitted): // the winner is this transaction: done
//	case err != nil: // neither commit nor redo the work: see Engine.Check
//	case result.Outcome == conflict.Clear: // write result.Commit() as result.Version, unless that exists
//	default: // result.Conflict says why: read the table again and redo the work
//	}
//
// If that write fails, pass the commits from that version on to [Result.Resume].
//
// To check the same predicate with other values, prepare the read once. Goroutines can share it, and the winners too.
//
//	inRange, err := conflict.Prepare(metadata, "id BETWEEN ? AND ?")
//	…
//	txn.Reads = []conflict.Read{inRange.With(first, last)}
//
// An [Engine] has the options of the call, such as the function that opens files to merge deletion vectors. An [Index]
// begins transactions, and selects their files. The program examples/resume has a whole commit loop.
//
// A [Checker] runs the same checks on winners that it reads from a store. Unlike Check and OpenCommitter, [NewChecker],
// [NewCommitter] and [NewGroupCommitter] use statistics only if Options.Mode says so.
//
// Many other types, such as [Attempted], [Checked] and [Finished], are events. Only an [Observer] needs them.
//
// # What is a conflict
//
// A table is partitioned by p. A transaction has made two reads of version 7:
//
//	read 0:  p = 1 AND id < 50
//	read 1:  p = 2 AND id >= 100
//
// Another writer commits version 8 first. That commit is the winner, and the transaction is the loser. They conflict if
// the winner may have added a row that a read would have returned. The log has each file's partition value, and usually
// the minimum and maximum of id. Suppose that the winner adds one of these files:
//
//	file  p  id              read 0          read 1          outcome
//	a     1  100 … 200       no: id >= 100   no: p = 1       clear
//	b     1  no statistics   may match       no: p = 1       conflict
//	c     2  0 … 99, wide    no: p = 2       no: id <= 99    clear
//	d     2  90 … 110        no: p = 2       may match       conflict
//
// File a has the partition of read 0 and the ids of read 1. Each read is tested as a whole, so neither matches. File b
// proves nothing about id, and any doubt is a conflict. File c has wide bounds, as after a delete by a deletion vector:
// the ids 0 and 99 may be gone. But no row lies outside the bounds, so they still exclude the file. File d may have a
// row with id >= 100.
//
// After a or c, the transaction can commit as version 9 without redoing its work. Delta's own check compares only
// partition values, and reports a conflict for all four files. The example TwoReads runs both checks, and package
// [github.com/deltaskip/deltaskip/vectorized] shows how the reads are evaluated.
//
// The check also covers the files that a winner removes, and its changes to the protocol, the metadata, metadata
// domains and application ids. The [Isolation] decides which winners' added files count.
package conflict

// How the package works, for maintainers:
//
//	            Transaction: read at R, wants to be R+1 (the loser)
//	                 │
//	R+1 ─ winner ─► protocol ► metadata ► domains ► txn ► row ids ► settle ► added files ► removed files ► timestamp
//	R+2 ─ winner ─►    │           │                         │           │
//	 …               adopt       adopt                     rebase     vectorized: may a read predicate be
//	 W  ─ winner ─►                                                   TRUE in a file that the winner added?
//	                 │
//	            Result: clear to commit as W+1, with the rebased actions; or a Conflict with the first conflicting
//	            winner; or an error, which means undetermined
//	                 │
//	            Committer: put W+1 if absent; if it exists, check the new winners and try again. It remembers the
//	            newest commits (tail), its own and others': transactions begin there, and are checked without a request
//
// The package has two sides. The committer is in commit*.go, and all other files are the check. The check compiles
// without the committer, and a test in internal/testing/imports keeps it so.
//
// Start reading in check.go. [Engine.Check] admits the transaction, and then calls [Checker.against] for each winner,
// which is one row of the picture. The committers take the same two steps.
//
//	admit.go, rules*.go   reject the caller's mistakes, before the first winner
//	candidate.go          the loser, as rebased so far
//	reads*.go             its read predicates, compiled
//	winner*.go            a winner, with its decoded statistics
//	check_*.go            the checks of one winner
//	rebase*.go            the rebasing steps
//	engine_*.go           winners that the caller passes
//	checker.go            winners that are read from a store
//
// The checks run in the order of Delta's own checker, which is the reference: mode [Off] gives the same results. Mode
// [Stats] conflicts less often, where statistics prove that the transaction missed nothing. The type rowCheck
// (rowcheck*.go) reads the files themselves to rule out more conflicts.
//
// The commit loop (commit_loop.go) is a state machine. Its states are what a transaction knows about the effect of its
// writes, and commit_state.go has the table of transitions:
//
//	  ┌──────────── rejected ─────────────┐
//	  ▼                                   │
//	idle ────────────── send ────────► sending ─── accepted ───► written ─── in force ───► committed
//	▲ ▲ ▲                               │   │                    ▲ ▲   │
//	│ │ └─ other commit, ── contested ◄─┘   │ no response        │ │   │
//	│ │    or none              │    exists │                    │ │   │
//	│ │                         └───────────│──── own commit ────┘ │   │
//	│ │                                     ▼                      │   │
//	│ └──────── other commit ────────── in doubt ── own commit, ───┘   │
//	│                                     (retry)    or accepted       │
//	└──────────────── buried in the log's cleaned-up past ─────────────┘
//
// A commit is in force if it is part of the table. It is buried if its name was free only because a clean-up had
// deleted that version. The loop runs on a commit group: the transactions, or members, that become one commit. A group
// with several members folds them into one transaction for each attempt (commit_fold.go, commit_version.go).
//
// In a table with shared versions, an idle transaction may also be offered to other processes (commit_shared.go):
//
//	idle ── offer ──► offered ── a version has it ──► written
//	  ▲                  │
//	  └──────────────────┘ a version rejects it, or the last version that may accept it is another commit
//
// Only an idle transaction is rebased, or told that it is not committed. In the states between idle and committed,
// giving up means that the outcome is unknown.
//
// Invariants:
//
//  1. Clear is a proof. Any doubt (a missing statistic, an unknown type, a predicate that cannot be evaluated, a panic)
//     ends as a conflict or as an error, and neither allows a commit. So does a field that the proof needs and the
//     transaction leaves out (check_declared.go). The zero Result is undetermined.
//  2. Statistics only ever remove conflicts: a transaction that is clear in mode Off is clear in mode Stats. If
//     skipping fails, the result is that of mode Off. There is one exception: like Delta, mode Off ignores added
//     files for a named operation whose actions change no data.
//  3. Winners are judged one by one in version order, whatever order they were loaded in. The winner, the file and the
//     read that a Conflict names don't depend on scheduling.
//  4. A winner's operation never excuses its added files: an UPDATE can move a row into the loser's predicate. The one
//     exception is opt-in (Options.Rearranged, Compaction). It requires an operation that only moves rows, and
//     dataChange false on every file.
//  5. The caller's Transaction is never changed. Rebasing replaces actions and never modifies them.
//  6. A transaction passed to Commit ends in exactly one of three ways: committed at a version; in conflict (or
//     rejected) with nothing written; or with an unknown outcome. It is in the log at most once.
//  7. A file of merged deletion vectors is written before the commit that names it. It is deleted only when no write
//     that names it took effect or still can.
//  8. Row-level checks (mode Exact, Options.RowLevel, RemovedRows, Compaction) decide by the contents of the files as
//     of the winner being checked. No result from a data file is kept from one winner to the next.
//  9. A Committer writes nothing that breaks the rules of the table, and an Engine clears nothing that does. The rules
//     (rules*.go) cover the protocol, delta.appendOnly, partition values, row ids, a log that readers can parse, and
//     each batch (txn) only once.
//  10. A version is written only if the log is known to have ended before it within the last minute, and to have the
//     version right before it (commit_tail_end.go). A commit that may nevertheless lie in the log's past is
//     acknowledged only after the log has been listed again (commit_buried.go). All other commits are read by name
//     within that minute, or as a listing has shown them. Listings leave out buried commits: see [deltalog.Log.After].
//  11. A committer uses the commits that it remembers (commit_tail.go) instead of reading them again. But it writes a
//     version only after a read has confirmed that the log still has one of them (commit_confirm.go).
//  12. A shared version has the result of its members one after the other. The first version that names an offer
//     decides all of its transactions. This holds whichever processes collect, and wherever they stop.
//  13. An offer is input: one that is damaged, too large or of an unknown format is rejected, and affects no other.
//  14. Streams and readers of changes get every row from a shared version that they would have got from its members
//     one by one (commit_version_kind.go).
//  15. A name identifies a file's contents only once it is committed. What a check has read of a transaction's files
//     serves other readers only after this committer has written that transaction (candidate_drafts.go). Callers of
//     [Committer.DataFiles] promise that they reuse no name.
//  16. When Commit has returned, nothing that its caller does with the transaction has any effect. A group committer
//     copies the transaction (transaction_copy.go), and stops calling its FindRow (commit_finder.go).
//  17. A committer writes no commit beyond its log's MaxCommitBytes. It refuses a transaction for its size only if the
//     transaction is too large for a version of its own (commit_size.go).
