package rewrite

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
)

var transactionOps = bridge.Of[bridge.Transactions[conflict.Transaction, ledger.Basis]]()
