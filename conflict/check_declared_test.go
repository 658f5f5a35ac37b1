package conflict

import (
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// answersOf returns what each kind of call says to a transaction that read the commit before a winner's. The table is
// partitioned, and has the file f in partition 1, and batch 3 of the application a.
func answersOf(t *testing.T, txn *Transaction, winner ...string) map[string]string {
	base := []string{basicProtocol, partitionedTable(), inPartition(1, "f"), `{"txn":{"appId":"a","version":3}}`}
	txn.ReadVersion = 0
	newLog := func() *deltalog.Log { return logOf(t, 0, base, winner) }
	answers := map[string]string{}
	for _, mode := range []Mode{Off, Stats} {
		o := Options{Mode: mode}
		engine := Engine{PartitionsOnly: mode == Off}
		answers["Engine, "+mode.String()] = outcomeOf(engine.Check(t.Context(), txn, mustParseWinner(t, 1, winner...)))
		answers["Checker, "+mode.String()] = outcomeOf(checker(t, newLog(), o).Check(t.Context(), txn, Newest))

		_, err := newCommitter(t, newLog().Guarded(), CommitOptions{Options: o}).Commit(t.Context(), txn)
		answers["Committer, "+mode.String()] = outcomeOfCommit(err)
		group := newGroup(t, newLog().Guarded(), GroupOptions{Options: o})
		_, err = group.Commit(t.Context(), txn)
		answers["GroupCommitter, "+mode.String()] = outcomeOfCommit(err)
	}
	return answers
}

func outcomeOfCommit(err error) string {
	if err == nil {
		return "clear"
	}
	return outcomeOf(notClear(err))
}

// Invariant 1.
func TestMissingReadsAreAnErrorWhereTheyMatter(t *testing.T) {
	const unproven = "set Reads or ReadWholeTable"
	removeF := remove("f", `"partitionValues":{"p":"1"}`)
	merge := []string{removeF, inPartition(1, "n")}
	insert := []string{`{"commitInfo":{"isBlindAppend":false}}`, inPartition(1, "n")}
	elsewhere := inPartition(2, "w")
	compaction := []string{
		`{"commitInfo":{"operation":"OPTIMIZE"}}`, remove("f", noDataChange), inPartition(1, "n", noDataChange),
	}
	for _, tt := range []struct {
		name   string
		loser  []string
		reads  string
		winner string
		want   string
	}{
		{"a new file in another partition", merge, "", elsewhere, unproven},
		{"no blind append", insert, "", elsewhere, unproven},
		{"a conflict needs no reads", merge, "", inPartition(1, "w"), "EMPTY_READ_PREDICATES"},
		{"no new file", merge, "", `{"txn":{"appId":"b","version":1}}`, "clear"},
		{"a read", merge, "p = 1", elsewhere, "clear"},
		{"a read of nothing", merge, "false", elsewhere, "clear"},
		{"a blind append", []string{inPartition(1, "n")}, "", elsewhere, "clear"},
		{"a compaction", compaction, "", elsewhere, "clear"},
	} {
		txn := race{table: partitionedTable(), loser: tt.loser}.transaction(t)
		if tt.reads != "" {
			txn.Reads = []Read{{SQL: tt.reads}}
		}
		for call, got := range answersOf(t, txn, tt.winner) {
			if !strings.Contains(got, tt.want) {
				t.Errorf("%s, %s: %s, want %s", tt.name, call, got, tt.want)
			}
		}
	}
}

// Invariant 9.
func TestMissingTxnsNeverClearABatchThatTheTableHas(t *testing.T) {
	loser := func(batch string) *Transaction {
		lines := []string{inPartition(1, "n"), `{"txn":{"appId":"a","version":` + batch + `}}`}
		return race{table: partitionedTable(), loser: lines}.transaction(t)
	}
	for batch, withLog := range map[string]string{"3": string(BatchCommitted), "4": "clear"} {
		txn := loser(batch)
		for call, got := range answersOf(t, txn, inPartition(2, "w")) {
			want := withLog
			if strings.HasPrefix(call, "Engine") {
				want = "set Txns"
			}
			if !strings.Contains(got, want) {
				t.Errorf("batch %s, %s: %s, want %s", batch, call, got, want)
			}
		}
		txn.Txns = map[string]*action.Txn{"a": {AppID: "a", Version: 3}}
		for call, got := range answersOf(t, txn, inPartition(2, "w")) {
			if got != withLog {
				t.Errorf("batch %s with Txns, %s: %s, want %s", batch, call, got, withLog)
			}
		}
	}
	winner := mustParseWinner(t, 2, `{"txn":{"appId":"a","version":4}}`)
	if got := outcomeOf(Check(t.Context(), loser("4"), winner)); got != string(BatchCommitted) {
		t.Errorf("a winner has the batch: %s", got)
	}
}

func TestEngineNamesWhatItsProofLacks(t *testing.T) {
	manifest := table("delta.compatibility.symlinkFormatManifest.enabled=true")
	for remedy, tt := range map[string]struct {
		race   race
		supply func(*Transaction, *Engine)
	}{
		"empty map": {race: race{loser: []string{`{"txn":{"appId":"a","version":1}}`}},
			supply: func(txn *Transaction, _ *Engine) { txn.Txns = map[string]*action.Txn{} }},
		"Engine.Features": {race: race{table: manifest, loser: []string{add("n")}},
			supply: func(_ *Transaction, e *Engine) { e.Features = append(KnownFeatures(), manifestFeature) }},
	} {
		var e Engine
		txn := tt.race.transaction(t)
		txn.Describe("WRITE", "test")
		r, err := e.Check(t.Context(), txn)
		if !errors.Is(err, ErrTransaction) || !strings.Contains(outcomeOf(r, err), remedy) {
			t.Errorf("%s, want %q", outcomeOf(r, err), remedy)
		}
		tt.supply(txn, &e)
		r = mustBeClear(t)(mustBeClear(t)(e.Check(t.Context(), txn)).Resume(t.Context()))
		if r.Caveats != nil {
			t.Errorf("with %s: caveats %q", remedy, r.Caveats)
		}
	}
}

// A program without a snapshot passes on the log's paths, which have escapes if a partition value has a space.
func TestEngineClearsTheRemoveOfAPathWithEscapes(t *testing.T) {
	const path = "city=New%20York/f"
	txn := race{loser: []string{remove(path)}, reads: where("id < 500")}.transaction(t)
	txn.Describe("DELETE", "test")
	r := mustBeClear(t)(Check(t.Context(), txn))
	if len(r.Caveats) != 1 || !strings.Contains(r.Caveats[0], "SelectFiles") {
		t.Errorf("caveats: %q", r.Caveats)
	}
	txn.selected = map[string]string{path: ""}
	if r := mustBeClear(t)(Check(t.Context(), txn)); r.Caveats != nil {
		t.Errorf("caveats after a selection: %q", r.Caveats)
	}
}

// Invariant 6.
func TestCheckerRecognizesTheOwnCommit(t *testing.T) {
	const id = `{"commitInfo":{"txnId":"own"}}`
	txn := race{loser: []string{id, add("n")}}.transaction(t)
	check := func(winner ...string) (Result, error) {
		return checker(t, logOf(t, 2, winner), Options{}).Check(t.Context(), txn, Newest)
	}
	if r, err := check(id, add("n")); r.Outcome != AlreadyCommitted || !errors.Is(err, ErrAlreadyCommitted) {
		t.Errorf("its own commit: %s, %v", r.Outcome, err)
	}
	if r, err := check(id, add("other")); r.Outcome != Undetermined || !errors.Is(err, ErrTransaction) {
		t.Errorf("another commit with its id: %s, %v", r.Outcome, err)
	}
	mustBeClear(t)(check(`{"commitInfo":{"txnId":"other"}}`, add("other")))
}

// Invariant 9.
func TestNewFilesWithRowsNeedASize(t *testing.T) {
	sizeless := func(line string) string { return strings.Replace(line, `"size":1`, `"size":0`, 1) }
	kept := sizeless(inPartition(1, "f", noDataChange, stats(5)))
	compacted := sizeless(inPartition(1, "n", noDataChange, stats(5)))
	for name, tt := range map[string]struct {
		loser []string
		want  string
	}{
		"an append":       {[]string{sizeless(inPartition(1, "n", stats(5)))}, "set Size"},
		"a compaction":    {[]string{infoLine("OPTIMIZE"), remove("f", noDataChange), compacted}, "set Size"},
		"an existing add": {[]string{infoLine("COMPUTE STATS"), kept}, "clear"},
	} {
		txn := race{table: partitionedTable(), loser: tt.loser}.transaction(t)
		for call, got := range answersOf(t, txn, inPartition(2, "w")) {
			if !strings.HasPrefix(call, "Checker") && !strings.Contains(got, tt.want) { // a Checker applies no rules
				t.Errorf("%s, %s: %s, want %s", name, call, got, tt.want)
			}
		}
	}
}

// A compaction that misspells its source doubles the rows. Its own remove doesn't show how the log spells the path.
func TestAWinnersSpellingLiftsNoConflict(t *testing.T) {
	for _, source := range []string{"f", escaped} {
		winner := mustParseWinner(t, 2, infoLine("OPTIMIZE"), remove(source, noDataChange), add("h", noDataChange))
		for _, files := range [][]ReadFile{nil, {{Path: "/table/" + source}}} {
			txn := readsOnly(t, "", Read{SQL: "id = 5"})
			txn.ReadFiles, txn.ByRows = files, true
			if r, err := Check(t.Context(), txn, winner); err != nil || (r.Outcome == Clear) != (source == "f") {
				t.Errorf("%s, with the read files %v: %s", source, files, outcomeOf(r, err))
			}
		}
	}
}
