package compaction

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
)

var (
	fileOps        = bridge.Of[bridge.DataFiles[datafile.Table, action.Add]]()
	transactionOps = bridge.Of[bridge.Transactions[conflict.Transaction, ledger.Basis]]()
)
