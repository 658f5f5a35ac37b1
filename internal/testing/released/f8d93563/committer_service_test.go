package released

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A service counts visits in one table. All goroutines share it.
type service struct {
	store     logstore.Store
	log       *deltalog.Log
	index     *conflict.Index
	committer *conflict.GroupCommitter
	engine    conflict.Engine // only marks rows
	byID      *conflict.PreparedRead
	memory    memory.Allocator

	maintainer maintainer
	redos      atomic.Int64
}

// openService opens the table in a store, and first creates it if there is none. The caller closes the service.
func openService(ctx context.Context, store logstore.Store, mem memory.Allocator) (_ *service, err error) {
	s := &service{
		store:  store,
		log:    deltalog.Open(store, deltalog.Options{}),
		engine: conflict.Engine{Open: conflict.OpenFrom(store)},
		memory: mem,
	}
	properties := map[string]string{"delta.enableDeletionVectors": "true"}
	if _, err := definition.Create(ctx, s.log, schema, definition.Options{Properties: properties}); err != nil {
		return nil, err
	}

	s.index, err = conflict.OpenIndex(ctx, s.log, conflict.IndexOptions{})
	if err != nil {
		return nil, err
	}
	options := conflict.GroupOptions{ShareVersions: true} // not only for appends
	options.Mode = conflict.Stats                         // a new file is no conflict if its bounds exclude the reads
	options.RowLevel = true                               // nor is a mark on another row of the same file
	s.committer, err = conflict.NewGroupCommitter(ctx, s.log, options)
	if err != nil {
		s.index.Close()
		return nil, err
	}

	s.byID, err = conflict.Prepare(s.index.Head().Metadata, "id IN (?)")
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// close waits for maintenance. Call it after the last call of count has returned.
func (s *service) close() {
	s.committer.Close()
	s.maintainer.wait()
	s.index.Close()
}

// count adds visits to the table, exactly once. After an error they aren't in the table, unless the error matches
// conflict.ErrOutcomeUnknown. The files of failed attempts stay until a vacuum deletes them.
func (s *service) count(ctx context.Context, more visits) error {
	for ; ; s.redos.Add(1) {
		txn, err := s.merge(ctx, more)
		if err != nil {
			return err
		}
		committed, err := s.committer.Commit(ctx, txn)
		var unknown *conflict.OutcomeUnknownError
		switch {
		case err == nil:
			s.maintainer.after(s.log, txn.Metadata, committed.Version)
			return nil
		case errors.As(err, &unknown):
			if lost, err := s.resolve(ctx, unknown); !lost {
				return err // nil if the commit has landed
			}
		case !errors.Is(err, conflict.ErrConflict):
			return err
		}
	}
}

// resolve finds out whether a commit is lost, so that its work may be redone. If the outcome stays unknown, for example
// because ctx has ended, the error contains unknown. The caller can keep that error, and resolve it later.
func (s *service) resolve(ctx context.Context, unknown *conflict.OutcomeUnknownError) (lost bool, err error) {
	fate, err := s.committer.Resolve(ctx, unknown)
	if err == nil && fate == conflict.StillOpen {
		// The write may land until another commit has its version. A pause without work makes such a commit.
		err = s.committer.Pause(ctx, func(context.Context) error { return nil })
		if err == nil {
			fate, err = s.committer.Resolve(ctx, unknown)
		}
	}
	if err != nil || fate != conflict.Landed && fate != conflict.Lost {
		return false, errors.Join(unknown, err)
	}
	return fate == conflict.Lost, nil
}
