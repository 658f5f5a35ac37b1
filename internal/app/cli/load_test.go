package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// A sandbox is a folder in which a test runs commands, with short names for tables and files.
type sandbox struct{ *testing.T }

func newSandbox(t *testing.T, files map[string]string) sandbox {
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return sandbox{t}
}

// arguments splits a command line as a shell does.
func arguments(line string) (args []string) {
	for _, word := range base.CodeWord().FindAllString(line, -1) {
		if word[0] == '\'' || word[0] == '"' {
			word = word[1 : len(word)-1]
		}
		args = append(args, word)
	}
	return args
}

// run checks the exit code of a command, and that its output has some texts. It returns standard output.
func (s sandbox) run(line string, code int, says ...string) string {
	s.Helper()
	return s.answer(nil, line, code, says...)
}

// answer is like run, at a terminal.
func (s sandbox) answer(terminal io.Reader, line string, code int, says ...string) string {
	s.Helper()
	out, stderr, got := atTerminal(s.Context(), terminal, arguments(line)...)
	all := strings.Join(strings.Fields(out+stderr), " ")
	if got != code || slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(all, text) }) {
		s.Errorf("%s: exit %d, want %d and %q:\n%s%s", line, got, code, says, out, stderr)
	}
	return out
}

// has checks the rows of the table t, in CSV and sorted, with spaces between them.
func (s sandbox) has(want string) {
	s.Helper()
	rows := strings.Fields(s.run("read t --format csv", exitDone))
	if slices.Sort(rows[1:]); strings.Join(rows, " ") != want {
		s.Errorf("the table has %s, want %s", rows, want)
	}
}

// files returns the names of all files and folders.
func (s sandbox) files() (names []string) {
	_ = filepath.WalkDir(".", func(path string, _ os.DirEntry, err error) error {
		names = append(names, path)
		return err
	})
	return names
}

// pipeIn makes standard input a pipe, and returns its other end.
func pipeIn(t *testing.T) *os.File {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	before := os.Stdin
	os.Stdin = r
	t.Cleanup(func() { os.Stdin = before; w.Close(); r.Close() })
	return w
}

var people = map[string]string{
	"a.csv": "id,name\n1,ann\n2,\"\"\n3,\n", "b.jsonl": `{"id":3,"name":"cy"}` + "\n" + `{"id":4,"name":"di"}`,
	"ids.csv": "id\n1\n", "header.csv": "id,name\n", "wide.csv": "id,name,age\n5,ed,50\n",
	"bad.csv":   "id,name\n" + strings.Repeat("7,x\n", 9000) + "seven,x\n",
	"twice.csv": "id,name,seq\n9,new,2\n9,old,1\n",
	"gone.csv":  "id,name,gone\n1,,true\n2,bo,\n",
}

func TestAppend(t *testing.T) {
	s := newSandbox(t, people)
	before := s.files()
	s.run("append t a.csv", exitError, "add --create")
	s.run("append t a.csv --create --dry-run", exitDone,
		"would create the table, with the columns id bigint, name string")
	s.run("append t bad.csv --create --schema 'id int'", exitError, "bad.csv: line 9002, column id")
	s.run("append t a.csv --partition-by name", exitUsage, "add --create")
	s.run("append t a.csv nothing.csv --create", exitError, "nothing.csv")
	if !slices.Equal(s.files(), before) {
		t.Errorf("commands that wrote nothing left %v", s.files())
	}
	s.run("append t a.csv b.jsonl --create --schema 'id int' --cluster-by id", exitDone,
		"id int, name string", "appended 5 rows: version 1")
	s.run("append t a.csv --create --partition-by name", exitError, "partition")
	s.run("append t a.csv bad.csv", exitError, "bad.csv: line 9002")
	s.run("append t header.csv", exitDone, "appended 0 rows: version 1")
	s.run("append t wide.csv", exitError, `no column "age"`, "--add-columns")
	s.run("append t wide.csv --ignore-extra --json", exitDone, `"version":2`, `"rowsInserted":1`)
	s.run("append t ids.csv", exitDone, "lacks these columns, which get NULL or their default: name")
	s.run("append t wide.csv --add-columns", exitDone)
	s.has(`id,name,age 1,, 1,ann, 2,"", 3,, 3,cy, 4,di, 5,ed, 5,ed,50`)
	s.run("alter t --add-constraint 'small=id < 7'", exitDone)
	for _, flag := range []string{"", "--dry-run"} {
		s.run("append t a.csv twice.csv --ignore-extra "+flag, exitError, "twice.csv: row 1", "small")
	}
	s.answer(&typist{}, "append t", exitUsage, "give a FILE")
}

