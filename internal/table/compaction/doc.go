// Package compaction merges the small files of a table into larger ones, without changing its rows.
//
//	index ── columns ──► census ── plan ──► groups ── whole adds ──► merge or sort ──► new files ──► commit
//
// Programs call it as github.com/deltaskip/deltaskip.Table.Compact.
//
// These files say when a compactor runs, and what it merges:
//
//	call.go        a call of Compact, which works through the whole table
//	auto.go        automatic compaction, which polls after commits, and merges what is due
//	beside.go      the automatic compaction of small files beside the heavy work of either
//	policy.go      which files count and how they are grouped, for each of them, with and without a key
//	compaction.go  the steps that they share
//
// A plan needs a few columns of each file, and a merge the whole adds of few files:
//
//	census.go         the files that a plan may choose, and the partitions in which it has to look
//	census_update.go  how a census reads the table once, and then follows its commits
//	part.go           how a job that doesn't fit into memory is divided
//	plan.go           the groups, each within a partition
//	sources.go        their whole adds, for one commit at a time
//	commit.go         which groups can follow what other writers did
//
// A merged file has the rows of its sources one after the other, and the commit says so. Then transactions that delete
// rows of the sources at the same time don't conflict: the rows are deleted from the merged file. A compaction that
// has missed many versions compares its sources with the newest one instead of checking each (marks.go).
//
// A table with a declared key or clustering columns gets its rows sorted instead:
//
//	plan_sorted.go  which files are sorted together by a declared key: large files, and a few recent ones above them
//	plan_large.go   how these large files are kept in order
//	plan_disk.go    how automatic compaction keeps these groups within the temporary folder
//	sort.go         the external sort, with sort_runs.go, key.go and radix.go
//	sort_output.go  where one new file ends and the next begins
//	moves.go        how the marks of other writers get to the new files, by trail.go
//	temp.go         the temporary files of runs and trails
//
// The sort uses these words:
//
//	run    rows in the order of the key: in memory, in a temporary file, or in sorted files that follow each other
//	stage  anything that holds a row during the sort: a source file, a run, or a new file
//	place  a stage, and the position of a row in it
//	trail  the record of each row's next place, which leads from a row of a source to its row in a new file
//
// Invariants:
//
//  1. A compaction removes exactly the rows of the files that it merges, and adds the same rows.
//  2. A row keeps its row id and its commit version in a table with row tracking.
//  3. After an error, the files that were written for it are deleted, unless they may be in the table. Files of
//     deletion vectors are left to a vacuum.
//  4. A file that claims to be sorted by the declared key is, whatever its sources claimed.
//  5. The memory for sorting doesn't grow with the number of rows.
//  6. In a table with deletion vectors, rows that others mark during a sort don't make it start again.
//  7. Automatic compaction plans no group whose temporary files exceed a fixed size, by its estimate.
//  8. An unreadable file, a refused partition or a missing temporary folder stops no other merge (exclusions.go).
//  9. Up to some thousand files, a census gives the plan that the whole adds of all files would give.
//  10. A repeated poll costs the changes since the last one, and the files that it may choose in their partitions.
//  11. A census and a commit each stay within a limit. The parts of a job together have each file once.
package compaction
