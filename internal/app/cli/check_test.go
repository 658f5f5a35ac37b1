package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
)

func writeFile(t testing.TB, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// checkWidth fails for text lines over 100 columns that could have been broken.
func checkWidth(t testing.TB, out string) {
	t.Helper()
	for line := range strings.Lines(out) {
		line = strings.TrimRight(line, "\n")
		if utf8.RuneCountInString(line) > base.Width && strings.Contains(strings.TrimSpace(line), " ") {
			t.Errorf("%d columns: %s", utf8.RuneCountInString(line), line)
		}
	}
}

func TestCheckExplains(t *testing.T) {
	table := writeTable(t,
		testCreate,
		testAdd("mine", 0, 99)+"\n"+testAdd("other", 100, 199),
		`{"commitInfo":{"operation":"WRITE","isBlindAppend":true,"engineInfo":"engine/1","txnId":"t-2"}}`+"\n"+
			testAdd("far", 5000, 5999)+"\n"+testAdd("farther", 6000, 6999),
		`{"commitInfo":{"operation":"MERGE"}}`+"\n"+testAdd("w1", 10, 20)+"\n"+testAdd("w2", 30, 40)+"\n"+
			testAdd("w3", 50, 60)+"\n"+testAdd("w4", 70, 80)+"\n"+testAdd("w5", 7000, 7100)+"\n"+
			`{"remove":{"path":"mine","dataChange":true}}`+"\n"+`{"remove":{"path":"other","dataChange":true}}`,
		`{"commitInfo":{"operation":"OPTIMIZE"}}`+"\n"+`{"remove":{"path":"w1","dataChange":false}}`+"\n"+
			strings.Replace(testAdd("w6", 10, 20), `"dataChange":true`, `"dataChange":false`, 1),
	)
	txn := writeFile(t, "txn.json",
		`{"readVersion":1,"readPredicates":["id < 100 AND id = s.id"],"readFiles":["mine"],"operation":"DELETE",
		"actions":[{"remove":{"path":"mine","dataChange":true}}]}`)
	out, stderr, code := deltaskip(t, "check", table, "--txn", txn, "--mode", "stats", "--verbose")
	if code != exitConflict || stderr != "" {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	checkWidth(t, out)
	checkSays(t, out,
		"DELETE that read version 1", "checked in mode stats",
		"isolation level Serializable (default, delta.isolationLevel is unset)",
		"read 0: id < 100 AND id = s.id", "not usable: id = s.id: s.id is a column of another table", "read 1 file",
		"version 2, WRITE by engine/1, transaction t-2", "a blind append",
		"added 2 files: skipped 0 by partition, 2 by statistics",
		"0 of 2 files of version 2 may contain rows that you read (2 of 2 going by partition alone)", "no conflict",
		"4 of 5 files of version 3 may contain rows that you read (5 of 5 going by partition alone)",
		"w1 has id in [10, 20]: RANGES_OVERLAP, read 0", "and 1 more",
		"removed 2 files, 1 of the 1 that this transaction read, 1 that it also removes",
		"conflict: ConcurrentAppendException, RANGES_OVERLAP",
		"version 4, OPTIMIZE", "only rearranged rows", "not checked: an earlier commit already conflicts",
		"All winners: of 8 added files that can conflict, 5 may contain rows that you read (8 going by "+
			"partition alone)",
		"Conflict with version 3: ConcurrentAppendException [DELTA_CONCURRENT_APPEND.WITHOUT_HINT], SQLSTATE 2D521",
		"file w1", "range id in [10, 20]", "read 0 id < 100 AND id = s.id", "reason RANGES_OVERLAP", "what to do",
		"What if:", "mode off, Serializable: conflict with version 2: ConcurrentAppendException, UNPARTITIONED_TABLE",
		"mode off, WriteSerializable: conflict with version 3",
		"mode stats, WriteSerializable: conflict with version 3",
	)
	out, _, _ = deltaskip(t, "check", table, "--txn", txn, "--mode", "stats", "--format", "json", "--verbose")
	var got diagnose.CheckJSON
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Winners) != 3 || got.Winners[1].Reached != 4 || got.Winners[1].Adds != 5 ||
		got.Winners[1].RemovedRead != 1 || len(got.Winners[1].Files) != 4 || !got.Winners[2].Rearranged {
		t.Errorf("winners %+v", got.Winners)
	}
	if len(got.Unusable) != 1 || got.Unusable[0].Conjunct != "id = s.id" || len(got.WhatIf) != 3 ||
		got.WhatIf[0].Outcome != "conflict" {
		t.Errorf("unusable %+v, what if %+v", got.Unusable, got.WhatIf)
	}
	out, _, _ =
		deltaskip(t, "check", table, "--read-version", "1", "--where", "id = 9000", "--mode", "stats", "--verbose")
	checkSays(t, out, "No conflict: the transaction can commit as version 5.",
		"mode off, Serializable: conflict with version 2", "mode stats, WriteSerializable: no conflict")
	for where, proven := range map[string]bool{"id = 9000": true, "id < 100": false} {
		out, _, code = deltaskip(t, "check", table, "--read-version", "1", "--where", where)
		_, rest, _ := strings.Cut(out, "\n")
		if code != exitConflict || strings.HasPrefix(rest, "Statistics prove that there is no conflict") != proven {
			t.Errorf("%s: exit %d, %s", where, code, out)
		}
	}
	broken := writeFile(t, "broken.json",
		`{"readVersion":1,"readPredicates":["id < 5 5"],"operation":"DELETE","actions":[{"remove":{"path":"mine",`+
			`"dataChange":true}}]}`)
	out, _, _ = deltaskip(t, "check", table, "--txn", broken, "--mode", "stats", "--verbose")
	checkSays(t, out, "not usable: id < 5 5: predicate: syntax error")
	failing := writeFile(t, "failing.json",
		`{"readVersion":1,"readPredicates":["id < 'abc'"],"operation":"DELETE","actions":[{"remove":{"path":"mine",`+
			`"dataChange":true}}]}`)
	out, _, _ = deltaskip(t, "check", table, "--txn", failing, "--mode", "stats", "--verbose")
	checkSays(t, out, "data skipping failed, so only partition values are compared", "CAST_INVALID_INPUT",
		"SKIPPING_FAILED")
}

// TestCheckOfATransactionThatFoundNoTable: read version -1 is no version of the table, and not the latest either.
func TestCheckOfATransactionThatFoundNoTable(t *testing.T) {
	create := strings.Join(strings.Split(testCreate, "\n")[1:], ",")
	txn := writeFile(t, "txn.json", `{"readVersion":-1,"operation":"CREATE TABLE","actions":[`+create+`]}`)
	out, stderr, code := deltaskip(t, "check", writeTable(t, testCreate, testAdd("a", 0, 9)), "--txn", txn, "--verbose")
	if code != exitConflict {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	checkSays(t, out, "CREATE TABLE that found no table", "Conflict with version 0: ProtocolChangedException",
		"version 0 already exists", "TABLE_CREATED", "Read version 0 and append to it")
	checkWidth(t, out)
	out, stderr, code = deltaskip(t, "check", t.TempDir(), "--txn", txn)
	if code != exitDone {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	checkSays(t, out, "can commit as version 0")
	for _, v := range []string{"-1", "-2"} {
		if _, stderr, code := deltaskip(t, "check", eventsTable, "--read-version", v,
			"--whole-table"); code != exitUsage || !strings.Contains(stderr, "--read-version "+v) {
			t.Errorf("--read-version %s: exit %d, %s", v, code, stderr)
		}
	}
	out, stderr, code = deltaskip(t, "check", eventsTable, "--txn", writeFile(t, "txn.json", `{"readVersion":-2}`))
	if code != exitError || !strings.Contains(stderr, "read version -2") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}

func TestTransactionFromStandardInput(t *testing.T) {
	in, err := os.Open(filepath.Join(transactions, "delete_low_ids.json"))
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	defer func(old *os.File) { os.Stdin = old }(os.Stdin)
	os.Stdin = in
	if out, stderr, code := deltaskip(t, "check", eventsTable, "--txn", "-", "--mode", "stats"); code != exitDone {
		t.Errorf("exit %d: %s%s", code, out, stderr)
	}
}

// TestClockOfARecordedTransaction: a transaction in a file saw the rows that its predicate was TRUE of when it ran, not
// those of today.
func TestClockOfARecordedTransaction(t *testing.T) {
	// Seconds of September 2020.
	table := writeTable(t, testCreate, testAdd("mine", 0, 99), testAdd("w", 1_600_000_000, 1_600_000_009))
	const later = "id > unix_seconds(current_timestamp())"
	txn := writeFile(t, "txn.json",
		`{"readVersion":1,"readPredicates":["`+later+`"],"operation":"DELETE","commitInfo":{"timestamp":1500000000000},
		"actions":[{"remove":{"path":"mine","dataChange":true}}]}`)
	if out, stderr, code :=
		deltaskip(t, "check", table, "--txn", txn, "--mode", "stats", "--verbose"); code != exitConflict {
		t.Errorf("a transaction of 2017: exit %d: %s%s", code, out, stderr)
	}
	if out, stderr, code := deltaskip(t, "check", table, "--read-version", "1", "--where", later, "--mode", "stats",
		"--verbose"); code != exitDone {
		t.Errorf("one of now: exit %d: %s%s", code, out, stderr)
	}
}

func TestCheckSwitches(t *testing.T) {
	rearranged := func(line string) string {
		return strings.Replace(line, `"dataChange":true`, `"dataChange":false`, 1)
	}
	table := writeTable(t, testCreate, testAdd("f", 0, 99),
		`{"commitInfo":{"operation":"OPTIMIZE"}}`+"\n"+`{"remove":{"path":"f","dataChange":false}}`+"\n"+
			rearranged(testAdd("h", 0, 99)))
	txn := writeFile(t, "txn.json",
		`{"readVersion":1,"readPredicates":["id < 50"],"readFiles":["f"],"operation":"WRITE",
		"actions":[`+testAdd("new", 0, 1)+`]}`)
	if out, _, code :=
		deltaskip(t, "check", table, "--txn", txn, "--mode", "stats", "--verbose"); code != exitConflict {
		t.Errorf("without the switch: exit %d: %s", code, out)
	}
	out, stderr, code := deltaskip(t, "check", table, "--txn", txn, "--mode", "stats", "--rearranged", "--verbose")
	if code != exitDone {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	checkWidth(t, out)
	checkSays(t, out, "no conflict: 2 of its file actions are compatible with yours, going by the rows in the files")
	for _, more := range []string{"--row-level", "--compaction"} {
		if out, _, code :=
			deltaskip(t, "check", table, "--txn", txn, "--mode", "stats", more, "--verbose"); code != exitConflict {
			t.Errorf("%s: exit %d: %s", more, code, out)
		}
	}
	if _, stderr, code := deltaskip(t, "check", table, "--txn", txn, "--mode", "stats", "--removed-rows",
		"--verbose"); code != exitUsage || !strings.Contains(stderr, "--mode exact") {
		t.Errorf("--removed-rows without mode exact: exit %d: %s", code, stderr)
	}
}

// TestCheckTellsWhichColumnToClusterBy: of the columns that the read compares with literals, and with the state it
// read.
func TestCheckTellsWhichColumnToClusterBy(t *testing.T) {
	wide := lines(testAdd("a", 0, 90), testAdd("b", 5, 95), testAdd("c", 1, 99), testAdd("d", 2, 98))
	table := writeTable(t, sites(``, ``), wide, lines(info("UPDATE"), testAdd("e", 0, 99)))
	out, _, code := deltaskip(t, "check", table, "--where", "id = 50 AND id = s.id", "--mode", "stats", "--verbose")
	if code != exitConflict {
		t.Errorf("exit %d", code)
	}
	checkSays(t, out, "read version 1 of",
		"The table is not clustered by id: on average, 2.5 of 4 files may contain a given value. Clustering by id "+
			"would lower this number.")
	out, _, _ = deltaskip(t, "check", table, "--where", "site = 'a'", "--mode", "stats", "--verbose")
	checkSays(t, out, "site has no statistics that separate the files")
	out, _, _ = deltaskip(t, "check", table, "--where", "id = 50", "--mode", "stats", "--format", "json", "--verbose")
	var got diagnose.CheckJSON
	if err := json.Unmarshal([]byte(out), &got); err != nil || got.Clustering == nil || got.Clustering.Files != 4 ||
		got.Clustering.Columns[0].Column != "id" {
		t.Errorf("%v, %s", err, out)
	}
}

// TestCheckOfAJobByItsTime: people know when a job began rather than which version it read.
func TestCheckOfAJobByItsTime(t *testing.T) {
	at := func(second int, operation string, rest ...string) string {
		return lines(
			append([]string{info(operation, fmt.Sprintf(`"timestamp":%d000`, 1767225600+second))}, rest...)...)
	}
	table := writeTable(t,
		strings.Replace(sites(``, ``), `"operation":"CREATE TABLE"`,
			`"operation":"CREATE TABLE","timestamp":1767225600000`, 1),
		at(10, "UPDATE", testAdd("a", 0, 9)), at(20, "UPDATE", testAdd("b", 0, 9)),
		at(30, "UPDATE", testAdd("c", 100, 109)))
	for v := range 4 { // a commit without an in-commit timestamp is as old as its file
		when := time.Unix(1767225600+int64(v)*10, 0)
		if err := os.Chtimes(filepath.Join(table, deltalog.CommitName(int64(v))), when, when); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		args []string
		code int
		says []string
	}{
		{nil, exitDone, []string{"read version 2 of", "can commit as version 4"}},
		{[]string{"--read-timestamp", "2026-01-01 00:00:15"}, exitConflict,
			[]string{"read version 1 of", "Conflict with version 2"}},
		{[]string{"--read-timestamp", "2026-01-01T00:00:25Z"}, exitDone, []string{"read version 2 of"}},
		{[]string{"--version", "2"}, exitConflict, []string{"read version 1 of", "Conflict with version 2"}},
	} {
		out, stderr, code := deltaskip(t,
			append([]string{"check", table, "--where", "id = 5", "--mode", "stats", "--verbose"}, tt.args...)...)
		if code != tt.code {
			t.Errorf("%q: exit %d, %s", tt.args, code, stderr)
		}
		checkSays(t, out, tt.says...)
	}
	for _, args := range [][]string{
		{"--read-timestamp", "noon"}, {"--read-timestamp", "2026-01-01", "--read-version", "1"},
	} {
		if _, stderr, code :=
			deltaskip(t, append([]string{"check", table, "--where", "id = 5"}, args...)...); code != exitUsage ||
			!strings.Contains(stderr, "--read-timestamp") {
			t.Errorf("%q: exit %d, %s", args, code, stderr)
		}
	}
}

// TestCheckRefusesMisspeltPredicates: a typing error must not be reported as a conflict.
func TestCheckRefusesMisspeltPredicates(t *testing.T) {
	table := writeTable(t, testCreate, testAdd("a", 0, 9))
	for sql, says := range map[string]string{
		"idd < 8": "no column idd; did you mean id?", "id < ": "expected an expression",
		"count(id) < 3": "a filter cannot hold count(id)",
	} {
		if out, stderr, code := deltaskip(t, "check", table, "--where", sql, "--verbose"); code != exitUsage ||
			!strings.Contains(stderr, says) {
			t.Errorf("%s: exit %d, %s%s", sql, code, out, stderr)
		}
	}
}

func TestCheckSaysIfItTakesReadTimestampForUTC(t *testing.T) {
	table := writeTable(t, testCreate, testAdd("a", 0, 9))
	const note = "Local times were read as UTC"
	for _, tt := range []struct {
		args  []string
		noted bool
	}{
		{[]string{"2026-01-31 12:00:00"}, true},
		{[]string{"2026-01-31T12:00:00Z"}, false},
		{[]string{"2026-01-31 12:00:00", "--zone", "Europe/Berlin"}, false},
	} {
		at := time.Date(2026, 1, 31, 6, 0, 0, 0, time.UTC)
		for v := range int64(2) {
			if err := os.Chtimes(filepath.Join(table, deltalog.CommitName(v)), at, at); err != nil {
				t.Fatal(err)
			}
		}
		out, stderr, code :=
			deltaskip(t, append([]string{"check", table, "--where", "id < 8", "--read-timestamp"}, tt.args...)...)
		if code != exitDone || strings.Contains(out, note) != tt.noted {
			t.Errorf("%v: exit %d, %s%s", tt.args, code, out, stderr)
		}
	}
}

func TestCheckSaysWhichStartItAssumes(t *testing.T) {
	table := writeTable(t, testCreate, testAdd("a", 0, 9), testAdd("b", 10, 19))
	const note = "Assumed that the job started just before the newest commit"
	out, _, _ := deltaskip(t, "check", table, "--where", "id > 50", "--mode", "stats", "--verbose")
	checkSays(t, out, note)
	if out, _, _ = deltaskip(t, "check", table, "--where", "id > 50", "--mode", "stats", "--read-version",
		"0"); strings.Contains(out, note) {
		t.Error(out)
	}
}

// TestCheckWhereInventsNoFile: tables with row tracking or in-commit timestamps have rules for new files and commits. A
// job that is described by what it read breaks none of them.
func TestCheckWhereInventsNoFile(t *testing.T) {
	for feature, properties := range map[string]string{
		"rowTracking": `"delta.enableRowTracking":"true","delta.rowTracking.materializedRowIdColumnName":"_id",` +
			`"delta.rowTracking.materializedRowCommitVersionColumnName":"_v"`,
		"inCommitTimestamp": `"delta.enableInCommitTimestamps":"true"`,
	} {
		protocol := `{"protocol":{"minReaderVersion":1,"minWriterVersion":7,"writerFeatures":["domainMetadata","` +
			feature + `"]}}`
		stamped := func(operation string, n int) string {
			return fmt.Sprintf(`{"commitInfo":{"inCommitTimestamp":%d,"operation":%q}}`,
				1767225600000+int64(n), operation)
		}
		create := strings.Replace(sites(``, properties),
			`{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}`, protocol, 1)
		create = strings.Replace(create, info("CREATE TABLE"), stamped("CREATE TABLE", 0), 1)
		table := writeTable(t, create, lines(stamped("WRITE", 1), testAdd("a", 0, 9), testAdd("b", 10, 19)),
			lines(stamped("DELETE", 2), testRemove("a")))
		for where, want := range map[string]int{"id < 5": exitConflict, "id > 12": exitDone} {
			out, stderr, code := deltaskip(t, "check", table, "--read-version", "1", "--where", where, "--verbose")
			if code != want || code == exitConflict && !strings.Contains(out, "ConcurrentDeleteReadException") {
				t.Errorf("%s, %s: exit %d, want %d: %s%s", feature, where, code, want, out, stderr)
			}
		}
	}
}
