package conflict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const (
	basicProtocol = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}`
	rowTracking   = `{"protocol":{"minReaderVersion":1,"minWriterVersion":7,"writerFeatures":["domainMetadata",` +
		`"rowTracking","invariants","appendOnly"]}}`
	timestamps = `{"protocol":{"minReaderVersion":1,"minWriterVersion":7,"writerFeatures":["inCommitTimestamp",` +
		`"invariants","appendOnly"]}}`
)

// noDataChange is a member for [add] and [remove].
const noDataChange = `"dataChange":false`

const changeDataLine = `{"cdc":{"path":"c","partitionValues":{},"size":1,"dataChange":false}}`

// table returns the metaData line of a table with a column id. properties have the form "key=value".
func table(properties ...string) string {
	return metadataLine(`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
		properties...)
}

func metadataLine(schemaString string, properties ...string) string {
	m := &action.Metadata{
		ID: "t", Format: action.Format{Provider: "parquet"}, SchemaString: schemaString,
		Configuration: map[string]string{},
	}
	for _, p := range properties {
		key, value, _ := strings.Cut(p, "=")
		m.Configuration[key] = value
	}
	return string(action.Append(nil, m))
}

// add and remove return lines with file actions; more are additional JSON members.
func add(path string, more ...string) string {
	return fmt.Sprintf(`{"add":{"path":%q,"partitionValues":{},"size":1,"modificationTime":0%s}}`,
		path, members("dataChange", more))
}

func remove(path string, more ...string) string {
	return fmt.Sprintf(`{"remove":{"path":%q%s}}`, path, members("dataChange", more))
}

func members(dataChange string, more []string) string {
	if !slices.ContainsFunc(more, func(m string) bool { return strings.HasPrefix(m, `"`+dataChange+`"`) }) {
		more = append([]string{`"` + dataChange + `":true`}, more...)
	}
	return "," + strings.Join(more, ",")
}

func stats(records int) string { return fmt.Sprintf(`"stats":"{\"numRecords\":%d}"`, records) }

func domain(name, configuration string) string {
	return string(action.Append(nil, &action.DomainMetadata{Domain: name, Configuration: configuration}))
}

func mark(n int) string { return string(action.Append(nil, markAction(int64(n)))) }

func parse(t testing.TB, lines ...string) []action.Action {
	t.Helper()
	var actions []action.Action
	for _, line := range lines {
		a, err := action.Parse([]byte(line))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		actions = append(actions, a)
	}
	return actions
}

// A race is a loser that read version 1, and the winners, which are versions 2, 3 and so on.
type race struct {
	protocol string // line; empty means basicProtocol
	table    string // line; empty means table()
	mark     *int64
	loser    []string // lines, including commitInfo
	reads    func(*Transaction)
	winners  [][]string
}

func (r race) transaction(t testing.TB) *Transaction {
	protocol, metadata := basicProtocol, table()
	if r.protocol != "" {
		protocol = r.protocol
	}
	if r.table != "" {
		metadata = r.table
	}
	txn := &Transaction{
		ReadVersion: 1, RowIDHighWaterMark: r.mark,
		Protocol: parse(t, protocol)[0].(*action.Protocol), Metadata: parse(t, metadata)[0].(*action.Metadata),
	}
	for _, a := range parse(t, r.loser...) {
		if info, ok := a.(*action.CommitInfo); ok {
			txn.CommitInfo = info
		} else {
			txn.Actions = append(txn.Actions, a)
		}
	}
	if r.reads != nil {
		r.reads(txn)
	}
	if txn.ReadFiles == nil { // a race lists all files that the loser read
		txn.ReadFiles = []ReadFile{}
	}
	return txn
}

var winnerTime = time.UnixMilli(1_000_000)

// logOf returns a log with the given commits, starting at version first. They were written at winnerTime.
func logOf(t testing.TB, first int64, commits ...[]string) *deltalog.Log {
	t.Helper()
	store := &storetest.Mem{}
	for i, lines := range commits {
		name := deltalog.CommitName(first + int64(i))
		if err := store.PutIfAbsent(context.Background(), name, []byte(strings.Join(lines, "\n")+"\n")); err != nil {
			t.Fatal(err)
		}
		store.SetModTime(name, winnerTime)
	}
	return deltalog.Open(store, deltalog.Options{})
}

