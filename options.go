package deltaskip

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/scan"
	"github.com/deltaskip/deltaskip/params"
)

// The options of calls are aliases, because the packages below this one use them, too. go doc shows
// no fields of an alias, so each comment lists them. The zero value of each type works.

// A Definition describes a new table. [definition.Options] has the details.
//
//	Keys        []string           columns by which rows are looked up and changed
//	PartitionBy []string           columns by whose values files are put in directories
//	ClusterBy   []string           columns by which Compact sorts rows, up to four
//	Properties  map[string]string  such as "delta.enableChangeDataFeed": "true"
//	Features    []string           table features, beside those that columns and properties need
//	Name, Description string
type Definition = definition.Options

// FileOptions control how data files are written. [datafile.Options] has the details.
//
//	MemoryBytes   int64                     for rows that are not written yet; 0 means 256 MiB
//	FileBytes     int64                     size at which another file is begun; 0 means 1 GiB
//	RowGroupBytes int64                     size of a row group before it is encoded; 0 means 64 MiB
//	Parquet       []parquet.WriterProperty  compression, encodings, Bloom filters
//	Allocator     memory.Allocator
type FileOptions = datafile.Options

// ChangeOptions control how rows are changed. [params.Options] has the details.
//
//	Args         []any                 values of the parameters (?) in the predicate
//	Actions      []Action              committed with the change, such as a Txn
//	Budget       time.Duration         for new attempts after conflicts; 0 means five minutes, negative means none
//	Workers      int                   files that are searched at once
//	Files        FileOptions
//	Progress     func(ChangeProgress)
//	OwnVersion   bool                  share the version with no other call
//	Clock        conflict.Clock        for tests
//	Random       func() float64        for tests
//	UserMetadata string                a text for the table's history
type ChangeOptions = params.Options

// UpsertOptions say which rows of the table the rows of a batch replace. [params.UpsertOptions] has the details.
//
//	Keys              []string  columns that identify a row in the whole table; required
//	ReplaceAllMatches bool      let a row replace several, or one with another declared key
//	OrderBy           string    column whose largest value wins among rows with one key
//	CompareText       func      orders strings of OrderBy that are no numbers or times, such as CompareBytes
//	Deleted           string    boolean column: where it is TRUE, the row is deleted; it isn't stored
//	KeepNewer         bool      leave rows alone whose OrderBy is larger than in the batch
//	KeepUnchanged     bool      leave rows alone that have the same values
//	InsertNullKeys    bool      insert rows whose key has a NULL, instead of rejecting them
//	InsertOnly        bool      only insert the keys that the table lacks
//	UpdateOnly        bool      only replace the keys that the table has
//	Partial           bool      change only the columns and fields that a row has
//	EraseMissing      bool      let replaced rows lose the values of columns and fields that a row lacks
//	Unchanged         string    column that lists, for each row, the columns that keep their values
//	AddColumns        bool      add the columns that the table lacks
//	Actions           []Action  committed with the rows, such as a Txn
//	Options                     embedded ChangeOptions; its Actions are committed, too
type UpsertOptions = params.UpsertOptions

// CompactOptions control how files are compacted. [params.CompactOptions] has the details.
//
//	Where        string  predicate over partition columns; empty means all partitions
//	TargetBytes  int64   size of the new files; 0 means delta.targetFileSize, or 256 MiB, or 64 with a key
//	KeepOrder    bool    don't sort by the declared key or the clustering columns
//	Purge        bool    also rewrite every file that has deleted rows
//	MemoryBytes  int64   for sorting; 0 means a part of the table's MaxCacheBytes
//	TempDir      string  for sorts that don't fit into that memory
//	CommitBytes  int64   commit after this many bytes of new files; 0 means 4 GiB
//	Workers      int     files that are made at once
//	DryRun       bool    only find what would be done
//	Files        FileOptions
//	Progress     func(CompactProgress)
//	UserMetadata string  as in ChangeOptions
type CompactOptions = params.CompactOptions

// A Query chooses rows, columns and a version; by default all of the newest. [params.Query] has the details.
//
//	Where     string             predicate in Spark SQL
//	Args      []any              values of its parameters (?)
//	Keys      arrow.RecordBatch  only rows that equal one of its rows in all of its columns
//	Columns   []string           in the order of the result
//	Limit     int64              at most this many rows
//	Version   *int64             an earlier version
//	Time      time.Time          or the version that was the newest at this time
//	Ordered   bool               file after file, each in the order of its rows
//	Workers   int                row groups that are decoded at once
//	Allocator memory.Allocator
type Query = params.Query

// A ChangeQuery chooses the versions for [Table.Changes], including both ends. [params.ChangeQuery] has the details.
//
//	From         int64              first version
//	FromTime     time.Time          or the first version at this time or later
//	To           *int64             last version; nil means the newest
//	ToTime       time.Time          or the newest version at this time
//	Follow       bool               wait for new versions
//	Poll         time.Duration      longest time between two polls of the log; 0 means one second
//	AfterVersion func(int64) error  called after the last batch of each version
type ChangeQuery = params.ChangeQuery

// The results of calls are aliases, too.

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
//	BytesAdded, BytesRemoved int64
//	Attempts     int
//	Conflicts    []*Conflict  the reason for each attempt after the first
type ChangeResult = params.Result

// ChangeProgress tells how far a change has come.
//
//	Attempt          int    from 1
//	Files, FilesDone int    in which rows may match
//	RowsDeleted      int64  found so far
//	PairsCompared    int64  by a MERGE whose ON has more than equalities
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
