package conflict

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

// A wideRace has a loser that changes many files, and winners that delete row 1 of each.
type wideRace struct {
	compacts    bool // otherwise the loser deletes row 0 of each file
	oneWinner   bool // otherwise there is one for each file
	withAppends bool // a blind append precedes each winner
}

// markedFileRows gives each source its own container in the vector of the compacted file.
const markedFileRows = 1 << 16

func fileOfRows(path string, rows int) *action.Add {
	a := newFile(path)
	a.Stats = fmt.Sprintf(`{"numRecords":%d,"minValues":{"id":1},"maxValues":{"id":9},"nullCount":{"id":0}}`, rows)
	return a
}

func (m wideRace) build(t *testing.T, r *rowTable, files int) (txn *Transaction, winners []*Winner) {
	_, txn = r.snapshotOf()
	txn.ByRows = true
	txn.Isolation = &Isolation{Level: WriteSerializable}
	commit := func(lines ...string) { winners = append(winners, mustParseWinner(t, int64(1+len(winners)), lines...)) }
	record := CompactedFile{Path: "all"}
	var theirs []action.Action
	for i := range files {
		f := fileOfRows(fmt.Sprint(i), markedFileRows)
		record.Sources = append(record.Sources, CompactionSource{Path: f.Path, NumRecords: markedFileRows})
		txn.Actions = append(txn.Actions, f.Removal(nil, !m.compacts))
		if !m.compacts {
			txn.Actions = append(txn.Actions, r.without(f, 0))
		}
		if m.withAppends {
			commit(`{"commitInfo":{"isBlindAppend":true}}`, add(fmt.Sprint("new-", i)))
		}
		theirs = append(theirs, f.Removal(nil, true), r.without(f, 1))
		if !m.oneWinner || i == files-1 {
			commit(text(theirs))
			theirs = nil
		}
	}
	if !m.compacts {
		txn.Reads, txn.ReadFiles = []Read{{SQL: "id = 1"}}, []ReadFile{}
		txn.MarksRowsRead = true
		return txn, winners
	}
	all := fileOfRows(record.Path, files*markedFileRows)
	all.DataChange = false
	txn.Actions = append(txn.Actions, all)
	txn.Isolation = nil
	txn.Describe("OPTIMIZE", "test/1")
	RecordCompaction(txn.CommitInfo, []CompactedFile{record})
	return txn, winners
}

// allocatedBytes checks the race, and returns the bytes that the check allocates.
func (m wideRace) allocatedBytes(t *testing.T, files int) uint64 {
	r := newRowTable(t)
	txn, winners := m.build(t, r, files)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	result, err := r.opening().Check(t.Context(), txn, winners...)
	runtime.ReadMemStats(&after)
	if got := outcomeOf(result, err); got != "clear" {
		t.Fatalf("%+v: %s", m, got)
	}
	want := int64(2)
	if m.compacts {
		want = int64(files)
	}
	for _, a := range result.Actions {
		if a, ok := a.(*action.Add); ok && a.DeletionVector.Cardinality != want {
			t.Fatalf("%+v: %s lacks %d rows, want %d", m, a.Path, a.DeletionVector.Cardinality, want)
		}
	}
	return after.TotalAlloc - before.TotalAlloc
}

func TestWinnersCostWhatTheyMark(t *testing.T) {
	for _, m := range []wideRace{{compacts: true, oneWinner: true}, {compacts: true}, {}, {withAppends: true}} {
		if few, many := m.allocatedBytes(t, 100), m.allocatedBytes(t, 1000); many > 20*few {
			t.Errorf("%+v: %d bytes for 100 files, and %d for 1,000", m, few, many)
		}
	}
}

func TestActionsAreFoundAfterOthersWereDropped(t *testing.T) {
	given := []action.Action{newFile("a"), newFile("b"), newFile("c"), newFile("d")}
	x := (&candidate{actions: given}).editable()
	drop := func(action.Action) action.Action { return nil }
	x.rewrite([]dataFile{"c"}, drop)
	x.add(newFile("e"))
	x.add(newFile("f"))
	x.rewrite([]dataFile{"a", "c", "e"}, drop)
	x.rewrite([]dataFile{"d"}, drop)
	if got := text(x.actions); got != text([]action.Action{newFile("b"), newFile("f")}) || slices.Contains(given, nil) {
		t.Errorf("left are %s, and the caller has %v", got, given)
	}
}

func TestLongListOfUnseenFilesIsFlattened(t *testing.T) {
	const n = 500
	file := func(i int) dataFile { return dataFile(fmt.Sprint(i)) }
	var u *unseenFiles
	for i := range n { // each winner adds two unseen files, and the next one writes the second again
		head := &unseenFiles{before: u, unseen: true, added: map[dataFile]int{file(2 * i): 0, file(2*i + 1): 1}}
		put(&head.except, file(2*i-1), false)
		u = head.account(1)
	}
	for i := range 2*n - 1 {
		if u.has(file(i)) != (i%2 == 0) || u.length > n/10 {
			t.Fatalf("file %d is unseen: %t, in a list of %d", i, u.has(file(i)), u.length)
		}
	}
}
