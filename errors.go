package deltaskip

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/params"
)

// These are the errors that callers handle, with [errors.Is].
var (
	// ErrNoTable means that the store has no table. [Create] makes one. It also matches [io/fs.ErrNotExist].
	ErrNoTable = deltalog.ErrNoTable
	// ErrMismatch means that the existing table contradicts the schema or definition that [Create] was given.
	ErrMismatch = definition.ErrMismatch
	// ErrConflict means that another writer changed what the transaction read. Begin again, and repeat the work.
	ErrConflict = conflict.ErrConflict
	// ErrAlreadyCommitted means that the table has this numbered batch. Go on with the next one. Such an error also
	// matches ErrConflict, so test for ErrAlreadyCommitted first.
	ErrAlreadyCommitted = conflict.ErrAlreadyCommitted
	// ErrOvertaken means that a later batch of the same application was committed during the call, so the table no
	// longer takes this one's number. Nothing was written. Send the rows again under a new number.
	ErrOvertaken = conflict.ErrOvertaken
	// ErrOutcomeUnknown means that the commit may or may not be in the log. Call [Table.Resolve].
	ErrOutcomeUnknown = conflict.ErrOutcomeUnknown
	// ErrRetriesExhausted means that other writers were faster, or the store failed, until the time was up. Nothing was
	// written, and the transaction may be committed again.
	ErrRetriesExhausted = conflict.ErrRetriesExhausted
	// ErrTransaction means that the transaction is malformed, or breaks a rule of the table.
	ErrTransaction = conflict.ErrTransaction
	// ErrAppendOnly means that the call would change or delete rows of a table with delta.appendOnly.
	ErrAppendOnly = change.ErrAppendOnly
	// ErrEmptyStream means that an overwrite would delete rows and write none. If that is intended, set AllowEmpty.
	ErrEmptyStream = change.ErrEmptyStream
	// ErrKeyType means that a column has a type that keys can't have.
	ErrKeyType = change.ErrKeyType
	// ErrPauseLapsed means that the work of [Table.Pause] has run, but that writers may have committed meanwhile.
	ErrPauseLapsed = conflict.ErrPauseLapsed
	// ErrClosed means that the table has been closed.
	ErrClosed = conflict.ErrClosed
)

// A Conflict says what a transaction conflicts with. It matches [ErrConflict]. [conflict.Conflict] has more fields.
//
//	Kind      conflict.Kind        Delta's exception, such as ConcurrentAppend
//	Reason    conflict.Reason
//	Winner    conflict.WinnerInfo  the other commit: its Version, Operation and Engine
//	Path      string               its file
//	Predicate string               the read that may have missed rows of that file
type Conflict = conflict.Conflict

// An OutcomeUnknownError has what [Table.Resolve] needs. It matches [ErrOutcomeUnknown].
//
//	Version int64   that was tried
//	TxnID   string  id of the commit
//	Offer   string  name of the offer, in a table with shared versions
//	Err     error   why the outcome is unknown
type OutcomeUnknownError = conflict.OutcomeUnknownError

// A RowError names a value that doesn't fit the table, or one that an upsert would erase.
//
//	Row    int64   position in its batch, from 0; -1 if the error is about all rows
//	Column string  empty if the error is about all columns
//	Reason string
//	Err    error   the cause, or nil
type RowError = datafile.RowError

// A KeyError names a row of an upsert whose key is NULL or repeated.
//
//	Row    int     position in the batch, from 0
//	Key    string  such as "id = 5"
//	Reason string
type KeyError = params.KeyError

// An UnsureError says that this engine can't tell whether a row matches a predicate. Nothing was written.
//
//	Path      string  of the file
//	Row       int64   in the file, from 0
//	Predicate string
//	Reason    string  what can't be evaluated
type UnsureError = params.UnsureError

// A ChangesError names the version whose changes can't be read.
//
//	Version int64
//	Err     error  such as ErrChangesGone
type ChangesError = params.ChangesError
