package change

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/rows"
)

var (
	viewOps        = bridge.Of[bridge.Views[deltalog.Log, deltalog.Head, deltalog.CommitFile, ledger.Checkpoint]]()
	matcherOps     = bridge.Of[bridge.Matchers[rows.Matcher, rows.File, rows.Hit, datacolumn.Hulls]]()
	lossOps        = bridge.Of[bridge.Losses[conflict.GroupCommitter, conflict.Conflict, conflict.Read]]()
	transactionOps = bridge.Of[bridge.Transactions[conflict.Transaction, ledger.Basis]]()
)
