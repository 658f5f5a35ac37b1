package conflict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// allocationsOfClear returns the allocations of a check that must be clear, once its winners are decoded.
func allocationsOfClear(t *testing.T, e Engine, txn *Transaction, winners ...*Winner) float64 {
	return testing.AllocsPerRun(1, func() {
		if got := outcomeOf(e.Check(t.Context(), txn, winners...)); got != "clear" {
			t.Fatal(got)
		}
	})
}

func TestCommonFormsAllocateNothingPerRead(t *testing.T) {
	const n = 5000
	mem := arrowtest.Allocator(t)
	txn := readsOnly(t, partitionedTable())
	w := mustParseWinner(t, 2, inPartition(-1, "w", ids(-9, -1)))
	forms := map[string][]Read{}
	for _, sql := range []string{"p = ? AND (id < ? OR id IS NULL)", "p = ? AND id <> ?", "id IN (?, ?)"} {
		same := func(i int64) int64 { return i }
		batch := batchOf(t, mem, numbersOf(mem, n, same), numbersOf(mem, n, same))
		forms[sql] = []Read{mustPrepare(t, txn.Metadata, sql).WithBatch(batch)}
	}
	for _, sql := range []string{"id IS NOT NULL AND id >= ? AND id <= ?", "isnotnull(p) AND ? = p AND id = ?"} {
		p := mustPrepare(t, txn.Metadata, sql)
		for i := range n {
			forms[sql] = append(forms[sql], p.With(i, i))
		}
	}
	for sql, reads := range forms {
		txn.Reads = reads
		if got := allocationsOfClear(t, Engine{}, txn, w); got > n/4 {
			t.Errorf("%s: %.0f allocations for %d reads", sql, got, n)
		}
	}
}

func TestLongListKeepsItsMeaningAndItsText(t *testing.T) {
	keys := make([]int64, 5000)
	for i := range keys {
		keys[i] = int64(10 * i)
	}
	txn := readsOnly(t, "")
	for _, sql := range []string{"id IN (?)", "id IN (?) OR id IS NULL", "isnotnull(id) AND id IN (?)"} {
		p := mustPrepare(t, txn.Metadata, sql)
		var read Read
		if n := testing.AllocsPerRun(1, func() { read = p.With(keys) }); n > 200 {
			t.Errorf("%s: %.0f allocations", sql, n)
		}
		for _, read := range []Read{read, {SQL: read.String()}} {
			txn.Reads = []Read{read}
			if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 2, add("w", ids(21, 29))))); got != "clear" {
				t.Errorf("%s, between two keys: %s", sql, got)
			}
			r, err := Check(t.Context(), txn, mustParseWinner(t, 2, add("w", ids(21, 30))))
			if r.Conflict == nil || len(r.Conflict.Error()) > 2*maxQuotedBytes {
				t.Errorf("%s, around a key: %.100v, %v, want a short conflict", sql, r.Conflict, err)
			}
		}
	}
}

func TestReadsShareTheirFunctionsOfPartitions(t *testing.T) {
	const n = 300
	commit, txn := largeRace{lines: func(i int) string { return addedOnDay(i) }}.build(t, n)
	for format, want := range map[string]string{
		"shard + 1 = -%d AND id = 1":                "clear",
		"abs(shard) = -%d AND id = 1":               "clear",
		"shard > 0 AND 9 DIV shard = %d AND id = 1": "clear",
		"9 DIV shard = %d AND shard < 0":            string(PredicateNotUsable),
	} {
		txn.Reads = nil
		for i := range n {
			txn.Reads = append(txn.Reads, Read{SQL: fmt.Sprintf(format, i)})
		}
		w := mustParseWinner(t, 2, string(commit))
		var got string
		tests := effort.Tests.Measure(func() { got = outcomeOf(Check(t.Context(), txn, w)) })
		if got != want || got == "clear" && tests > n*n/4 || len(w.parsed.harmless) > 1 {
			t.Errorf("%s: %s after %d tests, want %s; the winner keeps %d results",
				format, got, tests, want, len(w.parsed.harmless))
		}
	}
}

