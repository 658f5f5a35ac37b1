package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/log/strays"
)

// A stray remove names a file of the table, but with another deletion vector or another spelling of its path. The file
// stays in the table, yet the next checkpoint may drop it: see package strays. So a transaction that adds that file
// again, or copies its rows, is rejected until a checkpoint shows whether the table has the file.
//
// This file handles removes up to the read version. A later remove is a conflict, because checkRemovedFiles compares
// data files.

// earlierRemoves are the removes up to a transaction's read version, as they were known when it began.
type earlierRemoves struct {
	view strays.View
	log  *deltalog.Log // that the transaction has come from
}

func removesUpTo(log *deltalog.Log, version int64) earlierRemoves {
	return earlierRemoves{view: log.SharedState().Strays.View(version), log: log}
}

// A reusedFile is a file that may be in the table, and whose rows a transaction keeps there.
type reusedFile struct {
	path   string // as the transaction spells it
	vector *action.DeletionVector
	// isExpected means that the transaction assumes that its read version has the file. Otherwise the file may be new,
	// or the transaction may mean to bring it back.
	isExpected bool
}

func (f reusedFile) id() strays.File {
	return strays.FileOf([]byte(f.path), []byte(f.vector.UniqueID()))
}

// needsAllRemoves reports whether the file is worth reading commits for. The new files of appends aren't.
func (f reusedFile) needsAllRemoves() bool {
	return f.vector != nil || f.isExpected && !strays.HasOneSpelling(f.path)
}

func (t *candidate) removesFiles() bool { return t.read.removes.len() > 0 }

// reusedFiles yields each file that the transaction adds. It also yields each file that it removes, because its new
// files may have copies of the rows. That doesn't apply to a transaction that adds nothing, or to an overwrite of whole
// files.
func (t *candidate) reusedFiles(yield func(reusedFile) bool) {
	if t.read.adds.len() == 0 {
		return
	}
	hasRemoves := t.removesFiles()
	copiesRows := hasRemoves && mayCopyRows(t.info)
	for _, a := range t.actions {
		switch a := a.(type) {
		case *action.Remove:
			isReused := copiesRows || t.read.adds.get(dataFileOf(a.Path)) != nil
			if isReused && !yield(reusedFile{path: a.Path, vector: a.DeletionVector, isExpected: true}) {
				return
			}
		case *action.Add:
			if hasRemoves && t.read.removes.get(dataFileOf(a.Path)) != nil { // the remove names the table's file
				continue
			}
			isRead := len(t.read.files) > 0 && t.read.files[dataFileOf(a.Path)] != nil
			isExpected := isRead || !a.DataChange && !hasRemoves
			if !yield(reusedFile{path: a.Path, vector: a.DeletionVector, isExpected: isExpected}) {
				return
			}
		}
	}
}

func mayCopyRows(info *action.CommitInfo) bool {
	summary := operation.SummaryOf(info)
	return !summary.Overwrites() || summary.CopiesRows()
}

