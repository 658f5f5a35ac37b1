package cli

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/shellword"
)

// quietly checks that a command succeeds without a note.
func (s sandbox) quietly(line string) {
	s.Helper()
	if _, stderr, code := atTerminal(s.Context(), nil, arguments(line)...); code != exitDone || stderr != "" {
		s.Errorf("%s: exit %d: %s", line, code, stderr)
	}
}

func TestHeadersWithSpacesNeedNoColumnMapping(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "Order ID,Mass (g),Sold at\n1,5,a b\n2,6,c\n", "b.json": `[{"Order ID": 3, "x=y": true}]`,
	})
	s.run("append t a.csv --create --partition-by 'Sold at' --declare-key 'Order ID'", exitDone, "back quotes")
	s.quietly("upsert t b.json --add-columns --partial")
	s.run("read t --json --where '`Mass (g)` < 6'", exitDone, `{"Order ID":1,"Mass (g)":5,"Sold at":"a b","x=y":null}`)
	s.run("snapshot t --json", exitDone, `"minReaderVersion":1`)
}

func TestUpsertByTheDeclaredKey(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,v\n1,a\n2,b\n", "b.csv": "id,v\n2,a\n"})
	s.run("upsert t a.csv --create", exitUsage, "--key")
	s.run("upsert t a.csv --create --keyed-by id", exitDone)
	s.run("upsert t b.csv --create --keyed-by v", exitUsage, "declares the key id, not v")
	s.run("upsert t missing.csv", exitError, "missing.csv")
	s.run("upsert t b.csv", exitDone, "updated 1")
	s.has("id,v 1,a 2,a")
}

func TestFlagsWithoutEffectAreNamed(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,v\n1,a\n", "a.json": `{"id":1,"v":"NA"}`})
	const create = "append t a.csv --create "
	const settings = "--keyed-by id --cluster-by id --property delta.feature.v2checkpoint=supported --property a=b"
	s.run(create+settings, exitDone)
	s.quietly(create + strings.ReplaceAll(settings, " id", " ID"))
	for flag, want := range map[string]string{
		"--keyed-by v":          "deltaskip.keys=v (the table has id)",
		"--cluster-by v":        "clustering by v",
		"--property c=d":        "property c=d",
		"--schema 'zip string'": "zip",
		"--property delta.feature.rowTracking=supported": "feature row",
	} {
		s.run(create+flag, exitDone, "no effect", want)
	}
	s.run("append t a.json --null NA", exitDone, "flags for CSV have no effect")
}

// TestAdviceForUnclearTypesWorks runs the command again with the flags of its one message.
func TestAdviceForUnclearTypesWorks(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "n,day,price\n1,1/2/2026,\"1,234.5\"\nNA,n/a,-\nnull,3/4/2026,2\n"})
	_, message, _ := atTerminal(t.Context(), nil, arguments("append t a.csv --create")...)
	flags, types, _ := strings.Cut(strings.Replace(message, " or --date-order mdy", "", 1), "such as ")
	line := "append t a.csv --create"
	words := base.CodeWord().FindAllString(strings.ReplaceAll(flags, ";", ""), -1)
	for i, word := range words {
		if strings.HasPrefix(word, "--") {
			line += " " + word + " " + words[i+1]
		}
	}
	s.run(line, exitDone, "n bigint, day date, price double")
	s.run("append u a.csv --create "+strings.TrimSpace(types), exitDone, "n string, day string, price string")
}

func TestAdviceForMixedTypesWorks(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.json": `[{"my film": {"title": "Up"}}, {"my film": {"title": 1917}}]`})
	advice := "--schema " + shellword.Quote("`my film` variant")
	s.run("append t a.json --create", exitError, "element 2", advice)
	s.run("append t a.json --create "+advice, exitDone, "2 rows")
}

func TestTextBeforeJSON(t *testing.T) {
	const text = "[INFO] started\n{\"a\":1}\n"
	s := newSandbox(t, map[string]string{"a.ndjson": text, "a.txt": text, "csv.json": "a\n1\n"})
	s.run("append t a.ndjson --create", exitError, "line 1 is not JSON")
	s.run("append t a.txt --create --dry-run", exitError, "line 1 is not JSON")
	s.run("append t csv.json --create", exitError, "line 1 is not JSON", "--format csv")
	s.quietly("append t csv.json --create --format csv")
	s.has("a 1")
}

func TestFilesOfUsersStay(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id\n1\n"})
	s.run("append t a.csv --create", exitDone)
	s.run("read t -o t/export.parquet", exitDone)
	s.write("t/notes.txt", []byte("keep"))
	s.write("t/"+orphanName, []byte("x"))
	makeOld(t, "t")
	const kept = `"export.parquet","notes.txt"]`
	s.run("clean t --files --yes --json", exitDone, `"data":{"files":0,`, kept, `"orphans":["`+orphanName+`"]`)
	s.run("vacuum t --yes", exitDone, "3 foreign files are kept", "--orphans", "deleted 0 files")
	s.run("clean t --orphans", exitUsage, "add --files")
	s.run("clean t --files --orphans --dry-run --json", exitDone, `"bytes":1,"names":["`+orphanName+`"]`, kept)
	s.run("vacuum t --orphans", exitDone, "2 foreign files are kept", "notes.txt", "deleted 1 file")
	s.run("clean t --files --orphans --yes --json", exitDone, `"data":{"files":0,`, `"foreign":[`+kept, `"kept":[`+kept)
}

