package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// A typist answers questions. Each function runs while a question is open, and returns the answer.
type typist []func() string

func (k *typist) Read(p []byte) (int, error) {
	if len(*k) == 0 {
		return 0, io.EOF
	}
	next := (*k)[0]
	*k = (*k)[1:]
	return copy(p, next()+"\n"), nil
}

func types(answer string) func() string { return func() string { return answer } }

// atTerminal runs a command that can ask.
func atTerminal(ctx context.Context, terminal io.Reader, args ...string) (stdout, stderr string, code int) {
	var out, errs bytes.Buffer
	code = execute(ctx, base.NewApp(OpenLocal, OpenLocalInCatalog, terminal, &out, &errs), args)
	return out.String(), errs.String(), code
}

func readText(t *testing.T, name ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(name...))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// appendLowIDs commits a copy of the file with the ids from 0 to 999.
func appendLowIDs(t *testing.T, dir string, version int64) {
	t.Helper()
	out, _, _ := deltaskip(t, "files", dir, "--where", "id = 1", "--first", "--version", "4")
	data := []byte(readText(t, dir, strings.TrimSpace(out)))
	if err := os.WriteFile(filepath.Join(dir, "new.parquet"), data, 0o600); err != nil {
		t.Fatal(err)
	}
	writeCommit(t, dir, version,
		`{"add":{"path":"new.parquet","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`)
}

// configure sets properties of a copy of the events table, as version 5.
func configure(t *testing.T, dir, properties string) {
	t.Helper()
	for line := range strings.Lines(readText(t, dir, deltalog.CommitName(0))) {
		if strings.HasPrefix(line, `{"metaData"`) {
			writeCommit(t, dir, 5, strings.Replace(line, `"configuration":{}`, `"configuration":{`+properties+`}`, 1))
		}
	}
}

func TestDeleteDoesWhatWasConfirmed(t *testing.T) {
	for _, tt := range []struct {
		name, second string
		meanwhile    func(dir string)
		code         int
		says         []string
	}{
		{name: "nothing happens", meanwhile: func(string) {}, says: []string{
			"Delete 7 of 3000 rows from 1 file? [y/N]", "amount", "and 2 more", "deleted 7 rows from 1 file: version 5",
			"deltaskip restore ", " --version 4",
		}},
		{name: "more rows match, no", second: "n", meanwhile: func(dir string) { appendLowIDs(t, dir, 5) },
			code: exitError,
			says: []string{
				"Nothing was deleted", "Delete 14 of 4000 rows from 2 files?", "deltaskip: nothing was changed",
			}},
		{name: "more rows match, yes", second: "y", meanwhile: func(dir string) { appendLowIDs(t, dir, 5) },
			says: []string{"deleted 14 rows from 2 files: version 6"}},
		{name: "as many rows match, but others", second: "n", code: exitError, meanwhile: func(dir string) {
			deltaskip(t, "delete", dir, "--yes", "--where", "id < 7")
			appendLowIDs(t, dir, 6)
		}, says: []string{"Delete 7 of 3993 rows"}},
		{name: "other rows change",
			meanwhile: func(dir string) { deltaskip(t, "delete", dir, "--yes", "--where", "id = 2500") },
			says:      []string{"deleted 7 rows from 1 file: version 6", " --version 5"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := copyOf(t, eventsTable)
			keys := &typist{func() string { tt.meanwhile(dir); return "y" }, types(tt.second)}
			out, stderr, code := atTerminal(t.Context(), keys, "delete", dir, "--where", "id < 7")
			for _, want := range tt.says {
				if code != tt.code || !strings.Contains(strings.Join(strings.Fields(stderr+out), " "), want) {
					t.Errorf("exit %d, want %q in:\n%s%s", code, want, stderr, out)
				}
			}
		})
	}
}

