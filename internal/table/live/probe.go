package live

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// newCommitter tests the store, and makes the table's committer. A store that takes no writes can still be read, so the
// test is then left to the first commit.
func (s *State) newCommitter(ctx context.Context, o conflict.GroupOptions) (*conflict.GroupCommitter, error) {
	group, err := conflict.NewGroupCommitter(ctx, s.log, o)
	if err == nil || ctx.Err() != nil || errors.Is(err, logstore.ErrNotExclusive) {
		return group, err
	}
	s.untested.Store(&err)
	o.SkipProbe = true
	return conflict.NewGroupCommitter(ctx, s.log, o)
}

// TestStore returns an error if each commit would fail the test of the store. After one pass, it costs no request.
func (t *Table) TestStore(ctx context.Context) error {
	if t.state != nil {
		return t.state.testStore(ctx)
	}
	return nil // a committer has passed the test when it was made
}

// testStore repeats the test of the store if it has not passed yet.
func (s *State) testStore(ctx context.Context) error {
	if s.untested.Load() == nil {
		return nil
	}
	if err := logstore.Probe(ctx, s.log.Guarded(), deltalog.Dir); err != nil {
		return fmt.Errorf("this store cannot be committed to: %w", err)
	}
	s.untested.Store(nil)
	return nil
}
