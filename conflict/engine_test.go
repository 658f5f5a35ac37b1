package conflict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
)

func mustParseWinner(t testing.TB, version int64, lines ...string) *Winner {
	t.Helper()
	w, err := ParseWinner(version, []byte(strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func mustPrepare(t testing.TB, m *action.Metadata, sql string) *PreparedRead {
	t.Helper()
	p, err := Prepare(m, sql)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// readsOnly returns a transaction that read version 1 of a table, and has no actions.
func readsOnly(t testing.TB, table string, reads ...Read) *Transaction {
	txn := race{table: table}.transaction(t)
	txn.Reads, txn.ReadFiles = reads, nil
	return txn
}

// outcomeOf returns "clear", the reason of a conflict, or the text of an error.
func outcomeOf(r Result, err error) string {
	switch {
	case err != nil && r.Outcome == Undetermined && r.Commit() == nil:
		return err.Error()
	case err == nil && r.Outcome == Conflicting && r.Commit() == nil:
		return string(r.Conflict.Reason)
	case err == nil && r.Outcome == Clear:
		return "clear"
	}
	return fmt.Sprintf("an inconsistent result: %v", r.Outcome)
}

const eventsSchema = `{"type":"struct","fields":[{"name":"id","type":"long"},{"name":"day","type":"date"},` +
	`{"name":"site","type":"string"},{"name":"place","type":{"type":"struct","fields":[{"name":"x","type":"long"}]}}]}`

func events(path string) string {
	return add(path, fmt.Sprintf(`"stats":%q`, `{"numRecords":9,"minValues":{"id":100,"day":"2026-01-10","site":"b"},`+
		`"maxValues":{"id":200,"day":"2026-01-20","site":"d"},"nullCount":{"id":0,"day":0,"site":3}}`))
}

// Invariant 1.
func TestEngineProvesNothingFromZeroValues(t *testing.T) {
	const unchanged = `"dataChange":false`
	high := Read{SQL: "id > 1000"}
	winner := func(version int64) *Winner { return mustParseWinner(t, version, add("w", ids(0, 9))) }
	for _, tt := range []struct {
		name    string
		txn     *Transaction
		winners []*Winner
		want    string
	}{
		{"reads alone are checked", readsOnly(t, "", Read{SQL: "id < 5"}), []*Winner{winner(2)}, "RANGES_OVERLAP"},
		{"statistics are on", readsOnly(t, "", high), []*Winner{winner(2), winner(3)}, "clear"},
		{"no transaction", nil, nil, "the transaction is nil"},
		{"the zero transaction", &Transaction{}, []*Winner{winner(1)}, "set Protocol and Metadata"},
		{"neither reads nor actions", readsOnly(t, ""), []*Winner{winner(2)}, "nothing to check"},
		{"the zero read", readsOnly(t, "", Read{}), []*Winner{winner(2)}, "there is no expression"},
		{"the zero prepared read", readsOnly(t, "", new(PreparedRead).With(1)), nil, "not made by conflict.Prepare"},
		{"a nil prepared read", readsOnly(t, "", (*PreparedRead)(nil).With()), nil, "not made by conflict.Prepare"},
		{"no schema", readsOnly(t, metadataLine(""), high), nil, "can't be compared with the table"},
		{"a nil winner", readsOnly(t, "", high), []*Winner{nil}, "winner 0 is empty"},
		{"the zero winner", readsOnly(t, "", high), []*Winner{winner(2), {}}, "winner 1 is empty"},
		{"a gap at the start", readsOnly(t, "", high), []*Winner{winner(3)}, "is version 3, but must be version 2"},
		{"a gap", readsOnly(t, "", high), []*Winner{winner(2), winner(4)}, "is version 4, but must be version 3"},
		{"out of order", readsOnly(t, "", high), []*Winner{winner(3), winner(2)}, "must be version 2"},
		{"twice", readsOnly(t, "", high), []*Winner{winner(2), winner(2)}, "must be version 3"},
		{"the read version", readsOnly(t, "", high), []*Winner{winner(1)}, "must be version 2"},
		{"a removed file may have been read", readsOnly(t, "", high), []*Winner{mustParseWinner(t, 2, remove("f"))},
			"FILE_REMOVED"},
		{"unless statistics say no", readsOnly(t, "", high), []*Winner{mustParseWinner(t, 2, remove("f", ids(0, 9)))},
			"clear"},
		{"DataChange left out", race{loser: []string{remove("f", unchanged), add("n", unchanged)}}.transaction(t), nil,
			"set DataChange to true"},
		{"a compaction", race{loser: []string{
			`{"commitInfo":{"operation":"OPTIMIZE"}}`, remove("f", unchanged), add("n", unchanged),
		}}.transaction(t), []*Winner{winner(2)}, "clear"},
		{"no mark of row ids", race{protocol: rowTracking, loser: []string{add("n", stats(1))}}.transaction(t), nil,
			"set RowIDHighWaterMark"},
		{"no timestamp", race{protocol: timestamps, table: table(propInCommitTimestamps + "=true"),
			loser: []string{add("n")}}.transaction(t), nil, "set ReadTimestamp"},
	} {
		if got := outcomeOf(Check(t.Context(), tt.txn, tt.winners...)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestParseWinnerRefusesWhatIsNoCommit(t *testing.T) {
	line := add("w", ids(0, 9))
	texts := []string{"", "\n\n", "{}", `{"error":{"code":"NoSuchKey"}}`, "<html>", "[" + line + "]"}
	for cut := 1; cut < len(line); cut++ {
		texts = append(texts, line+"\n"+line[:cut])
	}
	for _, text := range texts {
		if _, err := ParseWinner(2, []byte(text)); err == nil {
			t.Errorf("%q is a winner", text)
		}
	}
	for _, actions := range [][]action.Action{nil, {nil}, {(*action.Add)(nil)}} {
		if _, err := NewWinner(2, actions...); err == nil {
			t.Errorf("%v is a winner", actions)
		}
	}
	if _, err := ParseWinner(-1, []byte(line)); err == nil {
		t.Error("version -1 is a winner")
	}
}

func TestParseWinnerCopiesTheCommit(t *testing.T) {
	buffer := []byte(add("w", ids(1, 2)))
	w, err := ParseWinner(2, buffer)
	if err != nil {
		t.Fatal(err)
	}
	copy(buffer, add("w", ids(8, 9)))
	if got := outcomeOf(Check(t.Context(), readsOnly(t, "", Read{SQL: "id < 5"}), w)); got != "RANGES_OVERLAP" {
		t.Error(got)
	}
}

func TestAWinnerKeepsNothingOfItsCallersData(t *testing.T) {
	buffer := sparkMerge(firstBatchFiles, firstBatchFiles) // several pieces
	want := bytes.Clone(buffer)
	w, err := ParseWinner(2, buffer)
	if err != nil {
		t.Fatal(err)
	}
	clear(buffer)
	got := append(action.Append(nil, w.parsed.Info), '\n')
	for i := range w.parsed.NumAdds() {
		got = append(append(got, w.parsed.AddLine(i)...), '\n')
	}
	for _, r := range w.parsed.Removes {
		got = append(action.Append(got, r), '\n')
	}
	if !bytes.Equal(got, want) {
		t.Error("the winner differs from its commit")
	}
}

// The race detector reports a read beyond the commit, where the caller may be receiving the next one.
func TestParseWinnerReadsNothingBehindTheCommit(t *testing.T) {
	const line = `{"add":{"path":"a","deletionVector":{"storageType":"u","pathOrInlineDv":"v","offset":1}}}`
	buffer := append([]byte(line), make([]byte, 64)...)
	var receiving sync.WaitGroup
	defer receiving.Wait()
	receiving.Go(func() { copy(buffer[len(line):], line) })
	if w, err := ParseWinner(2, buffer[:len(line)]); err != nil || string(w.parsed.AddLine(0)) != line {
		t.Error(w, err)
	}
}

func TestMistakesInReadsAreErrors(t *testing.T) {
	table := metadataLine(eventsSchema)
	winner := mustParseWinner(t, 2, events("w"))
	for sql, want := range map[string]string{
		"idd < 5":                "UNRESOLVED_COLUMN",
		"id < 5 AND plaec.x = 1": "UNRESOLVED_COLUMN",
		"place.y = 1":            "FIELD_NOT_FOUND",
		"id <":                   "syntax error",
		`"site" = 'a'`:           "double quotes",
		"id < 'abc'":             "CAST_INVALID_INPUT",
		"id":                     "FILTER_NOT_BOOLEAN",
	} {
		txn := readsOnly(t, table, Read{SQL: "id < 5"}, Read{SQL: sql})
		for _, engine := range []Engine{{}, {PartitionsOnly: true}} {
			for _, winners := range [][]*Winner{nil, {winner}} {
				r, err := engine.Check(t.Context(), txn, winners...)
				if got := outcomeOf(r, err); !strings.Contains(got, want) || !strings.Contains(got, "read 1") ||
					errors.Is(err, ErrConflict) {
					t.Errorf("%s: %s, want %s", sql, got, want)
				}
			}
		}
		if _, err := Prepare(txn.Metadata, sql); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("preparing %s: %v, want %s", sql, err, want)
		}
		if _, err := (Engine{ForeignReads: true}).Check(t.Context(), txn, winner); err != nil {
			t.Errorf("%s as a foreign read: %v", sql, err)
		}
	}
	merge := readsOnly(t, table, Read{SQL: "t.id = s.id AND t.id < 5"})
	merge.Env = predicate.Env{Alias: "t", Joined: true}
	if got := outcomeOf(Check(t.Context(), merge, winner)); got != "clear" {
		t.Errorf("the condition of a MERGE: %s", got)
	}
	if _, err := Prepare(merge.Metadata, "idd = ?"); predicate.ErrorClass(err) != "UNRESOLVED_COLUMN.WITH_SUGGESTION" {
		t.Errorf("a misspelt column beside a parameter: %v", err)
	}
}

func TestPreparedReadsTakeValues(t *testing.T) {
	const overlap = "RANGES_OVERLAP"
	txn := readsOnly(t, metadataLine(eventsSchema))
	winner := mustParseWinner(t, 2, events("w"))
	day := func(d int) time.Time { return time.Date(2026, 1, d, 0, 0, 0, 0, time.FixedZone("", 9*3600)) }
	for _, tt := range []struct {
		sql    string
		values []any
		want   string
	}{
		{"id BETWEEN ? AND ?", []any{0, 99}, "clear"},
		{"id BETWEEN ? AND ?", []any{0, 100}, overlap},
		{"id BETWEEN ? AND ?", []any{uint8(200), int64(1 << 40)}, overlap},
		{"id BETWEEN ? AND ?", []any{180, 120}, "clear"},
		{"id < ?", []any{100.0}, "clear"},
		{"id < ?", []any{100.5}, overlap},
		{"id = ?", []any{"150"}, overlap},
		{"id = ?", []any{"abc"}, "CAST_INVALID_INPUT"},
		{"id = ?", []any{true}, "DATATYPE_MISMATCH"},
		{"id = ?", []any{nil}, "clear"},
		{"id <=> ?", []any{nil}, "clear"},
		{"site <=> ?", []any{nil}, overlap},
		{"id IN (?)", []any{[]int{300, 5}}, "clear"},
		{"id IN (?)", []any{[]int{300, 150}}, overlap},
		{"id IN (?)", []any{[]any{nil, 5}}, "clear"},
		{"id IN (?)", []any{[]int{}}, "clear"},
		{"site = ? AND id > ?", []any{"c", 5}, overlap},
		{"site = ?", []any{"a' OR true --"}, "clear"},
		{"site LIKE ?", []any{"a%"}, "clear"},
		{"day = ?", []any{day(9)}, "clear"},
		{"day = ?", []any{day(10)}, overlap},
		{"day > ?", []any{"2026-01-20"}, "clear"},
		{"id = ?", nil, "the number of values is 0"},
		{"id = ?", []any{1, 2}, "the number of values is 2"},
		{"id = ?", []any{struct{}{}}, "parameter 1"},
	} {
		txn.Reads = []Read{mustPrepare(t, txn.Metadata, tt.sql).With(tt.values...)}
		if got := outcomeOf(Check(t.Context(), txn, winner)); !strings.Contains(got, tt.want) {
			t.Errorf("%s with %v: %s, want %s", tt.sql, tt.values, got, tt.want)
		}
		// A Checker takes prepared reads, too. It treats a read with a mistake as one that may match.
		r, err := checker(t, logOf(t, 2, []string{events("w")}), Options{Mode: Stats}).Check(t.Context(), txn, 2)
		if err != nil || (r.Outcome == Clear) != (tt.want == "clear") {
			t.Errorf("%s with %v in a Checker: %s, %v", tt.sql, tt.values, r.Outcome, err)
		}
	}
}

func TestConflictOfAPreparedReadHasItsValues(t *testing.T) {
	txn := readsOnly(t, "")
	txn.Reads = []Read{mustPrepare(t, txn.Metadata, "id BETWEEN ? AND ?").With(5, 7)}
	winner := mustParseWinner(t, 2, add("far", ids(20, 29)), add("w", ids(0, 9)))
	r, err := Engine{Table: "t"}.Check(t.Context(), txn, winner)
	if err != nil || r.Conflict == nil {
		t.Fatal(r.Outcome, err)
	}
	want := "files were added to the root of table t by a concurrent update: w may contain rows of read 0 " +
		"(id BETWEEN 5 AND 7); it has id in [0, 9]."
	if got := r.Conflict.What(); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// mappedTable has the columns a and b, whose statistics have the given names.
func mappedTable(a, b string) string {
	const column = `{"name":%q,"type":"long",` +
		`"metadata":{"delta.columnMapping.id":%d,"delta.columnMapping.physicalName":%q}}`
	return metadataLine(fmt.Sprintf(`{"type":"struct","fields":[`+column+","+column+"]}", "a", 1, a, "b", 2, b),
		propColumnMappingMode+"=name")
}

func TestPreparedReadsFollowTheMetadata(t *testing.T) {
	winner := mustParseWinner(t, 2, add("w", ids(100, 200))) // has statistics under the name id
	before := readsOnly(t, mappedTable("id", "other")).Metadata
	for _, read := range []Read{mustPrepare(t, before, "a < ?").With(5), mustPrepare(t, before, "a + 1 < 5").With()} {
		for _, tt := range []struct{ name, table, want string }{
			{"as prepared", mappedTable("id", "other"), "clear"},
			{"the columns have swapped names", mappedTable("other", "id"), ErrStaleRead.Error()},
			{"another column has changed", mappedTable("id", "third"), "clear"},
			{"the column is gone", table(), ErrStaleRead.Error()},
			{"it has another type", strings.ReplaceAll(mappedTable("id", "other"), "long", "string"),
				ErrStaleRead.Error()},
		} {
			txn := readsOnly(t, tt.table, read)
			*before = *txn.Metadata // the caller changes its metadata in place
			txn.Metadata = before
			if got := outcomeOf(Check(t.Context(), txn, winner)); !strings.Contains(got, tt.want) {
				t.Errorf("%s, %s: %s, want %s", read, tt.name, got, tt.want)
			}
		}
	}
}

func TestPreparedReadsAreNotCompiledAgain(t *testing.T) {
	txn := readsOnly(t, partitionedTable())
	winner := mustParseWinner(t, 2, inPartition(1, "w", ids(100, 200)))
	ranges := mustPrepare(t, txn.Metadata, "p = ? AND id BETWEEN ? AND ?")
	constant := mustPrepare(t, txn.Metadata, "p = 2 OR id < 5")
	var before int64
	for i := range 5 {
		if i == 1 {
			before = effort.Bindings.Load() + effort.Compilations.Load()
		}
		for _, read := range []Read{ranges.With(1, i, i+5), constant.With()} {
			txn.Reads = []Read{read}
			if got := outcomeOf(Check(t.Context(), txn, winner)); got != "clear" {
				t.Fatal(got)
			}
		}
	}
	if n := effort.Bindings.Load() + effort.Compilations.Load() - before; n > 0 {
		t.Errorf("%d bindings and compilations after the first check", n)
	}
}

func TestPreparedReadsFollowTheClock(t *testing.T) {
	txn := readsOnly(t, metadataLine(eventsSchema))
	txn.Reads = []Read{mustPrepare(t, txn.Metadata, "day = current_date()").With()}
	winner := mustParseWinner(t, 2, events("w"))
	for day, want := range map[int]string{5: "clear", 15: "RANGES_OVERLAP"} {
		txn.Env = predicate.Env{Zone: time.UTC, Now: time.Date(2026, 1, day, 12, 0, 0, 0, time.UTC)}
		if got := outcomeOf(Check(t.Context(), txn, winner)); got != want {
			t.Errorf("on day %d: %s, want %s", day, got, want)
		}
	}
}

func TestPreparedReadsKeepNoTimeOfAnEarlierCheck(t *testing.T) {
	winner := mustParseWinner(t, 2, events("w"))
	for _, today := range []string{"DATE 'today'", "CAST(concat('to', 'day') AS DATE)", "substr('_today', 2)"} {
		txn := readsOnly(t, metadataLine(eventsSchema))
		txn.Reads = []Read{mustPrepare(t, txn.Metadata, "day = "+today).With()}
		var last Result
		for _, day := range []int{5, 15} {
			txn.Env = predicate.Env{Zone: time.UTC, Now: time.Date(2026, 1, day, 12, 0, 0, 0, time.UTC)}
			last, _ = Check(t.Context(), txn, winner)
		}
		if last.Outcome != Conflicting {
			t.Errorf("%s, on a day that the winner has: %s, %v", today, last.Outcome, last.Err)
		}
	}
}

func TestWinnerKeepsFewDecodedForms(t *testing.T) {
	txn := readsOnly(t, "", Read{SQL: "id < 5"})
	winner := mustParseWinner(t, 2, add("w", ids(8, 9)))
	for range 3 * maxLayouts {
		engine := Engine{PartitionZone: time.FixedZone("the same", 0)}
		if got := outcomeOf(engine.Check(t.Context(), txn, winner)); got != "clear" {
			t.Fatal(got)
		}
	}
	if n := len(winner.parsed.decoded); n > maxLayouts {
		t.Errorf("the winner keeps %d forms", n)
	}
}

func TestCachedSchemasCountTheirProperties(t *testing.T) {
	const size = 1 << 20
	for i := range 2 * maxSchemaBytes / size {
		properties := map[string]string{"comment": strings.Repeat("x", size+i)}
		if _, err := schemaOf(&action.Metadata{SchemaString: eventsSchema, Configuration: properties}); err != nil {
			t.Fatal(err)
		}
	}
	schemas.mu.RLock()
	defer schemas.mu.RUnlock()
	kept := 0
	for _, s := range schemas.byText[eventsSchema] {
		kept += len(s.configuration["comment"])
	}
	if kept > maxSchemaBytes+size {
		t.Errorf("the cache keeps %d bytes of properties", kept)
	}
}

func TestWinnersAndPreparedReadsAreShared(t *testing.T) {
	base := readsOnly(t, metadataLine(eventsSchema))
	winner := mustParseWinner(t, 2, events("w"))
	byID := mustPrepare(t, base.Metadata, "id = ?")
	bySite := mustPrepare(t, base.Metadata, "site >= ? AND (id = ? OR id IS NULL)")
	constant := mustPrepare(t, base.Metadata, "id < 5 OR site = 'a'")
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			txn := *base
			for id := 0; id < 300; id += 10 {
				inside := id >= 100 && id <= 200
				for read, conflicts := range map[Read]bool{
					byID.With(id): inside, bySite.With("c", id): inside, constant.With(): false,
				} {
					txn.Reads = []Read{read}
					if r, err := Check(t.Context(), &txn, winner); err != nil || (r.Outcome != Clear) != conflicts {
						t.Errorf("%s: %s, %v", read, r.Outcome, err)
					}
				}
			}
		})
	}
	group.Wait()
	if n := len(winner.parsed.decoded); n > 3 {
		t.Errorf("the winner was decoded %d times for three reads", n)
	}
}

func TestEngineFollowsWinnersThatAlterTheTable(t *testing.T) {
	mapping := `{"protocol":{"minReaderVersion":2,"minWriterVersion":5}}`
	mapped := metadataLine(`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":`+
		`{"delta.columnMapping.id":1,"delta.columnMapping.physicalName":"id"}}]}`, propColumnMappingMode+"=name")
	unknown := strings.Replace(timestamps, "inCommitTimestamp", "x", 1)
	txn := readsOnly(t, "")
	txn.Reads = []Read{mustPrepare(t, txn.Metadata, "id < ?").With(5)}
	for _, tt := range []struct {
		engine      Engine
		alter, then []string
		want        string
	}{
		{alter: []string{table("delta.appendOnly=true")}, then: []string{add("w", ids(8, 9))}, want: "METADATA_CHANGE"},
		{alter: []string{mapping, mapped}, then: []string{add("w", ids(8, 9))}, want: "clear"},
		{alter: []string{mapping, mapped}, then: []string{add("w", ids(0, 9))}, want: "RANGES_OVERLAP"},
		{alter: []string{unknown}, then: []string{add("w", ids(8, 9))}, want: "FEATURE_UNKNOWN"},
		{Engine{Features: append(KnownFeatures(), "x")}, []string{unknown}, []string{add("w", ids(8, 9))}, "clear"},
	} {
		winners := []*Winner{mustParseWinner(t, 2, tt.alter...), mustParseWinner(t, 3, tt.then...)}
		if got := outcomeOf(tt.engine.Check(t.Context(), txn, winners...)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.alter, got, tt.want)
		}
	}
}

// Invariant 5.
func TestEngineReturnsTheNextCommit(t *testing.T) {
	protocol := strings.Replace(rowTracking, `"appendOnly"`, `"appendOnly","inCommitTimestamp"`, 1)
	txn := race{
		protocol: protocol, table: table(propInCommitTimestamps + "=true"), mark: new(int64(9)),
		loser: []string{add("n", stats(5))},
	}.transaction(t)
	future := time.Now().Add(time.Hour).UnixMilli()
	txn.ReadTimestamp = &future
	before := text(txn.Actions)
	var winners []*Winner
	for i := range int64(3) { // each time, the same transaction of another writer has taken the version
		r, err := Check(t.Context(), txn, winners...)
		if err != nil || r.Version != 2+i {
			t.Fatal(r.Version, err)
		}
		for _, want := range []string{
			fmt.Sprintf(`"inCommitTimestamp":%d}}`+"\n", future+1+i),
			fmt.Sprintf(`"baseRowId":%d,"defaultRowCommitVersion":%d}}`+"\n", 10+5*i, r.Version),
			mark(int(14+5*i)) + "\n",
		} {
			if !bytes.Contains(r.Commit(), []byte(want)) {
				t.Errorf("%slacks %s", r.Commit(), want)
			}
		}
		w, err := NewWinner(r.Version, r.Actions...)
		if err != nil {
			t.Fatal(err)
		}
		winners = append(winners, w)
	}
	if after := text(txn.Actions); after != before || txn.CommitInfo != nil {
		t.Errorf("the transaction became %s", after)
	}
}

func TestReadsAloneAreCheckedWithInCommitTimestamps(t *testing.T) {
	const commit = `{"commitInfo":{"inCommitTimestamp":9000000000000}}`
	txn := race{protocol: timestamps, table: table(propInCommitTimestamps + "=true")}.transaction(t)
	txn.Reads = []Read{{SQL: "id < 5"}}
	lines := []string{commit, add("w", ids(8, 9))}
	r, err := checker(t, logOf(t, 2, lines), Options{Mode: Stats}).Check(t.Context(), txn, 2)
	if r.Outcome != Clear {
		t.Errorf("a Checker: %s, %v", r.Outcome, err)
	}
	txn.ReadTimestamp = new(int64(9000000000000))
	for _, winners := range [][]*Winner{nil, {mustParseWinner(t, 2, lines...)}} {
		r, err := Check(t.Context(), txn, winners...)
		if !bytes.Contains(r.Commit(), []byte(`"inCommitTimestamp":9000000000001`)) {
			t.Errorf("after %d winners: %s, %v", len(winners), r.Commit(), err)
		}
	}
}

func TestEngineFollowsAWinnerThatEnablesTimestamps(t *testing.T) {
	txn := race{loser: []string{add("n")}}.transaction(t)
	winner := mustParseWinner(t, 2, `{"commitInfo":{"inCommitTimestamp":9000000000000}}`, timestamps,
		table(propInCommitTimestamps+"=true"))
	r, err := Check(t.Context(), txn, winner)
	if !bytes.Contains(r.Commit(), []byte(`"inCommitTimestamp":9000000000001`)) {
		t.Errorf("%s, %v, %v", r.Commit(), r.Conflict, err)
	}
}

func TestEngineNeverGuessesTheMarkOfRowIDs(t *testing.T) {
	reads := race{protocol: rowTracking}.transaction(t)
	reads.Reads = []Read{{SQL: "id < 5"}}
	r, err := Check(t.Context(), reads, mustParseWinner(t, 2, `{"commitInfo":{}}`))
	if r.Outcome != Clear || bytes.Contains(r.Commit(), []byte(rowTrackingDomain)) {
		t.Errorf("without actions: %s, %v", r.Commit(), err)
	}
	reused := race{protocol: rowTracking, loser: []string{add("n", stats(1))}}.transaction(t)
	reused.head = &deltalog.Head{Version: reused.ReadVersion - 1}
	if got := outcomeOf(Check(t.Context(), reused)); !strings.Contains(got, "set RowIDHighWaterMark") {
		t.Errorf("after ReadFrom of an earlier version: %s", got)
	}
}

func TestNewWinnerTakesActionsThatAreNoPointers(t *testing.T) {
	type wrapped struct{ *action.Add }
	w, err := NewWinner(2, wrapped{&action.Add{Path: "w"}})
	if err != nil || w.parsed.NumAdds() != 1 {
		t.Errorf("the winner lacks its add: %v", err)
	}
}

func TestEngineCreatesATable(t *testing.T) {
	txn := &Transaction{ReadVersion: -1, Actions: parse(t, basicProtocol, table())}
	r, err := Check(t.Context(), txn)
	if err != nil || r.Outcome != Clear || r.Version != 0 {
		t.Fatal(r, err)
	}
	if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 0, string(r.Commit())))); got != "TABLE_CREATED" {
		t.Error(got)
	}
}

