package cli

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// copyOf copies a table, so that a test can change it.
func copyOf(t *testing.T, table string) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), filepath.Base(table))
	if err := os.CopyFS(dir, os.DirFS(table)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestConfirm(t *testing.T) {
	for answer, want := range map[string]error{
		"y\n": nil, " YES\n": nil, "y": nil, "n\n": base.ErrDeclined, "\n": base.ErrDeclined, "": base.ErrDeclined,
		"yesterday\n": base.ErrDeclined,
	} {
		var asked bytes.Buffer
		a := &base.App{Stderr: &asked, Answers: bufio.NewReader(strings.NewReader(answer))}
		if err := a.Confirm(t.Context(), "Merge them?"); !errors.Is(err, want) ||
			!strings.HasPrefix(asked.String(), "Merge them? [y/N]") {
			t.Errorf("%q: got %v after %q", answer, err, asked.String())
		}
	}
}

func TestCompact(t *testing.T) {
	dir := copyOf(t, eventsTable)
	for _, tt := range []struct {
		args string
		code int
		says string
	}{
		{"", exitUsage, "standard input is not a terminal: add --yes, or look with --dry-run"},
		{"--yes --dry-run", exitUsage, "not both"},
		{"--dry-run", exitDone, "3 small files, 0.1 MB, can be merged into about 1\n"},
		{"--dry-run --where id=1", exitError, "the predicate chooses partitions, and id is not a partition column"},
		{"--dry-run --target-mb -1", exitUsage, "a size is positive"},
		{"--yes --json", exitDone, `"version":5,"commits":1,"filesRemoved":3,`},
		{"--yes", exitDone, "there are no small files to merge\n"},
	} {
		out, stderr, code := deltaskip(t, append([]string{"compact", dir}, strings.Fields(tt.args)...)...)
		if code != tt.code || !strings.Contains(out+stderr, tt.says) {
			t.Errorf("compact %s: exit %d, %s%s, want %s", tt.args, code, out, stderr, tt.says)
		}
	}
}

func TestDelete(t *testing.T) {
	dir := copyOf(t, eventsTable)
	for _, tt := range []struct {
		args []string
		code int
		says string
	}{
		{nil, exitUsage, "give --where SQL; --where true deletes all rows"},
		{[]string{"--where", "id", "<", "10", "--yes"}, exitUsage, `quote it: --where "id = 5"`},
		{[]string{"--where", "id < 10"}, exitUsage,
			"standard input is not a terminal: add --yes, or look with --dry-run"},
		{[]string{"--where", "id < 10", "--dry-run"}, exitDone,
			"would delete 10 rows from 1 file\n1 file is rewritten, because the table has no deletion vectors\n"},
		{[]string{"--where", "DELETE FROM events WHERE id < 10", "--dry-run", "--json"}, exitDone,
			`"predicate":"id < 10","version":4,"rowsDeleted":10,`},
		{[]string{"--where", "DELETE FROM events", "--yes"}, exitUsage, "to delete all rows, give --where true"},
		{[]string{"--where", "UPDATE events SET id = 1 WHERE id < 10", "--yes"}, exitUsage,
			"--where has the statement UPDATE"},
		{[]string{"--where", "at < '2026-01-01 12:00:00'", "--yes"}, exitUsage, "add --zone NAME"},
		{[]string{"--where", "to_date(at) < current_date()", "--yes"}, exitUsage, "add --zone NAME"},
		{[]string{"--where", "date '2026-01-01' = current_date()", "--yes"}, exitUsage, "add --zone NAME"},
		{[]string{"--where", "id = '", "--yes"}, exitUsage, "the string is not closed"},
		{[]string{"--where", "nothing = 1", "--yes"}, exitUsage, "no column nothing"},
		{[]string{"--where", "id < 10", "--yes"}, exitDone, "deleted 10 rows from 1 file: version 5\n"},
		{[]string{"--where", "id < 10", "--dry-run"}, exitDone, "no row of version 5 matches\n"},
		{[]string{"--where", "true", "--yes", "--json"}, exitDone, `"rowsDeleted":2990,"filesRemoved":3,`},
	} {
		out, stderr, code := deltaskip(t, append([]string{"delete", dir}, tt.args...)...)
		if code != tt.code || !strings.Contains(out+stderr, tt.says) {
			t.Errorf("delete %s: exit %d, %s%s, want %s", tt.args, code, out, stderr, tt.says)
		}
	}
}

// A folder gets a new time when a file is created in it, even if the file is deleted at once.
func TestDryRunsWriteNothing(t *testing.T) {
	dir := copyOf(t, eventsTable)
	log, long := filepath.Join(dir, "_delta_log"), time.Unix(1e9, 0)
	if err := os.Chtimes(log, long, long); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"delete", dir, "--dry-run", "--where", "id < 10"}, {"compact", dir, "--dry-run"}} {
		if out, stderr, code := deltaskip(t, args...); code != exitDone {
			t.Errorf("%s: exit %d, %s%s", args[0], code, out, stderr)
		}
		if f, err := os.Stat(log); err != nil || !f.ModTime().Equal(long) {
			t.Errorf("%s wrote to the log: %v", args[0], err)
		}
	}
}

func TestCleanSaysWhenDeletedRowsAreGone(t *testing.T) {
	dir := copyOf(t, eventsTable)
	if out, stderr, code := deltaskip(t, "delete", dir, "--where", "true", "--yes"); code != exitDone {
		t.Fatalf("exit %d, %s%s", code, out, stderr)
	}
	out, stderr, code := deltaskip(t, "clean", dir, "--files")
	if code != exitDone || !strings.Contains(out, " files are no longer in the table, and can be deleted from 2") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}

func TestCompactShowsPartitions(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,p,q\n1,a,\n2,b,a\n", "b.csv": "id,p,q\n3,b,a\n"})
	s.run("append t a.csv --create --partition-by p,q", exitDone)
	s.run("append t a.csv", exitDone)
	s.run("append t b.csv", exitDone)
	s.run("compact t --dry-run", exitDone,
		"partition files size", "p=a/q=null 2 ", "p=b/q=a 3 ", "5 small files", "can be merged into about 2")
}