func TestEveryFormatThroughAPipe(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append from a.csv --create", exitDone)
	for _, format := range base.InputFormats {
		text := s.run("read from --format "+format, exitDone)
		for _, cut := range []int{3, 0} {
			in := pipeIn(t)
			if _, err := io.WriteString(in, text[:len(text)-cut]); err != nil || in.Close() != nil {
				t.Fatal(err)
			}
			if cut == 0 {
				s.run("overwrite t --create --yes", exitDone)
			} else if format != "csv" { // here the cut is at the end of a line
				s.run("append cut --create", exitError, "standard input: ")
			}
		}
		s.has(`id,name 1,ann 2,"" 3,`)
	}
	s.run("log cut", exitError, "not a table")
}

func TestUpsert(t *testing.T) {
	s := newSandbox(t, people)
	s.run("upsert t a.csv", exitUsage, "give --key")
	s.run("upsert t twice.csv --key id --create", exitError,
		"twice.csv: row 2, key id = 9: row 1 has", "--order-by")
	s.run("log t", exitError, "not a table")
	s.run("upsert t a.csv --key id --create --property delta.enableDeletionVectors=true", exitDone, "inserted 3 rows")
	s.run("upsert t b.jsonl --key id", exitDone, "inserted 1 row, updated 1, deleted 0: version 2",
		"restore t --version 1")
	s.run("upsert t b.jsonl --key nr", exitError, "no column nr")
	s.run("upsert t ids.csv --key id", exitError, "lacks name", "--partial")
	s.run("upsert t ids.csv --key id --partial", exitDone)
	s.run("upsert t twice.csv --key id --order-by seq", exitDone)
	s.has(`id,name 1,ann 2,"" 3,cy 4,di 9,new`)
	s.run("upsert t gone.csv --key id --deleted gone", exitDone, "inserted 0 rows, updated 1, deleted 1")
	s.run("upsert t wide.csv --key id", exitError, `no column "age"`)
	s.run("upsert t wide.csv --key id --add-columns", exitDone)
	s.run("upsert t header.csv --key id --partial", exitDone, "inserted 0 rows")
	s.run("upsert t wide.csv --key id --limit MaxUpsertBytes=1", exitError, "MaxUpsertBytes, 1")
	s.has("id,name,age 2,bo, 3,cy, 4,di, 5,ed,50 9,new,")
}