func TestEngineUpholdsTheConditionOfABatch(t *testing.T) {
	txn := race{}.transaction(t)
	txn.Actions = []action.Action{&action.Txn{AppID: "a", Version: 20, After: new(int64(10))}}
	at := func(version int64) map[string]*action.Txn { return map[string]*action.Txn{"a": {Version: version}} }
	for _, tt := range []struct {
		batches      map[string]*action.Txn
		winner, want string
	}{
		{nil, add("w"), "set Txns"},
		{at(10), add("w"), "clear"},
		{at(15), add("w"), "APPLICATION_ADVANCED"},
		{at(10), `{"txn":{"appId":"a","version":15}}`, "APPLICATION_ADVANCED"},
	} {
		txn.Txns = tt.batches
		got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 2, tt.winner)))
		if !strings.Contains(got, tt.want) {
			t.Errorf("%v and %s: %s, want %s", tt.batches, tt.winner, got, tt.want)
		}
	}
}

// A countedFile counts the files that are open.
type countedFile struct {
	*bytes.Reader
	open *int
}

func (f countedFile) Close() error {
	*f.open--
	return nil
}

// A brokenFile panics when it is read.
type brokenFile struct{ *bytes.Reader }

func (brokenFile) ReadAt([]byte, int64) (int, error) { panic("broken") }

