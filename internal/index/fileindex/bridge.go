package fileindex

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/log/tablestate"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	batchOps      = bridge.Of[bridge.Batches[colstats.Batch, colstats.Raw]]()
	checkpointOps = bridge.Of[bridge.Checkpoints[checkpoint.Checkpoint, logstore.Entry]]()
	downloadOps   = bridge.Of[bridge.Downloads[checkpoint.Checkpoint, colstats.Layout]]()
	commitOps     = bridge.Of[bridge.Commits[deltalog.Commit]]()
	logOps        = bridge.Of[bridge.Logs[deltalog.Log, logstore.Entry, tablestate.State, deltalog.Options]]()
	removalOps    = bridge.Of[bridge.Removals[deltalog.Log, deltalog.Snapshot, deltalog.Commit, strays.View]]()
	replayOps     = bridge.Of[bridge.Replays[checkpoint.Checkpoint, checkpoint.Scan, checkpoint.Seen]]()
	scanOps       = bridge.Of[bridge.Scans[deltalog.Snapshot, colstats.Layout, deltalog.BatchOptions, colstats.Batch]]()
	selectionOps  = bridge.Of[bridge.Selections[colstats.Selection, action.Add]]()
	tailOps       = bridge.Of[bridge.Tails[deltalog.Log, deltalog.Head, deltalog.CommitFile, deltalog.Parts]]()
	viewOps       = bridge.Of[bridge.Views[deltalog.Log, deltalog.Head, deltalog.CommitFile, ledger.Checkpoint]]()
)
