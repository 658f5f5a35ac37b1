// Package reach describes how far the reads of a transaction reach into the files of its winners. Package conflict
// finds these facts, and the command prints them. They decide nothing.
package reach

import "github.com/deltaskip/deltaskip/deletionvector"

// A Winner describes which of one winner's files a transaction's reads may have missed. It is based on partitions and
// statistics, whatever the checker's mode is.
type Winner struct {
	Version       int64
	Adds, Removes int
	Marked        int // files that only got more deleted rows; they count among both Adds and Removes
	// Rearranged is set if the winner only moved rows between files: it adds and removes files, all with dataChange
	// false.
	Rearranged bool
	// Exempt is the reason, in words, why the added files don't count; it is empty if they count.
	Exempt string

	// If the added files count, SkippedByPartition is the number of files whose partition no read may match.
	// SkippedByStats is the number of files in which statistics prove that no row matches a read. The other files may
	// contain such a row, and Files lists the first of them.
	SkippedByPartition, SkippedByStats int64
	Files                              []File // the first ten, in the order of the commit
	// Failure is why statistics could not be used; nil if they were used.
	Failure error

	// RemovedRead is the number of removed files that the transaction read. RemovedTwice is the number of removed files
	// that the transaction removes as well.
	RemovedRead, RemovedTwice int64
	// Shared lists the first ten removed files that the transaction removes as well, or marked rows of.
	Shared []SharedFile

	// Err ended the explanation before the winner's files were examined. It is a conflict, or the error that left
	// the outcome undetermined.
	Err error
}

// Reached returns how many of the added files may contain a row that the transaction should have read.
func (r *Winner) Reached() int64 {
	if r.Exempt != "" || r.Err != nil {
		return 0
	}
	return int64(r.Adds) - r.SkippedByPartition - r.SkippedByStats
}

// A File is an added file that may contain a row of a read, with what is known about the file.
type File struct {
	Path      string
	Partition string // such as "[p=1]"; empty on an unpartitioned table
	Read      int    // the first read that may match; -1 if it is unknown what the transaction read
	Predicate string // the predicate of that read, as SQL; a long one is abridged
	Reason    string // the conflict.Reason that a conflict in mode Stats would have
	Conjunct  string // PREDICATE_NOT_USABLE: a conjunct that excludes no file
	Ranges    string // what the file's statistics contain, as text for people
}

// A SharedFile is a file that both a winner and the transaction removed or marked rows of.
type SharedFile struct {
	Path string
	// Yours and Theirs are the numbers of rows that each side marked in addition to those deleted before. Common are
	// the rows that both marked. All are zero if Obstacle is not about rows.
	Yours, Theirs int64
	Common        deletionvector.Overlap
	// Obstacle is the first unmet precondition for merging both sides' marks (Options.RowLevel). It is nil if all
	// preconditions are met that can be checked without reading rows. Merging then depends on whether the transaction
	// read a row that the winner marked.
	Obstacle error
}
