package conflict

import (
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A twoWriters is a table whose version 0 has the given lines. It passes transactions to an Engine and to a Committer.
type twoWriters struct {
	*testing.T
	log *deltalog.Log
}

func newTwoWriters(t *testing.T, lines ...string) twoWriters {
	store := &storetest.Mem{}
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), []byte(strings.Join(lines, "\n"))); err != nil {
		t.Fatal(err)
	}
	return twoWriters{t, deltalog.Open(store, deltalog.Options{})}
}

// begin returns a transaction that has read the newest version.
func (w twoWriters) begin(lines ...string) *Transaction {
	s, err := w.log.Snapshot(w.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		w.Fatal(err)
	}
	defer s.Close()
	txn := race{loser: lines}.transaction(w)
	txn.ReadFiles = nil
	if err := txn.ReadFrom(s); err != nil {
		w.Fatal(err)
	}
	return txn
}

func (w twoWriters) commit(txn *Transaction) (Committed, error) {
	c, err := NewCommitter(w.Context(), w.log, CommitOptions{SkipProbe: true})
	if err != nil {
		w.Fatal(err)
	}
	defer c.Close()
	return c.Commit(w.Context(), txn)
}

func idsFrom(base, version int) string {
	return fmt.Sprintf(`"baseRowId":%d,"defaultRowCommitVersion":%d`, base, version)
}

// trackedTable has row ids, deletion vectors, and the file f with the row ids 10 to 19.
var trackedTable = []string{
	listing("deletionVectors", "rowTracking domainMetadata"),
	table(propRowTracking+"=true", propDeletionVectors+"=true"), mark(19), add("f", stats(10), idsFrom(10, 0)),
}

var stampedTable = []string{
	`{"commitInfo":{"inCommitTimestamp":1000}}`, timestamps, table(propInCommitTimestamps + "=true"),
}

// Invariant 9.
func TestBothWritersRefuseTheSameMistakes(t *testing.T) {
	plain := []string{basicProtocol, table(), add("f", stats(10))}
	info := func(name, value string) func(*Transaction) {
		return func(txn *Transaction) {
			txn.CommitInfo = &action.CommitInfo{}
			txn.CommitInfo.Set(name, []byte(value))
		}
	}
	with := func(a action.Action) func(*Transaction) {
		return func(txn *Transaction) { txn.Actions = append(txn.Actions, a) }
	}
	readAt := func(stamp int64) func(*Transaction) {
		return func(txn *Transaction) { txn.ReadTimestamp = &stamp }
	}
	type embedding struct{ *action.Add }
	twoRows := strings.Replace(inlineVector, `"cardinality":1`, `"cardinality":2,"offset":1`, 1)
	for _, tt := range []struct {
		name         string
		table, lines []string
		edit         func(*Transaction)
		want         string
	}{
		{"an unknown feature", []string{listing("", "x"), table()}, []string{add("n")}, nil, "table feature x"},
		{"a feature that the table lacks", plain, []string{domain("d", "")}, nil, "needs table feature"},
		{"append-only", []string{basicProtocol, table("delta.appendOnly=true")}, []string{remove("f")}, nil,
			"append-only"},
		{"no partition value", []string{basicProtocol, partitionedBy(intColumn)}, []string{add("n")}, nil, "missing"},
		{"a partition value of no column", plain, []string{addTo(`{"p":"1"}`)}, nil, "leave it out"},
		{"a partition value that isn't UTF-8", plain, nil,
			with(&action.Add{Path: "n", DataChange: true, PartitionValues: map[string]*string{"p": new("\xff")}}),
			"UTF-8"},
		{"a space in a path", plain, []string{add("new file")}, nil, "invalid file URI"},
		{"a percent sign in a path", plain, []string{add("100%.parquet")}, nil, "invalid file URI"},
		{"a remove by the file's name", plain, []string{remove("a b")}, nil, "the file's name"},
		{"change data without a path", plain, nil, with(&action.CDC{}), "path is empty"},
		{"text without quotes", plain, []string{add("n")}, info("userMetadata", "night run"), "not JSON"},
		{"parameters as a string", plain, []string{add("n")}, info("operationParameters", `"{}"`), "JSON object"},
		{"an incomplete vector", trackedTable, nil,
			with(&action.Remove{Path: "f", DataChange: true, DeletionVector: &action.DeletionVector{}}), "storageType"},
		{"an embedded action", plain, nil, with(embedding{newFile("n")}), "embeds"},
		{"an add as an unknown action", plain, nil, with(&action.Unknown{Key: "add", Text: []byte(`{"path":"n"}`)}),
			"would be read as add"},
		{"a schema that is no JSON", plain, []string{metadataLine("id long")}, nil, "metaData: schema"},
		{"a vector without its remove", trackedTable, []string{add("f", stats(10), idsFrom(10, 0), inlineVector)}, nil,
			"in the table twice"},
		{"a file that loses its vector", trackedTable, []string{add("f", stats(10), idsFrom(10, 0))},
			func(txn *Transaction) { txn.ReadFiles = []ReadFile{{Path: "f", DeletionVector: "uab@1"}} },
			"in the table twice"},
		{"a vector without the old rows", trackedTable, []string{
			`{"commitInfo":{"operation":"DELETE"}}`, remove("f", idsFrom(10, 0), twoRows),
			add("f", stats(10), inlineVector),
		}, nil, "would come back"},
		{"other row ids", trackedTable,
			[]string{remove("f", idsFrom(10, 0)), add("f", stats(10), idsFrom(0, 0), inlineVector)}, nil, "as it was"},
		{"the row ids of the old file", trackedTable,
			[]string{remove("f", idsFrom(10, 0)), add("n", stats(9), idsFrom(10, 0))}, nil, "has the row ids of f"},
		{"a mark below a removed file", trackedTable, []string{remove("f", idsFrom(10, 0)), add("n", stats(9))},
			func(txn *Transaction) { txn.RowIDHighWaterMark = new(int64(0)) }, "beyond RowIDHighWaterMark"},
		{"microseconds", stampedTable, []string{add("n")}, readAt(time.Now().UnixMicro()), "milliseconds"},
		{"seconds", stampedTable, []string{add("n")}, readAt(time.Now().Unix()), "milliseconds"},
		{"nanoseconds", stampedTable, []string{add("n")}, info("inCommitTimestamp", fmt.Sprint(time.Now().UnixNano())),
			"milliseconds"},
	} {
		w := newTwoWriters(t, tt.table...)
		txn := w.begin(tt.lines...)
		if tt.edit != nil {
			tt.edit(txn)
		}
		_, byEngine := Check(t.Context(), txn)
		_, byCommitter := w.commit(txn)
		for _, err := range []error{byEngine, byCommitter} {
			if !errors.Is(err, ErrTransaction) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
			}
		}
	}
}

