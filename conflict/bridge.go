package conflict

import (
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/internal/base/strays"
	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
	"github.com/deltaskip/deltaskip/internal/engine/tablestate"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	commitOps  = bridge.Of[bridge.Commits[deltalog.Commit]]()
	logOps     = bridge.Of[bridge.Logs[deltalog.Log, logstore.Entry, tablestate.State, deltalog.Options]]()
	removalOps = bridge.Of[bridge.Removals[deltalog.Log, deltalog.Snapshot, deltalog.Commit, strays.View]]()
	storeOps   = bridge.Of[bridge.Stores[logstore.Store]]()
	tailOps    = bridge.Of[bridge.Tails[deltalog.Log, deltalog.Head, deltalog.CommitFile, deltalog.Parts]]()
	viewOps    = bridge.Of[bridge.Views[deltalog.Log, deltalog.Head, deltalog.CommitFile, ledger.Checkpoint]]()
)

func init() {
	bridge.Register(bridge.Indexes[Index, Transaction, Read, fileindex.Listing]{Listing: (*Index).listing})
}
