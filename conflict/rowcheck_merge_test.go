package conflict

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
)

// ten returns a file whose row i has id i.
func ten(r *rowTable, name string) *action.Add { return r.file(name, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9) }

// marking returns the actions that replace a file by the same file with more rows deleted.
func marking(before, after *action.Add) []action.Action { return []action.Action{gone(before), after} }

// Invariant 8.
func TestRowLevel(t *testing.T) {
	type side struct {
		operation string
		rows      []int64 // deleted by this side
	}
	for _, tt := range []struct {
		name    string
		base    []int64
		winners []side
		loser   side
		reads   []string
		reason  Reason // of the conflict, which is ConcurrentDeleteRead; empty for none
		says    string
		want    []int64
	}{
		{name: "different rows", winners: []side{{"DELETE", []int64{1}}}, loser: side{"DELETE", []int64{5}},
			reads: []string{"id = 5"}, want: []int64{1, 5}},
		{name: "the same row", winners: []side{{"DELETE", []int64{1, 5}}}, loser: side{"DELETE", []int64{5}},
			reads:  []string{"id = 5"},
			reason: SameRows, says: "1 row: 5"},
		{name: "rows gone before are no overlap", base: []int64{1, 2}, winners: []side{{"DELETE", []int64{1, 2, 3}}},
			loser: side{"DELETE", []int64{1, 2, 5}},
			reads: []string{"id = 5"}, want: []int64{1, 2, 3, 5}},
		{name: "a winner that gave rows back", base: []int64{1, 2}, winners: []side{{"RESTORE", []int64{1}}},
			loser: side{"DELETE", []int64{1, 2, 5}},
			reads: []string{"id = 50"}, reason: FileRemoved, says: "the winner's vector lacks 1 rows"},
		{name: "a loser that gives rows back", base: []int64{1, 2}, winners: []side{{"DELETE", []int64{1, 2, 5}}},
			loser: side{"RESTORE", []int64{1}},
			reads: []string{"id = 50"}, reason: FileRemoved, says: "the loser's vector lacks 1 rows"},
		{name: "several winners", winners: []side{{"DELETE", []int64{1}}, {"UPDATE", []int64{1, 3}}},
			loser: side{"DELETE", []int64{5}},
			reads: []string{"id = 5"}, want: []int64{1, 3, 5}},
		{name: "the second winner marks the same row",
			winners: []side{{"DELETE", []int64{1}}, {"DELETE", []int64{1, 5}}}, loser: side{"DELETE", []int64{5}},
			reads: []string{"id = 5"}, reason: SameRows, says: "version 3"},
		// Each transaction acted on a row that the other deleted, and didn't change that row itself.
		{name: "write skew of several reads", winners: []side{{"DELETE", []int64{6, 9}}},
			loser: side{"DELETE", []int64{0}},
			reads: []string{"id < 1", "true"}, reason: RowsMatch, says: "row 6"},
		{name: "write skew of a MERGE", winners: []side{{"DELETE", []int64{6}}}, loser: side{"MERGE", []int64{0}},
			reads:  []string{"id = 6 OR id = 0"},
			reason: RowsMatch, says: "row 6"},
		{name: "write skew of an unknown operation", winners: []side{{"DELETE", []int64{6}}},
			loser: side{"Manual Update", []int64{0}}, reads: []string{"id IN (0, 6)"},
			reason: RowsMatch, says: "row 6"},
		{name: "write skew through a subquery", winners: []side{{"DELETE", []int64{6, 9}}},
			loser: side{"DELETE", []int64{0}},
			reads: []string{"id < (SELECT avg(id) - 4 FROM t)"}, reason: FileRemoved, says: errOpaque.Error()},
		{name: "a MERGE that read none of the winner's rows", winners: []side{{"DELETE", []int64{6}}},
			loser: side{"MERGE", []int64{0}}, reads: []string{"id < 3"},
			want: []int64{0, 6}},
		{name: "rows gone before may match a read", base: []int64{0}, winners: []side{{"DELETE", []int64{0, 6}}},
			loser: side{"MERGE", []int64{0, 1}},
			reads: []string{"id < 3"}, want: []int64{0, 1, 6}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRowTable(t)
			base := ten(r, "f")
			if tt.base != nil {
				base = r.without(base, tt.base...)
			}
			before := base
			for _, w := range tt.winners {
				after := r.without(before, w.rows...)
				r.commit(infoOf(w.operation), marking(before, after)...)
				before = after
			}
			// The answer of mode Stats about the added file doesn't matter here: that check skips files that both sides
			// marked.
			result := r.check(Options{Mode: Stats, RowLevel: true},
				r.txn(tt.loser.operation, tt.reads, marking(base, r.without(base, tt.loser.rows...))...))
			if tt.reason != "" {
				if f := wantConflict(t, result, ConcurrentDeleteRead, tt.reason,
					"f"); !strings.Contains(f.Error(), tt.says) {
					t.Errorf("%q lacks %q", f.Error(), tt.says)
				}
				return
			}
			wantClear(t, result)
			if got := r.vectorAfter(result, "f"); got != positions(tt.want...) {
				t.Errorf("rows gone: %s, want %v", got, tt.want)
			}
			if got := removedAs(t, result, "f"); got != before.DeletionVector.UniqueID() {
				t.Errorf("it removes f with vector %s", got)
			}
		})
	}
}

