package conflict

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/strays"
)

// Three spellings of one data file. Readers of the log treat them as three files.
const plain, escaped, lower = "p=ä/f", "p=%C3%A4/f", "p=%c3%a4/f"

// as returns a copy of an add under another path.
func as(path string, a *action.Add) *action.Add {
	b := *a
	b.Path = path
	return &b
}

// begin writes versions 0 and 1, which the transactions of a rowTable have read.
func (r *rowTable) begin(adds ...action.Action) {
	r.t.Helper()
	r.next = 0
	r.commit(infoOf("CREATE TABLE"), parse(r.t, vectorProtocol, table(propDeletionVectors+"=true"))...)
	r.commit(infoOf("WRITE"), adds...)
}

// Each place that names the file takes each spelling. The log lacks the read version, so no path is corrected.
func TestConflictsAreLiftedOnlyIfAllSpellAPathAlike(t *testing.T) {
	r := newRowTable(t)
	f, h := ten(r, plain), ten(r, "h")
	theirs, mine := r.without(f, 1), r.without(f, 5)
	reading := func(path string, actions ...action.Action) *Transaction {
		txn := r.txn("DELETE", []string{"id = 5"}, actions...)
		txn.ReadFiles = []ReadFile{{Path: path}}
		txn.Isolation = &Isolation{Level: SnapshotIsolation} // so that added files cause no conflict
		return txn
	}
	type spell func(*action.Add) *action.Add
	winners := map[string]func(spell) []action.Action{
		"marks": func(s spell) []action.Action { return marking(s(f), s(theirs)) },
		"compacts": func(s spell) []action.Action {
			return append(still(gone(s(f)), h), compactionOf(h, f))
		},
	}
	losers := map[string]func(spell) *Transaction{
		"reads":           func(s spell) *Transaction { return reading(s(f).Path, newFile("new")) },
		"marks":           func(s spell) *Transaction { return reading("other", marking(s(f), s(mine))...) },
		"reads and marks": func(s spell) *Transaction { return reading(s(f).Path, marking(s(f), s(mine))...) },
	}
	o := allRowOptions
	o.DataFiles = r.store
	const mostPlaces = 5
	for winnerDoes, winner := range winners {
		for loserDoes, loser := range losers {
			for choices := range 1 << mostPlaces {
				var used []string
				next := func(a *action.Add) *action.Add {
					path := []string{plain, escaped}[choices>>len(used)&1]
					used = append(used, path)
					return as(path, a)
				}
				c := checker(t, logOf(t, 2, []string{text(winner(next))}), o)
				result, err := c.Check(t.Context(), loser(next), Newest)
				alike := !slices.Contains(used, plain) || !slices.Contains(used, escaped)
				if err != nil || (result.Outcome == Clear) != alike {
					t.Fatalf("the winner %s, the loser %s, as %q: %s",
						winnerDoes, loserDoes, used, outcomeOf(result, err))
				}
			}
		}
	}
}

// Under another spelling, the table would have the file twice.
func TestAFileIsAddedAgainAsTheLogSpellsIt(t *testing.T) {
	log := logOf(t, 0, []string{basicProtocol, table()}, []string{add(plain)})
	for _, operation := range []string{"COMPUTE STATS", "OPTIMIZE", backfillOperation, unbackfillOperation} {
		txn := race{loser: []string{infoLine(operation), add(escaped, noDataChange)}}.transaction(t)
		result, err := checker(t, log, Options{}).Check(t.Context(), txn, Newest)
		if err != nil || first[*action.Add](result.Actions).Path != plain {
			t.Errorf("%s: %s, %v", operation, result.Commit(), err)
		}
	}
}

