package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
)

// writeTable makes a folder with a log of these commits.
func writeTable(t testing.TB, commits ...string) string {
	t.Helper()
	dir := t.TempDir()
	for v, text := range commits {
		writeCommit(t, dir, int64(v), text)
	}
	return dir
}

func writeCommit(t testing.TB, table string, version int64, text string) {
	t.Helper()
	name := filepath.Join(table, deltalog.CommitName(version))
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

const testCreate = `{"commitInfo":{"operation":"CREATE TABLE","timestamp":1767225600000}}
{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}
{"metaData":{"id":"m","format":{"provider":"parquet","options":{}},"schemaString":"{\"type\":\"struct\",\"fields\":[{\"name\":\"id\",\"type\":\"long\",\"nullable\":true,\"metadata\":{}}]}","partitionColumns":[],"configuration":{}}}`

// testAdd is an add of the ids from low to high.
func testAdd(path string, low, high int) string {
	return fmt.Sprintf(`{"add":{"path":%q,"partitionValues":{},"size":1,"modificationTime":1,"dataChange":true,`+
		`"stats":"{\"numRecords\":10,\"minValues\":{\"id\":%d},\"maxValues\":{\"id\":%d},\"nullCount\":{\"id\":0}}"}}`,
		path, low, high)
}

// racingTable has a DELETE at version 3 that raced with an append, a MERGE at version 4 that raced with both, and a
// commit without readVersion.
func racingTable(t testing.TB) string {
	return writeTable(t,
		testCreate,
		`{"commitInfo":{"operation":"WRITE","readVersion":0,"isBlindAppend":true,"engineInfo":"engine/1"}}`+"\n"+
			testAdd("a", 0, 99),
		`{"commitInfo":{"operation":"WRITE","readVersion":1,"isBlindAppend":true,"engineInfo":"engine/1"}}`+"\n"+
			testAdd("b", 1000, 1999),
		`{"commitInfo":{"operation":"DELETE","readVersion":1,"txnId":"abc","engineInfo":"engine/1",`+
			`"operationParameters":{"predicate":"[\"(id#7L < 50)\"]"}}}`+"\n"+
			`{"remove":{"path":"a","dataChange":true}}`+"\n"+testAdd("a2", 50, 99),
		`{"commitInfo":{"operation":"MERGE","readVersion":1,"engineInfo":"engine/2",`+
			`"operationParameters":{"predicate":"t.id = s.id"}}}`+"\n"+testAdd("c", 5, 6),
		`{"commitInfo":{"operation":"OPTIMIZE"}}`,
	)
}

func TestHistory(t *testing.T) {
	table := racingTable(t)
	out, stderr, code := deltaskip(t, "history", table)
	if code != exitDone || stderr != "" {
		t.Fatalf("exit %d, %s", code, stderr)
	}
	checkSays(t, out, "5 commits, 2 of them raced", "1 commit has no readVersion", "id < 50", "conflict ok ok ok",
		"unknown ? ? ? ?",
		"DELETE engine/1 1 1 1 1 (100 %)", "all 5 2 1 1 (100 %)", "only contains commits that succeeded",
		"not which jobs were aborted", "what it read (estimate)", "What a commit read is an estimate")
	out, _, _ = deltaskip(t, "history", table, "--format", "json")
	var got diagnose.HistoryJSON
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatal(err)
	}
	if got.From != 1 || got.To != 5 || got.Commits != 5 || got.Untold != 1 || len(got.Races) != 2 ||
		!strings.Contains(got.Note, "aborted") || !strings.Contains(got.Note, "estimate") {
		t.Errorf("%s", out)
	}
	race := got.Races[0]
	if race.Version != 3 || *race.ReadVersion != 1 || race.Winners != 1 || race.Predicate != "id < 50" ||
		!race.Estimate || race.Isolation != "Serializable" || len(race.Verdicts) != 4 {
		t.Errorf("%+v", race)
	}
	if v := race.Verdicts[0]; v.Mode != "off" || v.Isolation != "Serializable" || v.Outcome != "conflict" ||
		v.Error != "ConcurrentAppendException" || v.Path != "b" || *v.Winner != 2 {
		t.Errorf("%+v", v)
	}
	if v := race.Verdicts[3]; v.Mode != "stats" || v.Isolation != "WriteSerializable" || v.Outcome != "commit" ||
		v.Winner != nil {
		t.Errorf("%+v", v)
	}
	if merge := got.Races[1]; merge.ReadsFrom != "unknown" || !strings.Contains(merge.Note, "which columns") ||
		merge.Verdicts[0].Outcome != "unknown" {
		t.Errorf("%+v", merge)
	}
	for flag, says := range map[string]string{
		"--html": "50 (estimate)", "--svg": "estimate: it comes from commitInfo",
	} {
		file := filepath.Join(t.TempDir(), "drawing")
		if _, stderr, code := deltaskip(t, "history", table, flag, file); code != exitDone {
			t.Fatalf("exit %d, %s", code, stderr)
		}
		page, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(page), says) {
			t.Errorf("%s doesn't call what a commit read an estimate (%v)", flag, err)
		}
	}
	out, _, _ = deltaskip(t, "history", table, "--from", "1", "--to", "2")
	checkSays(t, out, "Versions 1 to 2", "2 commits, 0 of them raced")
}