func TestRowLevelWithoutPredicates(t *testing.T) {
	for name, change := range map[string]func(*Transaction){
		"none":       func(t *Transaction) { t.Reads = nil },
		"everything": func(t *Transaction) { t.ReadWholeTable = true },
	} {
		r := newRowTable(t)
		f := ten(r, "f")
		r.commit(infoOf("DELETE"), marking(f, r.without(f, 1))...)
		txn := r.txn("DELETE", []string{"id = 5"}, marking(f, r.without(f, 5))...)
		txn.MarksRowsRead = true
		change(txn)
		if result := r.check(Options{Mode: Stats, RowLevel: true}, txn); result.Outcome != Conflicting {
			t.Errorf("%s: %s", name, result.Outcome)
		}
	}
}

func TestMarksOnAnotherVectorAreNotMerged(t *testing.T) {
	r := newRowTable(t)
	f := ten(r, "f")
	r.commit(infoOf("DELETE"), marking(f, r.without(f, 1))...)
	txn := r.txn("DELETE", []string{"id = 50"}, marking(r.without(f, 2), r.without(f, 2, 5))...)
	wantConflict(t, r.check(Options{Mode: Stats, RowLevel: true}, txn), ConcurrentDeleteRead, FileRemoved, "f")
}

func TestMarksOnAFileThatIsAddedTwiceAreNotMerged(t *testing.T) {
	r := newRowTable(t)
	f := ten(r, "f")
	r.commit(infoOf("DELETE"), gone(f), r.without(f, 1), r.without(f, 2))
	txn := r.txn("DELETE", []string{"id = 50"}, marking(f, r.without(f, 5))...)
	wantConflict(t, r.check(Options{Mode: Stats, RowLevel: true}, txn), ConcurrentDeleteRead, FileRemoved, "f")
}

func TestRowLevelRewritesTheFilesEntry(t *testing.T) {
	r := newRowTable(t)
	f := ten(r, "f")
	f.BaseRowID, f.DefaultRowCommitVersion = new(int64(100)), new(int64(1))
	theirs := r.without(f, 1)
	theirs.BaseRowID, theirs.DefaultRowCommitVersion = new(int64(200)), new(int64(2))
	r.commit(infoOf("DELETE"), marking(f, theirs)...)
	mine := r.without(f, 5)
	mine.Stats = f.Stats // tight bounds, for the rows that the loser left
	txn := r.txn("DELETE", []string{"id = 5"}, marking(f, mine)...)
	result := r.check(Options{Mode: Stats, RowLevel: true}, txn)
	wantClear(t, result)
	a, rm := first[*action.Add](result.Actions), first[*action.Remove](result.Actions)
	if !strings.Contains(a.Stats, `"tightBounds":false`) || strings.Contains(a.Stats, "true") ||
		!strings.Contains(a.Stats, `"numRecords":10`) {
		t.Errorf("statistics %s", a.Stats)
	}
	if *a.BaseRowID != 200 || *a.DefaultRowCommitVersion != 2 || *rm.BaseRowID != 200 ||
		*rm.DefaultRowCommitVersion != 2 {
		t.Errorf("row tracking of %s", text(result.Actions))
	}
	if a.DeletionVector.Cardinality != 2 || len(result.Files) != 1 {
		t.Errorf("vector %+v in %d files", a.DeletionVector, len(result.Files))
	}
	if mine.DeletionVector.Cardinality != 1 || *mine.BaseRowID != 100 {
		t.Error("the caller's action changed")
	}
}

