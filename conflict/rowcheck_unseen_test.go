package conflict

import (
	"slices"
	"testing"
)

func TestUnseenRowsFollowTheirFiles(t *testing.T) {
	const (
		blind     = `{"commitInfo":{"isBlindAppend":true}}`
		optimize  = `{"commitInfo":{"operation":"OPTIMIZE"}}`
		unchanged = `"dataChange":false`
	)
	others := ids(100, 200) // that the transaction doesn't read
	txn := race{loser: []string{remove("f")}}.transaction(t)
	txn.Reads, txn.ReadFiles = []Read{{SQL: "id < 5"}}, []ReadFile{{Path: "f"}}
	txn.ByRows = true
	txn.Isolation = &Isolation{Level: WriteSerializable}
	c := Engine{}.checker()
	loser, err := c.newCandidate(txn)
	if err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct {
		name           string
		winner, unseen []string
	}{
		{"adds that count", []string{add("a", others)}, nil},
		{"a blind append", []string{blind, add("b", ids(1, 2)), add("c", others)}, []string{"b", "c"}},
		{"seen rows move", []string{optimize, remove("a", unchanged), add("d", unchanged)}, []string{"b", "c"}},
		{"unseen rows move", []string{optimize, remove("b", unchanged), add("e", unchanged)}, []string{"b", "c", "e"}},
		{"an unseen file is written again", []string{remove("c"), add("c", others)}, []string{"b", "e"}},
		{"a file is added twice", []string{add("g", others), add("g", others)}, []string{"b", "e", "g"}},
	} {
		w := mustParseWinner(t, int64(2+i), step.winner...)
		if err := c.against(t.Context(), loser, w.parsed); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		for _, path := range []string{"a", "b", "c", "d", "e", "f", "g"} {
			if got := loser.unseen.has(dataFileOf(path)); got != slices.Contains(step.unseen, path) {
				t.Errorf("after %s, %s is unseen: %t", step.name, path, got)
			}
		}
	}
}
