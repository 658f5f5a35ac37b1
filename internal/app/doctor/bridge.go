package doctor

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	checkpointOps = bridge.Of[bridge.Checkpoints[checkpoint.Checkpoint, logstore.Entry]]()
	hintOps       = bridge.Of[bridge.Hints[logstore.Store, action.Protocol]]()
	snapshotOps   = bridge.Of[bridge.Snapshots[deltalog.Snapshot, deltalog.Head, deltalog.Mismatch]]()
)