func TestUpsertErasesOnlyWhatItIsTold(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl": `{"id":1,"s":{"a":1,"b":2},"l":[{"a":1,"b":2}],"m":{"k":{"a":1,"b":2}}}` + "\n" +
			`{"id":2,"s":{"a":1}}`,
		"struct.jsonl": `{"id":1,"s":{"A":3}}`, "struct.csv": "id,s\n1,\"{\"\"a\"\":3}\"\n",
		"list.jsonl": `{"id":1,"l":[{"a":3}]}`, "map.jsonl": `{"id":1,"m":{"k":{"a":3}}}`,
		"pairs.jsonl":    `{"id":1,"m":[["k",{"a":3}]]}`,
		"harmless.jsonl": `{"id":2,"s":{"a":3}}` + "\n" + `{"id":3,"s":{"a":3}}`,
		"nulls.jsonl":    `{"id":1,"s":{"a":3,"b":null},"l":null}`, "ids.csv": "id\n1\n",
	})
	s.run("append t old.jsonl --create --schema 'm map<string,struct<a:bigint,b:bigint>>'", exitDone)
	for input, lost := range map[string]string{
		"list.jsonl": "l.element.b", "map.jsonl": "m.value.b", "pairs.jsonl": "m.value.b",
	} {
		for _, flag := range []string{"", "--ignore-extra", "--dry-run"} {
			s.run("upsert t --key id --partial "+input+" "+flag, exitError, "the input lacks "+lost+", and the row to "+
				"be replaced has a value in it: --partial can't keep a field in a list or a map, so add the field, "+
				"with null to erase the value")
		}
	}
	for _, input := range []string{"struct.jsonl", "struct.csv"} {
		s.run("upsert t --key id "+input, exitError, "the input lacks s.b", "add --partial to keep", "--partial=false")
		s.run("upsert t --key id --partial "+input, exitDone)
		s.run("read t --where 'id = 1' --format jsonl", exitDone, `"s":{"a":3,"b":2}`)
	}
	s.run("upsert t --key id harmless.jsonl", exitDone, "inserted 1 row, updated 1")
	s.run("upsert t --key id nulls.jsonl", exitError, "row 1", "the input lacks m", "add --partial to keep")
	s.run("upsert t --key id nulls.jsonl --partial", exitDone)
	s.run("read t --where 'id = 1' --format jsonl", exitDone, `"s":{"a":3`, `"m":{"k":{"a":1,"b":2}}`)
	s.run("upsert t --key id ids.csv --partial=false", exitDone)
	s.run("read t --where 's IS NULL AND m IS NULL' --count", exitDone, "1")
}

func TestUpsertOfAnObjectWithoutKnownFields(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl":      `{"id":1,"s":{"a":1,"b":2}}` + "\n" + `{"id":2,"s":{}}`,
		"empty.jsonl":    `{"id":1,"s":{}}`,
		"empty.csv":      "id,s\n1,{}\n",
		"unknown.jsonl":  `{"id":1,"s":{"c":3}}`,
		"harmless.jsonl": `{"id":2,"s":{},"n":1}` + "\n" + `{"id":3,"s":{},"n":1}`,
		"null.jsonl":     `{"id":1,"s":null}`,
	})
	s.run("append t old.jsonl --create", exitDone)
	for _, input := range []string{"empty.jsonl", "empty.csv", "unknown.jsonl --ignore-extra"} {
		for _, flag := range []string{"", "--dry-run"} {
			s.run("upsert t --key id "+input+" "+flag, exitError, "the input lacks s.a")
		}
	}
	s.run("upsert t --key id harmless.jsonl --add-columns --dry-run", exitDone, "would insert 1 row, update 1")
	s.run("upsert t --key id harmless.jsonl --add-columns", exitDone, "inserted 1 row, updated 1")
	s.run("upsert t --key id null.jsonl", exitDone, "updated 1")
	s.run("read t --format jsonl", exitDone, `{"id":1,"s":null`, `{"id":3,"s":{"a":null,"b":null}`)
}

func TestUpsertAddsAllDeclaredFields(t *testing.T) {
	s := newSandbox(t, map[string]string{"ids.csv": "id\n1\n", "new.jsonl": `{"id":1,"s":{"a":1},"e":{}}`})
	s.run("append t ids.csv --create", exitDone)
	s.run("upsert t --key id new.jsonl --add-columns --schema 's struct<a:int,b:int>, e struct<a:int>'", exitDone)
	s.run("read t --format jsonl", exitDone, `{"id":1,"s":{"a":1,"b":null},"e":{"a":null}}`)
}

func TestDeclaringAKey(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --declare-key id", exitUsage, "add --create")
	s.run("append t a.csv --create --declare-key age", exitError, "deltaskip.keys", "age")
	s.run("append t a.csv --create --declare-key 'name, id'", exitDone)
	s.run("snapshot t --json", exitDone, `"deltaskip.keys":"name,id"`)
	s.run("alter t --declare-key age", exitError, "deltaskip.keys", "age")
	s.run("alter t --declare-key id", exitDone, "altered")
	s.run("compact t --yes --json", exitDone, `"filesAdded":1`)
	s.run("alter t --declare-key ''", exitDone, "altered")
	s.run("alter t --unset deltaskip.keys --json", exitDone, `"changed":false`)
}