func TestAFileThatIsAddedAgainKeepsItsRowIDs(t *testing.T) {
	again := add("f", stats(10), inlineVector)
	w := newTwoWriters(t, trackedTable...)
	r, err := Check(t.Context(), w.begin(remove("f", idsFrom(10, 0)), again), mustParseWinner(t, 1, mark(50)))
	if got := string(r.Commit()); !strings.Contains(got, `"cardinality":1},`+idsFrom(10, 0)) {
		t.Errorf("with the ids in the remove: %s, %v", got, err)
	}
	for _, lines := range [][]string{
		{remove("f"), again},
		{`{"commitInfo":{"operation":"COMPUTE STATS"}}`, add("f", stats(10), `"dataChange":false`)},
	} {
		w := newTwoWriters(t, trackedTable...)
		if _, err := Check(t.Context(), w.begin(lines...)); !errors.Is(err, ErrTransaction) {
			t.Errorf("an Engine can't know the ids of %s: %v", lines, err)
		}
		committed, err := w.commit(w.begin(lines...))
		if err != nil {
			t.Fatal(err)
		}
		if a, _ := committed.Written.Add(0); *a.BaseRowID != 10 || *a.DefaultRowCommitVersion != 0 {
			t.Errorf("a Committer has written %s", action.Append(nil, a))
		}
	}
}

func TestANewFileMayHaveAVector(t *testing.T) {
	w := newTwoWriters(t, trackedTable...)
	txn := w.begin(add("n", stats(3), inlineVector))
	if _, err := w.commit(txn); err != nil {
		t.Errorf("a Committer finds that the file is new: %v", err)
	}
	txn.ReadFiles = []ReadFile{}
	if got := outcomeOf(Check(t.Context(), txn)); got != "clear" {
		t.Errorf("ReadFiles show that the file is new: %s", got)
	}
}