func checker(t testing.TB, log *deltalog.Log, o Options) *Checker {
	t.Helper()
	if o.Memory == nil {
		o.Memory = arrowtest.Allocator(t)
	}
	if o.Cache == nil {
		o.Cache = NewWinnerCache(0)
		t.Cleanup(o.Cache.Close)
	}
	c, err := NewChecker(log, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func text(actions []action.Action) string {
	var lines [][]byte
	for _, a := range actions {
		lines = append(lines, action.Append(nil, a))
	}
	return string(bytes.Join(lines, []byte("\n")))
}

func TestLostCreation(t *testing.T) {
	txn := &Transaction{ReadVersion: -1, Actions: parse(t, basicProtocol, table())}
	for other, says := range map[string]string{
		table():                   "version 0 already exists, with the same schema, partitioning and properties.",
		table("delta.x=1"):        `with these differences: delta.x: unset, now "1"`,
		metadataLine("{\"a\":1}"): "with these differences: schemaString",
		strings.Replace(table(), `"id":"t"`, `"id":"other"`, 1): "with the same schema",
	} {
		log := logOf(t, 0, []string{basicProtocol, other, add("b")})
		for mode, reads := range map[Mode][]Read{Off: nil, Stats: {{SQL: "id < 5"}}} {
			txn.Reads = reads
			result, err := checker(t, log, Options{Mode: mode}).Check(context.Background(), txn, Newest)
			if err != nil || result.Conflict == nil || result.Conflict.Reason != TableCreated ||
				!strings.Contains(result.Conflict.Error(), says) {
				t.Errorf("%s: %v, %v; want %q", mode, result.Conflict, err, says)
			}
		}
	}
}

// Invariant 5.
func TestRebasingLeavesTheTransactionAlone(t *testing.T) {
	r := race{protocol: rowTracking, mark: new(int64(99)),
		table: table("delta.enableInCommitTimestamps=true", "delta.isolationLevel=WriteSerializable"),
		loser: []string{
			`{"commitInfo":{"inCommitTimestamp":5,"tags":{"a":"b"}}}`, add("a", stats(5), `"baseRowId":100`),
			remove("f"), mark(104),
		},
		winners: [][]string{
			{`{"commitInfo":{"inCommitTimestamp":9,"isBlindAppend":true}}`,
				add("b", stats(5), `"baseRowId":100`), mark(104)},
		}}
	txn := r.transaction(t)
	before := text(append([]action.Action{txn.CommitInfo}, txn.Actions...))
	if _, err := checker(t, logOf(t, 2, r.winners...), Options{}).Check(context.Background(), txn, Newest); err != nil {
		t.Fatal(err)
	}
	if after := text(append([]action.Action{txn.CommitInfo}, txn.Actions...)); after != before {
		t.Errorf("the transaction changed:\n%s\n%s", before, after)
	}
}

func TestAGapBetweenVersionsIsAnError(t *testing.T) {
	result, err := checker(t, logOf(t, 3, []string{add("b")}), Options{}).Check(context.Background(),
		race{loser: []string{add("a")}}.transaction(t), Newest)
	if err == nil || result.Outcome != Undetermined {
		t.Errorf("%v, %v", result.Outcome, err)
	}
}

// A committer takes its winners from memory, where no listing shows a gap.
func TestNoWinnerIsSkipped(t *testing.T) {
	loser, err := defaultChecker.newCandidate(race{loser: []string{add("a")}}.transaction(t))
	if err != nil {
		t.Fatal(err)
	}
	if defaultChecker.against(t.Context(), loser, mustParseWinner(t, 3, add("b")).parsed) == nil {
		t.Error("the transaction is cleared without version 2")
	}
}

// TestUnreadablePathsAreRefused: a log with such an add or remove could no longer be read.
func TestUnreadablePathsAreRefused(t *testing.T) {
	for name, a := range map[string]action.Action{
		"an add without a path":      &action.Add{DataChange: true},
		"an add outside the table":   &action.Add{Path: "../x", DataChange: true},
		"a remove outside the table": &action.Remove{Path: "a/../../x", DataChange: true},
	} {
		txn := race{loser: []string{add("a")}}.transaction(t)
		txn.Actions = []action.Action{a}
		result, err := checker(t, logOf(t, 2), Options{}).Check(context.Background(), txn, Newest)
		if !errors.Is(err, ErrTransaction) || result.Outcome != Undetermined {
			t.Errorf("%s: %v, %v; want an invalid transaction", name, result.Outcome, err)
		}
		t.Log(err)
	}
}

func TestACreationLosesToAnIncompleteOne(t *testing.T) {
	for line, want := range map[string]Reason{basicProtocol: TableCreated, table(): MetadataChangeBoth} {
		txn := &Transaction{ReadVersion: -1, Actions: parse(t, basicProtocol, table())}
		if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 0, line))); got != string(want) {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestACreationLooksNothingUp(t *testing.T) {
	for line, want := range map[string]error{
		`{"txn":{"appId":"a","version":1}}`: nil,
		add(escaped, noDataChange):          ErrTransaction,
	} {
		txn := &Transaction{ReadVersion: -1, CommitInfo: infoOf("CLONE")}
		txn.Actions = parse(t, basicProtocol, table(), line)
		c := newCommitter(t, &storetest.Mem{}, CommitOptions{Clock: &noWait{}})
		if _, err := c.Commit(t.Context(), txn); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", line, err, want)
		}
	}
}

func TestReadsAreValidatedOnceTheTableExists(t *testing.T) {
	reads := []Read{{SQL: "missing = 1"}}
	creation := &Transaction{ReadVersion: -1, Reads: reads, Actions: parse(t, basicProtocol, table())}
	mustBeClear(t)(Check(t.Context(), creation))
	txn := readsOnly(t, "", reads...)
	txn.ReadVersion = 0
	if _, err := Check(t.Context(), txn); err == nil {
		t.Error("a read of a missing column is accepted")
	}
}

func TestAnApplicationOrADomainIsEnoughToCheck(t *testing.T) {
	winner := mustParseWinner(t, 2, `{"txn":{"appId":"a","version":1}}`, domain("d", ""))
	for want, reads := range map[Reason]func(*Transaction){
		ApplicationAdvanced: func(txn *Transaction) { txn.ReadAppIDs = []string{"a"} },
		DomainChanged:       func(txn *Transaction) { txn.ReadDomains = []string{"d"} },
	} {
		txn := race{reads: reads}.transaction(t)
		if got := outcomeOf(Check(t.Context(), txn, winner)); got != string(want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestNoAddedFileCountsForABackfill(t *testing.T) {
	for _, operation := range []string{backfillOperation, unbackfillOperation} {
		r := race{loser: []string{infoLine(operation), add("f", noDataChange)}, winners: [][]string{{add("w")}}}
		r.loser = append(r.loser, `{"txn":{"appId":"a","version":1}}`) // rules out SnapshotIsolation
		r.reads = func(txn *Transaction) { txn.ReadWholeTable = true }
		if got := outcomeOf(checkRace(t, r, Stats)); got != "clear" {
			t.Errorf("%s: %s", operation, got)
		}
	}
}

func TestWithoutPredicatesOnlyThePartitionsOfFilesConflict(t *testing.T) {
	winner := mustParseWinner(t, 2, addTo(`{"k":"a"}`))
	txn := keyedBy(t, "string")
	txn.Actions = parse(t, domain("d", ""))
	txn.Protocol = first[*action.Protocol](parse(t, listing("", "domainMetadata")))
	txn.CommitInfo = first[*action.CommitInfo](parse(t, infoLine("isBlindAppend=false")))
	if got := outcomeOf(Check(t.Context(), txn, winner)); !strings.Contains(got, "set Reads") {
		t.Errorf("without files: %s", got)
	}

	txn.ReadFiles = []ReadFile{{Path: "f"}}
	result, err := Check(t.Context(), txn, winner)
	if result.Conflict == nil || result.Conflict.Read != -1 {
		t.Errorf("%v, %v; want a conflict that names no read", result.Conflict, err)
	}
}
