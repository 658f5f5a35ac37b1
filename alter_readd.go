package deltaskip

import (
	"context"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/engine/commitsize"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// This file adds files again that the table has, to change what the log says about them.

// maxReadded is how many files one commit adds again, as when Spark gives them row ids.
const maxReadded = 22_000

// addAgain makes a transaction add files that the table has. It conflicts with the writers that change these files.
func addAgain(txn *Transaction, adds []*Add) {
	for _, a := range adds {
		a.DataChange = false
		txn.Actions = append(txn.Actions, a)
		txn.ReadFiles = append(txn.ReadFiles, conflict.ReadFile{Path: a.Path, DeletionVector: a.Key().DV})
	}
	transactionOps.ConfirmPaths(txn)
}

// commitAgain adds the first of some files again, as many as fit into one commit, and returns them. It leaves txn as
// it is.
func (t *Table) commitAgain(ctx context.Context, txn *Transaction, adds []*Add) (Committed, []*Add, error) {
	for {
		step := *txn
		step.Actions = nil
		step.ReadFiles = slices.Clone(txn.ReadFiles)
		addAgain(&step, adds)
		committed, err := t.Commit(ctx, &step)
		if !commitsize.Exceeded(err) || len(adds) == 1 {
			return committed, adds, err
		}
		adds = adds[:len(adds)/2]
	}
}

// A readding adds files of a snapshot again, in as many commits as they need. It reads the snapshot once, and follows
// the log meanwhile. It skips a file that another writer has changed since, because the snapshot's add would undo that
// change. So its caller looks at a new snapshot afterwards.
type readding struct {
	table      *Table
	txn        Transaction // for the next commit
	describe   func(*Transaction)
	checkpoint ledger.Checkpoint // the newest one that the snapshot's paths take into account

	waiting []*Add
	commits int
	last    int64           // the version of the last commit
	own     map[string]bool // the canonical paths of its files
	changed map[string]bool // the canonical paths in the later actions of other writers
}

// newReadding prepares for a snapshot of the version that txn has read. describe sets the operation of each commit.
func (t *Table) newReadding(txn *Transaction, s *deltalog.Snapshot, describe func(*Transaction)) *readding {
	checkpoint := ledger.BasisOf(s.Head()).Checkpoint.UpTo(s.Version)
	return &readding{table: t, txn: *txn, describe: describe, checkpoint: checkpoint, changed: map[string]bool{}}
}

// addAll commits files as soon as they fill a commit. The last ones keep waiting.
func (r *readding) addAll(ctx context.Context, adds iter.Seq2[*Add, error]) error {
	for add, err := range adds {
		if err != nil {
			return err
		}
		r.waiting = append(r.waiting, add)
		if len(r.waiting) < maxReadded {
			continue
		}
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// flush commits the waiting files. It returns errBeginAgain if the snapshot is of no more use.
func (r *readding) flush(ctx context.Context) error {
	for len(r.waiting) > 0 {
		if r.commits > 0 {
			if err := r.catchUp(ctx); err != nil {
				return err
			}
		}
		r.waiting = slices.DeleteFunc(r.waiting, func(a *Add) bool { return r.changed[action.CanonicalPath(a.Path)] })
		if len(r.waiting) == 0 {
			break
		}
		r.describe(&r.txn)
		committed, adds, err := r.table.commitAgain(ctx, &r.txn, r.waiting)
		if err != nil {
			return err
		}
		r.commits++
		r.last = committed.Version
		r.own = make(map[string]bool, len(adds))
		for _, a := range adds {
			r.own[action.CanonicalPath(a.Path)] = true
		}
		r.waiting = slices.Clone(r.waiting[len(adds):])
	}
	return nil
}

// catchUp moves on to the newest version that is known. On the snapshot's version, each commit would be checked
// against all earlier ones.
func (r *readding) catchUp(ctx context.Context) error {
	next, err := r.table.state.BeginOwn(ctx)
	if err != nil {
		return err
	}
	respelling, err := viewOps.Respelling(r.table.log, ctx, r.checkpoint)
	if err != nil {
		return err
	}
	sameTable := live.DefinitionOf(next).Same(live.DefinitionOf(&r.txn)) && !transactionOps.Basis(&r.txn).Outdated()
	if !sameTable || respelling != ledger.NoCheckpoint {
		return errBeginAgain
	}
	if err := r.noteChanges(ctx, r.txn.ReadVersion+1, next.ReadVersion); err != nil {
		return err
	}
	r.txn = *next
	return nil
}

// commitsAhead is how many commits of other writers are downloaded at once.
const commitsAhead = 16

// noteChanges notes the files that other writers have added or removed in some versions.
func (r *readding) noteChanges(ctx context.Context, first, last int64) error {
	var versions []int64
	for v := first; v <= last; v++ {
		versions = append(versions, v)
	}
	for c, err := range ordered.Map(ctx, commitsAhead, ordered.Items(versions), r.table.log.Commit, nil) {
		if err != nil {
			return err
		}
		for _, remove := range c.Removes {
			r.changed[action.CanonicalPath(remove.Path)] = true
		}
		for add, err := range c.Adds() {
			if err != nil {
				return err
			}
			// Other transactions may share the version of the last commit.
			if path := action.CanonicalPath(add.Path); c.Version != r.last || !r.own[path] {
				r.changed[path] = true
			}
		}
	}
	return nil
}
