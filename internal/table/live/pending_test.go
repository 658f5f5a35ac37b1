package live

import (
	"reflect"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

func TestFilesStayInUseWhenTheCallerReusesItsActions(t *testing.T) {
	batch := func() []action.Action {
		return []action.Action{
			&action.Add{Path: "rows", DeletionVector: &action.DeletionVector{PathOrInlineDV: "marks"}},
			&action.CDC{Path: "changes"},
		}
	}
	var p Pending
	txn := &conflict.Transaction{Actions: append(batch(), nil, (*action.Add)(nil))}
	p.Begin(txn)
	during := p.InUse()
	p.End(txn, &conflict.OutcomeUnknownError{TxnID: "id"})

	txn.Actions[0].(*action.Add).Path = "next"
	txn.Actions[0].(*action.Add).DeletionVector.PathOrInlineDV = "next"
	txn.Actions[1].(*action.CDC).Path = "next"
	for _, got := range [][]action.Action{during, p.InUse()} {
		if !reflect.DeepEqual(got[:2], batch()) {
			t.Errorf("in use: %+v and %+v", got[0], got[1])
		}
	}
}
