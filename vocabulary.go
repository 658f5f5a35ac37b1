package deltaskip

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/params"
)

// This file has the engine's names, for programs that commit their own transactions. They are aliases, as in
// options.go.

// A Store holds the files of one table. [logstore.OpenLocal] and the module cloud open stores.
type Store = logstore.Store

// A Transaction has the reads and the actions of one commit. [Table.Begin] and [Table.BeginWhere] fill in all fields
// but the last two. [conflict.Transaction] has more. It is not a [Tx], which writes data files itself, nor a [Txn].
//
//	ReadVersion int64
//	Protocol    *action.Protocol    of that version
//	Metadata    *action.Metadata    of that version
//	Reads       []Read
//	ReadFiles   []conflict.ReadFile
//	Actions     []Action            what to commit
//	CommitInfo  *action.CommitInfo  such as the operation; may be nil
type Transaction = conflict.Transaction

// A Read is a predicate by which a transaction chose rows, such as Read{SQL: "id < 500"}.
//
//	SQL  string          Spark SQL
//	Expr predicate.Expr  or an expression
type Read = conflict.Read

// ReadKeys returns a read that covers all rows with the keys of the batches.
func ReadKeys(columns []string, batches ...arrow.RecordBatch) (Read, error) {
	return conflict.ReadKeys(columns, batches...)
}

// A File is a file of the table in which rows may match.
//
//	*Add                 embedded
//	AllMatch bool        all of its rows match a read, if its writer's statistics are true
//	Remove() *Remove     the action that removes it
type File = params.File

// An Action is one line of a commit, such as an [*Add], a [*Remove] or a [*Txn].
type Action = action.Action

// An Add is the action that adds a data file to the table. [action.Add] has more fields.
//
//	Path             string              relative to the table's directory, escaped as a URI
//	PartitionValues  map[string]*string  by physical column name; nil is NULL
//	Size             int64               bytes
//	ModificationTime int64               milliseconds since 1970
//	DataChange       bool                set it, unless the commit only rearranges rows
//	Stats            string              JSON; without it, the file may match every read
type Add = action.Add

// A Remove is the action that removes a data file from the table. Get one from the method Remove of a [File].
// [action.Remove] has more fields.
//
//	Path           string
//	DeletionVector *action.DeletionVector  as the file has it
//	DataChange     bool                    as in Add
type Remove = action.Remove

// A Txn is the action that records the number of a source's batch, so that the table takes the batch only once.
//
//	AppID       string  names the source
//	Version     int64   number of the batch
//	After       *int64  the table's last batch must be this one, or none if it is negative; nil means any earlier one
//	LastUpdated *int64  milliseconds since 1970
//
// Each source needs its own AppID, and may have only one batch in flight. If a higher number commits during its call,
// a batch gets [ErrOvertaken]. A call that begins after that can't be told from a resent one.
type Txn = action.Txn

// A Fate is what [Table.Resolve] found out about a transaction.
type Fate = conflict.Fate

// These are the fates of a transaction whose outcome was unknown.
const (
	StillOpen   = conflict.StillOpen   // no commit has its version yet, so it may still land: ask again later
	Landed      = conflict.Landed      // it is committed
	Lost        = conflict.Lost        // it is not committed, and never will be
	VersionGone = conflict.VersionGone // a clean-up deleted the evidence: look for its rows in the table
)

// Counters count commits, conflicts and work on rows. Set them as [Options].Commit.Observer. [conflict.Counters] has
// more.
//
//	Commits, Attempts, Conflicts, Failed, Unknown   atomic.Int64
//	FilesConsidered, SkippedByStats, SkippedByRows  atomic.Int64
//	Queries, QueriesFailed, QueryRows, QueryBytes   atomic.Int64
//	Changes, ChangesFailed                          atomic.Int64
//	RowsInserted, RowsUpdated, RowsDeleted          atomic.Int64
//	Compactions, CompactionsFailed                  atomic.Int64
type Counters = conflict.Counters
