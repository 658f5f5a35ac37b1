package conflict

import (
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
)

func init() {
	bridge.Register(bridge.Committers[GroupCommitter, deltalog.Head, CommitOptions, opening.Owner]{
		AwaitTurn:       (*GroupCommitter).awaitTurn,
		HeadWithBatches: (*GroupCommitter).headWithBatches,
		SetOwner:        func(o *CommitOptions, owner opening.Owner) { o.owner = owner },
		Track:           track,
		UnlessOvertaken: (*GroupCommitter).unlessOvertaken,
		SetSize:         (*GroupCommitter).setSize,
	})
	bridge.Register(bridge.Losses[GroupCommitter, Conflict, Read]{
		NameRead:          (*Conflict).nameRead,
		NameWinner:        (*GroupCommitter).nameWinner,
		NamePendingWinner: (*GroupCommitter).namePendingWinner,
	})
}
