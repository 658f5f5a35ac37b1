package conflict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// opening returns an engine that opens the table's files.
func (r *rowTable) opening() Engine {
	return Engine{Open: func(ctx context.Context, name string) (File, error) {
		data, _, err := r.store.Get(ctx, name, 1<<20)
		return bytes.NewReader(data), err
	}}
}

// snapshotOf writes version 0 with some files, and returns it with a transaction that has begun there.
func (r *rowTable) snapshotOf(files ...action.Action) (*deltalog.Snapshot, *Transaction) {
	r.put(deltalog.CommitName(0), []byte(vectorProtocol+"\n"+table(propDeletionVectors+"=true")+"\n"+text(files)))
	s, err := deltalog.Open(r.store, deltalog.Options{}).Snapshot(r.t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { s.Close() })
	txn := &Transaction{}
	if err := txn.ReadFrom(s); err != nil {
		r.t.Fatal(err)
	}
	return s, txn
}

func TestSelectFiles(t *testing.T) {
	r := newRowTable(t)
	low, high, unknown := r.without(r.file("low", 1, 2, 3), 0), r.file("high", 100, 101), newFile("unknown")
	low.BaseRowID, low.Tags = new(int64(7)), map[string]*string{"kept": new("yes")}
	s, txn := r.snapshotOf(low, high, unknown)
	files, err := txn.SelectFiles(t.Context(), s, Read{SQL: "id < 5"})
	if err != nil || len(files) != 2 {
		t.Fatal(files, err)
	}
	if got, want := text([]action.Action{files[0], files[1]}), text([]action.Action{low, unknown}); got != want {
		t.Errorf("selected\n%s\nwant\n%s", got, want)
	}
	if len(txn.Reads) != 1 || len(txn.ReadFiles) != 2 || txn.ReadFiles[0].DeletionVector != low.Key().DV {
		t.Errorf("reads %v, files %v", txn.Reads, txn.ReadFiles)
	}
	for path, want := range map[string]string{"low": string(FileRemoved), "high": "clear"} {
		if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 1, remove(path)))); got != want {
			t.Errorf("a winner removes %s: %s, want %s", path, got, want)
		}
	}
}

// Invariant 1.
func TestSelectFilesTellsNoneFromUnknown(t *testing.T) {
	r := newRowTable(t)
	s, begun := r.snapshotOf(r.file("f", 1, 2))
	for earlier, want := range map[string]string{"": "clear", "id = 1": string(FileRemoved)} {
		txn := *begun
		if earlier != "" {
			txn.Reads = []Read{{SQL: earlier}}
		}
		if files, err := txn.SelectFiles(t.Context(), s, Read{SQL: "id > 5"}); err != nil || len(files) > 0 {
			t.Fatal(files, err)
		}
		if got := outcomeOf(Check(t.Context(), &txn, mustParseWinner(t, 1, remove("f")))); got != want {
			t.Errorf("after the read %q: %s, want %s", earlier, got, want)
		}
	}
}

func TestSelectFilesRefuses(t *testing.T) {
	r := newRowTable(t)
	s, begun := r.snapshotOf(r.file("f", 1, 2))
	later := *begun
	later.ReadVersion++
	for _, tt := range []struct {
		txn       *Transaction
		snapshot  *deltalog.Snapshot
		sql, want string
	}{
		{&Transaction{}, s, "id = 1", "call ReadFrom"},
		{&later, s, "id = 1", "call ReadFrom"},
		{begun, nil, "id = 1", "call ReadFrom"},
		{begun, s, "ib = 1", "ib"},
		{begun, s, `"id" = 1`, "id"},
		{begun, s, "id =", "id ="},
	} {
		_, err := tt.txn.SelectFiles(t.Context(), tt.snapshot, Read{SQL: tt.sql})
		if err == nil || !strings.Contains(err.Error(), tt.want) || tt.txn.readsSomething() {
			t.Errorf("%s: %v, want %q and no read", tt.sql, err, tt.want)
		}
	}
}

