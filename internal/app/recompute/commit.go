package recompute

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/verify"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/table/private"
	"github.com/deltaskip/deltaskip/schema"
)

var errColumnsChanged = errors.New(
	"another writer has changed the table's columns, or replaced the table: run the command again")

// commit empties the batch. A commit leaves out a file if another writer changes it at the last moment, or if the
// commit would get too large. If the table still has that file, a further commit repairs it without reading its rows
// again. Each commit has at least one file.
func (r *repair) commit(ctx context.Context) error {
	for len(r.batch.files) > 0 {
		before := r.result.Commits
		if err := private.Of(r.table).OnNewest(ctx, r.attempt); err != nil {
			return err
		}
		if r.Committed != nil && r.result.Commits > before {
			r.Committed(r.result.Version, r.result.Repaired)
		}
	}
	r.batch = batch{}
	return nil
}

// attempt commits the files of the batch that the transaction's version has. Unless it fails, the batch gets smaller.
func (r *repair) attempt(ctx context.Context, txn *deltaskip.Transaction) error {
	adds, err := r.addsAt(ctx, txn.ReadVersion)
	if err != nil {
		return err
	}
	r.result.Left += r.batch.keepOnly(adds)
	if len(adds) == 0 {
		return nil
	}
	parameters := map[string]string{"predicate": operation.List(r.Predicates...)}
	txn.CommitInfo = operation.Info("COMPUTE STATS", parameters, nil)
	operation.PreservesRowIDs(txn.CommitInfo, txn.Metadata)
	txn.YieldFiles()
	committed, adds, err := private.Of(r.table).CommitAgain(ctx, txn, adds)
	// Another writer may have logged an add that breaks a rule, such as one that needs a missing table feature.
	if refusal, ok := errors.AsType[*conflict.TransactionError](err); ok && r.batch.has(refusal.Path) {
		r.refuse(refusal.Path, errors.New(refusal.Reason))
		return nil
	}
	if err != nil {
		return err
	}
	r.result.Version = committed.Version
	r.result.Commits++
	return r.countRepaired(committed.Written, adds)
}

// refuse takes a file out of the batch for good.
func (r *repair) refuse(path string, reason error) {
	r.result.Refused[path] = reason
	delete(r.batch.files, path)
}

// countRepaired takes the files of a commit out of the batch. If the commit is unknown, all its proposed adds count.
func (r *repair) countRepaired(written *deltalog.Commit, adds []*action.Add) error {
	if written != nil {
		adds = nil
		for add, err := range written.Adds() {
			if err != nil {
				return err
			}
			adds = append(adds, add)
		}
	}
	for _, add := range adds {
		delete(r.batch.files, add.Path)
	}
	r.result.Repaired += int64(len(adds))
	return nil
}

// addsAt returns the adds that a version has for the files of the batch, with their new statistics. So a file that has
// got another deletion vector keeps it.
func (r *repair) addsAt(ctx context.Context, version int64) ([]*action.Add, error) {
	s, err := r.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if err != nil {
		return nil, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	if err := checkColumns(r.read, s); err != nil {
		return nil, err
	}
	live, err := fileindex.ScanNamed(ctx, s, colstats.Options{Allocator: r.Allocator}, r.batch.has)
	if err != nil {
		return nil, err
	}
	var adds []*action.Add
	for _, add := range live {
		// The committer would reject such a file, too, but with it the whole batch.
		if refusal := strayRefusal(s, add); refusal != nil {
			r.refuse(add.Path, refusal)
			continue
		}
		file := r.batch.files[add.Path]
		stats := verify.ForAdd(file.stats, add)
		// Skip a file whose text another repair has corrected. A text that was always right is logged again, because
		// the fault is then in a checkpoint's struct.
		wasRight := verify.ForAdd(file.read.Stats, add) == stats
		if isSameFile(file.read, add) && (add.Stats != stats || wasRight) {
			add.Stats = stats
			adds = append(adds, add)
		}
	}
	return adds, nil
}

// strayRefusal returns an error if a remove has missed a file of a snapshot.
func strayRefusal(s *deltalog.Snapshot, add *action.Add) error {
	if version, found := s.Remover([]byte(add.Path), []byte(add.DeletionVector.UniqueID())); found {
		return &strays.Error{Version: version}
	}
	return nil
}

// isSameFile reports whether two adds of one path have the same contents and row ids. Some writers reuse paths. And if
// a file has got its ids meanwhile, they may follow a false count.
func isSameFile(a, b *action.Add) bool {
	sameIDs := a.BaseRowID == nil && b.BaseRowID == nil ||
		a.BaseRowID != nil && b.BaseRowID != nil && *a.BaseRowID == *b.BaseRowID
	return sameIDs && a.Size == b.Size && a.ModificationTime == b.ModificationTime
}

// checkColumns returns an error unless statistics that were computed for one version also hold in a later one.
func checkColumns(read, later *deltalog.Snapshot) error {
	was, err := read.Table()
	if err != nil {
		return err
	}
	is, err := later.Table()
	if err != nil {
		return err
	}
	const mapping = "delta.columnMapping.mode"
	sameMapping := was.Configuration[mapping] == is.Configuration[mapping]
	if read.Metadata.ID != later.Metadata.ID || !sameMapping || !keepsFields(was.Fields, is.Fields) {
		return errColumnsChanged
	}
	return nil
}

// keepsFields reports whether all fields are still read from the same columns of files, with the same types. They may
// have other names, and there may be new ones.
func keepsFields(was, is []*schema.Field) bool {
	byName := make(map[string]*schema.Field, len(is))
	for _, f := range is {
		byName[f.PhysicalName] = f
	}
	for _, f := range was {
		if kept := byName[f.PhysicalName]; kept == nil || kept.ID != f.ID || !keepsType(f.Type, kept.Type) {
			return false
		}
	}
	return true
}

func keepsType(was, is schema.Type) bool {
	switch {
	case was.Kind != is.Kind:
		return false
	case was.Kind == schema.Struct:
		return keepsFields(was.Nested.Fields, is.Nested.Fields)
	}
	return was.Kind.Container() || was.Equal(is) // lists and maps only have a null count
}
