package conflict

import (
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestHolds(t *testing.T) {
	for _, tt := range []struct {
		name, commit, id string
		holds            bool
	}{
		{"its own id", `{"commitInfo":{"txnId":"a"}}`, "a", true},
		{"another's", `{"commitInfo":{"txnId":"b"}}`, "a", false},
		{"a member of a group", `{"commitInfo":{"txnId":"g","deltaskip.members":["b","a"]}}`, "a", true},
		{"members that are no list", `{"commitInfo":{"txnId":"g","deltaskip.members":"a"}}`, "a", false},
		{"members that aren't all ids", `{"commitInfo":{"txnId":"g","deltaskip.members":["a",1]}}`, "a", false},
		{"an id that a joiner has made unique", `{"commitInfo":{"txnId":"a#build-1"}}`, "a", true},
		{"no id is nobody's", `{"commitInfo":{}}`, "", false},
		{"no commitInfo", `{"txn":{"appId":"a","version":1}}`, "a", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, err := deltalog.ParseCommit(3, logstore.Entry{}, []byte(tt.commit))
			if err != nil {
				t.Fatal(err)
			}
			if c.Info == nil && Members(c) != nil {
				t.Errorf("the members are %q", Members(c))
			}
			if Holds(c, tt.id) != tt.holds {
				t.Errorf("holds %q: %t", tt.id, !tt.holds)
			}
		})
	}
}

func TestAWinnerWhoseAddsChangeDataIsNoCompaction(t *testing.T) {
	log := logOf(t, 2, []string{infoLine("OPTIMIZE"), remove("f", noDataChange), add("g"), add("h")})
	c := checker(t, log, Options{Mode: Stats, Rearranged: true})
	result, err := c.Check(t.Context(), readsOnly(t, "", Read{SQL: "id = 5"}), Newest)
	if result.Outcome != Conflicting {
		t.Errorf("%s, want a conflict", outcomeOf(result, err))
	}
}
