package conflict

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// A commit whose files have dataChange false claims that the table has the same rows afterwards. Streams skip it,
// append-only tables take it, and no added file conflicts with it. False is also the zero value of the field, so the
// claim is tested wherever it can be.

// rowOperations always change the rows of the files that they touch. WRITE isn't among them: Spark compacts by an
// overwrite with the option dataChange=false.
var rowOperations = []string{"DELETE", "UPDATE", "MERGE", "TRUNCATE", "STREAMING UPDATE"}

// upkeepOperations are Delta's names for operations that add or remove files, and never change a row.
var upkeepOperations = []string{
	"OPTIMIZE", "REORG", "COMPUTE STATS", "FSCK", "REMOVE COLUMN MAPPING", "DELETION VECTOR TOMBSTONES",
	backfillOperation, unbackfillOperation,
}

// A rearrangement has the file actions of a transaction in which all of them have dataChange false.
type rearrangement struct {
	operation string
	adds      map[dataFile]*action.Add
	removes   map[dataFile]*action.Remove
	path      string // of the first file, for messages
	hasCDC    bool
}

// rearrangementOf returns nil unless a transaction has adds or removes, and none of them changes data.
func rearrangementOf(t *Transaction) *rearrangement {
	if !slices.ContainsFunc(t.Actions, isAddOrRemove) || operation.ChangesRows(t.Actions) {
		return nil
	}
	r := &rearrangement{
		operation: strings.ToUpper(t.operation()),
		adds:      map[dataFile]*action.Add{},
		removes:   map[dataFile]*action.Remove{},
	}
	for _, a := range slices.Backward(t.Actions) {
		switch a := a.(type) {
		case *action.Add:
			r.adds[dataFileOf(a.Path)] = a
			r.path = a.Path
		case *action.Remove:
			r.removes[dataFileOf(a.Path)] = a
			r.path = a.Path
		case *action.CDC:
			r.hasCDC = true
		}
	}
	return r
}

func isAddOrRemove(a action.Action) bool {
	switch a.(type) {
	case *action.Add, *action.Remove:
		return true
	}
	return false
}

// validate refuses a claim that the rest of the transaction contradicts.
func (r *rearrangement) validate() error {
	switch {
	case slices.Contains(rowOperations, r.operation):
		return r.refuse("its operation is %s", r.operation)
	case r.hasCDC:
		return r.refuse("it has change data")
	}
	return nil
}

// plausible reports whether the actions or the operation suggest that the caller meant the claim. A transaction that
// only adds files, or loses rows, has more likely left the field at its zero value. A name such as UPSERT is no excuse.
func (r *rearrangement) plausible() bool {
	return slices.Contains(upkeepOperations, r.operation) ||
		len(r.adds) > 0 && len(r.removes) > 0 && r.compareRows(r.removedFiles()) == nil
}

// named reports whether the transaction has an operation that isn't known to change data.
func (r *rearrangement) named() bool { return r.operation != "" && !isDataOperation(r.operation) }

// removedFiles returns what the removes tell about their files.
func (r *rearrangement) removedFiles() map[dataFile]*action.Add {
	files := make(map[dataFile]*action.Add, len(r.removes))
	for file, remove := range r.removes {
		files[file] = &action.Add{Stats: remove.Stats, DeletionVector: remove.DeletionVector}
	}
	return files
}

// declared reports whether the transaction has the name and the shape of a compaction or a backfill of row ids.
// Their callers have thought about the field.
func (r *rearrangement) declared() bool {
	switch r.operation {
	case "OPTIMIZE", "REORG":
		return len(r.adds) > 0 && len(r.removes) > 0
	case backfillOperation, unbackfillOperation:
		return len(r.removes) == 0
	}
	return false
}

// checkRearrangement compares the number of rows before and after a transaction that claims to change no data. Unless
// the claim is declared, a Committer reads the files of the read version from the log.
func checkRearrangement(ctx context.Context, t *Transaction, w writer) error {
	r := rearrangementOf(t)
	switch {
	case r == nil, r.declared() && len(r.removes) == 0:
		return nil
	case t.yieldsFiles: // it has copied its adds from the read version
		return nil
	case r.declared():
		return r.compareRows(r.removedFiles())
	case t.ReadVersion < 0: // a new table has no files
		return r.compareRows(nil)
	}
	return w.confirmRearrangement(ctx, t, r)
}

// checkWithoutLog tests the claim without knowing what the files contained. So the commitInfo has to show that
// dataChange is false on purpose.
func (r *rearrangement) checkWithoutLog(info *action.CommitInfo) error {
	onPurpose := slices.Contains(upkeepOperations, r.operation) ||
		info != nil && info.IsolationLevel() == SnapshotIsolation.String()
	switch {
	case !onPurpose:
		return r.refuse("CommitInfo names no operation that only rearranges rows, such as OPTIMIZE, and its " +
			"isolationLevel isn't SnapshotIsolation")
	case len(r.removes) == 0: // the files may be in the table already
		return nil
	}
	return r.compareRows(r.removedFiles())
}

// compareRows refuses the claim if the files that the transaction touches have another number of rows afterwards. live
// has these files as they were.
func (r *rearrangement) compareRows(live map[dataFile]*action.Add) error {
	var lost, gained rowCount
	for file, old := range live {
		if add := r.adds[file]; add != nil {
			lost.rows += deletedRows(add.DeletionVector) - deletedRows(old.DeletionVector)
		} else {
			lost.add(old)
		}
	}
	for file, add := range r.adds {
		if live[file] == nil {
			gained.add(add)
		}
	}
	switch {
	case !lost.unknown && !gained.unknown && lost.rows != gained.rows:
		return r.refuse("the table would lose %d rows and gain %d", lost.rows, gained.rows)
	case gained.unknown && lost == rowCount{}:
		return r.refuse("it adds new files, and removes no rows")
	case lost.unknown && len(r.adds) == 0 && !r.named():
		return r.refuse("it removes files, and adds no rows")
	}
	return nil
}

func (r *rearrangement) refuse(format string, args ...any) error {
	return &TransactionError{Path: r.path, Reason: "DataChange is false, which says that no row changes, but " +
		fmt.Sprintf(format, args...) + ": set DataChange to true in each add and remove"}
}

// A rowCount is the number of live rows in some files.
type rowCount struct {
	rows    int64
	unknown bool // some file has no statistics
}

func (c *rowCount) add(file *action.Add) {
	rows, known := liveRows(file.Stats, file.DeletionVector)
	c.rows += rows
	c.unknown = c.unknown || !known
}

func liveRows(stats string, vector *action.DeletionVector) (rows int64, known bool) {
	records, known := colstats.Statistics(stats).NumRecords()
	if !known {
		return 0, false
	}
	return records - deletedRows(vector), true
}

func deletedRows(vector *action.DeletionVector) int64 {
	if vector == nil {
		return 0
	}
	return vector.Cardinality
}
