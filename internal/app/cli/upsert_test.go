package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// editSchema replaces a text in the schema of the table t. Only other engines declare defaults and NOT NULL fields.
func (s sandbox) editSchema(old, replacement string) {
	const first = "t/_delta_log/00000000000000000000.json"
	escape := strings.NewReplacer(`"`, `\"`).Replace
	text, err := os.ReadFile(first)
	if err != nil || !strings.Contains(string(text), escape(old)) {
		s.Fatalf("%s lacks %s: %v", text, old, err)
	}
	s.write(first, []byte(strings.Replace(string(text), escape(old), escape(replacement), 1)))
	for _, name := range s.files() {
		if strings.HasSuffix(name, ".crc") && os.Remove(name) != nil { // it has the old schema
			s.Fatalf("can't remove %s", name)
		}
	}
}

func TestUpsertOrdersStringsByTheirMeaning(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl":   `{"id":1,"at":"9"}`,
		"twice.jsonl": `{"id":1,"at":"10"}` + "\n" + `{"id":1,"at":"8"}`,
		"mixed.jsonl": `{"id":2,"at":"1"}` + "\n" + `{"id":1,"at":"soon"}`,
	})
	const upsert = "upsert t --key id --order-by at "
	s.run(upsert+"twice.jsonl --create", exitDone)
	s.run(upsert+"old.jsonl --keep-newer", exitDone, "updated 0")
	s.run(upsert+"old.jsonl --keep-newer --schema 'other string'", exitDone, "updated 0")
	for _, flag := range []string{"", "--dry-run"} {
		s.run(upsert+"mixed.jsonl --keep-newer "+flag, exitError,
			`mixed.jsonl: row 2, key id = 1: column at has "10" and "soon"`, "--schema")
	}
	s.has("id,at 1,10")
	s.run(upsert+"twice.jsonl --keep-newer --schema 'at string'", exitDone)
	s.has("id,at 1,8")
}

func TestUpsertChecksOnlyWhatItWrites(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl": `{"id":1,"code":"a","s":{"a":1,"b":1}}` + "\n" + `{"id":2,"code":"b","s":{"a":2,"b":2}}`,
		"changes.jsonl": `{"id":1,"at":1,"gone":"true"}` + "\n" + `{"id":2,"at":1,"code":"long","s":{"a":null}}` +
			"\n" + `{"id":2,"at":2,"code":"c","s":{"a":3}}`,
		"new.jsonl": `{"id":2,"s":{"a":4}}` + "\n" + `{"id":3,"s":{"a":4}}`,
		"long.csv":  "id,code\n2,long\n",
	})
	s.run("append t old.jsonl --create --schema 'code varchar(2), s struct<a:int,b:int>'", exitDone)
	s.editSchema(`"a","type":"integer","nullable":true`, `"a","type":"integer","nullable":false`)
	s.editSchema(`"b","type":"integer","nullable":true`, `"b","type":"integer","nullable":false`)
	s.run("upsert t --key id changes.jsonl --order-by at --deleted gone --partial", exitDone)
	for _, flag := range []string{"", "--dry-run"} {
		s.run("upsert t --key id new.jsonl --partial "+flag, exitError, "new.jsonl: row 2", "s.b", "NOT NULL")
		s.run("upsert t --key id long.csv --partial "+flag, exitError, "long.csv: row 1", "code", "4 characters")
	}
	s.has(`id,code,s 2,c,"{""a"":3,""b"":2}"`)
	s.run("upsert u --key code changes.jsonl --insert-null-keys --create --schema 'code varchar(2)'", exitError,
		"changes.jsonl: row 2", "4 characters")
}