func TestKeyedTables(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --keyed-by id", exitUsage, "add --create")
	s.run("upsert t a.csv --key id --create --keyed-by id", exitDone, "deletionVectors")
	s.run("append u a.csv --create --declare-key id", exitDone)
	s.run("snapshot u --json", exitDone, `"minReaderVersion":1`)
	s.run("alter u --keyed-by ''", exitUsage, "needs the columns")
	s.run("alter u --keyed-by id --yes", exitDone, "altered")
	for _, table := range []string{"t", "u"} {
		s.run("snapshot --json "+table, exitDone, `"deltaskip.keys":"id"`, `"delta.enableDeletionVectors":"true"`,
			`"delta.autoOptimize.autoCompact":"true"`)
	}
}

func TestBlanksAfterCommasAreNoPartOfNames(t *testing.T) {
	s := newSandbox(t, people)
	s.run("upsert t b.jsonl --key 'id, name' --create --cluster-by 'name, id'", exitDone, "inserted 2 rows")
	s.run("read t --columns 'name, id' --format csv", exitDone, "name,id cy,3")
	s.run("alter t --cluster-by 'id, name'", exitDone, "altered")
	s.run("append u wide.csv --create --partition-by 'id, age'", exitDone)
}

func TestFailedWriteLeavesAFolderAsItIs(t *testing.T) {
	s := newSandbox(t, people)
	if err := os.Mkdir("t", 0o700); err != nil {
		t.Fatal(err)
	}
	before := s.files()
	for _, line := range []string{
		"append t a.csv", "upsert t a.csv --key id", "alter t --set a=b", "upsert t twice.csv --key id --create",
		"append . a.csv", "append t bad.csv --create --schema 'id int'",
	} {
		if s.run(line, exitError); !slices.Equal(s.files(), before) {
			t.Fatalf("%s: the files are %v", line, s.files())
		}
	}
}

func TestOverwrite(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	before := s.files()
	s.run("overwrite t b.jsonl", exitUsage, "add --yes")
	s.run("overwrite t b.jsonl --yes --where 'id > 2' --where 'id > 1'", exitUsage, "given twice")
	s.run("overwrite t b.jsonl --yes --where ''", exitUsage, "--where is empty")
	s.run(`overwrite t b.jsonl --yes --where '"id" > 2'`, exitUsage, "double quotes")
	s.run("overwrite t b.jsonl --dry-run --where 'id > 2'", exitDone, "would replace 1 row with 2")
	for _, flag := range []string{"--yes", "--dry-run"} {
		s.run("overwrite t b.jsonl --where 'id = 3' "+flag, exitError, "b.jsonl: row 2")
		s.run("overwrite t header.csv "+flag, exitError, "--allow-empty")
		s.run("overwrite t bad.csv "+flag, exitError, "line 9002")
	}
	s.answer(&typist{types("n")}, "overwrite t b.jsonl", exitError, "ann", "Replace 3 of 3 rows with 2 new rows?",
		base.Unchanged)
	if !slices.Equal(s.files(), before) {
		t.Errorf("commands that changed nothing left %v", s.files())
	}
	meanwhile := func() string { s.run("upsert t wide.csv --key id --ignore-extra", exitDone); return "y" }
	s.answer(&typist{meanwhile, types("y")}, "overwrite t b.jsonl --where 'id > 2'", exitDone,
		"Replace 1 of 3 rows", "Replace 2 of 4 rows", "replaced 2 rows with 2: version 3",
		"deltaskip restore t --version 2")
	s.has(`id,name 1,ann 2,"" 3,cy 4,di`)
	s.run("overwrite t header.csv --allow-empty --yes", exitDone)
	s.has("id,name")
	s.run("alter t --set delta.appendOnly=true", exitDone)
	s.run("overwrite t a.csv --dry-run", exitError, "delta.appendOnly")
}