// checkStrayRemoves rejects a transaction that reuses a file which the next checkpoint may lack. Without a log, nothing
// is known of earlier removes.
func (t *Transaction) checkStrayRemoves(ctx context.Context, log *deltalog.Log, files iter.Seq[reusedFile]) error {
	if log == nil {
		return nil
	}
	view := t.viewOfRemoves(log)
	lacksRemoves := !view.IsComplete() && needAllRemoves(files)
	if lacksRemoves {
		endTurn, err := log.SharedState().Strays.TakeTurn(ctx)
		if err == nil {
			defer endTurn() // the lookup also serves the transactions that wait
			view, lacksRemoves, err = t.completeRemoves(ctx, log)
		}
		if err != nil {
			return fmt.Errorf("not committed: reading the removes up to version %d: %w",
				t.ReadVersion, err)
		}
	}
	if view.IsEmpty() && !lacksRemoves {
		return nil
	}
	var suspects []reusedFile
	for f := range files {
		if _, isMissed := view.Remover(f.id()); isMissed || lacksRemoves && f.needsAllRemoves() {
			suspects = append(suspects, f)
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	return t.lookUpSuspects(ctx, log, suspects)
}

func needAllRemoves(files iter.Seq[reusedFile]) bool {
	for f := range files {
		if f.needsAllRemoves() {
			return true
		}
	}
	return false
}

// hasViewOfRemoves reports whether the transaction got a view when it began with its read version.
func (t *Transaction) hasViewOfRemoves() bool { return !t.removes.view.IsZero() && !t.reused() }

// viewOfRemoves returns what is known of the removes up to the read version.
func (t *Transaction) viewOfRemoves(log *deltalog.Log) strays.View {
	view := t.removes.view
	if !t.hasViewOfRemoves() {
		view = log.SharedState().Strays.View(t.ReadVersion)
	}
	if t.hasSelection() {
		return view
	}
	return view.ForOwnList()
}

// completeRemoves reads the commits that the transaction's view lacks.
func (t *Transaction) completeRemoves(
	ctx context.Context, log *deltalog.Log,
) (_ strays.View, needsLookup bool, _ error) {
	if !t.hasViewOfRemoves() && !log.SharedState().Strays.View(t.ReadVersion).IsComplete() {
		_, _ = log.HeadAt(ctx, t.ReadVersion) // it finds the version's checkpoint. After an error, a lookup decides
	}
	return log.CompleteRemoves(ctx, t.viewOfRemoves(log))
}

// lookUpSuspects decides by a new snapshot, which has the newest checkpoint.
func (t *Transaction) lookUpSuspects(ctx context.Context, log *deltalog.Log, suspects []reusedFile) error {
	version := t.ReadVersion
	removers, err := removersAt(ctx, log, version, suspects)
	// The log may have all winners, but no longer the read version. Its oldest version has a later checkpoint then.
	if gone, ok := errors.AsType[*deltalog.VersionError](err); ok && version < gone.Oldest {
		version = gone.Oldest
		removers, err = removersAt(ctx, log, version, suspects)
	}
	if err != nil {
		return fmt.Errorf("not committed: looking up the removed files of version %d: %w", version, err)
	}
	var doubted []string
	for _, f := range suspects {
		switch remover, isLive := removers[f.id().Data]; {
		case isLive && remover >= 0:
			doubted = append(doubted, f.path)
		case !isLive && f.isExpected && version > t.ReadVersion:
			const text = "not committed: %s was removed before version %d: %w"
			return unlessTriedBefore(fmt.Errorf(text, f.path, version, ErrCleanedUp), t)
		case !isLive && f.isExpected: // a checkpoint has dropped the file since it was selected
			log.SharedState().Ledger.Basis().Contradict(version)
			t.Basis().Contradict(version) // the transaction may come from another Log
			return contradictedError(t)
		}
	}
	if len(doubted) == 0 {
		return nil
	}
	first := slices.MinFunc(doubted, strings.Compare)
	reason := &strays.Error{Version: removers[reusedFile{path: first}.id().Data], Paths: doubted}
	return fmt.Errorf("not committed: %s: %w", first, reason)
}

// removersAt returns those data files that a version has, each with the version of its stray remove, or -1.
func removersAt(ctx context.Context, log *deltalog.Log, version int64, files []reusedFile) (map[uint64]int64, error) {
	log.SharedState().Strays.WantPlain()
	s, err := logSnapshots{log}.snapshotAt(ctx, version)
	if err != nil {
		return nil, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	wanted := map[uint64]bool{}
	for _, f := range files {
		wanted[f.id().Data] = true
	}
	return s.LookUpStrays(ctx, wanted)
}

// MayHaveStrays reports whether a remove may have missed a file of a version that the transaction's log has read. It
// makes no request.
func (t *Transaction) MayHaveStrays() bool {
	view := t.removes.view
	return !view.IsEmpty() || !view.IsComplete() && t.removes.log.SharedState().Strays.WantsPlain()
}

// CheckReuse is for a dry run. It returns the error that a commit would get for keeping the rows of some files, which
// were selected for the transaction.
func (t *Transaction) CheckReuse(ctx context.Context, adds []*action.Add) error {
	selecting := *t
	selecting.ConfirmPaths()
	return selecting.checkStrayRemoves(ctx, t.removes.log, func(yield func(reusedFile) bool) {
		for _, add := range adds {
			if !yield(reusedFile{path: add.Path, vector: add.DeletionVector, isExpected: true}) {
				return
			}
		}
	})
}
