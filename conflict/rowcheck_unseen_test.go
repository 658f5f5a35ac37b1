package conflict

import (
	"slices"
	"strings"
	"testing"
)

// An unseenStep is a winner, and the files that are unseen after it. Each letter is a file.
type unseenStep struct {
	name   string
	winner []string
	unseen string
}

func TestUnseenRowsFollowTheirFiles(t *testing.T) {
	others := ids(100, 200) // that the transaction doesn't read
	blind := infoLine("isBlindAppend=true")
	moving := func(from, to string) []string {
		return []string{infoLine("OPTIMIZE"), remove(from, noDataChange), add(to, noDataChange)}
	}
	for _, steps := range [][]unseenStep{
		{
			{"adds that count", []string{add("a", others)}, ""},
			{"a blind append", []string{blind, add("b", ids(1, 2)), add("c", others)}, "bc"},
			{"seen rows move", moving("a", "d"), "bc"},
			{"unseen rows move", moving("b", "e"), "bce"},
			{"an unseen file is written again", []string{remove("c"), add("c", others)}, "be"},
			{"a file is added twice", []string{add("g", others), add("g", others)}, "beg"},
		},
		{
			{"a blind append", []string{blind, add("a", others), add("b", others)}, "ab"},
			{"two unseen files merge", append(moving("a", "c"), remove("b", noDataChange)), "abc"},
		},
		{
			{"a backfill", []string{infoLine(backfillOperation), add("a", noDataChange)}, ""},
			{"an unbackfill", []string{infoLine(unbackfillOperation), add("a", noDataChange)}, ""},
			{"a file is removed twice", []string{remove("a"), remove("a"), add("a", others)}, "a"},
			{"a seen file stays in a compaction", slices.Concat(moving("a", "b"), moving("c", "c")[1:]), "ab"},
		},
	} {
		followUnseen(t, steps, 0)
		followUnseen(t, steps, 1000) // so many lookups flatten the list
	}
}

func followUnseen(t *testing.T, steps []unseenStep, lookups int) {
	txn := race{loser: []string{remove("f")}}.transaction(t)
	txn.Reads, txn.ReadFiles = []Read{{SQL: "id < 5"}}, []ReadFile{{Path: "f"}}
	txn.ByRows = true
	txn.Isolation = &Isolation{Level: WriteSerializable}
	c := Engine{}.checker()
	loser, err := c.newCandidate(txn)
	if err != nil {
		t.Fatal(err)
	}
	for i, step := range steps {
		w := mustParseWinner(t, int64(2+i), step.winner...)
		if err := c.against(t.Context(), loser, w.parsed); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if loser.unseen != nil {
			loser.unseen = (&unseenFiles{before: loser.unseen}).account(lookups)
		}
		for path := range strings.SplitSeq("abcdefg", "") {
			if got := loser.unseen.has(dataFileOf(path)); got != strings.Contains(step.unseen, path) {
				t.Errorf("after %s and %d lookups, %s is unseen: %t", step.name, lookups, path, got)
			}
		}
	}
}

func TestAFileIsSeenOnceAllItsRowsHaveBeenCompared(t *testing.T) {
	r := newRowTable(t)
	f := ten(r, "f")
	txn := r.txn("WRITE", []string{"id = 50"}, newFile("new"))
	txn.ReadFiles = []ReadFile{{Path: f.Path}}
	c, err := NewChecker(logOf(t, 2), Options{Mode: Exact, RemovedRows: true, DataFiles: r.store})
	if err != nil {
		t.Fatal(err)
	}
	loser, err := c.newCandidate(txn)
	if err != nil {
		t.Fatal(err)
	}
	file := dataFileOf(f.Path)
	loser.unseen = &unseenFiles{except: map[dataFile]bool{file: true}}
	restoring := mustParseWinner(t, 2, text(marking(r.without(f, 1), f)))
	if err := c.against(t.Context(), loser, restoring.parsed); err != nil {
		t.Fatal(err)
	}
	if loser.unseen.has(file) {
		t.Error("the file is still unseen")
	}
}
