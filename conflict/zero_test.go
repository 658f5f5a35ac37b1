package conflict

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// zeroRaces are winners that a DELETE of the ids below 100 must lose to. Version 1 has the files "low" and "lower" with
// such ids, and "high" without.
var zeroRaces = map[string][]string{
	"adds a row":    {add("new", ids(50, 59))},
	"deletes a row": {remove("lower")},
}

func zeroLog(t *testing.T, winner []string) *deltalog.Log {
	files := []string{add("low", ids(10, 19)), add("lower", ids(0, 9)), add("high", ids(500, 599))}
	return logOf(t, 0, []string{basicProtocol, table()}, files, winner)
}

// fullDelete returns that DELETE, with everything filled in.
func fullDelete(t *testing.T) *Transaction {
	txn := race{loser: []string{remove("low"), add("rest", ids(100, 109))}}.transaction(t)
	txn.Reads = []Read{{SQL: "id < 100"}}
	txn.ReadFiles = []ReadFile{{Path: "low"}, {Path: "lower"}}
	txn.ReadTimestamp = new(winnerTime.UnixMilli())
	txn.CommitInfo = infoOf("DELETE")
	txn.Isolation = &Isolation{Level: Serializable}
	return txn
}

// eachZero calls f once for each exported field within v, with that field at its zero value.
func eachZero(v reflect.Value, name string, f func(name string)) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			eachZero(v.Elem(), name, f)
		}
	case reflect.Slice:
		for i := range v.Len() {
			eachZero(v.Index(i), name+"[]", f)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !value.CanSet() {
				continue
			}
			kept := reflect.New(field.Type).Elem()
			kept.Set(value)
			value.SetZero()
			f(name + "." + field.Name)
			value.Set(kept)
			eachZero(value, name+"."+field.Name, f)
		}
	}
}

// Invariant 1. The fields are found by reflection, so a new one is tested, too.
func TestNoZeroValueClearsAConflict(t *testing.T) {
	for name, winner := range zeroRaces {
		for _, mode := range []Mode{Off, Stats, Exact} {
			t.Run(name+"/"+mode.String(), func(t *testing.T) {
				log, txn, o := zeroLog(t, winner), fullDelete(t), Options{Mode: mode, Table: "t"}
				tried := 0
				try := func(field string) {
					tried++
					r, _ := checker(t, log, o).Check(t.Context(), txn, Newest)
					if r.Outcome == Clear {
						t.Errorf("clear without %s", field)
					}
				}
				eachZero(reflect.ValueOf(txn), "Transaction", try)
				eachZero(reflect.ValueOf(&o), "Options", try)
				if tried < 60 {
					t.Errorf("only %d fields were tried", tried)
				}
			})
		}
	}
}

func TestReadsAloneAreChecked(t *testing.T) {
	ask := func(log *deltalog.Log, mode Mode, where string) Outcome {
		txn := race{}.transaction(t)
		txn.Reads, txn.ReadFiles = []Read{{SQL: where}}, nil
		r, err := checker(t, log, Options{Mode: mode}).Check(t.Context(), txn, Newest)
		if err != nil {
			t.Fatal(err)
		}
		return r.Outcome
	}
	for name, winner := range zeroRaces {
		for _, mode := range []Mode{Off, Stats} {
			if got := ask(zeroLog(t, winner), mode, "id < 100"); got != Conflicting {
				t.Errorf("a winner that %s, mode %s: %s", name, mode, got)
			}
			if got := ask(logOf(t, 2, winner), mode, "id < 100"); got != Conflicting {
				t.Errorf("a winner that %s, mode %s, without the read version: %s", name, mode, got)
			}
		}
		if got := ask(zeroLog(t, winner), Stats, "id >= 500"); got != Clear {
			t.Errorf("a winner that %s elsewhere: %s", name, got)
		}
	}
	if got := ask(logOf(t, 2, []string{remove("lower", ids(0, 9))}), Stats, "id >= 500"); got != Clear {
		t.Errorf("a remove whose own statistics exclude it: %s", got)
	}
}

