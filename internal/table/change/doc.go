// Package change deletes, updates and replaces rows of a table that others write to at the same time. Programs use it
// by the methods of deltaskip.Table, such as Delete and Update.
//
//	Work: what is read ──► files in which a row may match ──► find: which rows to delete, and what takes their place
//	                                 ▲                              │
//	                                 │                              ├─ no row is left ──────────► remove the file
//	                                 │                              ├─ deletion vectors are on ─► mark the rows
//	                                 │                              └─ off ─────────────────────► rewrite the other rows
//	                                 │                                                                │
//	                 again, for the files that others changed ◄── conflict ── commit ◄────────────────┘
//	                                                                             │
//	                                                                             └──► Result
//
// A conflict costs only what it touched. The work on files that no other writer changed is kept, and so are the data
// files that it wrote. Most races don't even get that far: conflicts are decided by rows, so that writers of different
// rows of one file both commit. If the work has to be dropped, the call still keeps what files have proven (proofs.go).
//
// To follow an upsert from the call to the commit, read:
//
//	                Queue.Upsert      calls that wait together become a group, in package transact
//	upsert.go       Upserts.Commit    the group becomes one execution; its first attempt makes the Work, by planFor
//	upsert_work.go  upsert.prepare    rows pass the table's rules, and keys are collected (member.go); again if the
//	                                  table's definition changes
//	                member.translate  the options become clauses, which alone decide from here on (upsert_clauses.go)
//	run.go          attempt           one attempt: begin, search, write, commit
//	                upsert.find       the old rows with the keys (upsert_find.go, package internal/data/keys)
//	                upsert.inRounds   the clauses decide the first step of every key, then the second (upsert_rounds.go)
//	                upsert.checkLoss  a row must lose no value that the batch says nothing about (upsert_missing.go)
//	                upsert.refuse     a group goes on without the calls that would lose one (upsert_refuse.go)
//	                upsert.settle     the new rows that are left (upsert_play.go)
//	                finishDrafts      they inherit values of the old rows, if asked to (upsert_inherit.go)
//	                checkMatches      each new row has replaced only the row that it names (upsert_match.go)
//	edit.go         editFile          a file is marked, rewritten or removed
//	place.go        rewritePostponed  large files are rewritten with the new rows in the places of the old ones
//	actions.go      actions           what the commit says
//	run.go          commit            live.Call.Commit, live.State.Commit, conflict.GroupCommitter.Commit
//
// An overwrite (overwrite.go) is a delete whose new rows were written before. It fails if others have changed the old
// rows meanwhile (overwrite_changes.go). So does the rerun of a transaction that reads nothing (overwrite_rerun.go).
//
// A MERGE (merge*.go) takes the same path from run.go on. Package clauses decides what it does to each row.
//
// # Transactions
//
// Package transact runs them, and has the queue. This package gives it three things:
//
//	memory.go    each kind of write works out its edit of the rows that a transaction has in memory (locate.go)
//	effect*.go   the net effect of such edits is a Work like any other
//	sandbox*.go  a large or unusual transaction writes files, selects among them, combines small ones, and commits alone
//
// Sources: Delta protocol, "Deletion Vectors", "Add CDC File", "Row Tracking"; the metrics of Delta on Spark.
//
// Invariants:
//
//  1. Exactly the rows that find names disappear, and nothing else changes, whatever is committed meanwhile.
//  2. Files that a commit names are in the store before it.
//  3. After an error, no file is left behind that was written for the change, unless the store failed to delete it, or
//     the outcome of a commit is unknown.
//  4. If it isn't known whether a row matches, that is an error, and nothing is written.
//  5. The memory of Delete and Update doesn't grow with the number of rows that they change. A change by keys takes
//     about 60 bytes for each row of the table that has one of its keys.
//  6. Calls that share a version have the effect, and the counts of rows, of running them in the order of their
//     positions. For upserts and deletes by keys, that is the order of arrival. Calls that are under way together and
//     share no version may commit in any order. A call that only appends shares no version with a change.
//  7. A change is refused, or found to have nothing to do, only on a version that was the newest during the call.
//     [live.Table.Do] sees to that.
//  8. A transaction sees one version and its own changes. It commits their net effect, and only if the rows that it has
//     read are still the same.
//  9. Whether a new row takes the place of an old one in its file changes no value, count of rows or change data.
//  10. False statistics in the log can hide rows from a change, but don't make it take others. Only a file, or its
//     partition values, prove that all its rows match (whole.go) and how many stay (count.go), unless it is missing.
//     A lost deletion vector doesn't make its data file unreadable. Such a file can only go whole.
//  11. An upsert erases no value in a column or a field that its row lacks, unless it has EraseMissing. An update
//     erases none in a field that its new value lacks.
//  12. An overwrite replaces only the rows that the table had when the call began, unless it has ReplaceConcurrent.
//     It fails if a column or field that the table had then is renamed or dropped. In a transaction, the call begins
//     with the first run, unless the current run has scanned or counted rows. An overwrite without new rows deletes
//     none, unless it has AllowEmpty. Confirm can only refuse.
//  13. A row of an upsert replaces or deletes at most one row, and only one with its own declared key, unless the keys
//     of the call include the declared key, or it has ReplaceAllMatches.
package change