// The old actions would remove a file that the table no longer has, and add its rows a second time.
func TestSelectedFilesStayWithTheirVersion(t *testing.T) {
	r := newRowTable(t)
	s, txn := r.snapshotOf(r.file("f", 1, 2))
	if _, err := txn.SelectFiles(t.Context(), s, Read{SQL: "id = 1"}); err != nil {
		t.Fatal(err)
	}
	r.put(deltalog.CommitName(1), []byte(remove("f")))
	next, err := s.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer next.Close()
	if err := txn.ReadFrom(s); err != nil {
		t.Errorf("the same version: %v", err)
	}
	if err := txn.ReadFrom(next); !errors.Is(err, ErrTransaction) || txn.ReadVersion != 0 {
		t.Errorf("the next version: %v, at version %d", err, txn.ReadVersion)
	}
	txn.Reads, txn.ReadFiles = nil, nil
	if err := txn.ReadFrom(next); err != nil || txn.ReadVersion != 1 {
		t.Errorf("without the reads: %v, at version %d", err, txn.ReadVersion)
	}
}

func TestMarkRowsRefusesTheAddOfAnotherVersion(t *testing.T) {
	r := newRowTable(t)
	whole := r.file("f", 10, 11, 12, 13)
	older, current := r.without(whole, 0), r.without(whole, 0, 1)
	s, txn := r.snapshotOf(current)
	if _, err := txn.SelectFiles(t.Context(), s, Read{SQL: "id = 13"}); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[*action.Add]error{whole: ErrTransaction, older: ErrTransaction, current: nil} {
		if _, _, err := r.opening().MarkRows(t.Context(), txn, file, deletionvector.Of(3)); !errors.Is(err, want) {
			t.Errorf("with the vector %q: %v, want %v", file.Key().DV, err, want)
		}
	}
}

// A MERGE inserts a key within the bounds of a file, in which the winner deletes another row.
func TestHintForAMarkedFileThatWasOnlyRead(t *testing.T) {
	r := newRowTable(t)
	file := r.file("f", 10, 12, 14)
	s, txn := r.snapshotOf(file)
	if _, err := txn.SelectFiles(t.Context(), s, Read{SQL: "id = 11"}); err != nil {
		t.Fatal(err)
	}
	txn.MarksRowsRead, txn.Actions = true, []action.Action{r.file("new", 11)}
	txn.Describe("MERGE", "loader/1")
	winner := mustParseWinner(t, 1, text([]action.Action{gone(file), r.without(file, 0)}))
	result, err := r.opening().Check(t.Context(), txn, winner)
	if result.Outcome != Conflicting || !strings.Contains(result.Conflict.Hint(), "ByRows") {
		t.Fatal(result.Conflict, err)
	}
	txn.ByRows = true
	if got := outcomeOf(r.opening().Check(t.Context(), txn, winner)); got != "clear" {
		t.Errorf("with ByRows: %s", got)
	}
}

func TestMarkRows(t *testing.T) {
	r := newRowTable(t)
	whole := r.file("f", 10, 11, 12, 13)
	whole.BaseRowID, whole.DefaultRowCommitVersion = new(int64(40)), new(int64(1))
	whole.DataChange = false // as a compaction leaves it
	marked := r.without(whole, 0)
	for _, tt := range []struct {
		name    string
		file    *action.Add
		rows    []int64
		actions int
		deleted []int64
	}{
		{"the first vector", whole, []int64{3}, 2, []int64{3}},
		{"more rows", marked, []int64{0, 2}, 2, []int64{0, 2}},
		{"other rows", marked, []int64{1}, 2, []int64{0, 1}},
		{"the last rows", marked, []int64{1, 2, 3}, 1, nil},
		{"no new row", marked, []int64{0}, 0, nil},
		{"no row", whole, nil, 0, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := text([]action.Action{tt.file})
			txn := r.txn("DELETE", []string{"id > 0"})
			actions, files, err := r.opening().MarkRows(t.Context(), txn, tt.file, deletionvector.Of(tt.rows...))
			if err != nil || len(actions) != tt.actions || text([]action.Action{tt.file}) != before {
				t.Fatal(text(actions), err)
			}
			removed := first[*action.Remove](actions)
			if removed != nil &&
				(removed.Key() != tt.file.Key() || !removed.DataChange || removed.DeletionTimestamp == nil) {
				t.Errorf("the remove: %s", text(actions))
			}
			added := first[*action.Add](actions)
			if added == nil {
				return
			}
			if got := r.vectorAfter(Result{Actions: actions, Files: files}, "f"); got != positions(tt.deleted...) {
				t.Errorf("deleted rows %s, want %v", got, tt.deleted)
			}
			wide := strings.Replace(whole.Stats, `"tightBounds":true`, `"tightBounds":false`, 1)
			if added.Stats != wide || !added.DataChange ||
				*added.BaseRowID != 40 || *added.DefaultRowCommitVersion != 1 {
				t.Errorf("the add: %s", text(actions))
			}
		})
	}
}