func TestEngineAsksAgainForWhatAReusedTransactionLacks(t *testing.T) {
	batch := &action.Txn{AppID: "a", Version: 2, After: new(int64(-1))}
	for _, tt := range []struct {
		table  []string
		extra  []action.Action
		field  string
		update func(*Transaction)
	}{
		{trackedTable, nil, "RowIDHighWaterMark", func(txn *Transaction) { txn.RowIDHighWaterMark = new(int64(19)) }},
		{trackedTable, nil, "RowIDHighWaterMark", func(txn *Transaction) { *txn.RowIDHighWaterMark += 5 }},
		{stampedTable, nil, "ReadTimestamp", func(txn *Transaction) { txn.ReadTimestamp = new(int64(2000)) }},
		{[]string{basicProtocol, table()}, []action.Action{batch}, "Txns", func(txn *Transaction) {
			txn.Txns["a"], batch.After = &action.Txn{AppID: "a", Version: 1}, new(int64(1))
		}},
	} {
		txn := newTwoWriters(t, tt.table...).begin(add("n", stats(1)))
		txn.Actions = append(txn.Actions, tt.extra...)
		txn.ReadVersion++
		if got := outcomeOf(Check(t.Context(), txn)); !strings.Contains(got, "set "+tt.field) {
			t.Errorf("with the old %s: %s", tt.field, got)
		}
		tt.update(txn)
		if got := outcomeOf(Check(t.Context(), txn)); got != "clear" {
			t.Errorf("with a new %s: %s", tt.field, got)
		}
	}
}

func TestTheMarkOfRowIDsNeverFalls(t *testing.T) {
	w := newTwoWriters(t, trackedTable...)
	r, err := Check(t.Context(), w.begin(add("n", stats(1))), mustParseWinner(t, 1, mark(3)))
	if !strings.Contains(string(r.Commit()), idsFrom(20, 2)) {
		t.Errorf("after a winner with a lower mark: %s, %v", r.Commit(), err)
	}
	r, err = Check(t.Context(), w.begin(mark(3)))
	if !strings.Contains(string(r.Commit()), mark(19)) {
		t.Errorf("with a lower mark of its own: %s, %v", r.Commit(), err)
	}
}

func TestEngineRefusesIncompleteWinners(t *testing.T) {
	for _, tt := range []struct {
		table        []string
		winner, want string
	}{
		{trackedTable, add("w", stats(5), idsFrom(20, 1)), "beyond the mark"},
		{trackedTable, add("w", idsFrom(20, 1)), "beyond the mark"},
		{trackedTable, add("w", stats(5)), "has no row ids"},
		{trackedTable, add("f", stats(10), idsFrom(10, 0)), "clear"},
		{trackedTable, add("empty", stats(0), idsFrom(20, 1)), "clear"},
		{stampedTable, add("w"), "no in-commit timestamp"},
		{stampedTable, infoLine("timestamp=5"), "no in-commit timestamp"},
		{[]string{timestamps, table()}, add("w"), "clear"},                             // only the feature is supported
		{[]string{stampedTable[0], basicProtocol, stampedTable[2]}, add("w"), "clear"}, // only the property is set
	} {
		txn := newTwoWriters(t, tt.table...).begin(add("n", stats(1)))
		got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 1, tt.winner)))
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %s", tt.winner, got, tt.want)
		}
	}
}

func TestRowIDsThatAWinnerMayHaveGivenAreSkipped(t *testing.T) {
	w := newTwoWriters(t, listing("", "rowTracking domainMetadata"), table(), mark(19))
	winner := mustParseWinner(t, 1, add("v", stats(5)), add("w", stats(2)))
	r, err := Check(t.Context(), w.begin(add("n", stats(1))), winner)
	if got := string(r.Commit()); !strings.Contains(got, idsFrom(27, 2)) || !strings.Contains(got, mark(27)) {
		t.Errorf("%s, %v", got, err)
	}
}

func TestEngineRemovesFilesWithAColonAsDeltaRsSpellsThem(t *testing.T) {
	for path, want := range map[string]string{
		"time=03:06:40/f": "clear", "my%20file:1.parquet": "clear", "s3://[::1]/t/f": "clear",
		"my file:1": "invalid file URI",
	} {
		txn := race{loser: []string{add("n"), remove(path)}}.transaction(t)
		if got := outcomeOf(Check(t.Context(), txn)); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
}

func TestInCommitTimestampIsNotTheTimestampOfCommitInfo(t *testing.T) {
	before := time.Now()
	for _, given := range []int64{before.Add(-time.Hour).UnixMilli(), before.Unix(), before.UnixMicro()} {
		txn := newTwoWriters(t, stampedTable...).begin(fmt.Sprintf(`{"commitInfo":{"timestamp":%d}}`, given), add("n"))
		r, err := Check(t.Context(), txn)
		if err != nil {
			t.Fatal(err)
		}
		got := *first[*action.CommitInfo](r.Actions).InCommitTimestamp()
		if got < before.UnixMilli() || got > time.Now().UnixMilli() {
			t.Errorf("with the timestamp %d, the commit has the time %s", given, time.UnixMilli(got))
		}
	}
}

func TestEngineCommitsEachBatchOnce(t *testing.T) {
	batch := func(n int) string { return fmt.Sprintf(`{"txn":{"appId":"a","version":%d}}`, n) }
	w := newTwoWriters(t, basicProtocol, table(), batch(4))
	for _, tt := range []struct {
		own          int
		winner, want string
	}{
		{5, add("w"), "clear"},
		{4, add("w"), "BATCH_COMMITTED"},
		{5, batch(5), "BATCH_COMMITTED"},
		{6, batch(5), "APPLICATION_ADVANCED"},
	} {
		txn := w.begin(batch(tt.own), add("n"))
		if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 1, tt.winner))); got != tt.want {
			t.Errorf("batch %d after %s: %s, want %s", tt.own, tt.winner, got, tt.want)
		}
	}
}