// A backfill must give row ids to the files that a winner left in the table. It adopts ids only from adds that replay
// treats as of the same file.
func TestRowIDsGoByTheLogsSpelling(t *testing.T) {
	theirs := &action.Add{Path: escaped, BaseRowID: new(int64(7))}
	c := &candidate{actions: []action.Action{&action.Add{Path: plain}, &action.Add{Path: escaped}}, read: readState{
		adds:  fileMap[action.Add]{onlyFile: dataFileOf(plain), only: &action.Add{Path: plain}},
		files: map[dataFile]*ReadFile{dataFileOf(plain): {Path: plain}},
	}}
	for _, a := range c.actions {
		got := withIDsOf(map[logFile]*action.Add{logFileOf(escaped): theirs}, a).(*action.Add)
		if (got.BaseRowID != nil) != (got.Path == escaped) {
			t.Errorf("%s has row id %v", got.Path, got.BaseRowID)
		}
	}
	c.actions = c.actions[:1]
	c.leaveToWinner(&winner{Commit: &deltalog.Commit{Removes: []*action.Remove{{Path: escaped}}}}, nil)
	if len(c.actions) != 1 || c.read.adds.len() != 1 || len(c.read.files) != 1 {
		t.Errorf("the file that another spelling left in the table is left out: %v", c.read)
	}
	c.leaveToWinner(&winner{Commit: &deltalog.Commit{Removes: []*action.Remove{{Path: "./" + plain}}}}, nil)
	if len(c.actions) != 0 || c.read.adds.len() != 0 || len(c.read.files) != 0 {
		t.Errorf("the file that the winner removed is still there: %v", c.read)
	}
}

// A commit that spelled a remove differently from the log would leave the old rows beside the new ones.
func TestCommitsSpellPathsAsTheLogDoes(t *testing.T) {
	for _, tt := range []struct {
		name    string
		live    []string
		removes string
		want    []string // live files afterwards, beside the new one; nil for an error
	}{
		{"as it is", []string{plain}, plain, []string{}},
		{"escaped", []string{plain}, escaped, []string{}},
		{"not escaped", []string{escaped}, plain, []string{}},
		{"a local file", []string{"file:/t/f"}, "file:///t/f", []string{}},
		{"one of two files", []string{plain, escaped}, escaped, []string{plain}},
		{"which of two files is not clear", []string{plain, escaped}, lower, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRowTable(t)
			var adds []action.Action
			for _, path := range tt.live {
				adds = append(adds, newFile(path))
			}
			r.begin(adds...)
			log := deltalog.Open(r.store, deltalog.Options{})
			txn := r.txn("DELETE", []string{"id = 5"}, gone(newFile(tt.removes)), newFile("new"))
			checked, checkErr := checker(t, log, Options{}).Check(t.Context(), txn, Newest)
			c, err := NewCommitter(t.Context(), log, CommitOptions{Clock: &noWait{}})
			if err != nil {
				t.Fatal(err)
			}
			_, err = c.Commit(t.Context(), txn)
			if tt.want == nil {
				if !errors.Is(err, ErrTransaction) || !errors.Is(checkErr, ErrTransaction) ||
					!strings.Contains(err.Error(), tt.live[0]) {
					t.Errorf("errors %v and %v", err, checkErr)
				}
				return
			}
			if err != nil || checkErr != nil {
				t.Fatal(err, checkErr)
			}
			if got := first[*action.Remove](checked.Actions).Path; got != tt.removes && !slices.Contains(tt.live, got) {
				t.Errorf("the check says to remove %s", got)
			}
			s, err := log.Snapshot(context.Background(), deltalog.SnapshotOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			got := []string{}
			for a, err := range s.Adds(t.Context()) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, a.Path)
			}
			if want := append(tt.want, "new"); !slices.Equal(got, want) {
				t.Errorf("the table has %q, want %q", got, want)
			}
		})
	}
}