func TestIsolationWithoutChange(t *testing.T) {
	const unchanged = `"dataChange":false`
	tests := []struct {
		name       string
		loser      []string
		off, stats Level
	}{
		{"only reads", nil, Serializable, Serializable},
		{"a DELETE that found nothing", []string{`{"commitInfo":{"operation":"DELETE"}}`},
			SnapshotIsolation, Serializable},
		{"its level is stated", []string{`{"commitInfo":{"isolationLevel":"SnapshotIsolation"}}`},
			SnapshotIsolation, SnapshotIsolation},
		{"only an add", []string{add("a", unchanged)}, Serializable, Serializable},
		{"only a remove", []string{remove("a", unchanged)}, Serializable, Serializable},
		{"fewer rows", []string{remove("a", stats(3), unchanged), add("b", stats(2), unchanged)},
			Serializable, Serializable},
		{"as many rows", []string{remove("a", stats(3), unchanged), add("b", stats(3), unchanged)},
			SnapshotIsolation, SnapshotIsolation},
		{"a name of the caller's own", []string{`{"commitInfo":{"operation":"UPSERT"}}`, add("a", unchanged)},
			SnapshotIsolation, Serializable},
		{"a WRITE that forgot the flag", []string{infoLine("WRITE"), add("a", unchanged)}, Serializable, Serializable},
		{"new statistics", []string{`{"commitInfo":{"operation":"COMPUTE STATS"}}`, add("a", unchanged)},
			SnapshotIsolation, SnapshotIsolation},
	}
	for _, tt := range tests {
		txn := race{loser: tt.loser, reads: where("id < 100")}.transaction(t)
		if off, stats := isolationOf(txn, Off).Level, isolationOf(txn, Stats).Level; off != tt.off || stats != tt.stats {
			t.Errorf("%s: %s and %s, want %s and %s", tt.name, off, stats, tt.off, tt.stats)
		}
		txn.ByRows = true
		if got := isolationOf(txn, Off).Level; got != tt.stats {
			t.Errorf("%s: %s by rows, want %s", tt.name, got, tt.stats)
		}
	}
}

func TestCheckSeesAllWinners(t *testing.T) {
	elsewhere := []string{add("new", ids(700, 799))}
	tests := []struct {
		name string
		log  *deltalog.Log
		last int64
		ok   bool
	}{
		{"all are there", zeroLog(t, elsewhere), 2, true},
		{"none is asked for", zeroLog(t, elsewhere), 1, true},
		{"there is none", logOf(t, 1, elsewhere), Newest, true},
		{"last is beyond the log", zeroLog(t, elsewhere), 3, false},
		{"last is before the read version", zeroLog(t, elsewhere), 0, false},
		{"an empty store", deltalog.Open(&storetest.Mem{}, deltalog.Options{}), Newest, false},
		{"a shorter log", logOf(t, 0, elsewhere), Newest, false},
	}
	for _, tt := range tests {
		c := checker(t, tt.log, Options{Mode: Stats})
		r, err := c.Check(t.Context(), fullDelete(t), tt.last)
		if (err == nil) != tt.ok || (r.Outcome == Clear) != tt.ok {
			t.Errorf("%s: %s, %v", tt.name, r.Outcome, err)
		}
		// A transaction with an earlier read version doesn't vouch for another.
		earlier, later := fullDelete(t), fullDelete(t)
		earlier.ReadVersion, later.ReadVersion = 0, 7
		many := c.checkMany(t.Context(), []*Transaction{earlier, later, nil}, Newest)
		if many[1].Err == nil || many[2].Err == nil {
			t.Errorf("%s: %+v", tt.name, many[1:])
		}
	}
}