func TestOnlyReadsThatMayMatchARowAreBound(t *testing.T) {
	r := newRowTable(t)
	_, txn := r.snapshotOf()
	txn.ByRows = true
	for i := range 1000 {
		txn.Reads = append(txn.Reads, Read{SQL: fmt.Sprint("id = ", 2*i)})
	}
	w := mustParseWinner(t, 1, text([]action.Action{r.file("odd", 1, 999), r.file("even", 1, 700, 999)}))
	before := effort.Bindings.Load()
	result, err := r.opening().Check(t.Context(), txn, w)
	if c := result.Conflict; c == nil || c.Path != "even" || c.Read != 350 || c.Reason != RowsMatch {
		t.Fatal(c, err)
	}
	if n := effort.Bindings.Load() - before; n != 1 {
		t.Errorf("%d reads were bound", n)
	}
}

func TestWinnerServesAllPairsOfColumns(t *testing.T) {
	const columns = 14
	var fields, bounds []string
	for c := range columns {
		fields = append(fields, fmt.Sprintf(`{"name":"c%d","type":"long"}`, c))
		bounds = append(bounds, fmt.Sprintf(`"c%d":%[1]d`, c))
	}
	txn := readsOnly(t, metadataLine(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`))
	stats := fmt.Sprintf(`{"numRecords":99,"minValues":{%s},"maxValues":{%[1]s},"nullCount":{%[1]s}}`,
		strings.Join(bounds, ","))
	w := mustParseWinner(t, 2, add("w", fmt.Sprintf(`"stats":%q`, stats)))
	decodedBytes := func() int64 {
		before := w.parsed.kept.Load()
		for pair := range columns * columns {
			for op, want := range map[string]string{"=": string(RangesOverlap), ">": "clear"} {
				txn.Reads = []Read{{SQL: fmt.Sprintf("c%d = %[1]d AND c%d %s %[2]d", pair/columns, pair%columns, op)}}
				if got := outcomeOf(Check(t.Context(), txn, w)); got != want {
					t.Fatalf("%s: %s, want %s", txn.Reads[0], got, want)
				}
			}
		}
		return w.parsed.kept.Load() - before
	}
	if first, second := decodedBytes(), decodedBytes(); first == 0 || second > 0 {
		t.Errorf("%d bytes were decoded in the first round, and %d in the second", first, second)
	}
}

func TestSelectFilesListsEachFileOnce(t *testing.T) {
	r := newRowTable(t)
	s, txn := r.snapshotOf(r.file("a", 1, 2), r.file("b", 2, 3))
	selects := func(sql string, found, listed int) {
		t.Helper()
		files, err := txn.SelectFiles(t.Context(), s, Read{SQL: sql})
		if err != nil || len(files) != found || len(txn.ReadFiles) != listed {
			t.Fatalf("%s: %d files, read %v, %v", sql, len(files), txn.ReadFiles, err)
		}
	}
	selects("id = 1", 1, 1)
	selects("id = 2", 2, 2)
	selects("id = 3", 1, 2)
	txn.ReadFiles = []ReadFile{{Path: "x"}, {Path: "y"}}
	selects("id = 2", 2, 4)
}

func TestBatchTooLargeToRepeatCoversMore(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	mem := arrowtest.Allocator(t)
	txn := readsOnly(t, "")
	for sql, rows := range map[string]int{
		"id = ? AND id + ? > 0": 150_000,
		// This one is too large only when its functions are written out.
		"id = ? AND " + strings.Repeat("coalesce(", 5) + "?" + strings.Repeat(", id)", 5) + " > 0": 8000,
	} {
		tens := func(i int64) int64 { return 10 * i }
		batch := batchOf(t, mem, numbersOf(mem, rows, tens), numbersOf(mem, rows, tens))
		txn.Reads = []Read{mustPrepare(t, txn.Metadata, sql).WithBatch(batch)}
		apart := mustParseWinner(t, 2, add("v", ids(11, 19)))
		matching := mustParseWinner(t, 3, add("w", ids(20, 20)))
		r, err := Check(t.Context(), txn, apart, matching)
		if r.Outcome != Conflicting || r.Conflict.Path != "w" {
			t.Errorf("%s: %v, %v", sql, r.Conflict, err)
		}
	}
}
