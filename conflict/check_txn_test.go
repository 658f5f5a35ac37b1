package conflict

import (
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestABatchFollowsOnlyItsPredecessor(t *testing.T) {
	const none = -1
	for _, last := range []int64{none, 0, 1} {
		for _, after := range []int64{none, 0, 1} {
			txn := race{}.transaction(t)
			txn.Actions = []action.Action{&action.Txn{AppID: "a", Version: 2, After: &after}}
			txn.Txns = map[string]*action.Txn{}
			if last != none {
				txn.Txns["a"] = &action.Txn{AppID: "a", Version: last}
			}
			want := string(ApplicationAdvanced)
			if after == last {
				want = "clear"
			}
			if got := outcomeOf(Check(t.Context(), txn)); got != want {
				t.Errorf("a batch after %d follows %d: %s, want %s", after, last, got, want)
			}
		}
	}
}
