package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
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
	txn.ConfirmPaths()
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

// preparationError returns the error of an alteration, given that of a commit that prepares it. The result is never an
// [OutcomeUnknownError]: the alteration certainly isn't committed, but [Table.Resolve] could report that it has landed.
func preparationError(err error) error {
	unknown, ok := errors.AsType[*OutcomeUnknownError](err)
	if !ok {
		return err
	}
	return fmt.Errorf("the alteration is unfinished, so repeat it: preparing it in version %d: %w",
		unknown.Version, unknown.Unwrap())
}

// A readding adds files of a snapshot again, in as many commits as they need. It reads the snapshot once, and follows
// the log meanwhile. It skips a file that another writer has changed since, because the snapshot's add would undo that
// change. So its caller looks at a new snapshot afterwards.
type readding struct {
	table      *Table
	origin     *Transaction      // on the snapshot's version
	checkpoint ledger.Checkpoint // the newest one that the snapshot's paths take into account
	describe   func(*Transaction)

	txn     Transaction // for the next commit
	waiting []*Add
	commits int
	changed map[uint64]bool // the data files in commits after the snapshot; a collision only postpones a file

	// The files of the last commit won't come again. Leaving them out keeps changed from growing with the table.
	lastVersion int64
	lastPaths   map[string]bool
}

// newReadding prepares for a snapshot of the version that txn has read. describe sets the operation of each commit.
func (t *Table) newReadding(txn *Transaction, s *deltalog.Snapshot, describe func(*Transaction)) *readding {
	return &readding{
		table:      t,
		origin:     txn,
		checkpoint: ledger.BasisOf(s.Head()).Checkpoint.UpTo(s.Version),
		describe:   describe,
		txn:        *txn,
		changed:    map[uint64]bool{},
	}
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
		r.waiting = slices.DeleteFunc(r.waiting, func(a *Add) bool { return r.changed[dataFileOf(a.Path)] })
		if len(r.waiting) == 0 {
			break
		}
		r.describe(&r.txn)
		committed, adds, err := r.table.commitAgain(ctx, &r.txn, r.waiting)
		if err != nil {
			return preparationError(err)
		}
		r.commits++
		r.lastVersion = committed.Version
		r.lastPaths = make(map[string]bool, len(adds))
		for _, a := range adds {
			r.lastPaths[a.Path] = true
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
	respelling, err := r.table.log.Respelling(ctx, r.checkpoint)
	if err != nil {
		return err
	}
	sameTable := live.DefinitionOf(next).Same(live.DefinitionOf(&r.txn)) && !r.txn.Basis().Outdated()
	if !sameTable || respelling != ledger.NoCheckpoint {
		return errBeginAgain
	}
	// A newer checkpoint ends the record of stray removes for later transactions, and may lack their files.
	err = r.origin.CheckReuse(ctx, r.waiting)
	if errors.Is(err, conflict.ErrCleanedUp) {
		return errBeginAgain
	}
	if err != nil {
		return err
	}
	if err := r.noteChanges(ctx, r.txn.ReadVersion+1, next.ReadVersion); err != nil {
		return fmt.Errorf("reading the commits after version %d: %w", r.txn.ReadVersion, err)
	}
	r.txn = *next
	return nil
}

// commitsAhead is how many commits of other writers are downloaded at once.
const commitsAhead = 16

// noteChanges notes the files that were added or removed in some versions.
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
			r.changed[dataFileOf(remove.Path)] = true
		}
		for add, err := range c.Adds() {
			if err != nil {
				return err
			}
			if c.Version != r.lastVersion || !r.lastPaths[add.Path] { // other transactions may share the version
				r.changed[dataFileOf(add.Path)] = true
			}
		}
	}
	return nil
}

func dataFileOf(path string) uint64 { return filehash.DataFile([]byte(path)) }