// Invariant 9.
func TestDataChangeFalseMustBeTrue(t *testing.T) {
	const unchanged = `"dataChange":false`
	as := func(operation string) string { return text([]action.Action{infoOf(operation)}) }
	marked := add("marked", stats(3), inlineVector, unchanged) // has 2 rows left
	tests := []struct {
		name  string
		lines []string
		says  string // empty if the commit is honest
	}{
		{"a new file", []string{add("new", stats(3), unchanged)}, "gain 3"},
		{"a new file without statistics", []string{add("new", unchanged)}, "removes no rows"},
		{"a new file in an OPTIMIZE", []string{as("OPTIMIZE"), add("new", stats(3), unchanged)}, "gain 3"},
		{"a removed file", []string{remove("a", unchanged)}, "lose 3"},
		{"a removed file without statistics", []string{remove("bare", unchanged)}, "adds no rows"},
		{"a rewrite with fewer rows", []string{remove("a", unchanged), add("new", stats(2), unchanged)}, "lose 3"},
		{"marked rows", []string{remove("a", unchanged), add("a", stats(3), inlineVector, unchanged)}, "lose 1"},
		{"an UPDATE", []string{as("UPDATE"), remove("a", unchanged), add("new", stats(3), unchanged)}, "UPDATE"},

		{"a compaction", []string{remove("a", unchanged), remove("b", unchanged), add("new", stats(6), unchanged)}, ""},
		{"a compaction without statistics", []string{remove("bare", unchanged), add("new", stats(6), unchanged)}, ""},
		{"a purge", []string{remove("marked", inlineVector, unchanged), add("new", stats(2), unchanged)}, ""},
		{"an empty file is removed", []string{remove("empty", unchanged)}, ""},
		{"new statistics", []string{add("bare", stats(9), unchanged), marked}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			store := tableOf(t, vectorProtocol, table(propDeletionVectors+"=true"), add("a", stats(3)),
				add("b", stats(3)), add("bare"), add("empty", stats(0)), add("marked", stats(3), inlineVector))
			_, err := newCommitter(t, store, CommitOptions{}).Commit(t.Context(), readTxn(t, store, tt.lines...))
			refused := errors.Is(err, ErrTransaction) && strings.Contains(err.Error(), tt.says)
			if tt.says == "" && err != nil || tt.says != "" && !refused {
				t.Errorf("got %v, want %q", err, tt.says)
			}
		})
	}
}

// A committer sees in the log that the file isn't new, whatever the operation is called.
func TestNewStatisticsPassAnAppend(t *testing.T) {
	store := tableOf(t, basicProtocol, table(), add("a"))
	analysis := readTxn(t, store, `{"commitInfo":{"operation":"ANALYZE"}}`, add("a", stats(3), `"dataChange":false`))
	analysis.Reads = []Read{{SQL: "true"}}
	for _, txn := range []*Transaction{readTxn(t, store, add("new", stats(1))), analysis} {
		if _, err := newCommitter(t, store, CommitOptions{}).Commit(t.Context(), txn); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRemoveNeedsTheVectorThatWasRead(t *testing.T) {
	txn := fullDelete(t)
	txn.ReadFiles[0].DeletionVector = "u123"
	if err := txn.validate(); !errors.Is(err, ErrTransaction) {
		t.Errorf("got %v", err)
	}
	txn = fullDelete(t)
	txn.Actions = append(txn.Actions, (*action.Add)(nil))
	if err := txn.validate(); !errors.Is(err, ErrTransaction) {
		t.Errorf("a nil add: got %v", err)
	}
}

func TestRowIDsWithoutAMark(t *testing.T) {
	store := tableOf(t, listing("", "rowTracking domainMetadata"), table())
	var ids []int64
	for _, path := range []string{"a", "b"} {
		read := readTxn(t, store, add(path, stats(10)))
		byHand := &Transaction{
			ReadVersion: read.ReadVersion, Protocol: read.Protocol, Metadata: read.Metadata, Actions: read.Actions,
		}
		committed, err := newCommitter(t, store, CommitOptions{}).Commit(context.Background(), byHand)
		if err != nil {
			t.Fatal(err)
		}
		written, err := committed.Written.Add(0)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, *written.BaseRowID)
	}
	if !slices.Equal(ids, []int64{0, 10}) {
		t.Errorf("the files begin with the row ids %v", ids)
	}
}
