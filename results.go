package deltaskip

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/scan"
	"github.com/deltaskip/deltaskip/params"
)

// This file has the results of calls. They are aliases, as in options.go.

// Committed reports a commit. [conflict.Committed] has the details.
//
//	Version  int64
//	TxnID    string            id of the commit
//	Attempts int
//	Passed   int64             versions that others committed meanwhile
//	Slept    time.Duration     between attempts
//	Counts   conflict.Counts   of the checks
//	Shared   bool              another process wrote the version
//	Written  *deltalog.Commit  as it is in the log
type Committed = conflict.Committed

// A ChangeResult reports a delete, update, upsert, overwrite or transaction. [params.Result] has the details.
//
//	Version      int64      that has the change, or in which no row matched
//	Committed    Committed  zero if there was no commit
//	Shared       int        other calls that have the same version
//	Position     int        how many of them took effect before this one
//	RowsDeleted  int64      including those that were replaced
//	RowsReplaced int64      by an update
//	RowsInserted int64      including those by which an upsert replaced others
//	RowsUpdated  int64      among RowsInserted, those that replaced others
//	RowsCopied   int64      unchanged rows of rewritten files
//	FilesRemoved, FilesMarked, FilesRewritten, FilesAdded, FilesSearched, FilesKept int
//	Attempts     int
//	Conflicts    []*Conflict  the reason for each attempt after the first
type ChangeResult = params.Result

// ChangeProgress tells how far a change has come.
//
//	Attempt          int    from 1
//	Files, FilesDone int    in which rows may match
//	RowsDeleted      int64  found so far
type ChangeProgress = params.Progress

// A CompactResult reports a compaction. [params.CompactResult] has the details.
//
//	Groups    []params.CompactGroup  what was planned; a dry run has only this
//	Version   int64                  of the last commit; -1 if there was nothing to do
//	Commits, FilesRemoved, FilesAdded int
//	BytesRemoved, BytesAdded, Rows    int64
//	FilesLeft int                    small files that other writers changed meanwhile
//	Conflicts []*Conflict            why they were left
type CompactResult = params.CompactResult

// CompactProgress tells how far a compaction has come.
//
//	Files, FilesDone int
//	Bytes, BytesDone int64
type CompactProgress = params.CompactProgress

// A Reader is an Arrow RecordReader. It reads ahead until it has reached the end, or is released.
//
//	Next() bool
//	RecordBatch() arrow.RecordBatch  valid until the next call of Next
//	Err() error
//	Schema() *arrow.Schema
//	Retain(), Release()
//	Version() int64                  the version that it reads
//	Stats() ScanStats                what it has read and skipped so far
type Reader = scan.Reader

// ScanStats tell what a scan has skipped so far. Each level has the counts Kept and Skipped, within what the level
// above it has kept.
//
//	Files      by their statistics in the log, or by the index of keys; Skipped is -1 if it is unknown
//	RowGroups  by the footer, the page index and deletion vectors
//	Pages      of the predicate's columns, by the page index
//	Rows       the kept ones match
type ScanStats = scan.Stats

// A HistoryEntry describes one commit. [deltalog.HistoryEntry] has the details.
//
//	Version             int64
//	Time                time.Time           leads to this version in a Query
//	Operation           string              such as "WRITE" or "MERGE"
//	Parameters, Metrics map[string]string
//	Engine, UserMetadata string
//	Info                *action.CommitInfo  all that the writer recorded
type HistoryEntry = deltalog.HistoryEntry