func TestURLsAndOccupiedDirectories(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id\n1\n"})
	before := s.files()
	s.run("gen s3://bucket/t --adds 1", exitUsage, "remote store")
	s.run("append dbfs:/t a.csv --create", exitUsage)
	if !slices.Equal(s.files(), before) {
		t.Errorf("the directory has %v", s.files())
	}
	s.quietly("gen empty --adds 1")
	s.run("gen . --adds 1", exitError, "new or empty directory", "a.csv")
	if _, err := os.Stat("_delta_log"); err == nil {
		t.Error("the directory has become a table")
	}
}

func TestMessagesNameTheCause(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "id\n1\n", "txn.json": `{"readVersion": 0, "readPredicates": ["id BETWEN 5 AND 6"]}`,
	})
	s.run("append t a.csv --create", exitDone)
	for _, mode := range []string{"off", "stats"} {
		s.run("check t --txn txn.json --mode "+mode, exitConflict, "syntax error", "Correct the predicate")
	}
	const commit = "t/_delta_log/00000000000000000002.json"
	s.write(commit, []byte(`{"add":{"path":"f","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true,`+
		`"stats":"{`+strings.Repeat(" ", 1<<20)+`}"}}`))
	s.run("stats t", exitDone, "MaxStatsBytes")
	s.write(commit, []byte(`{"commitInfo":{"\"]]":`+strings.Repeat("[", 2000)+strings.Repeat("]", 2000)+`}}`))
	s.run("log t", exitError, "nested deeper")
}

func TestIndexColumnAndUnclearTypes(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": ",id,n\n0,1,NA\n1,2,5\n", "b.csv": "id,n,x\n1,1,NA\n2,2,5\n"})
	s.run("append whole a.csv --create --null NA", exitDone, "_c0 bigint")
	s.run("append whole a.csv --null NA", exitDone, "appended 2 rows")
	s.run("append t a.csv --create --ignore-extra --dry-run", exitDone, "become strings",
		"--null "+shellword.Quote("NA"))
	s.run("append t a.csv --create --ignore-extra --null NA", exitDone, "n bigint")
	s.run("append t a.csv --null NA", exitError, "column 1 has no name", "--ignore-extra")
	s.quietly("upsert t b.csv --key id --ignore-extra --dry-run")
}

func TestTitleAboveTwoColumns(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "Sales report\nMay\nid;v\n1;2\n", "b.csv": "# export\nid,v\n1,2\n"})
	s.run("append t a.csv --create --dry-run", exitError, "--skip-lines 2")
	s.run("append t a.csv --create --dry-run --skip-lines 1", exitError, "--skip-lines 2", "May string")
	s.run("append t a.csv --create --dry-run --skip-lines 1 --schema 'May string'", exitDone, "2 rows")
	s.run("append t b.csv --create", exitError, "--skip-lines 1")
	s.quietly("append t a.csv --create --skip-lines 2")
	s.has("id,v 1,2")
}

func TestTimesWithNamesOfMonths(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,at\n1,\"Sept. 8, 2019, 1:05 PM\"\n2,28-JUN-2019 07:00:01\n"})
	s.run("append t a.csv --create", exitDone, "at timestamp_ntz")
	s.run("read t --json", exitDone, "2019-09-08T13:05:00", "2019-06-28T07:00:01")
}

func TestAdviceForIndentedJSON(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.json": "{\n  \"id\": 1\n}\n"})
	s.run("append t a.json --create", exitError, "jq -c .")
}

// A new table gets its types from all rows, although the first block suggests others.
func TestLateValuesDecideTheTypes(t *testing.T) {
	const rows = 9000 // more than a block has
	csv := "id,v\n" + strings.Repeat("1,2\n", rows)
	s := newSandbox(t, map[string]string{
		"same.csv": csv, "wider.csv": csv + "1,2.0\n", "bad.csv": csv + "1,NA\n",
		"key.jsonl": strings.Repeat(`{"id":1}`+"\n", rows) + `{"id":1.0,"new":true}` + "\n",
	})
	s.run("append a same.csv --create", exitDone, "id bigint, v bigint", "appended 9000 rows")
	s.run("append b wider.csv --create", exitDone, "id bigint, v double", "appended 9001 rows")
	s.run("append c key.jsonl --create", exitDone, "id double, new boolean", "appended 9001 rows")
	s.run("append d bad.csv --create", exitError, "the type of column v is unclear")
	if _, err := os.Stat("d"); err == nil {
		t.Error("the failed load has left a directory")
	}
}