func TestDeletesNeedOnlyTheirKey(t *testing.T) {
	const gone = `{"id":1,"gone":true}` + "\n"
	s := newSandbox(t, map[string]string{
		"old.csv":       "id,name,n\n1,ann,1\n2,bo,2\n",
		"changes.jsonl": gone + `{"id":2,"name":"bea","n":3}`,
		"lacking.jsonl": gone + `{"id":3,"n":3}`,
	})
	s.run("append t old.csv --create --schema 'name string not null'", exitDone)
	s.editSchema(`"n","type":"long","nullable":true,"metadata":{}`,
		`"n","type":"long","nullable":true,"metadata":{"CURRENT_DEFAULT":"7"}`)
	for _, flag := range []string{"--dry-run", "", "--partial"} {
		s.run("upsert t --key id --deleted gone lacking.jsonl "+flag, exitError,
			"lacking.jsonl: row 2", "column name", "NOT NULL")
		s.run("upsert t --key id --deleted gone changes.jsonl "+flag, exitDone)
	}
	s.has("id,name,n 2,bea,3")
}

func TestDeleteWithoutAnOrderIsNotIgnored(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.csv":     "id,seq\n1,1\n2,1\n3,1\n",
		"rival.jsonl": `{"id":1,"seq":2}` + "\n" + `{"id":1,"gone":true}`,
		"rival.csv":   "id,seq,gone\n1,2,\n1,,true\n",
		"only.csv":    "id,gone\n2,true\n",
		"twice.csv":   "id,seq,gone\n9,1,true\n9,,true\n",
		"blank.jsonl": `{"id":1,"at":"2026-01-31"}` + "\n" + `{"id":1,"at":"","gone":true}`,
		"alone.csv":   "id,seq,gone\n1,,true\n2,,\n2,5,\n3,6,\n3,7,true\n",
	})
	s.quietly("append t old.csv --create")
	const upsert = "upsert t --key id --order-by seq --deleted gone "
	for _, rest := range []string{"rival.jsonl", "rival.csv", "rival.csv --dry-run", "alone.csv --keep-newer"} {
		s.run(upsert+rest, exitError, "the delete of the key id = 1", "no value for seq")
	}
	s.run("upsert t --key id --order-by at --deleted gone --partial blank.jsonl", exitError, "no value for at")
	s.run(upsert+"only.csv --keep-newer", exitError, "no column seq")
	s.run("upsert t --key id --order-by at old.csv", exitError, "no column at")
	s.run(upsert+"twice.csv", exitDone)
	s.has("id,seq 1,1 2,1 3,1")
	s.run(upsert+"alone.csv", exitDone)
	s.has("id,seq 2,5")
	s.run(upsert+"only.csv", exitDone, "deleted 1")
}

func TestOtherRowsDoNotHideALackingColumn(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.csv":      "id,n\n1,1\n2,2\n3,\n",
		"whole.jsonl":  `{"id":1,"n":5}`,
		"short.jsonl":  `{"id":3}` + "\n" + `{"id":2}`,
		"before.jsonl": `{"id":1,"n":1,"gone":true}` + "\n" + `{"id":2}`,
		"empty.jsonl":  `{"id":3}` + "\n" + `{"id":4}` + "\n" + `{"id":2,"gone":true}`,
	})
	s.quietly("append t old.csv --create")
	const upsert = "upsert t --key id "
	for _, files := range []string{"whole.jsonl short.jsonl", "short.jsonl whole.jsonl --dry-run"} {
		s.run(upsert+files, exitError, "short.jsonl: row 2", "column n", "--partial=false")
	}
	s.run(upsert+"before.jsonl --deleted gone", exitError, "before.jsonl: row 2", "column n")
	s.run(upsert+"whole.jsonl short.jsonl --insert-only", exitDone)
	s.run(upsert+"whole.jsonl empty.jsonl --deleted gone --dry-run", exitDone, "delete 1")
	s.has("id,n 1,1 2,2 3,")
	s.run(upsert+"whole.jsonl short.jsonl --partial=false", exitDone)
	s.has("id,n 1,5 2, 3,")
}

