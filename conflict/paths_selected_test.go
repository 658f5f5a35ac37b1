package conflict

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// scanReasons collects the reasons of [Scanned]. Only one goroutine may scan.
type scanReasons []string

func (r *scanReasons) Observe(_ context.Context, e Event) {
	if scan, ok := e.(Scanned); ok {
		*r = append(*r, scan.Reason)
	}
}

// selectFrom returns a transaction on the newest version that has selected the files of a read.
func selectFrom(r *rowTable, operation, sql string) (*Transaction, []*action.Add) {
	s, err := deltalog.Open(r.store, deltalog.Options{}).Snapshot(r.t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		r.t.Fatal(err)
	}
	defer s.Close()
	txn := &Transaction{CommitInfo: infoOf(operation)}
	if err := txn.ReadFrom(s); err != nil {
		r.t.Fatal(err)
	}
	files, err := txn.SelectFiles(r.t.Context(), s, Read{SQL: sql})
	if err != nil {
		r.t.Fatal(err)
	}
	return txn, files
}

// A commit scans the table only for what its transaction doesn't say, and then reports that.
func TestWhichCommitsScanTheTable(t *testing.T) {
	const hour = "hour=2026-01-31%2012%253A00%253A00/"
	deleteSelected := func(r *rowTable) *Transaction {
		txn, files := selectFrom(r, "DELETE", "id = 1")
		txn.Actions = []action.Action{gone(files[0])}
		return txn
	}
	compact := func(r *rowTable, operation string) *Transaction {
		txn, files := selectFrom(r, operation, "id = 1")
		txn.Actions = still(gone(files[0]), r.file(hour+"merged", 1))
		return txn
	}
	compactOther := func(r *rowTable, other *action.Add) {
		r.commit(infoOf("OPTIMIZE"), still(gone(other), r.file(hour+"theirs", 2))...)
	}
	for name, c := range map[string]struct {
		race func(r *rowTable, other *action.Add) *Transaction
		want []string
		err  error
	}{
		"a selected file": {race: func(r *rowTable, _ *action.Add) *Transaction { return deleteSelected(r) }},
		"a compaction":    {race: func(r *rowTable, _ *action.Add) *Transaction { return compact(r, "OPTIMIZE") }},
		"a winner compacts other files": {race: func(r *rowTable, other *action.Add) *Transaction {
			defer compactOther(r, other)
			return deleteSelected(r)
		}},
		"two compactions": {race: func(r *rowTable, other *action.Add) *Transaction {
			defer compactOther(r, other)
			return compact(r, "OPTIMIZE")
		}},
		"a file that was not selected": {
			want: []string{reasonPaths},
			race: func(r *rowTable, other *action.Add) *Transaction {
				txn := deleteSelected(r)
				txn.Actions = append(txn.Actions, gone(other))
				return txn
			},
		},
		"a file that was selected from an earlier version": {
			want: []string{reasonPaths}, err: ErrTransaction,
			race: func(r *rowTable, _ *action.Add) *Transaction {
				txn := deleteSelected(r)
				r.commit(infoOf("DELETE"), txn.Actions...)
				txn.ReadVersion++
				return txn
			},
		},
		"a compaction by another name": {
			want: []string{reasonPaths, reasonAdds},
			race: func(r *rowTable, _ *action.Add) *Transaction { return compact(r, "TIDY") },
		},
		"reads without their files": {
			want: []string{reasonReadFiles},
			race: func(r *rowTable, other *action.Add) *Transaction {
				defer compactOther(r, other)
				txn := deleteSelected(r)
				txn.ReadFiles = nil
				return txn
			},
		},
		"a batch without the table's": {
			want: []string{reasonState},
			race: func(r *rowTable, _ *action.Add) *Transaction {
				txn := r.txn("WRITE", nil, &action.Txn{AppID: "app", Version: 1})
				txn.head = nil
				return txn
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRowTable(t)
			other := r.file(hour+"other", 2)
			r.begin(r.file(hour+"own", 1), other)
			var got scanReasons
			o := CommitOptions{Clock: &noWait{}, Mode: Stats, Rearranged: true, Observer: &got}
			_, err := newCommitter(t, r.store, o).Commit(t.Context(), c.race(r, other))
			if !errors.Is(err, c.err) || !slices.Equal(got, c.want) {
				t.Errorf("scanned for %q, want %q; error: %v", got, c.want, err)
			}
		})
	}
}

