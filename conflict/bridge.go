package conflict

import (
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/log/tablestate"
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
