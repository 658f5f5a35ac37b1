package conflict

import (
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
)

func init() {
	bridge.Register(bridge.Committers[GroupCommitter, deltalog.Head]{
		AwaitInterval:   (*GroupCommitter).awaitTurn,
		HeadWithBatches: (*GroupCommitter).headWithBatches,
		Restarts:        (*GroupCommitter).restarts,
		SetSize:         (*GroupCommitter).setSize,
	})
}