// The log has %253A where the folder's name has %3A. A remove by the folder's name would remove nothing.
func TestRemovesByTheFoldersNameAreRefused(t *testing.T) {
	r := newRowTable(t)
	r.begin(newFile("hour=T08%253A00/f"))
	c, err := NewCommitter(t.Context(), deltalog.Open(r.store, deltalog.Options{}), CommitOptions{Clock: &noWait{}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Commit(t.Context(),
		r.txn("DELETE", []string{"id = 5"}, gone(newFile("hour=T08%3A00/f")), newFile("new")))
	if !errors.Is(err, ErrTransaction) || !strings.Contains(err.Error(), "hour=T08%3A00/f") {
		t.Errorf("error %v", err)
	}
}

func TestSpellings(t *testing.T) {
	for path, one := range map[string]bool{
		"part-00000-c000.snappy.parquet": true, "p=1/year=2026/f_1": true, "s3://bucket/t/f": true,
		"abfss://c/t/f": true, "azAZ09": true,
		plain: false, escaped: false, "a b": false, "t=12:00/f": false, "a+b": false,
		"100%": false, "a~b": false,
		"/t/f": false, "file:///t/f": false,
	} {
		if strays.HasOneSpelling(path) != one {
			t.Errorf("%s: one spelling is %t", path, !one)
		}
	}
	for _, other := range []string{"s3://b/t/ä", "s3n://b/t/ä", "S3a://B/t//%C3%A4"} {
		if dataFileOf(other) != dataFileOf("s3a://b/t/%c3%a4") {
			t.Errorf("%s is another data file", other)
		}
	}
	if dataFileOf(plain) != dataFileOf(escaped) || logFileOf(plain) == logFileOf(escaped) ||
		sameLogFile(escaped, lower) || !sameLogFile(plain, "./"+plain) {
		t.Error("spellings of one data file are mixed up with files of the log")
	}
}

func TestACheckerRespellsAsFarAsTheLogAllows(t *testing.T) {
	const vector = `"deletionVector":{"storageType":"p","pathOrInlineDv":"file:/v","sizeInBytes":1,"cardinality":1}`
	for _, tt := range []struct {
		name    string
		commits map[int64]string
		want    string
	}{
		{"the table lacks the file", map[int64]string{1: add("f"), 2: add("g")}, escaped},
		{"the log has a gap", map[int64]string{2: add(plain)}, escaped},
		{"the file is live with two vectors", map[int64]string{1: add(plain), 2: add(plain, vector)}, plain},
	} {
		r := newRowTable(t)
		tt.commits[0] = vectorProtocol + "\n" + table()
		for version, lines := range tt.commits {
			if err := r.store.PutIfAbsent(t.Context(), deltalog.CommitName(version), []byte(lines+"\n")); err != nil {
				t.Fatal(err)
			}
		}
		txn := race{loser: []string{remove(escaped)}}.transaction(t)
		txn.ReadVersion = 2
		if got := first[*action.Remove](r.check(Options{}, txn).Actions).Path; got != tt.want {
			t.Errorf("%s: it removes %s, want %s", tt.name, got, tt.want)
		}
	}
}

// The log lacks the read version, so only the first compaction shows that the second one doubles the rows.
func TestAnInferredFileKeepsItsSpelling(t *testing.T) {
	compact := func(source, target string) []string {
		return []string{infoLine("OPTIMIZE"), remove(source, noDataChange), add(target, noDataChange)}
	}
	for source, want := range map[string]Outcome{plain: Clear, escaped: Conflicting} {
		c := checker(t, logOf(t, 2, compact("f", plain), compact(source, "h")), Options{Mode: Stats, Rearranged: true})
		result, err := c.Check(t.Context(), readsOnly(t, "", Read{SQL: "id = 5"}), Newest)
		if result.Outcome != want {
			t.Errorf("%s: %s, want %s", source, outcomeOf(result, err), want)
		}
	}
}

func TestACompactionOfKnownAndUnknownFilesTakesEffect(t *testing.T) {
	r := newRowTable(t)
	known, unknown := r.file(plain, 1), r.file("p=ä/g", 2)
	r.begin(known, unknown)
	r.commit(infoOf("OPTIMIZE"), still(gone(known), gone(unknown), r.file("h", 1, 2))...)
	txn := r.txn("WRITE", []string{"id = 1"}, newFile("new"))
	txn.ReadFiles = []ReadFile{{Path: plain}}
	if result := r.check(Options{Mode: Stats, Rearranged: true}, txn); result.Outcome != Clear {
		t.Error(result.Conflict)
	}
}
