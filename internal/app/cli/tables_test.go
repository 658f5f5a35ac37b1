package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
)

// TestHistoryOfManyTables: the table with the most avoidable conflicts comes first, and a broken one doesn't hide the
// others.
func TestHistoryOfManyTables(t *testing.T) {
	warehouse := t.TempDir()
	quiet, busy, broken := filepath.Join(warehouse, "a", "quiet"), filepath.Join(warehouse, "b", "busy"),
		filepath.Join(warehouse, "broken")
	for to, from := range map[string]string{
		quiet: writeTable(t, testCreate, testAdd("a", 0, 9)), busy: racingTable(t),
	} {
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	out, stderr, code := deltaskip(t, "history", warehouse)
	if code != exitDone || strings.Index(out, "busy") > strings.Index(out, "quiet") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
	checkSays(t, out, "table commits raced conflicts, off avoidable", "Tables in "+warehouse,
		filepath.FromSlash("b/busy 5 2 1 1"), filepath.FromSlash("a/quiet 1 0 0 0"))
	list := writeFile(t, "tables.txt", "# all\r\n"+quiet+"\r\n\r\n"+filepath.Join(busy, "_delta_log")+"\r\n")
	for _, args := range [][]string{{quiet, busy}, {"--tables", list}, {warehouse}} {
		out, stderr, code := deltaskip(t, append([]string{"history", "--json"}, args...)...)
		var got diagnose.TablesJSON
		if err := json.Unmarshal([]byte(out), &got); err != nil || code != exitDone || len(got.Tables) != 2 ||
			got.Tables[0].Table != busy || got.Tables[0].Avoidable != 1 {
			t.Errorf("%q: exit %d, %s%s, %v", args, code, out, stderr, err)
		}
	}
	if err := os.MkdirAll(filepath.Join(broken, "_delta_log"), 0o700); err != nil {
		t.Fatal(err)
	}
	out, stderr, code = deltaskip(t, "history", warehouse)
	if code != exitError || !strings.Contains(stderr, "1 of 3 tables could not be read") {
		t.Errorf("exit %d, %s", code, stderr)
	}
	checkSays(t, out, filepath.FromSlash("b/busy 5 2 1 1"), broken+": ")
	for _, args := range [][]string{{}, {quiet, busy, "--txn-id", "x"}, {"--tables", writeFile(t, "none.txt", "")}} {
		if _, stderr, code := deltaskip(t, append([]string{"history"}, args...)...); code != exitUsage {
			t.Errorf("%q: exit %d, %s", args, code, stderr)
		}
	}
}