func TestConfirmedDeleteWithDeletionVectors(t *testing.T) {
	dir := copyOf(t, eventsTable)
	configure(t, dir, `"delta.enableDeletionVectors":"true"`)
	writeCommit(t, dir, 6,
		`{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":["deletionVectors"],`+
			`"writerFeatures":["deletionVectors"]}}`)
	deleteMeanwhile := func(where string) io.Reader {
		return &typist{func() string { deltaskip(t, "delete", dir, "--yes", "--where", where); return "y" }}
	}
	// Fewer rows than were confirmed need no second question.
	out, stderr, _ := atTerminal(t.Context(), deleteMeanwhile("id IN (1, 50)"), "delete", dir, "--where", "id < 7")
	if !strings.HasPrefix(out, "deleted 6 rows from 1 file: version 8") {
		t.Error(stderr, out)
	}
	out, stderr, _ = atTerminal(t.Context(), &typist{types("y")}, "delete", dir, "--where", "id < 1000")
	if !strings.Contains(stderr, "Delete 992 of 2992 rows") || !strings.HasPrefix(out, "deleted 992 rows") {
		t.Error(stderr, out)
	}
}

func TestDeleteRefusesWhatIsAmbiguous(t *testing.T) {
	dir := copyOf(t, eventsTable)
	for where, says := range map[string]string{
		`"id" IS NOT NULL`:                                         "double quotes",
		"DELETE FROM orders WHERE id < 5":                          "deletes from orders",
		"DELETE FROM orders events WHERE id < 5":                   "deletes from orders events",
		"DELETE FROM staging.events WHERE id < 5":                  "deletes from staging.events",
		"DELETE FROM delta.`/data/events` WHERE id < 5":            "deletes from delta.",
		"DELETE FROM events USING orders WHERE id < 5":             "deletes from events USING orders",
		"DELETE FROM orders, events WHERE id < 5":                  "deletes from orders, events",
		"DELETE FROM events PARTITION (day = 1) WHERE id < 5":      "deletes from events PARTITION",
		"DELETE FROM orders; DELETE FROM events WHERE id < 5":      "deletes from orders;",
		"DELETE FROM events WHERE DELETE FROM orders WHERE id < 5": "give one statement",
		"WHERE DELETE FROM orders WHERE id < 5":                    "give one statement",
		"DELETE FROM events WHERE id < 5; DELETE FROM orders":      "syntax error",
		"WITH o AS (SELECT 1) DELETE FROM orders WHERE id < 5":     "give only the condition",
		"DELETE FROM events WHERE orders.id < 5":                   "which table is orders",
	} {
		if out, stderr, code := deltaskip(t, "delete", dir, "--yes", "--where", where); code != exitUsage ||
			!strings.Contains(stderr, says) {
			t.Errorf("%s: exit %d, %s%s", where, code, out, stderr)
		}
	}
	for _, where := range []string{
		"delete from EVENTS where id < 5;", "DELETE FROM events AS e WHERE e.id < 5",
		"DELETE FROM " + base.SqlName(dir) + " WHERE id < 5",
	} {
		if out, stderr, _ :=
			deltaskip(t, "delete", dir, "--dry-run", "--where", where); !strings.HasPrefix(out, "would delete 5 rows") {
			t.Errorf("%s: %s%s", where, out, stderr)
		}
	}
}