func TestJSONGetsTheValuesOfItsFolders(t *testing.T) {
	s := newSandbox(t, nil)
	if err := os.MkdirAll("in/site=oslo", 0o700); err != nil {
		t.Fatal(err)
	}
	s.write("in/site=oslo/a.jsonl", []byte(`{"id":1}`+"\n"+`{"id":2,"site":"rome"}`+"\n"+`{"id":3}`))
	s.run("append t in --format jsonl --create", exitDone)
	s.run("upsert t in --format jsonl --key site,id", exitDone, "updated 3")
	s.has("id,site 1,oslo 2,rome 3,oslo")

	s.write("in/site=oslo/a.jsonl", []byte(`{"id":1,"site":null}`)) // the file's own column, as in CSV and Parquet
	s.run("upsert t in --format jsonl --key id", exitDone)
	s.has("id,site 1, 2,rome 3,oslo")

	s.write("null/site=__HIVE_DEFAULT_PARTITION__/a.jsonl", []byte(`{"id":2}`))
	s.run("upsert t null --format jsonl --key id", exitDone)
	s.has("id,site 1, 2, 3,oslo")
}

func TestUpsertOfJSONWithUnevenKeys(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl":      `{"id":1,"n":1,"s":{"a":1,"b":1}}` + "\n" + `{"id":2,"n":2,"s":{"a":2,"b":2}}`,
		"fields.jsonl":   `{"id":1,"n":1,"s":{"a":3,"b":3}}` + "\n" + `{"id":2,"n":2,"s":{"a":3}}`,
		"harmless.jsonl": `{"id":1,"s":{"a":1,"b":1}}` + "\n" + `{"id":3,"s":{"a":3}}`,
		"twice.jsonl":    `{"id":4,"at":1,"s":{"a":1,"b":1}}` + "\n" + `{"id":4,"at":2,"s":{"a":3}}`,
		"before.jsonl":   `{"id":1,"n":1,"gone":true}` + "\n" + `{"id":2}`,
		"apart.jsonl":    `{"id":5,"at":1,"s":{"a":1}}` + "\n" + `{"id":6,"at":1,"s":{"b":1}}`,
		"first.jsonl":    `{"id":1,"s":{"b":1}}` + "\n" + `{"id":2,"s":{"a":2,"b":2}}`,
		"erased.jsonl":   `{"id":1,"s":null}` + "\n" + `{"id":7,"s":{"a":1}}` + "\n" + `{"id":8,"s":{"b":1}}`,
		"ones.jsonl":     `{"id":1,"n":1,"gone":0}` + "\n" + `{"id":2,"gone":0}`,
		"n.jsonl":        `{"id":1,"n":5}`,
		"id.jsonl":       `{"id":2}`,
	})
	const (
		one = `{"id":1,"n":1,"s":{"a":1,"b":1}} `
		two = `{"id":2,"n":2,"s":{"a":2,"b":2}} `
	)
	has := func(table, want, after string) {
		t.Helper()
		got := strings.Fields(s.run("read "+table+" --format jsonl", exitDone))
		if slices.Sort(got); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("after %s the table has %s, want %s", after, got, want)
		}
	}
	for i, tt := range []struct{ input, want string }{
		{"fields.jsonl", `{"id":1,"n":1,"s":{"a":3,"b":3}} {"id":2,"n":2,"s":{"a":3,"b":2}}`},
		{"twice.jsonl --order-by at", one + two + `{"id":4,"n":null,"s":{"a":3,"b":1}}`},
		{"before.jsonl --deleted gone", two},
		{"n.jsonl id.jsonl", `{"id":1,"n":5,"s":{"a":1,"b":1}} ` + two},
		{"n.jsonl id.jsonl --ignore-extra", `{"id":1,"n":5,"s":{"a":1,"b":1}} ` + two},
		{"ones.jsonl --deleted gone", one + two},
		{"first.jsonl", one + two},
		{"fields.jsonl --insert-only", one + two},
		{"harmless.jsonl", one + two + `{"id":3,"n":null,"s":{"a":3,"b":null}}`},
		{
			"apart.jsonl --order-by at",
			one + two + `{"id":5,"n":null,"s":{"a":1,"b":null}} {"id":6,"n":null,"s":{"a":null,"b":1}}`,
		},
		{
			"erased.jsonl",
			`{"id":1,"n":1,"s":null} ` + two +
				`{"id":7,"n":null,"s":{"a":1,"b":null}} {"id":8,"n":null,"s":{"a":null,"b":1}}`,
		},
	} {
		table := fmt.Sprint("t", i)
		upsert := "upsert " + table + " --key id --partial " + tt.input
		s.run("append "+table+" old.jsonl --create", exitDone)
		s.run(upsert+" --dry-run", exitDone)
		has(table, one+two, "a dry run of "+tt.input)
		s.run(upsert, exitDone)
		has(table, tt.want, tt.input)
	}
	s.run("upsert new --key id --partial fields.jsonl --create", exitDone)

	s.run("append t old.jsonl --create", exitDone)
	s.run("upsert t --key id fields.jsonl", exitError, "fields.jsonl: row 2", "column s.b", "--partial=false")
	has("t", one+two, "a refusal")
	s.run("upsert t --key id fields.jsonl --partial=false", exitDone)
	s.run("read t --where 'id = 2' --format jsonl", exitDone, `"s":{"a":3,"b":null}`)
}