func TestTheNameOfAnOperationDoesNotSpareReadingRows(t *testing.T) {
	r := newRowTable(t)
	f := r.file("f", 5, 5, 6)
	r.commit(infoOf("DELETE"), marking(f, r.without(f, 0))...)
	c := checker(t, deltalog.Open(r.store, deltalog.Options{}), Options{Mode: Stats, RowLevel: true})
	for _, operation := range []string{"DELETE", "UPDATE"} {
		txn := r.txn(operation, []string{"id = 5"}, marking(f, r.without(f, 1))...)
		if got := outcomeOf(c.Check(t.Context(), txn, 2)); got != "ROWS_MATCH" {
			t.Errorf("a program's %s: %s", operation, got)
		}
		txn.SparkStatement = true
		if got := outcomeOf(c.Check(t.Context(), txn, 2)); got != "clear" {
			t.Errorf("Spark's %s: %s", operation, got)
		}
	}
}

func TestParseWinnerRefusesOtherFilesOfTheLog(t *testing.T) {
	checksum := `{"tableSizeBytes":1,"numFiles":1,"protocol":{"minReaderVersion":1,"minWriterVersion":2}}`
	for text, want := range map[string]string{
		basicProtocol + "\n" + `{"checkpointMetadata":{"version":2}}`:      "a checkpoint",
		basicProtocol + "\n" + `{"checkpoint\u004detadata":{"version":2}}`: "a checkpoint",
		checksum:                           "a checksum file",
		`{"commitInfo":{"readVersion":2}}`: "a later one",
	} {
		if _, err := ParseWinner(2, []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	mustParseWinner(t, 2, `{"commitInfo":{"readVersion":1,"userMetadata":"checkpointMetadata"}}`)
}

func TestReadFilesMayHaveAbsolutePaths(t *testing.T) {
	winner := mustParseWinner(t, 2, remove("p=a%20b/f"))
	for path, want := range map[string]string{
		"/data/t/p=a b/f": "FILE_REMOVED", "s3://bucket/t/p=a%20b/f": "FILE_REMOVED", "/data/t/p=c/f": "clear",
	} {
		txn := readsOnly(t, "", Read{SQL: "id < 5"})
		txn.ReadFiles = []ReadFile{{Path: path}}
		if got := outcomeOf(Check(t.Context(), txn, winner)); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
}

func TestAFormatThatIsLeftOutIsNoChange(t *testing.T) {
	winner := mustParseWinner(t, 2, table())
	for _, format := range []action.Format{{}, {Provider: "parquet"}, {Fields: []action.Field{}}} {
		txn := race{loser: []string{add("n")}}.transaction(t)
		txn.Metadata.Format = format
		if got := outcomeOf(Check(t.Context(), txn, winner)); got != "clear" {
			t.Errorf("%#v: %s", format, got)
		}
	}
}

func TestEngineSetsProfilerLabels(t *testing.T) {
	var table, phase string
	engine := Engine{Table: "events", Open: func(ctx context.Context, _ string) (File, error) {
		table, _ = pprof.Label(ctx, "deltaskip.table")
		phase, _ = pprof.Label(ctx, "deltaskip.phase")
		return nil, errors.ErrUnsupported
	}}
	txn := readsOnly(t, "", Read{SQL: "id = 5"})
	txn.ByRows = true
	if _, err := engine.Check(t.Context(), txn, mustParseWinner(t, 2, add("w", ids(0, 9)))); err != nil {
		t.Fatal(err)
	}
	if table != "events" || phase != "check" {
		t.Errorf("the labels are %q and %q", table, phase)
	}
}
