package rewrite

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
)

var transactionOps = bridge.Of[bridge.Transactions[conflict.Transaction, ledger.Basis]]()
