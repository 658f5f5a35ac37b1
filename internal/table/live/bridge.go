package live

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/tablestate"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	committerOps = bridge.Of[bridge.Committers[
		conflict.GroupCommitter, deltalog.Head, conflict.CommitOptions, opening.Owner,
	]]()
	logOps         = bridge.Of[bridge.Logs[deltalog.Log, logstore.Entry, tablestate.State, deltalog.Options]]()
	lossOps        = bridge.Of[bridge.Losses[conflict.GroupCommitter, conflict.Conflict, conflict.Read]]()
	transactionOps = bridge.Of[bridge.Transactions[conflict.Transaction, ledger.Basis]]()
)
