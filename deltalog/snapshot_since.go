package deltalog

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
)

// StateSinceCheckpoint is like [Snapshot.State], but describes the files as changes to the snapshot's own checkpoint.
// [checkpoint.Write] then reuses what hasn't changed. Adds and Removes yield only the actions of later commits.
func (s *Snapshot) StateSinceCheckpoint(ctx context.Context) (*checkpoint.State, error) {
	state, err := s.State(ctx)
	if err != nil || s.state == nil {
		return state, err
	}
	state.Previous, state.Seen = s.state.Checkpoint, s.replay.seen()
	state.Adds = committedActions[*action.Add](ctx, s, s.replay.adds)
	state.Removes = committedActions[*action.Remove](ctx, s, s.replay.removes)
	return state, nil
}