func TestYesAcceptsNoRowsOfOtherWriters(t *testing.T) {
	for _, flag := range []string{"", "--add-columns", "--create"} {
		s := newSandbox(t, people)
		if flag != "--create" {
			s.run("append t header.csv --create --schema 'id bigint'", exitDone)
		}
		in := pipeIn(t)
		var feeding sync.WaitGroup
		feeding.Go(func() {
			defer in.Close()
			// A pipe holds less than this, so the command is reading its input when the write returns.
			if _, err := io.WriteString(in, "id,name\n"+strings.Repeat("7,x\n", 1<<19)); err != nil {
				t.Error(err)
			}
			s.run("append t b.jsonl --create", exitDone)
		})
		s.run("overwrite t --yes "+flag, exitError, "other writer", "again")
		feeding.Wait()
		s.has("id,name 3,cy 4,di")
	}
}

func TestRestore(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	s.run("delete t --where 'id > 1' --yes", exitDone, "deltaskip restore t --version 1")
	s.run("restore t --yes", exitUsage, "give --version")
	s.run("restore t --version 1", exitUsage, "add --yes")
	s.run("restore t --version 1 --version 0 --yes", exitUsage, "given twice")
	s.run("restore t --timestamp '2100-01-01 00:00' --yes", exitUsage, "add --zone")
	s.run("restore t --version 9 --dry-run", exitError, "9")
	s.run("restore t --version 2 --yes", exitDone, "version 2 has the same contents")
	s.run("restore t --version 1 --dry-run", exitDone, "would restore version 1 3 rows instead of 1")
	meanwhile := func() string { s.run("append t b.jsonl", exitDone); return "y" }
	s.answer(&typist{meanwhile, types("n")}, "restore t --version 1", exitError,
		"undo 1 commit up to version 2?", "undo 2 commits up to version 3?", base.Unchanged)
	s.has("id,name 1,ann 3,cy 4,di")
	s.answer(&typist{types("y")}, "restore t --version 1", exitDone, "restored version 1: version 4",
		"restore t --version 3")
	s.has(`id,name 1,ann 2,"" 3,`)
}

func TestAlter(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	s.run("alter t", exitUsage, "say what to change")
	s.run("alter t --set a=1 --unset b", exitUsage, "one kind")
	s.run("alter t --set a=1 --set a=2", exitUsage, "twice")
	s.run("alter t --set delta.appendOnly=perhaps", exitError, "delta.appendOnly")
	s.run("alter t --set 'a=1,2' --set delta.columnMapping.mode=name", exitDone, "version 2")
	s.run("alter t --set 'a=1,2' --json", exitDone, `"version":2,"changed":false`)
	s.run("snapshot t --json", exitDone, `"a":"1,2"`)
	s.run("alter t --unset a", exitDone, "version 3")
	s.run("alter t --add-constraint 'big=id > 1'", exitError, "big")
	s.run("alter t --add-column 'n decimal(9,2), v variant'", exitDone)
	s.run("alter t --rename-column name=who", exitDone)
	s.run("alter t --cluster-by id,who", exitDone)
	s.run("alter t --cluster-by ''", exitDone, "altered")
	s.run("alter t --drop-column v", exitUsage, "add --yes")
	s.answer(&typist{types("y")}, "alter t --drop-column v", exitDone, "Drop v", "deltaskip restore t")
	s.has(`id,who,n 1,ann, 2,"", 3,,`)
}

