package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
)

// writeRows writes a data file whose column id has the given values and returns the line that adds it.
func writeRows(t *testing.T, table, name string, ids ...int64) string {
	t.Helper()
	data := parquettest.FileOf(t, ids...)
	if err := os.WriteFile(filepath.Join(table, name), data, 0o600); err != nil {
		t.Fatal(err)
	}
	return strings.Replace(testAdd(name, int(slices.Min(ids)), int(slices.Max(ids))), `"size":1`,
		fmt.Sprintf(`"size":%d`, len(data)), 1)
}

// marked returns the lines that take rows of a file by a deletion vector, which is written to the table.
func marked(t *testing.T, table, add string, rows ...int64) string {
	t.Helper()
	files, descriptors, err :=
		deletionvector.Pack([]*deletionvector.Vector{deletionvector.Of(rows...)}, deletionvector.PackOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(table, files[0].Path), files[0].Data, 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := action.Parse([]byte(add))
	if err != nil {
		t.Fatal(err)
	}
	after := *a.(*action.Add)
	after.DeletionVector = &descriptors[0]
	return lines(testRemove(after.Path), string(action.Append(nil, &after)))
}

// TestSituationsOfRows are the situations that files cannot settle, but rows can.
func TestSituationsOfRows(t *testing.T) {
	says := func(t *testing.T, code int, args []string, words ...string) {
		t.Helper()
		if args[0] == "check" {
			args = append(args, "--verbose")
		}
		out, stderr, got := deltaskip(t, args...)
		if got != code {
			t.Errorf("%q: exit %d, want %d: %s%s", args, got, code, out, stderr)
		}
		checkSays(t, out, words...)
	}
	features := strings.Replace(sites(``, `"delta.enableDeletionVectors":"true"`),
		`"minReaderVersion":1,"minWriterVersion":2`,
		`"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":["deletionVectors"],`+
			`"writerFeatures":["deletionVectors"]`, 1)
	t.Run("03 two jobs mark rows of one file", func(t *testing.T) {
		table := writeTable(t, features)
		f := writeRows(t, table, "f", 0, 10, 20, 30, 40, 50, 60, 70, 80, 90)
		writeCommit(t, table, 1, f)
		writeCommit(t, table, 2, lines(info("DELETE"), marked(t, table, f, 1, 2, 3)))
		delete := func(where string, rows ...int64) string {
			return writeFile(t, "txn.json",
				fmt.Sprintf(
					`{"readVersion":1,"operation":"DELETE","readPredicates":[%q],"readFiles":["f"],"actions":[%s]}`,
					where, strings.ReplaceAll(marked(t, table, f, rows...), "\n", ",")))
		}
		apart, same := delete("id >= 80", 8, 9), delete("id BETWEEN 30 AND 40", 3, 4)
		says(t, exitConflict, []string{"check", table, "--txn", apart, "--mode", "stats"},
			"both deleted rows of f by deletion vectors, you 2 rows and the winner 3: no row in common. --row-level "+
				"merges them", "The file is not new: the winner only deleted rows of it")
		says(t, exitDone, []string{"check", table, "--txn", apart, "--mode", "stats", "--row-level"},
			"can commit as version 3")
		says(t, exitConflict, []string{"check", table, "--txn", same, "--mode", "stats", "--row-level"},
			"you 2 rows and the winner 3: both deleted 1 row: 3", "SAME_ROWS", "rows 1 row: 3")
		whole := writeFile(t, "txn.json",
			`{"readVersion":1,"operation":"DELETE","readPredicates":["id >= 80"],"readFiles":["f"],`+
				`"actions":[{"remove":{"path":"f","dataChange":true}}]}`)
		says(t, exitConflict, []string{"check", table, "--txn", whole, "--mode", "stats", "--row-level"},
			"both changed f: this transaction removes the whole file, and only rows that both sides mark by deletion "+
				"vectors can be merged")
	})
	t.Run("a job only read the file that the winner marks", func(t *testing.T) {
		table := writeTable(t, features)
		f := writeRows(t, table, "f", 0, 10, 20, 30)
		writeCommit(t, table, 1, f)
		writeCommit(t, table, 2, lines(info("DELETE"), marked(t, table, f, 1)))
		for _, where := range []string{"id = 20", "id = 25", "id % 20 = 0"} {
			check := []string{"check", table, "--read-version", "1", "--where", where}
			for _, mode := range []string{"off", "stats", "exact"} {
				inMode := append(slices.Clone(check), "--mode", mode)
				says(t, exitConflict, inMode, "deleted rows from the table",
					"check with --mode exact --removed-rows", "deleted rows of 1 file by deletion vectors")
				out, _, _ := deltaskip(t, append(inMode, "--json")...)
				var answer diagnose.CheckJSON
				err := json.Unmarshal([]byte(out), &answer)
				if err != nil || !answer.Marked || !strings.Contains(answer.Hint, "--removed-rows") ||
					!strings.Contains(answer.Remedies[0].Text, "--removed-rows") ||
					strings.Contains(answer.Message, "were added") {
					t.Errorf("%s in mode %s: %s", where, mode, out)
				}
			}
			says(t, exitDone, append(check, "--mode", "exact", "--removed-rows"))
		}
		out, _, code := deltaskip(t,
			"check", table, "--where", "id = 10", "--mode", "exact", "--removed-rows", "--json")
		if code != exitConflict || strings.Contains(out, "--removed-rows") {
			t.Errorf("the winner deleted the row that was read: exit %d: %s", code, out)
		}
	})
	t.Run("06 erasure of one key, of which ranges say nothing", func(t *testing.T) {
		table := writeTable(t, sites(``, ``))
		writeCommit(t, table, 1, testAdd("a", 0, 99))
		writeCommit(t, table, 2, lines(info("WRITE", `"isBlindAppend":true`), writeRows(t, table, "b", 3, 96),
			writeRows(t, table, "c", 1, 98)))
		writeCommit(t, table, 3, lines(info("WRITE", `"isBlindAppend":true`), writeRows(t, table, "d", 200, 201)))
		says(t, exitConflict, []string{"check", table, "--read-version", "1", "--where", "id = 7", "--mode", "stats"},
			"All winners: of 3 added files that can conflict, 2 may contain rows that you read (3 going by "+
				"partition alone)",
			"mode exact: not tried; it would read the rows of 2 files. That helps where ranges don't, as with UUIDs "+
				"or e-mail addresses")
		says(t, exitDone, []string{"check", table, "--read-version", "1", "--where", "id = 7", "--mode", "exact"},
			"no conflict: read 4 rows of 2 files; 2 files contain no row that you read", "can commit as version 4")
		says(t, exitConflict, []string{"check", table, "--read-version", "1", "--where", "id = 96", "--mode", "exact"},
			"ROWS_MATCH", "row 1 matches read 0 (id = 96)")
	})
	t.Run("18 a branch that went its own way", func(t *testing.T) {
		first := lines(testAdd("a", 0, 9), testAdd("b", 100, 109))
		ours := writeTable(t, sites(``, ``), first, lines(info("UPDATE"), testRemove("b"), testAdd("b2", 100, 119)))
		theirs := writeTable(t, sites(``, ``), first,
			lines(info("DELETE", `"operationParameters":{"predicate":"[\"(id#1L < 5)\"]"}`), testRemove("a")))
		says(t, exitConflict, []string{"check", ours, "--branch", theirs, "--mode", "stats"},
			"have the same commits up to version 1", "read: unknown",
			"counts as having read the whole table: according to commitInfo, it read id < 5; this is not proof",
			"If you know what the commits of the branch read, add --where SQL")
		says(t, exitDone, []string{"check", ours, "--branch", theirs, "--mode", "stats", "--where", "id < 5"},
			"read: id < 5", "the commits of the branch can follow version 2")
		says(t, exitConflict, []string{"check", ours, "--branch", theirs, "--where", "id < 5"}, "UNPARTITIONED_TABLE",
			"version 2 of the branch can't follow version 2 of the table. 0 commits before it can")
		if _, stderr, code := deltaskip(t, "check", ours, "--branch", eventsTable); code != exitError ||
			!strings.Contains(stderr, "no version in common") {
			t.Errorf("exit %d, %s", code, stderr)
		}
		if _, stderr, code := deltaskip(t, "check", ours, "--branch", theirs, "--whole-table"); code != exitUsage ||
			!strings.Contains(stderr, "--branch") {
			t.Errorf("exit %d, %s", code, stderr)
		}
	})
}
