package change

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Work says how a change finds its rows. It describes one transaction, and may be carried out in several attempts.
type Work struct {
	Operation  string            // as in commitInfo: DELETE, UPDATE, MERGE or WRITE
	Parameters map[string]string // operationParameters of commitInfo
	Metrics    func(*Result) map[string]int64
	// Reads cover all rows that decide what Find and Insert do. Files in which no such row can be are left alone.
	Reads []conflict.Read
	// Actions are committed together with the change, such as an [action.Txn] that makes it happen once.
	Actions []action.Action

	// Find returns the rows to delete from a file. If others take their place, Find passes them to replace, which
	// doesn't keep the batch. Find is called for several files at once. After a conflict, it is called again for the
	// files that other writers changed or added, and for all files if the table's definition changed.
	Find func(ctx context.Context, v *View, f File, replace func(*datafile.Rows) error) (Marks, error)
	// Insert writes new rows that don't depend on those in the table. It is called once, unless the table's definition
	// changes meanwhile, and may run at the same time as Find. nil means that there are none.
	Insert func(ctx context.Context, v *View, write func(arrow.RecordBatch) error) error
	// Rest writes new rows that depend on what Find has found, such as those of a MERGE that matched nowhere. It is
	// called in each attempt, after Find has been called for each of the files. nil means that there are none.
	Rest func(ctx context.Context, v *View, files []File, write func(arrow.RecordBatch) error) error

	// The rest is set by this package's own operations.

	members       int  // the calls that it carries out; 0 means one
	keepsRowIDs   bool // rows that take the place of others have their ids
	callsMatching bool // Find begins with [View.Matching] for the first read, and ends if no row matches
	marksRowsRead bool // see [conflict.Transaction].MarksRowsRead
	takesMatches  bool // it removes every matching row, and no program sees its adds: see [execution.need]
	fixedReads    bool // the reads compare columns with constants, so their meaning never changes
	// trial makes the work a dry run, unless it is nil: see [DryRun].
	trial Trial
	// update takes the place of Find, unless it is nil.
	update updater
	// loaded are new rows that were written before the work began. Their files belong to the operation.
	loaded insertedFiles
	// allMetrics returns the operationMetrics, given those of a DELETE; nil means that Metrics adds to these.
	allMetrics func(usual map[string]int64, r *Result) map[string]int64
	// outputRows is the metric numOutputRows; nil means that it follows from the result.
	outputRows *int64
	// confirm may refuse the commit of an attempt; nil means that nothing does. files are those of the reads.
	confirm func(r Result, files []File) error
	// settle is called in each attempt between Find and Rest.
	settle func(files []File) (settlement, error)
	// changeData writes the change data of the attempt; nil means that it follows from the files that were written.
	changeData func(ctx context.Context, files []File, feed *feedWriter) error
	findRow    conflict.RowFinder
	// placer can write new rows in the places of old ones (place.go); nil means that nothing can.
	placer *upsert
}

// An updater is like a finder. Its replacements have passed the table's rules, and it waits until they have room.
type updater interface {
	find(ctx context.Context, v *View, f File, replacements *replacementBuffer) (Marks, error)
}

// A finder is [Work].Find.
type finder = func(ctx context.Context, v *View, f File, replace func(*datafile.Rows) error) (Marks, error)

// A settlement is what an operation knows of its rows beyond the files that it writes.
type settlement struct {
	refusesDuplicates bool // its error may be about a key that has several rows

	updated int64 // how many rows of Insert and Rest update a row of the table
	// inserts is set if rows are inserted. The change then gets a version even if it deletes all of them again.
	inserts bool
}

// Marks are the rows to delete from a file.
type Marks struct {
	// Rows are physical rows, counted from 0. It doesn't matter whether it includes rows that were deleted before.
	Rows *deletionvector.Vector
	All  bool // every row is deleted, whatever Rows has

	updated  *deletionvector.Vector // the Rows that have a replacement, if others don't; otherwise it may be nil
	fileRows int64                  // physical rows, as the file itself has shown them; 0 if unknown
	changed  *changedColumns        // nil unless each row has a replacement, and these are in the order of the rows
	held     logstore.Store         // replaces the table's store if Find has downloaded the file; may be nil
}
