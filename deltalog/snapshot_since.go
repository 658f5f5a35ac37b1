package deltalog

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
)

// StateSinceCheckpoint is like [Snapshot.State], but describes the files as changes to the snapshot's own checkpoint.
// [checkpoint.Write] then reuses what hasn't changed. Adds and Removes yield only the actions of later commits.
// SeenHashes is nil, because callers may extend Seen: see [Snapshot.SeenHashes].
func (s *Snapshot) StateSinceCheckpoint(ctx context.Context) (*checkpoint.State, error) {
	state, err := s.State(ctx)
	if err != nil || s.checkpoint == nil {
		return state, err
	}
	state.Previous, state.Seen = s.checkpoint.Checkpoint, s.replay.seen()
	state.Adds = committedActions[*action.Add](ctx, s, s.replay.adds)
	state.Removes = committedActions[*action.Remove](ctx, s, s.replay.removes)
	return state, nil
}

// SeenHashes returns the hashes of the files that the commits after the checkpoint add or remove, for
// [checkpoint.State.SeenHashes]. A snapshot without LowMemory reads these commits again.
func (s *Snapshot) SeenHashes(ctx context.Context) (_ []uint64, err error) {
	r := s.replay
	if r.summaryChanges == nil {
		const lowMemory = true
		r, err = s.log.replay(ctx, s.segment.commits, s.log.newReplay(lowMemory), nil, func(action.Action) {})
		if err != nil {
			return nil, err
		}
	}
	return slices.Concat(r.hashes...), nil
}
