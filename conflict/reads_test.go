package conflict

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

func TestAnAliasHidesAStructOfItsName(t *testing.T) {
	const (
		id     = `{"name":"id","type":"long"}`
		schema = `{"type":"struct","fields":[` + id + `,{"name":"t","type":{"type":"struct","fields":[` + id + `]}}]}`
		row    = `{"id":5,"t":{"id":9}}`
		bounds = `{"numRecords":1,"minValues":` + row + `,"maxValues":` + row + `,"nullCount":{"id":0,"t":{"id":0}}}`
	)
	winner := mustParseWinner(t, 2, add("w", fmt.Sprintf(`"stats":%q`, bounds)))
	for alias, want := range map[string]string{"": "clear", "t": string(RangesOverlap)} {
		txn := readsOnly(t, metadataLine(schema), Read{SQL: "t.id = 5"})
		txn.Env.Alias = alias
		if got := outcomeOf(Check(t.Context(), txn, winner)); got != want {
			t.Errorf("with the alias %q: %s, want %s", alias, got, want)
		}
	}
}

func TestAReadWithTwoMeaningsNeverMatchesAllRows(t *testing.T) {
	metadata := keyedBy(t, "string").Metadata
	for sql, want := range map[string]bool{`k = 'a'`: true, `"k" = 'a'`: false, `"k" <> 'a'`: false} {
		program, err := CompileReads(metadata, predicate.Env{}, []Read{{SQL: sql}}, vectorized.Options{Verdicts: true})
		if err != nil {
			t.Fatal(err)
		}
		builder := colstats.NewBuilder(program.Layout(), colstats.Options{})
		defer builder.Close()
		file := &colstats.File{Path: "f", PartitionValues: map[string]*string{"k": new("a")}}
		if err := builder.Append(file); err != nil {
			t.Fatal(err)
		}
		batch := builder.Flush()
		defer batch.Release()
		result, err := program.Eval(batch, new(vectorized.Scratch))
		if err != nil || (result.Verdict(0) == vectorized.All) != want {
			t.Errorf("%s: %+v, %v", sql, result, err)
		}
	}
}

func TestAQueryMayHaveRunAtTheEarliestKnownTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		lastWeek := now.AddDate(0, 0, -7)
		winner := mustParseWinner(t, 2, addTo(fmt.Sprintf(`{"k":%q}`, lastWeek.Format(time.DateOnly))))
		for _, tt := range []struct {
			name           string
			read, recorded int64
			want           Outcome
		}{
			{"both times are now", now.UnixMilli(), now.UnixMilli(), Clear},
			{"the version is older", lastWeek.UnixMilli(), now.UnixMilli(), Conflicting},
			{"commitInfo is older", now.UnixMilli(), lastWeek.UnixMilli(), Conflicting},
			{"a time in microseconds is unknown", lastWeek.UnixMicro(), now.UnixMilli(), Conflicting},
			{"the least time that is too large for milliseconds", maxMillis, now.UnixMilli(), Conflicting},
		} {
			txn := keyedBy(t, "date")
			txn.Reads = []Read{{SQL: "k = current_date()"}}
			txn.ReadTimestamp = &tt.read
			txn.CommitInfo = infoOf("WRITE")
			txn.CommitInfo.SetInt("timestamp", tt.recorded)
			if result, err := Check(t.Context(), txn, winner); result.Outcome != tt.want {
				t.Errorf("%s: %s, %v", tt.name, result.Outcome, err)
			}
		}
	})
}

// Invariant 1.
func TestUnusableReadsMayHaveChosenAnyFile(t *testing.T) {
	for _, tt := range []struct{ table, sql string }{
		{table(), "id IN ("},
		{table(), "unknown = 1"},
		{metadataLine("no schema"), "id = 1"},
	} {
		for _, mode := range []Mode{Off, Stats, Exact} {
			for _, winner := range []string{remove("f", ids(5, 9)), add("g", ids(5, 9))} {
				log := logOf(t, 0, []string{basicProtocol, tt.table}, []string{add("f", ids(5, 9))}, []string{winner})
				txn := readsOnly(t, tt.table, Read{SQL: tt.sql})
				result, err := checker(t, log, Options{Mode: mode}).Check(t.Context(), txn, Newest)
				if result.Outcome != Conflicting {
					t.Errorf("%s in mode %s against %s: %s, %v", tt.sql, mode, winner, result.Outcome, err)
				}
			}
		}
	}
}

func TestALaterMappingDoesNotDecideWhichFilesWereRead(t *testing.T) {
	const (
		schema = `{"type":"struct","fields":[{"name":"a","type":"long"},{"name":"b","type":"long"}]}`
		row    = `{"a":5,"b":9}`
		bounds = `{"numRecords":1,"minValues":` + row + `,"maxValues":` + row + `,"nullCount":{"a":0,"b":0}}`
	)
	r := race{protocol: listing("columnMapping", ""), table: metadataLine(schema)}
	file := add("f", fmt.Sprintf(`"stats":%q`, bounds))
	log := logOf(t, 0, []string{r.protocol, r.table}, []string{file}, []string{mappedTable("b", "a"), remove("f")})
	txn := r.transaction(t)
	txn.Reads = []Read{{SQL: "a = 5"}}
	txn.ReadFiles = nil
	result, err := checker(t, log, Options{Mode: Stats}).Check(t.Context(), txn, Newest)
	if result.Outcome != Conflicting {
		t.Errorf("%s, want a conflict", outcomeOf(result, err))
	}
}

func TestWhichRemovedFilesAreInferredAsRead(t *testing.T) {
	winner := mustParseWinner(t, 2, remove("f", ids(1, 9)))
	for _, tt := range []struct{ sql, loser, want string }{
		{"id = 50", add("new"), "clear"},
		{"id = 5", add("new"), string(FileRemoved)},
		{"id = 5", add("f"), string(ReaddedFile)},
		{"id = 5", remove("f"), string(FileRemovedTwice)},
	} {
		for _, engine := range []Engine{{}, {PartitionsOnly: true}} {
			txn := readsOnly(t, "", Read{SQL: tt.sql})
			txn.Actions = parse(t, tt.loser)
			if got := outcomeOf(engine.Check(t.Context(), txn, winner)); got != tt.want {
				t.Errorf("%+v, partitions only is %t: %s", tt, engine.PartitionsOnly, got)
			}
		}
	}
}

func TestTheRestOfAForeignReadStillExcludesFiles(t *testing.T) {
	winner := mustParseWinner(t, 2, fileLine(t, "adds", "w", []string{"k=b", "id=1..9"}))
	for _, read := range []Read{
		{SQL: "id = 50 AND s.x = 1"},
		{SQL: "k = 'a' AND missing = 1"},
		{SQL: "k = 'a' AND missing = 1", batch: true},
	} {
		txn := keyedBy(t, "string")
		txn.CommitInfo = infoOf("WRITE")
		txn.Reads = []Read{read}
		if got := outcomeOf(Engine{ForeignReads: true}.Check(t.Context(), txn, winner)); got != "clear" {
			t.Errorf("%+v: %s", read, got)
		}
	}
}
