package change

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Work is what one kind of change does to rows, for one definition of the table. An [execution] carries it out, in
// one or more attempts, and calls its methods in this order.
type Work interface {
	plan() plan

	// insertEarly writes the new rows that don't depend on those in the table. It is called once, and may run at the
	// same time as find.
	insertEarly(ctx context.Context, v *View, write batchSink) error
	// find returns the rows to delete from a file, and adds those that take their place to replacements. It is called
	// for several files at once. After a conflict, it is called again for the files that others changed or added.
	find(ctx context.Context, v *View, f File, replacements *replacementBuffer) (Marks, error)
	// settle is called in each attempt, after find has been called for each of the files.
	settle(files []File) (settlement, error)
	// insertRest writes the new rows that depend on what find has found. It is called in each attempt.
	insertRest(ctx context.Context, v *View, files []File, write batchSink) error

	// confirm may refuse the commit of an attempt. files are those of the reads.
	confirm(r Result, files []File) error
	history() history
}

// A changeWriter is a [Work] that knows its change data. That of other work is read from the files that it has written.
type changeWriter interface {
	changeData(ctx context.Context, files []File, feed *feedWriter) error
}

// noSteps has the methods of a [Work] that has nothing to do in them.
type noSteps struct{}

func (noSteps) plan() plan                                                 { return plan{} }
func (noSteps) insertEarly(context.Context, *View, batchSink) error        { return nil }
func (noSteps) settle([]File) (settlement, error)                          { return settlement{}, nil }
func (noSteps) insertRest(context.Context, *View, []File, batchSink) error { return nil }
func (noSteps) confirm(Result, []File) error                               { return nil }
func (noSteps) history() history                                           { return history{} }

func (noSteps) find(context.Context, *View, File, *replacementBuffer) (Marks, error) {
	return Marks{}, nil
}

// A plan is what is known of a [Work] before any file is searched.
type plan struct {
	// reads cover all rows that decide what the work does. Files in which no such row can be are left alone.
	reads []conflict.Read
	// byPredicate says that the work takes exactly the rows for which its only read is TRUE. That read may use the
	// clock. Other reads never change their meaning.
	byPredicate bool
	updates     bool // find reads whole rows, and replaces them

	actions []action.Action // are committed together with the change
	loaded  insertedFiles   // new rows that were written before the work began
	members int             // the calls that it carries out; 0 means one

	// These are as in [conflict.Transaction].
	findRow       conflict.RowFinder
	marksRowsRead bool
}

// A history is what the commitInfo says of a change.
type history struct {
	operation  string // DELETE, UPDATE, MERGE or WRITE
	parameters map[string]string
	// metrics returns the operationMetrics, given those of files, which it may change.
	metrics func(ofFiles map[string]int64, r *Result) map[string]int64
}

// A settlement is what an operation knows of its rows beyond the files that it writes.
type settlement struct {
	refusesDuplicates bool // its error may be about a key that has several rows

	updated int64 // how many inserted rows update a row of the table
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
	held     logstore.Store         // replaces the table's store if find has downloaded the file; may be nil
}