func TestDeleteWithAnAlias(t *testing.T) {
	const rows = `{"id":1,"ids":[1,2],"s":{"id":3}}
{"id":2,"ids":[3],"s":{"id":1}}
{"id":3,"ids":[1],"s":{"id":2}}
`
	for statement, left := range map[string]string{
		"t u WHERE exists(u.ids, id -> id = u.id)":           "2 3",
		"t WHERE size(filter(t.ids, id -> id > t.id)) > 0":   "3",
		"t u WHERE forall(ids, ID -> id > 1 AND u.id < 3)":   "1 3",
		"t WHERE transform(ids, id -> struct(id))[0].id = 3": "1 3",
		"t s WHERE s.id = 1":                                 "2 3", // the alias hides the struct
		"t s WHERE s.s.id = 1":                               "1 3",
		"t u WHERE exists(array(u.s), u -> u.id = 1)":        "1 3",
		"t u WHERE exists(array(u.s), s -> s.id <> u.s.id)":  "1 2 3",
		"t u WHERE u.id = 3 AND current_date() > DATE'2020'": "1 2",
	} {
		s := newSandbox(t, map[string]string{"rows.jsonl": rows})
		s.run("append t rows.jsonl --create", exitDone)
		s.answer(&typist{types("y")}, `delete t --zone UTC --where "DELETE FROM `+statement+`"`, exitDone)
		ids := strings.Fields(s.run("read t --columns id --format csv", exitDone))[1:]
		slices.Sort(ids)
		if got := strings.Join(ids, " "); got != left {
			t.Errorf("%s: the ids %s are left, want %s", statement, got, left)
		}
	}
}

func TestNamesTable(t *testing.T) {
	for _, tt := range []struct {
		target, table string
		want          bool
	}{
		{"sales.orders o", "s3://lake/sales.db/orders/?region=x", true},
		{"spark_catalog.`sales`.orders", "s3://lake/sales/orders", true},
		{"test.orders", "s3://lake/sales.db/orders", false},
		{"dev.sales.orders", "uc://prod.sales.orders", false},
		{"sales.orders", "uc://prod.sales.orders", true},
		{"own_name", "s3://lake/6f1c", true},
		{"delta.`s3://lake/orders/`", "s3://lake/orders", true},
		{"delta.`s3://test/orders`", "s3://lake/orders", false},
		{"orders@v1", "s3://lake/orders", false},
	} {
		if got := base.NamesTable(tt.target, tt.table, &action.Metadata{TableName: new("own_name")}); got != tt.want {
			t.Errorf("%s, %s: %t", tt.target, tt.table, got)
		}
	}
}

func TestDryRunFailsLikeTheRealRun(t *testing.T) {
	for says, prepare := range map[string]func(dir string){
		"append-only": func(dir string) { configure(t, dir, `"delta.appendOnly":"true"`) },
		"fromTheFuture": func(dir string) {
			writeCommit(t, dir, 5,
				`{"protocol":{"minReaderVersion":1,"minWriterVersion":7,"writerFeatures":["fromTheFuture"]}}`)
		},
		"redirected": func(dir string) { configure(t, dir, `"delta.redirectWriterOnly-preview":"{}"`) },
	} {
		dir := copyOf(t, eventsTable)
		prepare(dir)
		commands := [][]string{
			{"delete", dir, "--where", "id < 5"}, {"delete", dir, "--where", "true"}, {"compact", dir},
		}
		if says == "append-only" { // such a table can be compacted
			commands = commands[:2]
		}
		for _, args := range commands {
			for _, how := range []string{"--dry-run", "--yes"} {
				if out, stderr, code := deltaskip(t, append(args, how)...); code != exitError ||
					!strings.Contains(stderr, says) {
					t.Errorf("%s, %s %s: exit %d, %s%s", says, args[0], how, code, out, stderr)
				}
			}
		}
	}
}

func TestDryRunsShowTheRefusalBesideSpark(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	s.run("append t a.csv", exitDone)
	const info = `{"commitInfo":{"timestamp":%d,"operation":"WRITE","engineInfo":"Kernel-4.5.0/DeltaSink"}}`
	writeCommit(t, "t", 3, fmt.Sprintf(info, time.Now().UnixMilli()))
	for _, command := range []string{
		"append t a.csv", "upsert t a.csv --key id --replace-all-matches", "overwrite t a.csv", "compact t",
		"delete t --where 'id = 1'", "update t --where 'id = 1' --set id=7", "restore t --version 1",
		"stats t --recompute",
	} {
		s.run(command+" --dry-run", exitError, "deltaskip.trustSpark")
	}
}

