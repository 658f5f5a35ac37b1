package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

// releasesTable adds a row in version 1, for which some functions have other results in Spark 4.1 than in 4.3.
func releasesTable(t *testing.T, options ...string) string {
	const columns = "id int, n bigint, x double, s string"
	table := filepath.Join(t.TempDir(), "t")
	create := append([]string{"append", table, writeFile(t, "a.csv", "id,n,x,s\n1,1,0,b\n")}, options...)
	mustRun(t, append(create, "--create", "--schema", columns)...)
	mustRun(t, "append", table, writeFile(t, "b.csv", "id,n,x,s\n2,22,1e19,éa\n"))
	return table
}

// byRelease has conditions that are TRUE for that row in only one of the releases.
var byRelease = []struct{ latest, former string }{
	{"reverse(binary(s)) = X'61A9C3'", "reverse(binary(s)) = X'61C3A9'"},
	{"hex(translate(s, 'a', chr(0))) = 'C3A900'", "hex(translate(s, 'a', chr(0))) = 'C3A9'"},
	{"regexp_instr('😀' || s, 'a') = 3", "regexp_instr('😀' || s, 'a') = 4"},
	{"'😀' || s LIKE '😀_a'", "'😀' || s NOT LIKE '😀_a' AND s = 'éa'"},
	{"overlay(s, 'x', 2147483647) = 'éax'", "overlay(s, 'x', 2147483647) = 'éaxéa'"},
}

func TestCheckCountsBothReleasesOfSpark(t *testing.T) {
	// These fail in the latest release, and are TRUE in the former one.
	conditions := []string{"ceil(x) = 9223372036854775807", "floor(-x) < 0", "array(x, x)[2] IS NULL"}
	for _, both := range byRelease {
		conditions = append(conditions, both.latest, both.former)
	}
	for _, options := range [][]string{nil, {"--partition-by", "x,s"}} {
		table := releasesTable(t, options...)
		for _, mode := range []string{"off", "stats", "exact"} {
			for _, where := range conditions {
				args := []string{"check", table, "--where", where, "--read-version", "1", "--mode", mode}
				if out, stderr, code := deltaskip(t, args...); code != exitConflict {
					t.Errorf("%s in mode %s with %q: exit %d: %s%s", where, mode, options, code, out, stderr)
				}
			}
		}
	}
}

func TestRowsFollowTheLatestReleaseOfSpark(t *testing.T) {
	table := releasesTable(t)
	for _, both := range byRelease {
		for where, want := range map[string]string{both.latest: "1", both.former: "0"} {
			if got := strings.TrimSpace(mustRun(t, "read", table, "--count", "--where", where)); got != want {
				t.Errorf("%s matches %s rows, want %s", where, got, want)
			}
		}
	}
	_, stderr, _ := deltaskip(t, "update", table, "--where", "id = 2", "--set-expr", "n = ceil(x)", "--yes")
	if !strings.Contains(stderr, "ARITHMETIC_OVERFLOW") {
		t.Errorf("ceil of 1e19: %s", stderr)
	}
}
