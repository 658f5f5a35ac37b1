package conflict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/rows"
)

func mustBeClear(t testing.TB) func(Result, error) Result {
	return func(r Result, err error) Result {
		t.Helper()
		if r.Outcome != Clear {
			t.Fatal(r.Outcome, r.Conflict, err)
		}
		return r
	}
}

func TestResumeGivesTheAnswerOfCheck(t *testing.T) {
	cleared := mustBeClear(t)
	txn := race{
		protocol: listing("", "rowTracking domainMetadata inCommitTimestamp"),
		table:    table(propInCommitTimestamps + "=true"), mark: new(int64(9)),
		loser: []string{
			`{"commitInfo":{"timestamp":1,"inCommitTimestamp":1}}`, add("a", stats(5)), add("b", stats(2)),
		},
	}.transaction(t)
	txn.Reads = []Read{{SQL: "id < 5 OR id > 1000"}}
	winner := func(version int64, low int) *Winner {
		stamp := fmt.Sprintf(`{"commitInfo":{"inCommitTimestamp":%d}}`, 100*version)
		return mustParseWinner(t, version, stamp, mark(int(10*version)), add(fmt.Sprint("w", version), ids(low, 99)))
	}
	r := cleared(Check(t.Context(), txn))
	var winners []*Winner
	for version := int64(2); version < 6; version++ {
		winners = append(winners, winner(version, 50))
		earlier, written := r, r.Commit()
		before := effort.Compilations.Load()
		r = cleared(r.Resume(t.Context(), winners[len(winners)-1]))
		if n := effort.Compilations.Load() - before; n > 0 {
			t.Errorf("%d compilations for version %d", n, version)
		}
		want := cleared(Check(t.Context(), txn, winners...))
		if !bytes.Equal(r.Commit(), want.Commit()) || r.Version != want.Version || r.Counts != want.Counts {
			t.Errorf("version %d:\n%swant version %d:\n%s", r.Version, r.Commit(), want.Version, want.Commit())
		}
		if !bytes.Equal(earlier.Commit(), written) {
			t.Errorf("the earlier result became %s", earlier.Commit())
		}
	}
	if got := outcomeOf(r.Resume(t.Context(), winner(6, 50), winner(7, 0))); got != "RANGES_OVERLAP" {
		t.Error(got)
	}
}

// Invariant 1.
func TestResumeRefusesWhatItCannotGoOnFrom(t *testing.T) {
	cleared := mustBeClear(t)
	winner := func(version int64, low int) *Winner { return mustParseWinner(t, version, add("w", ids(low, 99))) }
	txn := readsOnly(t, "", Read{SQL: "id < 5"})
	conflicting, _ := Check(t.Context(), txn, winner(2, 0))
	fresh := cleared(Check(t.Context(), txn))
	stale := cleared(Check(t.Context(), txn))
	cleared(stale.Resume(t.Context(), winner(2, 50)))
	beforeConflict := cleared(Check(t.Context(), txn))
	_, _ = beforeConflict.Resume(t.Context(), winner(2, 0))
	for _, tt := range []struct {
		from   Result
		winner *Winner
		want   string
	}{
		{Result{}, winner(0, 50), "only a clear result"},
		{conflicting, winner(3, 50), "only a clear result"},
		{stale, winner(2, 50), "resumed before"},
		{beforeConflict, winner(2, 50), "resumed before"},
		{fresh, winner(3, 50), "must be version 2"},
		{fresh, nil, "is empty"},
		{fresh, winner(2, 50), "clear"},
	} {
		if got := outcomeOf(tt.from.Resume(t.Context(), tt.winner)); !strings.Contains(got, tt.want) {
			t.Errorf("%s, want %s", got, tt.want)
		}
	}
}

