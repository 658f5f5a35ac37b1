package maintenance

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/log/tablestate"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	tailOps       = bridge.Of[bridge.Tails[deltalog.Log, deltalog.Head, deltalog.CommitFile, deltalog.Parts]]()
	checkpointOps = bridge.Of[bridge.Checkpoints[checkpoint.Checkpoint, logstore.Entry]]()
	hintOps       = bridge.Of[bridge.Hints[logstore.Store, action.Protocol]]()
	logOps        = bridge.Of[bridge.Logs[deltalog.Log, logstore.Entry, tablestate.State, deltalog.Options]]()
	removalOps    = bridge.Of[bridge.Removals[deltalog.Log, deltalog.Snapshot, deltalog.Commit, strays.View]]()
	replayOps     = bridge.Of[bridge.Replays[checkpoint.Checkpoint, checkpoint.Scan, checkpoint.Seen]]()
	snapshotOps   = bridge.Of[bridge.Snapshots[deltalog.Snapshot, deltalog.Head, deltalog.Mismatch]]()
	storeOps      = bridge.Of[bridge.Stores[logstore.Store]]()

	writeOps = bridge.Of[bridge.CheckpointWrites[
		logstore.Store, checkpoint.State, checkpoint.WriteOptions, checkpoint.LastCheckpoint,
	]]()
)
