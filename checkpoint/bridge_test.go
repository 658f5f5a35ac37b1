package checkpoint_test

import (
	"iter"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	replayOps    = bridge.Of[bridge.Replays[checkpoint.Checkpoint, checkpoint.Scan, checkpoint.Seen]]()
	batchOps     = bridge.Of[bridge.Batches[colstats.Batch, colstats.Raw]]()
	selectionOps = bridge.Of[bridge.Selections[colstats.Selection, action.Add]]()
	snapshotOps  = bridge.Of[bridge.Snapshots[deltalog.Snapshot, deltalog.Head, deltalog.Mismatch]]()
)

// briefRemoves returns the brief tombstones of the newest version.
func briefRemoves(t *testing.T, store logstore.Store) iter.Seq2[*action.Remove, error] {
	return snapshotOps.BriefRemoves(snapshot(t, store), t.Context())
}