func TestDeleteReportsItsUpkeep(t *testing.T) {
	dir := copyOf(t, eventsTable)
	configure(t, dir, `"delta.checkpointInterval":"1"`)
	deltaskip(t, "checkpoint", dir)
	makeOld(t, dir)
	_, stderr, _ := deltaskip(t, "delete", dir, "--yes", "--where", "id = 1")
	checkSays(t, stderr, "Also wrote a checkpoint of version 6.", "expired files of the log",
		"begins at version 5", "deltaskip restore ", " --version 5")
	out, _, _ := deltaskip(t, "compact", dir, "--yes", "--json")
	if !strings.Contains(out, `"checkpoint":7`) {
		t.Error(out)
	}
}

func TestLargeCheckpointsAreAnnounced(t *testing.T) {
	for _, args := range [][]string{{"checkpoint"}, {"delete", "--yes", "--where", "id = 1"}} {
		dir := copyOf(t, eventsTable)
		configure(t, dir, `"delta.checkpointInterval":"1"`)
		hint := []byte(`{"version":0,"size":10000000,"sizeInBytes":3000000000}`)
		if err := os.WriteFile(filepath.Join(dir, deltalog.Dir, "_last_checkpoint"), hint, 0o666); err != nil {
			t.Fatal(err)
		}
		_, stderr, _ := deltaskip(t, append(args, dir)...)
		checkSays(t, stderr, "a checkpoint of about 3.0 GB", "delta.checkpointPolicy=v2")

		_, stderr, code := deltaskip(t, "delete", dir, "--yes", "--where", "id = 2")
		if code != 0 || strings.Contains(stderr, "checkpointPolicy") {
			t.Errorf("after a small checkpoint: exit %d, %s", code, stderr)
		}
	}
}

// makeOld dates all files of a table 100 days back.
func makeOld(t *testing.T, dir string) {
	t.Helper()
	old := time.Now().Add(-100 * 24 * time.Hour)
	err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err == nil {
			err = os.Chtimes(name, old, old)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestHidePredicate(t *testing.T) {
	dir := copyOf(t, eventsTable)
	const where = "id IN (5, 471147114711)"
	deltaskip(t, "delete", dir, "--yes", "--where", where, "--hide-predicate")
	if commit := readText(t, dir, deltalog.CommitName(5)); strings.Contains(commit, "471147114711") {
		t.Error(commit)
	}
	deltaskip(t, "delete", dir, "--yes", "--where", "id = 6 OR "+where)
	if commit := readText(t, dir, deltalog.CommitName(6)); !strings.Contains(commit, "471147114711") {
		t.Error(commit)
	}
}

func TestCleanNamesFilesAndAsks(t *testing.T) {
	for _, tt := range []struct {
		name     string
		terminal io.Reader
		flags    []string
		deletes  bool
	}{
		{name: "no", terminal: &typist{types("n")}},
		{name: "yes", terminal: &typist{types("y")}, deletes: true},
		{name: "--yes", terminal: &typist{}, flags: []string{"--yes"}, deletes: true},
		{name: "script", deletes: true},
	} {
		dir := copyOf(t, eventsTable)
		orphan := filepath.Join(dir, orphanName)
		if err := os.WriteFile(orphan, nil, 0o666); err != nil {
			t.Fatal(err)
		}
		makeOld(t, dir)
		args := append([]string{"clean", dir, "--files", "--orphans"}, tt.flags...)
		out, stderr, code := atTerminal(t.Context(), tt.terminal, args...)
		_, err := os.Stat(orphan)
		if (err != nil) != tt.deletes || (code == exitDone) != tt.deletes ||
			!strings.Contains(out+stderr, orphanName+"\n") {
			t.Errorf("%s: exit %d, %v, %s%s", tt.name, code, err, out, stderr)
		}
	}
}
