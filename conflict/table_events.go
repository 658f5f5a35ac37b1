package conflict

import "time"

// This file has the events about rows. They come from deltaskip.Table, and from compaction.Schedule.

// Queried reports a call that reads the rows of a table, also within a transaction. Each call has one event, with the
// caller's context. It comes when the loop or the reader ends.
type Queried struct {
	// Operation is "scan", "count", or "changes" for change data. A lookup by key is a scan.
	Operation string
	Rows      int64 // that the caller got, or the result of a count

	// Files is the number of data files that were read. Bytes is the stored size of their pages that were needed,
	// whether or not a cache had them. For change data, it is the size of the files. Both leave out the search for
	// keys, and may leave out rows that a transaction keeps in memory.
	Files, Bytes int64

	Shared   bool          // one search has answered this lookup and others, so Bytes is 0
	Stopped  bool          // the caller has left the loop, or released the reader, before the end
	Duration time.Duration // including the time that the caller has spent between batches
	Failure  Failure
}

// Changed reports a call that writes rows. Each call has one event, with the caller's context, however often its work
// was redone. A transaction is one call. If the call has failed, only Operation, Duration and Failure are set.
type Changed struct {
	// Operation is "append", "upsert", "merge", "delete", "update", "overwrite" or "transaction".
	Operation string
	Version   int64 // that has the change, or in which no row matched

	// A row that replaces another counts only as updated.
	RowsInserted, RowsUpdated, RowsDeleted int64

	// Shared is the number of other calls whose rows were written together with these. Only the first of all these
	// calls has their files and bytes, so sums count them once. If that call has ended before the commit, with an
	// unknown outcome, no event has them.
	Shared         int
	FilesSearched  int   // for the rows to change, over all attempts
	FilesAdded     int   // data files, including those that replace rewritten ones
	FilesRemoved   int   // no row of them was left
	FilesRewritten int   // their other rows were copied
	FilesMarked    int   // by deletion vectors
	BytesAdded     int64 // the size of the added files
	BytesRemoved   int64 // the size of the removed and the rewritten files

	Attempts int // 1 unless a conflict has made the call redo work
	Duration time.Duration
	Failure  Failure
}

// Compacted reports a compaction. A call of Compact has one event, unless it is a dry run. An automatic compaction has
// one if it finds work, or fails. Losing to another writer is no failure of an automatic compaction. The figures count
// what was committed, even if a later step has failed.
type Compacted struct {
	Automatic bool
	Version   int64 // of the last commit; -1 if there was none
	Commits   int
	Rows      int64 // in the added files

	FilesRemoved, FilesAdded int
	BytesRemoved, BytesAdded int64

	Duration time.Duration
	Failure  Failure
}

// A Failure is the class of the error that has ended some work on rows. It is empty if there was no error. Events lack
// the error itself, because its text may quote rows, keys or predicates. The classes are these, and more may be added:
//
//	unknown           the change may or may not be committed
//	canceled          the context was canceled
//	timeout           a deadline has passed
//	closed            the table is closed
//	alreadyCommitted  the table has this numbered batch
//	conflict          other writers have changed what the call has read
//	exhausted         other writers were faster, or the store failed, until the time was up
//	rejected          a row or a key doesn't fit the table, or a value doesn't fit its field in a struct
//	notFound          a file is missing
//	denied            the store has denied access
//	corrupt           a file is damaged
//	other             anything else, such as a wrong predicate, or an error of the caller's function
type Failure string

func (Queried) event()   {}
func (Changed) event()   {}
func (Compacted) event() {}
