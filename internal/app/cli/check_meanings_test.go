package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

// cityTable has the row of Oslo in version 1, and also that of Gießen in version 2.
func cityTable(t *testing.T) string {
	table := filepath.Join(t.TempDir(), "t")
	mustRun(t, "append", table, writeFile(t, "a.csv", "id,city\n1,Oslo\n"), "--create", "--partition-by", "city")
	mustRun(t, "append", table, writeFile(t, "b.csv", "id,city\n2,Gießen\n"))
	return table
}

func mustRun(t *testing.T, args ...string) string {
	t.Helper()
	out, stderr, code := deltaskip(t, args...)
	if code != exitDone {
		t.Fatalf("%q: exit %d: %s%s", args, code, out, stderr)
	}
	return out
}

// Spark's optimizer makes this TRUE for Gießen. Its plain meaning is FALSE.
const onlyInSpark = "lower(upper(city)) = 'gießen'"

func TestCheckCountsWhatSparksOptimizerReads(t *testing.T) {
	table := cityTable(t)
	mustRun(t, "delete", table, "--where", "id = 2", "--yes")
	for _, mode := range []string{"off", "stats", "exact"} {
		check := func(where, version string) []string {
			return []string{"check", table, "--where", where, "--read-version", version, "--mode", mode}
		}
		for _, version := range []string{"1", "2"} { // the row is added, and then removed
			if out, stderr, code := deltaskip(t, check(onlyInSpark, version)...); code != exitConflict {
				t.Errorf("version %s, mode %s: exit %d: %s%s", version, mode, code, out, stderr)
			}
		}
		mustRun(t, check("lower(upper(city)) = 'bern'", "1")...)
	}
}

func TestDisjointCountsWhatSparksOptimizerReads(t *testing.T) {
	table := cityTable(t)
	for where, want := range map[string]string{onlyInSpark: "false", "lower(upper(city)) = 'oslo'": "true"} {
		out, stderr, _ := deltaskip(t, "disjoint", table, "--where", where, "--where", "id = 2", "--format", "json")
		if !strings.Contains(strings.ReplaceAll(out, " ", ""), `"disjoint":`+want) {
			t.Errorf("%s: %s%s", where, out, stderr)
		}
	}
}

func TestRowsKeepThePlainMeaning(t *testing.T) {
	table := cityTable(t)
	if out := mustRun(t, "read", table, "--where", onlyInSpark); strings.Contains(out, "Gießen") {
		t.Errorf("read returns %s", out)
	}
	mustRun(t, "update", table, "--where", onlyInSpark, "--set", "id=3", "--yes")
	mustRun(t, "delete", table, "--where", onlyInSpark, "--yes")
	mustRun(t, "delete", table, "--where", "lower(upper(city)) <> 'giessen'", "--yes")
	out := mustRun(t, "read", table, "--where", "id <= 2")
	if !strings.Contains(out, "Gießen") || strings.Contains(out, "Oslo") {
		t.Errorf("the table has %s", out)
	}
}

func TestCheckOfATransactionFileNeedsAWholeProof(t *testing.T) {
	table := cityTable(t)
	const insert = `{"readVersion":1,"isBlindAppend":false,` +
		`"actions":[{"add":{"path":"n","partitionValues":{"city":"Oslo"},"size":1,"dataChange":true}}]`
	_, stderr, code := deltaskip(t, "check", table, "--txn", writeFile(t, "txn.json", insert+"}"))
	if code == exitDone || code == exitConflict || !strings.Contains(stderr, "readPredicates") {
		t.Errorf("without reads: exit %d: %s", code, stderr)
	}
	mustRun(t, "check", table, "--txn", writeFile(t, "txn.json", insert+`,"readPredicates":["city = 'Oslo'"]}`))

	const batch = `{"txn":{"appId":"a","version":3}}`
	again := writeFile(t, "txn.json", `{"readVersion":1,"actions":[`+batch+`]}`)
	out, stderr, code := deltaskip(t, "check", writeTable(t, testCreate, batch), "--txn", again)
	if code != exitConflict {
		t.Errorf("a batch that the table has: exit %d: %s%s", code, out, stderr)
	}
}
