package live

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/predicate"
)

// A Version is a version of the table, and the session in which predicates on it are evaluated.
type Version struct {
	Number   int64
	Protocol *action.Protocol
	Metadata *action.Metadata
	Env      predicate.Env
}

// VersionOf returns the version that a transaction reads.
func VersionOf(txn *conflict.Transaction) Version {
	return Version{Number: txn.ReadVersion, Protocol: txn.Protocol, Metadata: txn.Metadata, Env: txn.Env}
}

// DefinitionOf returns the definition that a transaction reads.
func DefinitionOf(txn *conflict.Transaction) retry.Definition {
	return retry.Definition{Protocol: txn.Protocol, Metadata: txn.Metadata, Epoch: txn.Epoch()}
}

// Known returns the newest version that is known, without a request.
func (s *State) Known() Version {
	head := s.Head()
	return Version{Number: head.Version, Protocol: head.Protocol, Metadata: head.Metadata, Env: s.Env()}
}

// Env returns the session of a statement that begins now.
func (s *State) Env() predicate.Env { return predicate.Env{Zone: s.o.Zone, Now: s.Now()} }

// Begin implements [Versions].
func (s *State) Begin(ctx context.Context) (*conflict.Transaction, error) {
	txn, err := s.group.Begin(ctx)
	if err == nil {
		err = s.required.Load().check(txn.ReadVersion)
	}
	if err != nil {
		return nil, err
	}
	txn.SetEpoch(s.identities.observe(txn.ReadVersion, txn.Metadata))
	return txn, nil
}

// BeginOwn is Begin for a transaction that the program is going to commit itself.
func (s *State) BeginOwn(ctx context.Context) (*conflict.Transaction, error) {
	txn, err := s.Begin(ctx)
	if err != nil {
		return nil, err
	}
	txn.DoubtVersion()
	const polls = false
	txn.ExpectConfirmation(s.table.expect(polls))
	return txn, nil
}

// BeginOwnWhere is like BeginOwn for BeginWhere. It polls the log while it selects, so the version is the newest.
func (s *State) BeginOwnWhere(
	ctx context.Context, reads ...conflict.Read,
) (txn *conflict.Transaction, files []params.File, err error) {
	const polls = true
	confirmation := s.table.expect(polls)
	err = s.Read(ctx, func(ctx context.Context, _ Version) (_ func(), err error) {
		txn, files, err = s.BeginWhere(ctx, reads...)
		return nil, err
	})
	if err != nil {
		return nil, nil, err
	}
	txn.ExpectConfirmation(confirmation)
	return txn, files, nil
}

// BeginChange returns a transaction that reads the rows for which one of the predicates is TRUE, and the files that may
// have such rows. There may be no predicate. Conflicts are decided by rows, unless the user wants Delta's.
func (s *State) BeginChange(ctx context.Context, reads ...conflict.Read) (*conflict.Transaction, []params.File, error) {
	return s.beginChange(ctx, nil, reads)
}

func (s *State) beginChange(
	ctx context.Context, need *Need, reads []conflict.Read,
) (*conflict.Transaction, []params.File, error) {
	s.rows.inUse.Store(true)
	txn, files, err := s.beginWhere(ctx, need, reads)
	if err != nil {
		return nil, nil, err
	}
	txn.ByRows = !s.o.LikeDelta
	return txn, files, nil
}

// BeginWhere returns a transaction that reads the rows for which one of the predicates is TRUE, and the files that may
// have such rows.
func (s *State) BeginWhere(ctx context.Context, reads ...conflict.Read) (*conflict.Transaction, []params.File, error) {
	return s.beginWhere(ctx, nil, reads)
}

func (s *State) beginWhere(
	ctx context.Context, need *Need, reads []conflict.Read,
) (*conflict.Transaction, []params.File, error) {
	txn, files, err := s.choose(ctx, need, reads)
	if err != nil {
		return nil, nil, err
	}
	txn.Reads = slices.Clone(reads)
	txn.ReadFiles = make([]conflict.ReadFile, 0, len(files))
	for _, f := range files {
		txn.ReadFiles = append(txn.ReadFiles, conflict.ReadFile{
			Path: f.Path, PartitionValues: f.PartitionValues, DeletionVector: f.DeletionVector.UniqueID(),
		})
	}
	txn.ConfirmPaths()
	return txn, files, nil
}

// choose begins a transaction and finds the files of its version.
func (s *State) choose(
	ctx context.Context, need *Need, reads []conflict.Read,
) (*conflict.Transaction, []params.File, error) {
	for refreshed := false; ; refreshed = true {
		txn, err := s.Begin(ctx)
		if err != nil {
			return nil, nil, err
		}
		txn.Env = s.Env()
		if len(reads) == 0 {
			return txn, nil, nil
		}
		files, err := s.find(ctx, VersionOf(txn), need, reads)
		_, cleanedUp := errors.AsType[*deltalog.VersionError](err)
		if (cleanedUp || errors.Is(err, deltalog.ErrReplaced)) && !refreshed {
			if err = s.Refresh(ctx); err == nil {
				continue
			}
		}
		if err != nil {
			return nil, nil, selectionFailure(err)
		}
		return txn, files, nil
	}
}

// FilesAt returns the files of a transaction's version in which rows may match a read.
func (s *State) FilesAt(ctx context.Context, txn *conflict.Transaction, reads ...conflict.Read) ([]params.File, error) {
	return s.filesAt(ctx, txn, nil, reads)
}

func (s *State) filesAt(
	ctx context.Context, txn *conflict.Transaction, need *Need, reads []conflict.Read,
) ([]params.File, error) {
	s.rows.inUse.Store(true)
	files, err := s.find(ctx, VersionOf(txn), need, reads)
	if err != nil {
		return nil, selectionFailure(err)
	}
	return files, nil
}

// selectionFailure returns the error of a selection for the user.
func selectionFailure(err error) error {
	if commitsize.Exceeded(err) {
		return err
	}
	return fmt.Errorf("finding the files that may match: %w", err)
}