func TestMarkRowsRefuses(t *testing.T) {
	r := newRowTable(t)
	file := r.file("f", 10, 11)
	txn := r.txn("DELETE", nil)
	for _, tt := range []struct {
		txn  *Transaction
		file *action.Add
		row  int64
		want string
	}{
		{nil, file, 0, "set Protocol and Metadata"},
		{txn, nil, 0, "is nil"},
		{race{}.transaction(t), file, 0, propDeletionVectors},
		{txn, newFile("g"), 0, "numRecords"},
		{txn, file, 2, "has 2 rows"},
		{txn, r.without(file, 0), 1, "Engine.Open is nil"},
	} {
		actions, _, err := Engine{}.MarkRows(t.Context(), tt.txn, tt.file, deletionvector.Of(tt.row))
		if err == nil || !strings.Contains(err.Error(), tt.want) || actions != nil {
			t.Errorf("%v, want %q", err, tt.want)
		}
	}
}

func TestDescribe(t *testing.T) {
	const unchanged = `"dataChange":false`
	for _, tt := range []struct {
		name    string
		reads   []Read
		actions []string
		want    string
	}{
		{"WRITE", nil, []string{add("n")}, `map[mode:Append] Serializable true`},
		{"DELETE", []Read{{SQL: "id = 1"}, {SQL: "id = 2"}}, []string{remove("f")},
			`map[predicate:["id = 1 OR id = 2"]] Serializable false`},
		{"OPTIMIZE", nil, []string{remove("f", unchanged), add("n", unchanged)}, `map[] SnapshotIsolation false`},
	} {
		txn := race{loser: append(tt.actions, `{"commitInfo":{"userMetadata":"mine"}}`)}.transaction(t)
		txn.Reads, txn.ReadFiles = tt.reads, nil
		txn.Describe(tt.name, "loader/1")
		result, err := Check(t.Context(), txn)
		if err != nil {
			t.Fatal(err)
		}
		info := mustParseWinner(t, 2, string(result.Commit())).parsed.Info
		got := fmt.Sprintf("%v %s %t", info.OperationParameters(), info.IsolationLevel(), *info.IsBlindAppend())
		if got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
		if info.Operation() != tt.name || info.EngineInfo() != "loader/1" || *info.ReadVersion() != 1 ||
			info.Timestamp() == nil || string(info.Get("userMetadata")) != `"mine"` {
			t.Errorf("%s", result.Commit())
		}
		txn.Describe(tt.name, "loader/1")
		if info.TxnID() == "" || info.TxnID() == txn.CommitInfo.TxnID() {
			t.Errorf("the ids are %q and %q", info.TxnID(), txn.CommitInfo.TxnID())
		}
	}
}

// Invariant 1.
func TestDescribeExcusesNothing(t *testing.T) {
	forgotten := race{loser: []string{add("n", `"dataChange":false`)}}.transaction(t)
	forgotten.Isolation = &Isolation{Level: SnapshotIsolation}
	forgotten.Describe("WRITE", "loader/1")
	if _, err := Check(t.Context(), forgotten); !errors.Is(err, ErrTransaction) {
		t.Errorf("an append without dataChange: %v", err)
	}
	unknown := race{loser: []string{add("n"), `{"commitInfo":{"isBlindAppend":false}}`}}.transaction(t)
	unknown.Describe("WRITE", "loader/1")
	if *unknown.CommitInfo.IsBlindAppend() {
		t.Error("unknown reads became none")
	}
}

func TestDescribeCutsLongReads(t *testing.T) {
	txn := &Transaction{Reads: slices.Repeat([]Read{{SQL: "site = 'äöü'"}}, 10_000)}
	txn.Describe("MERGE", "loader/1")
	text := txn.CommitInfo.OperationParameters()["predicate"]
	if len(text) > 2*operation.MaxPredicateBytes || !strings.HasSuffix(text, `..."]`) ||
		strings.ContainsRune(text, utf8.RuneError) {
		t.Errorf("the predicate is %s", text)
	}
}
