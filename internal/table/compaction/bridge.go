package compaction

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
)

var (
	fileOps        = bridge.Of[bridge.DataFiles[datafile.Table, action.Add]]()
	transactionOps = bridge.Of[bridge.Transactions[conflict.Transaction, ledger.Basis]]()
)