func TestRowLevelElsewhere(t *testing.T) {
	r := newRowTable(t)
	f, g := ten(r, "f"), r.file("g", 100, 101)
	r.commit(infoOf("UPDATE"), append(marking(f, r.without(f, 1)), r.file("h", 5))...)
	t.Run("other added files count as ever", func(t *testing.T) {
		wantConflict(t, r.check(Options{Mode: Stats, RowLevel: true},
			r.txn("DELETE", []string{"id = 5"}, marking(f, r.without(f, 5))...)), ConcurrentAppend, RangesOverlap, "h")
	})
	t.Run("a file that was only read", func(t *testing.T) {
		txn := r.txn("DELETE", []string{"id >= 100"}, marking(g, r.without(g, 0))...)
		txn.ReadFiles = append(txn.ReadFiles, ReadFile{Path: "f"})
		wantConflict(t, r.check(Options{Mode: Stats, RowLevel: true}, txn), ConcurrentDeleteRead, FileRemoved, "f")
	})
	t.Run("a loser that removes the file", func(t *testing.T) {
		wantConflict(t, r.check(Options{Mode: Stats, RowLevel: true}, r.txn("DELETE", []string{"id >= 100"}, gone(f))),
			ConcurrentDeleteRead, FileRemoved, "f")
	})
	t.Run("the switch is off", func(t *testing.T) {
		wantConflict(t,
			r.check(Options{Mode: Stats}, r.txn("DELETE", []string{"id >= 100"}, marking(f, r.without(f, 5))...)),
			ConcurrentDeleteRead, FileRemoved, "f")
	})
	r.commit(infoOf("DELETE"), gone(g))
	t.Run("a winner that removes the file", func(t *testing.T) {
		wantConflict(t, r.check(Options{Mode: Stats, RowLevel: true}, r.txn("DELETE",
			[]string{"id = 100"}, marking(g, r.without(g, 0))...)), ConcurrentDeleteRead, FileRemoved, "g")
	})
	t.Run("a vector that is gone", func(t *testing.T) {
		mine := r.without(f, 4)
		name, _, err := deletionvector.Path(mine.DeletionVector)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.store.Delete(context.Background(), name); err != nil {
			t.Fatal(err)
		}
		f := wantConflict(t, r.check(Options{Mode: Stats, RowLevel: true},
			r.txn("DELETE", []string{"id = 40"}, marking(f, mine)...)), ConcurrentDeleteRead, FileRemoved, "f")
		if f.Note == "" {
			t.Error("no word about the vector")
		}
	})
}

func TestSharedFilesAreTheFirstThatBothSidesRemove(t *testing.T) {
	r := newRowTable(t)
	theirs := []action.Action{gone(newFile("read"))}
	var mine []action.Action
	for i := range maxReached + 1 {
		f := ten(r, fmt.Sprint("f", i))
		theirs = append(theirs, gone(f))
		mine = append(mine, marking(f, r.without(f, 5))...)
	}
	r.commit(infoOf("DELETE"), theirs...)
	txn := r.txn("DELETE", []string{"id = 5"}, mine...)
	txn.ReadFiles = append(txn.ReadFiles, ReadFile{Path: "read"})
	e, err := checker(t, deltalog.Open(r.store, deltalog.Options{}), Options{}).Explain(t.Context(), txn, Newest)
	if err != nil {
		t.Fatal(err)
	}
	shared := e.Winners[0].Shared
	if len(shared) != maxReached || shared[0].Path != "f0" || shared[0].Obstacle != errWinnerRemoved {
		t.Errorf("the shared files are %+v", shared)
	}
}