// A worker reads the deletion vector of an added file. As after an error, the conflict stays.
func TestPanicOfAnEnginesStoreIsTheCause(t *testing.T) {
	r := newRowTable(t)
	winner, err := NewWinner(r.next, r.without(r.file("f", 1, 2, 4), 0))
	if err != nil {
		t.Fatal(err)
	}
	txn := r.txn("MERGE", []string{"id = 3"}, r.file("g", 3))
	txn.ByRows = true
	for _, open := range []func(context.Context, string) (File, error){
		func(context.Context, string) (File, error) { panic("broken") },
		func(context.Context, string) (File, error) {
			return brokenFile{bytes.NewReader(make([]byte, 100))}, nil
		},
	} {
		result, err := Engine{Open: open}.Check(t.Context(), txn, winner)
		if result.Outcome != Conflicting || !host.IsPanic(result.Conflict.Cause) {
			t.Errorf("%s, %v", result.Outcome, err)
		}
	}
}

func TestEngineMergesDeletionVectors(t *testing.T) {
	r := &rowTable{t: t, store: &storetest.Mem{}}
	r.put(deltalog.CommitName(0), []byte(vectorProtocol+"\n"+table(propDeletionVectors+"=true")+"\n"))
	f := r.file("f", 1, 2, 3, 4)
	r.next = 1
	r.commit(infoOf("WRITE"), f)
	winner, err := NewWinner(2, marking(f, r.without(f, 0))...)
	if err != nil {
		t.Fatal(err)
	}
	open := 0
	engine := Engine{Open: func(ctx context.Context, name string) (File, error) {
		data, _, err := r.store.Get(ctx, name, 1<<20)
		if err != nil {
			return nil, err
		}
		open++
		return countedFile{bytes.NewReader(data), &open}, nil
	}}
	txn := r.txn("MERGE", []string{"id = 3"}, marking(f, r.without(f, 2))...)
	merged, err := engine.Check(t.Context(), txn, winner)
	if err != nil || merged.Outcome != Clear || len(merged.Files) != 1 || open != 0 {
		t.Fatalf("%+v, %v, %d open files", merged, err, open)
	}
	r.put(merged.Files[0].Path, merged.Files[0].Data)
	marked := first[*action.Add](merged.Actions)
	vector, err := rows.Source{Table: r.store}.Vector(t.Context(), marked.DeletionVector, -1)
	if err != nil || !slices.Equal(slices.Collect(vector.All()), []int64{0, 2}) {
		t.Errorf("the file lacks the rows %v, %v", vector, err)
	}

	same := r.txn("MERGE", []string{"id = 1"}, marking(f, r.without(f, 0))...)
	if got := outcomeOf(engine.Check(t.Context(), same, winner)); got != "SAME_ROWS" {
		t.Errorf("both delete one row: %s", got)
	}
	failing := func(context.Context, string) (File, error) { return nil, errors.New("denied") }
	txn.ByRows = true
	for want, engine := range map[string]Engine{"Engine.Open is nil": {}, "denied": {Open: failing}} {
		result, err := engine.Check(t.Context(), txn, winner)
		if err != nil || result.Conflict == nil || !strings.Contains(result.Conflict.Note, want) {
			t.Errorf("%v, %v; want a conflict with the note %q", result.Conflict, err, want)
		}
	}

	// The write of the merged commit may still land, so the caller must see that the store has failed.
	contents := bytes.NewReader(make([]byte, 99))
	stalled := func(context.Context, string) (File, error) { return stalledFile{contents}, nil }
	unopened := func(context.Context, string) (File, error) { return nil, context.DeadlineExceeded }
	for _, engine := range []Engine{{Open: stalled}, {Open: unopened}} {
		result, err := engine.Check(t.Context(), txn, winner)
		if err != nil || !errors.Is(result.Conflict, context.DeadlineExceeded) {
			t.Errorf("%v, %v; want a conflict with a cause", result.Conflict, err)
		}
	}
	if result, _ := engine.Check(t.Context(), same, winner); result.Conflict.Cause != nil {
		t.Errorf("a real conflict has the cause %v", result.Conflict.Cause)
	}
}