func TestHistoryFindsATransaction(t *testing.T) {
	table := racingTable(t)
	for _, tt := range []struct {
		args []string
		says string
		json string
	}{
		{[]string{"abc"}, "Transaction abc is committed: version 3, DELETE by engine/1",
			`"version":3,"from":0,"to":5,"commit":{"version":3,"operation":"DELETE"`},
		{
			[]string{"abd"},
			"Transaction abd is not in versions 0 to 5, which are all versions of the table. If the writer " +
				"got no response", `{"txnId":"abd","version":null,"from":0,"to":5,"withoutTxnId":5}`,
		},
		{[]string{"abc", "--from", "4"}, "not in versions 4 to 5, and no others were searched",
			`"version":null,"from":4,"to":5`},
	} {
		args := append([]string{"history", table, "--txn-id"}, tt.args...)
		out, stderr, code := deltaskip(t, args...)
		if code != exitDone {
			t.Errorf("exit %d, %s", code, stderr)
		}
		checkSays(t, out, tt.says)
		if out, _, _ = deltaskip(t, append(args, "--format", "json")...); !strings.Contains(out, tt.json) {
			t.Errorf("%v: %s", tt.args, out)
		}
	}
}

// TestHistoryKnowsWhatItCannotTell: a commit that is cleaned up may have been the transaction's.
func TestHistoryKnowsWhatItCannotTell(t *testing.T) {
	table := racingTable(t)
	for v := range int64(3) {
		if err := os.Remove(filepath.Join(table, deltalog.CommitName(v))); err != nil {
			t.Fatal(err)
		}
	}
	out, stderr, code := deltaskip(t, "history", table, "--txn-id", "abc")
	if code != exitDone || !strings.Contains(out, "is committed: version 3") {
		t.Errorf("a commit that no checkpoint can build: exit %d, %s%s", code, out, stderr)
	}
	out, stderr, code = deltaskip(t, "history", table, "--txn-id", "abd")
	if code != exitError || out != "" || !strings.Contains(stderr, "unknown whether transaction abd is committed") ||
		!strings.Contains(stderr, "gone from the log (versions 0 to 2)") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
	out, _, code = deltaskip(t, "history", table, "--txn-id", "abd", "--format", "json")
	if code != exitError ||
		!strings.Contains(out, `{"txnId":"abd","version":null,"from":3,"to":5,"gone":[{"from":0,"to":2}]}`) {
		t.Errorf("exit %d, %s", code, out)
	}
}

func TestHistoryRefuses(t *testing.T) {
	for _, tt := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{eventsTable, "--from", "-3"}, exitUsage, "begin at 0"},
		{[]string{eventsTable, "--from", "3", "--to", "2"}, exitUsage, "before --from"},
		{[]string{eventsTable, "--from", "99"}, exitError, "no version 98"},
		{[]string{"no-such-folder"}, exitError, "not a table"},
	} {
		_, stderr, code := deltaskip(t, append([]string{"history"}, tt.args...)...)
		if code != tt.code || !strings.Contains(stderr, tt.says) {
			t.Errorf("%v: exit %d, %s", tt.args, code, stderr)
		}
	}
}

// TestHistoryFindsATransactionByWhatSparkPrints: Spark's messages contain only the first eight digits of an id. If
// history didn't find them, users would write their rows twice.
func TestHistoryFindsATransactionByWhatSparkPrints(t *testing.T) {
	table := writeTable(t, testCreate,
		`{"commitInfo":{"operation":"WRITE","txnId":"ac632153-c3ff-4884-a2e4-1e58111c364b"}}`+"\n"+testAdd("a", 0, 9))
	for id, says := range map[string]string{
		"ac632153": "is committed: version 1",
		"AC632153": "is committed: version 1",
		"ac632154": "not in versions 0 to 1, which are all versions of the table",
		"ac63215":  "not in versions 0 to 1",
	} {
		out, stderr, code := deltaskip(t, "history", table, "--txn-id", id)
		if code != exitDone {
			t.Errorf("%s: exit %d, %s", id, code, stderr)
		}
		checkSays(t, out, says)
	}
	out, _, _ := deltaskip(t, "history", table, "--txn-id", "ac632154")
	checkSays(t, out, "1 of these commits has no transaction id")
	if _, stderr, code := deltaskip(t, "history", table, "--txn-id", ""); code != exitUsage ||
		!strings.Contains(stderr, "--txn-id is empty") {
		t.Errorf("exit %d, %s", code, stderr)
	}
}

func TestHistoryShowsTheMembersOfSharedVersions(t *testing.T) {
	table := writeTable(t, testCreate,
		`{"commitInfo":{"operation":"WRITE","txnId":"v","deltaskip.members":["m1","m2"],`+
			`"deltaskip.offers":{"collector":"c0ffee","accepted":[{"offer":"o1","txnId":"m1"},{"offer":"o2",`+
			`"txnId":"m2"}]}}}`)
	for _, tt := range []struct{ args, want []string }{
		{nil, []string{"1 version is shared, with 2 members", "c0ffee", "m1", "m2"}},
		{[]string{"--format", "json"}, []string{`"sharedVersions"`, `"o2"`}},
		{[]string{"--txn-id", "m2"}, []string{"is committed: version 1"}},
	} {
		out, stderr, code := deltaskip(t, append([]string{"history", table}, tt.args...)...)
		for _, want := range tt.want {
			if code != exitDone || !strings.Contains(out, want) {
				t.Errorf("%v: exit code %d, no %q in\n%s%s", tt.args, code, want, out, stderr)
			}
		}
	}
}