func TestAllFormatsSpellDeletesAlike(t *testing.T) {
	for name, c := range map[string]struct{ schema, yes, no, other string }{
		"numbers": {"gone tinyint", "1", "0", "2"},
		"words":   {"gone string", `"yes"`, `"False"`, `"perhaps"`},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSandbox(t, map[string]string{
				"old.csv": "id,name\n1,ann\n2,bo\n3,cy\n",
				"good.jsonl": `{"id":1,"gone":` + c.yes + "}\n" + `{"id":2,"name":"bea","gone":` + c.no + "}\n" +
					`{"id":3,"name":"cleo"}`,
				"bad.jsonl": `{"id":1,"gone":` + c.other + "}",
			})
			for _, name := range []string{"good", "bad"} {
				s.run("append "+name+" "+name+".jsonl --create --schema '"+c.schema+"'", exitDone)
				s.run("read "+name+" -o "+name+".csv", exitDone)
				s.run("read "+name+" -o "+name+".parquet", exitDone)
			}
			for _, format := range []string{"csv", "jsonl", "parquet"} {
				s.run("overwrite t old.csv --create --yes", exitDone)
				s.run("upsert t --key id --deleted gone bad."+format, exitError, "column gone", "true or false")
				s.run("upsert t --key id --deleted gone --partial good."+format, exitDone, "updated 2, deleted 1")
				s.has("id,name 2,bea 3,cleo")
			}
		})
	}
}

func TestIgnoreExtraSkipsFieldsInCSV(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl": `{"id":1,"s":{"a":1,"b":1}}`,
		"new.csv":   "id,s\n" + `1,"{""a"":2,""c"":2}"` + "\n",
	})
	s.run("append t old.jsonl --create", exitDone)
	s.run("upsert t --key id --partial new.csv", exitError, "s.c", "--ignore-extra")
	s.run("upsert t --key id --partial new.csv --ignore-extra", exitDone)
	s.has(`id,s 1,"{""a"":2,""b"":1}"`)
}

func TestUpsertTakesNumbersOnlyForDeletes(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl":    `{"id":1,"on":true}`,
		"number.jsonl": `{"id":1,"on":0,"gone":0}`,
	})
	s.run("append t old.jsonl --create", exitDone)
	s.run("upsert t --key id --deleted gone number.jsonl", exitError, "column on", "true or false")
}

func TestDryRunOfAnUpsertHasTheRulesOfTheTable(t *testing.T) {
	s := newSandbox(t, map[string]string{"old.csv": "a b,n\n1,1\n", "bad.csv": "a b,n\n2,-1\n"})
	s.run("append t old.csv --create --property delta.appendOnly=true --property delta.columnMapping.mode=name",
		exitDone)
	s.run("alter t --add-constraint 'positive=n > 0'", exitDone)
	s.run("upsert t --key 'a b' --dry-run bad.csv", exitError, "positive")
	s.run("upsert t --key 'a b' --dry-run old.csv", exitError, "append")
}

func TestUpsertRefusesMapsWithNullKeys(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.jsonl": `{"id":1,"m":[[null,1]]}`})
	s.run("upsert t --key id --create --schema 'm map<string,int>' a.jsonl", exitError, "line 1, column m")
}
