package main

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// A service counts visits in one table. All goroutines share it.
type service struct {
	committer *conflict.GroupCommitter
	index     *conflict.Index
	joiner    conflict.Joiner[int64, *request]
	files     rows.Source     // behind the committer's cache
	engine    conflict.Engine // only marks rows
	byID      *conflict.PreparedRead
	memory    memory.Allocator
	format    atomic.Pointer[format] // the last one that was used

	maintainer maintainer
	recovering *semaphore.Weighted // held by takeVersion
	redos      atomic.Int64
}

// A request is one call of count.
type request struct {
	visits visits
	tried  bool // a MERGE has had it
}

// openService opens the table in a store, and first creates it if there is none. The caller closes the service.
func openService(ctx context.Context, store logstore.Store, mem memory.Allocator) (*service, error) {
	return openServiceWithin(ctx, store, mem, nil)
}

// openServiceWithin is openService for a process with many tables, which all get the same limit.
func openServiceWithin(
	ctx context.Context, store logstore.Store, mem memory.Allocator, limit *conflict.SharedLimit,
) (_ *service, err error) {
	s := &service{memory: mem, recovering: semaphore.NewWeighted(1)}
	options := conflict.GroupOptions{SharedLimit: limit, Observer: &s.maintainer}
	s.committer, err = openAndAdopt(ctx, store, options)
	if err != nil {
		return nil, err
	}
	s.index = s.committer.Index()
	s.joiner = conflict.Joiner[int64, *request]{Committer: s.committer, Build: s.mergeAll}
	s.files = s.committer.DataFiles()
	s.engine = conflict.Engine{Open: conflict.OpenFrom(s.files.Table)}
	s.maintainer.start(s.committer)

	s.byID, err = conflict.Prepare(s.index.Head().Metadata, "id IN (?)")
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// close ends maintenance. Call it after the last call of count has returned.
func (s *service) close() {
	s.maintainer.close()
	s.committer.Close()
}

// count adds visits to the table, exactly once. After an error they aren't in the table, unless the error matches
// conflict.ErrOutcomeUnknown. The files of failed attempts stay until a vacuum deletes them.
func (s *service) count(ctx context.Context, more visits) error {
	r := &request{visits: more}
	for {
		_, err := s.joiner.Commit(ctx, slices.Collect(maps.Keys(more)), r)
		unknown, ok := errors.AsType[*conflict.OutcomeUnknownError](err)
		if !ok {
			return err
		}
		if lost, err := s.resolve(ctx, unknown); !lost {
			return err // nil if the commit has landed
		}
	}
}

// mergeAll returns one MERGE for the requests that the joiner has put together.
func (s *service) mergeAll(ctx context.Context, requests []*request) (*conflict.Transaction, error) {
	if requests[0].tried {
		s.redos.Add(1)
	}
	all := visits{}
	for _, r := range requests {
		all.add(r.visits)
		r.tried = true
	}
	return s.merge(ctx, all)
}

// resolve finds out whether a commit is lost, so that its work may be redone. If the outcome stays unknown, for example
// because ctx has ended, the error contains unknown. The caller can keep that error, and resolve it later.
func (s *service) resolve(ctx context.Context, unknown *conflict.OutcomeUnknownError) (lost bool, err error) {
	fate, err := s.committer.Resolve(ctx, unknown)
	if err == nil && fate == conflict.StillOpen {
		err = s.takeVersion(ctx, unknown.Version) // the write may land until another commit has its version
		if err == nil {
			fate, err = s.committer.Resolve(ctx, unknown)
		}
	}
	if err != nil || fate != conflict.Landed && fate != conflict.Lost {
		unknown.Err = errors.Join(unknown.Err, err) // as a cause, err can't suggest a retry
		return false, unknown
	}
	return fate == conflict.Lost, nil
}

// takeVersion makes an empty commit, unless the log has reached a version. All members of a lost write call it, and
// the commit of the first serves them all.
func (s *service) takeVersion(ctx context.Context, version int64) error {
	if err := s.recovering.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.recovering.Release(1)
	if head := s.committer.Head(); head != nil && head.Version >= version {
		return nil
	}
	return s.committer.Pause(ctx, func(context.Context) error { return nil })
}
