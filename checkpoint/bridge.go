package checkpoint

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/logstore"
)

var batchOps = bridge.Of[bridge.Batches[colstats.Batch, colstats.Raw]]()

func init() {
	bridge.Register(bridge.Checkpoints[Checkpoint, logstore.Entry]{
		KeptBytes:          (*Checkpoint).keptBytes,
		MostAdds:           (*Checkpoint).mostAdds,
		Uses:               (*Checkpoint).uses,
		CheckedLiveActions: (*Checkpoint).checkedLiveActions,
	})
	bridge.Register(bridge.CheckpointWrites[logstore.Store, State, WriteOptions, LastCheckpoint]{
		Confirmed: writeConfirmed,
	})
	bridge.Register(bridge.Hints[logstore.Store, action.Protocol]{
		Fault: hintFault,
		Mend:  mendHint,
	})
	bridge.Register(bridge.Downloads[Checkpoint, colstats.Layout]{
		Prefetch: (*Checkpoint).prefetch,
		Traffic:  (*Checkpoint).traffic,
	})
	bridge.Register(bridge.Replays[Checkpoint, Scan, Seen]{
		Forget:        (*Checkpoint).forget,
		Totals:        (*Checkpoint).totals,
		Columns:       (*Checkpoint).columns,
		BriefRemoves:  (*Checkpoint).briefRemoves,
		ParsedRemoves: (*Checkpoint).parsedRemoves,
		HasVectors:    (*Checkpoint).mayHaveVectors,
		Track:         (*Checkpoint).track,
	})
}