type stalledFile struct{ *bytes.Reader }

func (stalledFile) ReadAt([]byte, int64) (int, error) { return 0, context.DeadlineExceeded }

func TestEngineHeedsTheContextAndReportsEvents(t *testing.T) {
	txn := readsOnly(t, "", Read{SQL: "id < 5"})
	winner := mustParseWinner(t, 2, add("w", ids(8, 9)))
	var counters Counters
	engine := Engine{Observer: &counters}
	if got := outcomeOf(engine.Check(t.Context(), txn, winner)); got != "clear" || counters.Checks.Load() != 1 {
		t.Errorf("%s, %s", got, &counters)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if r, err := engine.Check(ctx, txn, winner); !errors.Is(err, context.Canceled) || r.Outcome != Undetermined {
		t.Errorf("%s, %v", r.Outcome, err)
	}
}

// Allocations stand for work here, because tests don't measure time.
func TestEngineAllocatesLittleAndLinearly(t *testing.T) {
	commit, txn := tenFiles(t)
	winner := mustParseWinner(t, 2, string(commit))
	between := mustPrepare(t, txn.Metadata, "id BETWEEN ? AND ?")
	allocations := func(reads int) float64 {
		txn.Reads = nil
		for i := range reads {
			txn.Reads = append(txn.Reads, between.With(-10*i, -10*i+5))
		}
		return testing.AllocsPerRun(10, func() {
			if r, err := Check(t.Context(), txn, winner); r.Outcome != Clear {
				t.Fatal(r.Outcome, err)
			}
		})
	}
	if n := allocations(1); n > 20 {
		t.Errorf("%v allocations for one read", n)
	}
	if hundred, thousand := allocations(100), allocations(1000); thousand > 11*hundred {
		t.Errorf("%v allocations for 100 reads, and %v for 1000", hundred, thousand)
	}
}

// FuzzEngine gives any text to an Engine as the schema, the read, its value, the actions and the winner. The Engine
// must not panic, and may only say "clear" where a Checker does.
func FuzzEngine(f *testing.F) {
	for _, sql := range []string{"id < ?", "id IN (?, 150)", "site >= ? AND id > 1", "day = ?", `"id" = ?`} {
		for _, winner := range []string{events("w"), remove("f") + "\n" + events("w"), table("a=b"), rowTracking, "{"} {
			f.Add(eventsSchema, sql, int64(5), "c", remove("f")+"\n"+add("n"), winner)
			f.Add(eventsSchema, sql, int64(150), "", "", winner)
		}
	}
	f.Fuzz(func(t *testing.T, schemaString, sql string, number int64, word, actions, commit string) {
		txn := race{}.transaction(t)
		txn.Metadata.SchemaString = schemaString
		for a, err := range action.All(strings.NewReader(actions), 0) {
			if err != nil {
				return
			}
			txn.Actions = append(txn.Actions, a)
		}
		prepared, err := Prepare(txn.Metadata, sql)
		winner, parseErr := ParseWinner(2, []byte(commit))
		txn.Reads = []Read{{SQL: sql}}
		if err == nil && word == "" {
			txn.Reads[0] = prepared.With(number)
		} else if err == nil {
			txn.Reads[0] = prepared.With(word)
		}
		got, checkErr := Check(t.Context(), txn, winner)
		if _, panicked := errors.AsType[*PanicError](errors.Join(err, parseErr, checkErr)); panicked {
			t.Fatal(err, parseErr, checkErr)
		}
		if checkErr != nil {
			return
		}
		// A second read keeps the Checker from using a template.
		txn.Reads = append(txn.Reads, Read{SQL: "false"})
		want, err := checker(t, logOf(t, 2, []string{commit}), Options{Mode: Stats}).Check(t.Context(), txn, 2)
		if err == nil && got.Outcome == Clear && want.Outcome != Clear {
			t.Errorf("clear, but a Checker finds %v", want.Conflict)
		}
	})
}
