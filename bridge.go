package deltaskip

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/log/tablestate"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	committerOps = bridge.Of[bridge.Committers[
		conflict.GroupCommitter, deltalog.Head, conflict.CommitOptions, opening.Owner,
	]]()
	differenceOps  = bridge.Of[bridge.Differences[deltalog.Snapshot]]()
	logOps         = bridge.Of[bridge.Logs[deltalog.Log, logstore.Entry, tablestate.State, deltalog.Options]]()
	removalOps     = bridge.Of[bridge.Removals[deltalog.Log, deltalog.Snapshot, deltalog.Commit, strays.View]]()
	snapshotOps    = bridge.Of[bridge.Snapshots[deltalog.Snapshot, deltalog.Head, deltalog.Mismatch]]()
	structOps      = bridge.Of[bridge.Structs[arrow.Schema, arrow.RecordBatch]]()
	transactionOps = bridge.Of[bridge.Transactions[conflict.Transaction, ledger.Basis]]()
	viewOps        = bridge.Of[bridge.Views[deltalog.Log, deltalog.Head, deltalog.CommitFile, ledger.Checkpoint]]()
)

func init() {
	bridge.Register(bridge.Alterations[Table, Transaction, Committed]{
		OnNewest:    (*Table).onNewest,
		CommitAgain: (*Table).commitAgain,
	})
}