func TestRead(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,at,note\n1,2026-01-02T03:04:05Z,=1+1\n2,,x\n", "old.csv": "old"})
	s.run("append t a.csv --create", exitDone)
	s.run("delete t --where 'id = 2' --yes", exitDone)
	for line, want := range map[string]string{
		"--columns note,id":                        "note  id\n────  ──\n=1+1   1\n",
		"--format csv --zone Europe/Berlin":        "id,at,note\n1,2026-01-02T04:04:05+01:00,\"'=1+1\"\n",
		"--format csv --columns note --verbatim":   "note\n=1+1\n",
		"--json --version 1 --where 'id > 1'":      `{"id":2,"at":null,"note":"x"}` + "\n",
		"--version 1 --limit 1 --count":            "1\n",
		"--limit 0 --limit MaxRows=9 --format csv": "id,at,note\n",
	} {
		if got := s.run("read t "+line, exitDone); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	s.run(`read t --where "at < '2026-01-03'"`, exitDone, "Local times were read as UTC")
	s.run("read t --where 'nothing = 1'", exitUsage, "nothing")
	s.run("read t --limit 1 --limit 2", exitUsage, "given twice")
	s.run("read t --format xml", exitUsage, "table, jsonl, csv, arrow, parquet")
	s.run("read t -o out.parquet", exitDone)
	s.run("append t out.parquet --format parquet", exitDone, "appended 1 row")
	s.run("log t", exitDone, "DELETE predicate", "1 deleted", "CREATE TABLE")
	if got := s.run("log t --limit 1 --json", exitDone, `{"version":3,`, `"numOutputRows":"1"`); strings.Count(got,
		"\n") != 1 {
		t.Errorf("got %s", got)
	}
	data, _ := filepath.Glob("t/*.parquet")
	for _, name := range data {
		_ = os.Truncate(name, 10)
	}
	s.run("read t -o old.csv", exitError)
	s.run("read t -o new.csv", exitError)
	if _, err := os.Stat("new.csv"); err == nil || readText(t, "old.csv") != "old" {
		t.Error("a read that failed changed its output file")
	}
}

// A watcher is an output that calls a function after each write.
type watcher struct {
	bytes.Buffer
	wrote func(all string)
}

func (w *watcher) Write(p []byte) (int, error) {
	defer func() { w.wrote(w.String()) }()
	return w.Buffer.Write(p)
}

func TestChangesSuggestsAVersionThatIsKept(t *testing.T) {
	s := newSandbox(t, people)
	for range 5 {
		s.run("append t ids.csv --create", exitDone)
	}
	s.run("checkpoint t", exitDone, "version 5")
	s.run("append t ids.csv", exitDone)
	for version := range 4 { // version 4 has its commit, but no checkpoint to start from
		files, _ := filepath.Glob(fmt.Sprintf("t/_delta_log/%020d.*", version))
		for _, name := range files {
			if err := os.Remove(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	for version := range 4 {
		s.run(fmt.Sprint("changes t --from ", version), exitError, "use --from 5")
	}
	s.run("changes t --from 5", exitDone)
}

func TestChanges(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t ids.csv --create --schema 'name string' --property delta.enableChangeDataFeed=true", exitDone)
	s.run("upsert t a.csv --key id", exitDone)
	s.run("changes t --from 2 --format csv", exitDone, "_change_type", "1,,update_preimage,2",
		"1,ann,update_postimage,2")
	_, stderr, _ := atTerminal(t.Context(), nil, arguments("changes t --from 9")...)
	if !strings.HasSuffix(stderr, "newest version is 2\n") {
		t.Errorf("want no advice about later versions: %s", stderr)
	}
	s.run("changes t --follow -o out.csv", exitUsage, ">> FILE")
	if got := s.run("changes t --from next --format csv", exitDone); strings.Count(got, "\n") != 1 {
		t.Errorf("got %s", got)
	}
	out := &watcher{wrote: func(all string) {
		if !strings.Contains(all, `"di"`) && strings.Count(all, "\n") == 4 {
			s.run("append t b.jsonl", exitDone)
		}
	}}
	code := run(t.Context(), OpenLocal, arguments("changes t --from 2 --follow --to 3 --json"), out, io.Discard)
	if code != exitDone || !strings.Contains(out.String(), `"di","_change_type":"insert","_commit_version":3`) {
		t.Errorf("exit %d: %s", code, out)
	}
}

func TestInterruptWhileRowsArrive(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	for _, line := range []string{"append t", "upsert t --key id", "overwrite t --yes",
		"changes t --from next --follow"} {
		for _, after := range []time.Duration{0, 200 * time.Microsecond, time.Millisecond, 50 * time.Millisecond} {
			in := pipeIn(t)
			if _, err := io.WriteString(in, "id,name\n8,x\n"); err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithTimeout(t.Context(), after)
			if _, stderr, code := atTerminal(ctx, nil, arguments(line)...); code != exitError ||
				!strings.Contains(stderr, "interrupted: "+base.Unchanged) {
				t.Errorf("%s, after %s: exit %d, %s", line, after, code, stderr)
			}
			stop()
		}
	}
	s.has(`id,name 1,ann 2,"" 3,`)
}
