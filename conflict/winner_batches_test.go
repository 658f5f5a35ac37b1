package conflict

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A fileQuery asks whether a read may match the only add, or the only remove, of a winner.
type fileQuery struct {
	keyType, sql string
	side         fileSide
	options      Options
}

func (f fileQuery) ask(t *testing.T, w *winner) (kept bool) {
	c := &Checker{o: f.options}
	c.o.Mode = Stats
	txn := keyedBy(t, f.keyType)
	txn.Reads = []Read{{SQL: f.sql}}
	q := c.newProbe(txn, txn.Metadata, vectorized.Options{}).stats
	hit, _, err := w.decodedFor(q, c.colstats(), f.side).first(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return hit != nil
}

// A Winner that has too many decoded forms replaces them by a wide one.
func TestAWideFormChangesNoAnswer(t *testing.T) {
	const noon = "k = TIMESTAMP '2024-01-01 12:00:00Z'"
	file := fileLine(t, "adds", "w", []string{"k=2024-01-01 12:00:00", "id=1..9"})
	newWinner := func() *winner { return mustParseWinner(t, 2, file, remove("f", ids(20, 29))).parsed }
	queries := []fileQuery{
		{keyType: "timestamp", sql: "id = 25"},
		{keyType: "timestamp", sql: "id IS NULL"},
		{keyType: "timestamp", sql: "id = 25", side: removedSide},
		{keyType: "timestamp", sql: "id = 25", options: Options{MaxStatsBytes: 1}},
		{keyType: "timestamp", sql: noon},
		{keyType: "timestamp", sql: noon, options: Options{PartitionZone: time.FixedZone("east", 7200)}},
		{keyType: "string", sql: "k = 'a'"},
	}
	for _, later := range queries {
		want := later.ask(t, newWinner())
		for _, earlier := range queries {
			w := newWinner()
			for i := range maxLayouts {
				put(&w.decoded, decodedKey{others: fmt.Sprint(i)}, &decodedFiles{})
			}
			earlier.ask(t, w)
			if got := later.ask(t, w); got != want || w.widest == nil {
				t.Errorf("%+v after %+v: kept is %t; the wide form is %p", later, earlier, got, w.widest)
			}
		}
	}
}

func TestDemandsOnOneColumnAddUp(t *testing.T) {
	demands := []colstats.Demand{{}, {Bounds: true}, {Nulls: true}, {Bounds: true, Nulls: true}}
	for _, a := range demands {
		for _, b := range demands {
			want := []colstats.Demand{{Bounds: a.Bounds || b.Bounds, Nulls: a.Nulls || b.Nulls}}
			if got := withDemands([]colstats.Demand{a}, []colstats.Demand{b}); !slices.Equal(got, want) {
				t.Errorf("%+v and %+v give %+v", a, b, got)
			}
		}
	}
}

// Beside a map, the null count of a column named "value" may belong to the map's values.
func TestAWideFormServesOnlyItsOwnSchema(t *testing.T) {
	const fields = `{"type":"struct","fields":[{"name":"value","type":"long"},{"name":"m","type":%s}]}`
	const mapType = `{"type":"map","keyType":"long","valueType":"long","valueContainsNull":true}`
	w := mustParseWinner(t, 2, add("w", fmt.Sprintf(`"stats":%q`, `{"numRecords":2,"nullCount":{"value":0}}`)))
	check := func(typ string) string {
		txn := readsOnly(t, metadataLine(fmt.Sprintf(fields, typ)), Read{SQL: "value IS NULL"})
		txn.Actions = []action.Action{newFile("new")}
		return outcomeOf(Check(t.Context(), txn, w))
	}
	want := check(mapType)
	for i := range maxLayouts {
		put(&w.parsed.decoded, decodedKey{others: fmt.Sprint(i)}, &decodedFiles{})
	}
	check(`"long"`)
	if got := check(mapType); got != want || got == "clear" {
		t.Errorf("got %s, and %s before the wide form", got, want)
	}
}

func TestAReadOfEverythingKeepsTheUnsettledFiles(t *testing.T) {
	w := mustParseWinner(t, 2, add("settled"), add("other")).parsed
	txn := readsOnly(t, "", Read{SQL: "true"})
	q := defaultChecker.newProbe(txn, txn.Metadata, vectorized.Options{}).stats
	kept, _, err := w.survivors(t.Context(), q, defaultChecker.colstats(), map[int64]bool{0: true})
	if err != nil || len(kept) != 1 || kept[0].path != "other" {
		t.Errorf("kept %v, error: %v", kept, err)
	}
}

// The checker's allocator fails the test if a batch is left.
func TestACachedWinnerReleasesAllItsForms(t *testing.T) {
	c := checker(t, logOf(t, 2, []string{add("w", ids(1, 9))}), Options{Mode: Stats})
	for i := range maxLayouts + 1 {
		c.o.PartitionZone = time.FixedZone("east", i)
		mustBeClear(t)(c.Check(t.Context(), readsOnly(t, "", Read{SQL: "id = 50"}), Newest))
	}
}
