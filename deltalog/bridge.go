package deltalog

import (
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	replayOps = bridge.Of[bridge.Replays[checkpoint.Checkpoint, checkpoint.Scan, checkpoint.Seen]]()
	storeOps  = bridge.Of[bridge.Stores[logstore.Store]]()
)

func init() {
	bridge.Register(bridge.Snapshots[Snapshot, Head, Mismatch]{
		BriefRemoves:   (*Snapshot).briefRemoves,
		ValidateHead:   (*Snapshot).validateHead,
		Verified:       (*Snapshot).verified,
		WithCorrection: (*Snapshot).withCorrection,
	})
	bridge.Register(bridge.Logs[Log, logstore.Entry]{
		CanVerifyBy:   (*Log).canVerifyBy,
		NoteDamage:    (*Log).noteDamage,
		NoticedDamage: (*Log).noticedDamage,
	})
	bridge.Register(bridge.Tails[Log, Head, CommitFile, Parts]{
		Following:      (*Log).following,
		PartsAfterHead: (*Log).partsAfterHead,
	})
	bridge.Register(bridge.Commits[Commit]{
		AddOffset:     (*Commit).addOffset,
		RemovesBefore: (*Commit).removesBefore,
	})
}
