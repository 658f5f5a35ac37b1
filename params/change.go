package params

import (
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
)

// Options control how a change is carried out. The zero value works.
type Options struct {
	// Args are the values of the parameters (?) in the predicate of a delete or an update.
	Args []any
	// Actions are committed together with the change, even if no row matches. An [action.Txn] makes a numbered batch
	// take effect only once.
	Actions []action.Action
	// Budget is for how long conflicts are answered by new attempts, counted from the first conflict; 0 means five
	// minutes. It begins again after a pause. If it is negative, the first conflict is returned.
	Budget time.Duration
	// Workers limits the files that are searched at once; 0 means up to 64, of which GOMAXPROCS are rewritten at once.
	// Fewer run if they don't fit into the table's MaxCacheBytes and Files.MemoryBytes.
	Workers int
	Files   datafile.Options // how new data files are written
	// Progress is called after each file, by one goroutine at a time; nil means never.
	Progress func(Progress)
	// OwnVersion gives the change a version of its own. By default, small changes and transactions that wait together
	// share one. In a table with shared versions, so do changes of several processes.
	OwnVersion bool
	// UserMetadata is a text for the table's history, such as who made the change and why. Calls of one process share a
	// version only if they have the same text. So a text that differs in each call, such as a request id, costs a
	// version for each call.
	UserMetadata string

	Clock  conflict.Clock // nil means the machine's clock
	Random func() float64 // returns at least 0 and less than 1; nil means math/rand/v2
}

// UpsertOptions say which rows of a table the rows of a batch replace.
type UpsertOptions struct {
	// Keys are the columns that identify a row, by their names in the table. Unless they include the table's declared
	// key, a new row may replace only one row, and only one with the same declared key. Otherwise the upsert fails with
	// a [*KeyError].
	Keys []string
	// ReplaceAllMatches lets a new row replace all rows with its Keys, whatever their declared keys. It serves to
	// remove duplicates, or to change a declared key by way of another column.
	ReplaceAllMatches bool
	// OrderBy is the column of the batch that decides between rows with the same key: the largest value wins. NULL is
	// the smallest value, and of equal values the last one wins. Without OrderBy, two rows with the same key are an
	// error. The table may lack the column. Then it isn't written.
	//
	// Two strings are ordered if both are numbers, or both are times as in ISO 8601. An empty one is smaller than any
	// other. Other strings are an error, unless they are equal or CompareText orders them.
	OrderBy string
	// CompareText orders two strings of OrderBy in place of that rule: deltaskip.CompareBytes takes them for text. Its
	// result is as for strings.Compare. Its error fails the upsert. Several goroutines may call it at once.
	CompareText func(a, b string) (int, error)
	// Deleted is a boolean column of the batch. Where it is TRUE, the row with this key is deleted, and none is
	// inserted. The column isn't written.
	Deleted string
	// KeepNewer leaves a row of the table as it is if its value in the column OrderBy is larger than that of the batch.
	// So changes that arrive late, or again, do no harm. A NULL is smaller than any value.
	KeepNewer bool
	// KeepUnchanged leaves a row of the table as it is if the batch has the same values. It suits batches that repeat
	// most rows, because others find fewer changes then. Upserts take longer, since the old rows are read.
	KeepUnchanged bool
	// InsertNullKeys inserts rows whose key has a NULL. A NULL equals no other value, so such a row replaces none, and
	// each call inserts it again. By default, these rows are an error.
	InsertNullKeys bool
	// InsertOnly inserts the rows whose keys the table lacks, and leaves all rows of the table as they are.
	InsertOnly bool
	// UpdateOnly replaces the rows whose keys the table has, and ignores the other rows of the batch. With Partial, it
	// keeps an unknown key from becoming a half-empty row. Result.RowsUpdated tells how many keys were found.
	UpdateOnly bool
	// Partial changes only the columns that the batch has. In the others, a row keeps its values, and a new row gets
	// NULL or the default. Generated columns follow their sources if these change. Identity columns keep their values
	// even without Partial, unless the batch has one that isn't NULL. A struct also keeps the fields that the batch
	// lacks, unless it is in a list or a map. If package records has made the batch of JSON, this holds for each row.
	Partial bool
	// EraseMissing lets a replaced row lose its values in the columns and the fields of structs that the batch lacks.
	// They get NULL or their default. Without it, such a row is an error, unless it loses nothing. With Partial, it
	// only affects the fields that Partial can't keep.
	EraseMissing bool
	// Unchanged is a column of the batch with a list of strings. For each row, it names the columns that keep their
	// values, as with Partial. Rows with the same key apply one after the other, in the order of OrderBy. A row that
	// replaces none is inserted as it is. The column isn't written.
	Unchanged string
	// AddColumns adds the columns that the batch has and the table lacks, except those that OrderBy, Deleted and
	// Unchanged name. A call that adds columns gets a version of its own.
	AddColumns bool

	// Actions are committed together with the rows. An [action.Txn] makes a batch of a change feed take effect only
	// once.
	Actions []action.Action

	Options
}

// Progress tells how far a change has come.
type Progress struct {
	Attempt     int   // from 1
	Files       int   // number of files in which rows may match
	FilesDone   int   // how many of them have been searched, or were left as they are after a conflict
	RowsDeleted int64 // rows found so far that are deleted or replaced
	// PairsCompared counts the pairs of rows on which a MERGE has tested ON, if keys alone don't decide. That may take
	// long, so such a MERGE also reports within a file.
	PairsCompared int64
}

// A Result tells what a change did to the table, and what it took.
type Result struct {
	// Version is the version that has the change. If no row matched, it is the version in which there was none, and
	// nothing was committed.
	Version   int64
	Committed conflict.Committed // details of the commit; zero if there was none

	// Shared is the number of other calls that have the same version. Position is how many of them took
	// effect before this one. RowsCopied and the counts of files, bytes and attempts are those of all these calls
	// together. A transaction counts only its own attempts.
	Shared, Position int

	RowsDeleted  int64 // rows that were deleted, including those that were replaced
	RowsReplaced int64 // rows by which an update replaced them
	// RowsInserted counts new rows. An upsert counts all rows of the batch that it wrote, also those that replaced
	// others.
	RowsInserted int64
	RowsUpdated  int64 // the rows among RowsInserted by which an upsert replaced others
	RowsCopied   int64 // rows of rewritten files that stayed as they are

	FilesRemoved   int // no row of them was left
	FilesMarked    int // by deletion vectors
	FilesRewritten int
	FilesAdded     int // with rows that were replaced, inserted or copied

	BytesAdded   int64 // the size of the added files
	BytesRemoved int64 // the size of the removed and the rewritten files

	// Attempts is 1 if there was no conflict. Conflicts has the reason for each other attempt.
	Attempts  int
	Conflicts []*conflict.Conflict
	// FilesSearched counts the files that were searched, over all attempts. FilesKept counts the files whose work
	// outlasted a conflict.
	FilesSearched, FilesKept int
}