// A selection confirms one spelling of a path, and no other.
func TestSelectedFilesAreStillRespelled(t *testing.T) {
	r := newRowTable(t)
	r.begin(ten(r, plain))
	txn, files := selectFrom(r, "DELETE", "id = 1")
	txn.Actions = []action.Action{gone(as(escaped, files[0]))}
	got, err := newCommitter(t, r.store, CommitOptions{Clock: &noWait{}}).Commit(t.Context(), txn)
	if err != nil || got.Written.Removes[0].Path != plain {
		t.Errorf("committed %+v, error: %v", got.Written, err)
	}
}

func TestAMarkedFileIsRespelledAlthoughItsRemoveWasSelected(t *testing.T) {
	r := newRowTable(t)
	f := ten(r, plain)
	r.begin(f)
	txn, _ := selectFrom(r, "DELETE", "id = 1")
	txn.Actions = marking(f, as(escaped, r.without(f, 1)))
	if got := first[*action.Add](r.check(Options{}, txn).Actions).Path; got != plain {
		t.Errorf("it adds %s", got)
	}
}

func TestASelectionConfirmsNothingForALaterVersion(t *testing.T) {
	r := newRowTable(t)
	f := ten(r, plain)
	r.begin(f)
	txn, _ := selectFrom(r, "DELETE", "id = 1")
	txn.Actions = []action.Action{gone(f)}
	r.commit(infoOf("RESTORE"), gone(f), as(escaped, f))
	txn.ReadVersion++
	if got := first[*action.Remove](r.check(Options{}, txn).Actions).Path; got != escaped {
		t.Errorf("it removes %s", got)
	}
}

// A compaction that misspells a source doubles its rows. Only a selection proves that the loser read none of them.
func TestOnlyASelectionExcusesAMisspelledCompaction(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*Transaction)
		want   Outcome
	}{
		{"a selection", func(*Transaction) {}, Clear},
		{"a selection of another package", func(txn *Transaction) {
			txn.selected = nil
			txn.ConfirmPaths()
		}, Clear},
		{"no selection", func(txn *Transaction) { txn.selected = nil }, Conflicting},
		{"a selection of an earlier version", func(txn *Transaction) { txn.ReadVersion++ }, Conflicting},
		{"the whole table was read, too", func(txn *Transaction) { txn.ReadWholeTable = true }, Conflicting},
		{"no predicates", func(txn *Transaction) { txn.Reads = nil }, Conflicting},
	} {
		r := newRowTable(t)
		other := r.file(plain, 2)
		r.begin(r.file("own", 1), other)
		txn, _ := selectFrom(r, "WRITE", "id = 1")
		txn.Actions = []action.Action{newFile("new")}
		tt.change(txn)
		r.commit(infoOf("WRITE"))
		r.commit(infoOf("OPTIMIZE"), still(gone(as(escaped, other)), newFile("compacted"))...)
		if got := r.check(Options{Mode: Stats, Rearranged: true}, txn).Outcome; got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestAnEngineMarksASelectedFileWhosePathIsNoURI(t *testing.T) {
	r := newRowTable(t)
	f := ten(r, "a b")
	r.begin(f)
	txn, _ := selectFrom(r, "DELETE", "id = 1")
	txn.Actions = marking(f, r.without(f, 1))
	mustBeClear(t)(Check(t.Context(), txn))

	txn.Actions = append(txn.Actions, r.file(escaped, 11))
	mustBeClear(t)(Check(t.Context(), txn))

	txn.selected = nil
	txn.ConfirmPaths() // as a selection of another package does
	mustBeClear(t)(Check(t.Context(), txn))
}

func TestNilFileActionsAreInvalid(t *testing.T) {
	for _, a := range []action.Action{(*action.Add)(nil), (*action.Remove)(nil)} {
		txn := readsOnly(t, "")
		txn.Actions = []action.Action{a}
		if _, err := Check(t.Context(), txn); !errors.Is(err, ErrTransaction) {
			t.Errorf("%T: %v", a, err)
		}
	}
}