func TestResumeMergesVectorsAndReadsEachOnce(t *testing.T) {
	cleared := mustBeClear(t)
	r := newRowTable(t)
	f := r.without(r.file("f", 0, 1, 2, 3, 4, 5, 6, 7), 7)
	opened := 0
	engine := Engine{Open: func(ctx context.Context, name string) (File, error) {
		opened++
		data, _, err := r.store.Get(ctx, name, 1<<20)
		return bytes.NewReader(data), err
	}}
	txn := r.txn("MERGE", []string{"id = 0"}, marking(f, r.without(f, 0, 7))...)
	txn.MarksRowsRead = true
	result := cleared(engine.Check(t.Context(), txn))
	var winners []*Winner
	deleted := []int64{7}
	next := func(row int64) *Winner {
		deleted = append(deleted, row)
		marked := r.without(f, deleted...)
		w, err := NewWinner(int64(2+len(winners)), marking(f, marked)...)
		if err != nil {
			t.Fatal(err)
		}
		f, winners = marked, append(winners, w)
		return w
	}
	for row := range int64(4) {
		result = cleared(result.Resume(t.Context(), next(row+1)))
	}
	if want := 2 + len(winners); opened != want { // the first vector, the loser's, and those of the winners
		t.Errorf("%d vectors were read, want %d", opened, want)
	}
	opened = 0
	for _, result := range []Result{result, cleared(engine.Check(t.Context(), txn, winners...))} {
		r.put(result.Files[0].Path, result.Files[0].Data)
		merged := first[*action.Add](result.Actions).DeletionVector
		vector, err := rows.Source{Table: r.store}.Vector(t.Context(), merged, -1)
		if err != nil || !slices.Equal(slices.Collect(vector.All()), []int64{0, 1, 2, 3, 4, 7}) {
			t.Errorf("the file lacks the rows %v, %v", vector, err)
		}
	}
	if opened != 1 {
		t.Errorf("a check with the same winners has read %d vectors, want only the loser's", opened)
	}
	if got := outcomeOf(result.Resume(t.Context(), next(0))); got != "SAME_ROWS" {
		t.Error(got)
	}
}

// Invariant 6.
func TestEngineKnowsItsOwnCommit(t *testing.T) {
	const id = `{"commitInfo":{"txnId":"mine"}}`
	cleared := mustBeClear(t)
	for _, tt := range []struct {
		name   string
		lines  []string
		winner []string // nil for the transaction's own commit
		want   error
	}{
		{"an append", []string{id, add("n")}, nil, ErrAlreadyCommitted},
		{"an update", []string{id, remove("f"), add("n")}, nil, ErrAlreadyCommitted},
		{"a delete", []string{id, remove("f")}, nil, ErrAlreadyCommitted},
		{"an update without an id", []string{remove("f"), add("n")}, nil, ErrOutcomeUnknown},
		{"an id that is not unique", []string{id, add("n")}, []string{id, add("other")}, ErrTransaction},
		{"the id of another delete", []string{id, remove("f")}, []string{id, remove("other")}, ErrTransaction},
	} {
		txn := race{loser: tt.lines}.transaction(t)
		attempt := cleared(Check(t.Context(), txn))
		if tt.winner == nil {
			tt.winner = []string{string(attempt.Commit())}
		}
		own := mustParseWinner(t, 2, tt.winner...)
		resumed, _ := attempt.Resume(t.Context(), own)
		checked, _ := Check(t.Context(), txn, own, mustParseWinner(t, 3, add("later")))
		for _, r := range []Result{resumed, checked} {
			landed := r.Outcome == AlreadyCommitted && r.Version == 2
			if !errors.Is(r.Err, tt.want) || errors.Is(r.Err, ErrConflict) || r.Commit() != nil ||
				landed != (tt.want == ErrAlreadyCommitted) {
				t.Errorf("%s: %s as version %d, %v; want %v", tt.name, r.Outcome, r.Version, r.Err, tt.want)
			}
		}
	}
	attempt := cleared(Check(t.Context(), race{loser: []string{add("n")}}.transaction(t)))
	_, err := attempt.Resume(t.Context(), mustParseWinner(t, 2, string(attempt.Commit())))
	if !errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("an append without an id: %v", err)
	}
}

// Invariant 6.
func TestOwnCommitCountsAfterAWinnerThatCannotBeClearedAgain(t *testing.T) {
	r := newRowTable(t)
	f := r.file("f", 0, 1, 2)
	var outage error
	engine := Engine{Open: func(ctx context.Context, name string) (File, error) {
		data, _, err := r.store.Get(ctx, name, 1<<20)
		return bytes.NewReader(data), errors.Join(err, outage)
	}}
	txn := r.txn("UPDATE", []string{"id = 0"}, marking(f, r.without(f, 0))...)
	txn.Describe("UPDATE", "test")
	other, err := NewWinner(2, marking(f, r.without(f, 1))...)
	if err != nil {
		t.Fatal(err)
	}
	attempt := mustBeClear(t)(engine.Check(t.Context(), txn, other))
	own := mustParseWinner(t, 3, string(attempt.Commit()))

	outage = errors.New("the store is down")
	if got, _ := engine.Check(t.Context(), txn, other); got.Outcome != Conflicting {
		t.Fatalf("without its own commit: %s", got.Outcome)
	}
	if got, err := engine.Check(t.Context(), txn, other, own); got.Outcome != AlreadyCommitted || got.Version != 3 {
		t.Errorf("%s as version %d, %v", got.Outcome, got.Version, err)
	}
}
