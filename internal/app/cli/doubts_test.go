package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/shellword"
)

// These tests give the command a reason to doubt. It must commit nothing, and the step that it names must work.

func TestCodesDoNotBecomeNumbers(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "id,v\n501,007\n", "b.csv": "id,v\n1,a\n2,b\n00501,c\n", "b.json": `{"v":"01", "ID": "\u00300501"}`,
	})
	s.write("in/id=0501/a.csv", []byte("v\nd\n"))
	s.quietly("append t a.csv --create --schema 'id bigint not null'")
	advice := "--schema " + shellword.Quote("id bigint")
	for _, command := range []string{"append t ", "upsert t --key id ", "overwrite t --yes ", "append t --dry-run "} {
		s.run(command+"b.csv", exitError, `line 4, column id: "00501"`, advice)
		s.run(command+"b.json", exitError, `"00501"`, advice)
		s.run(command+"in --format csv", exitError, `"0501"`, advice)
	}
	s.run("update t --where true --yes --verbatim --set id=007", exitUsage, "leading zeros")
	s.run("update t --where true --yes --set id=09", exitUsage, "leading zeros")
	s.has("id,v 501,007")

	s.quietly("append t b.json " + advice)
	s.quietly("append t in --format csv " + advice)
	s.quietly("append t b.csv " + advice)
	s.run("read t --where id=501 --count", exitDone, "4")
}

func TestAdviceForSeveralColumnsAddsUp(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "month,day\n1,2\n", "b.csv": "month,day\n03,04\n"})
	s.quietly("append t a.csv --create --schema 'month string' --schema 'day int' --schema 'month int'")
	s.run("append t b.csv --schema 'month int'", exitError, "--schema "+shellword.Quote("day int"))
	s.quietly("append t b.csv --schema 'month int' --schema 'day int'")
	s.run("read t --where 'month = 3 AND day = 4' --count", exitDone, "1")
}

func TestFirstRowDoesNotBecomeNewColumns(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "name,town\nAnn,Oslo\n", "bare.csv": "Bo,Rome\nCy,Bern\n"})
	s.quietly("append t a.csv --create")
	s.run("append t bare.csv --add-columns", exitError, "none of the table's columns", "--no-header")
	s.run("append t a.csv bare.csv --add-columns", exitError, "bare.csv: it has none of the table's columns")
	s.write("in/town=Rome/a.csv", []byte("Bo\nCy\n"))
	s.run("overwrite t in --format csv --add-columns --yes", exitError, "none of the table's columns")
	s.quietly("append t bare.csv --add-columns --no-header")
	s.has("name,town Ann,Oslo Bo,Rome Cy,Bern")
}

func TestCodesInNestedColumns(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.json": `{"zip":1,"to":{"zip":[1]},"from":{"zip":"A"}}`,
		"b.json": `{"zip":1,"to":{"zip":["01"]}}`,
		"c.json": `{"zip":"0","to":{"zip":[2]},"from":{"zip":"01"}}`,
	})
	s.quietly("append t a.json --create")
	advice := "--schema " + shellword.Quote("to struct<zip:array<bigint>>")
	s.run("append t b.json", exitError, "leading zeros", advice)
	s.run("append t b.json "+advice, exitDone, "1 row")
	s.quietly("append t c.json")
}

func TestMistakesInSetAndWhere(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "n,v,Order ID\n1,a,x\n"})
	s.run("append t a.csv --create", exitDone)
	const update = "update t --where true --yes --set "
	s.run(update+"n=3,v=a --verbatim", exitUsage, "repeat --set")
	s.run(update+"n=n+1", exitUsage, "not SQL")
	s.run(update+"n=NULL", exitUsage, "--set-null")
	for _, command := range []string{"delete t", "update t --set n=2", "overwrite t a.csv"} {
		s.run(command+` --yes --where "'Order ID' <> 'x'"`, exitUsage, "write `Order ID`")
		s.run(command+` --yes --where "n = 1 AND lower('Order ID') <> 'x'"`, exitUsage, "write `Order ID`")
	}
	s.run(`delete t --yes --where "'OrderID' <> 'x'"`, exitUsage, "back quotes", "write true or false")
	s.quietly(`delete t --dry-run --where "1 = 1"`)
	s.run(`delete t --dry-run --where "'x' = '' OR v = 'x'"`, exitUsage, "write true or false")
	s.quietly(`delete t --dry-run --where "v IN ('Order ID', 'n')"`)
	s.run("read t --json", exitDone, `{"n":1,"v":"a","Order ID":"x"}`)

	for text, advice := range map[string]string{
		"a,n=3": "repeat --set", "a;n=3": "repeat --set", "a and n = 3": "repeat --set",
		"n": "not the value of that column", "'x'": "without quotes",
		"upper(v)": "looks like SQL", "null": "--set-null", "CURRENT_TIMESTAMP": "looks like SQL",
		"DATE '2026-01-31'": "looks like SQL", "case when n = 1 then v end": "looks like SQL",
	} {
		set := update + `"v=` + text + `"`
		s.run(set, exitUsage, advice, "--verbatim")
		s.run(set+" --verbatim", exitDone, "updated 1 row")
		s.run("read t --json", exitDone, `"v":"`+text+`"`)
	}
	s.quietly("update t --where true --dry-run --set v=cn=a,dc=b")
	s.quietly(`update t --where true --dry-run --set "v=Case closed, then the end"`)
	s.quietly(`update t --where true --dry-run --set "v=it's null"`)
}

func TestQuotedNamesInsideExpressions(t *testing.T) {
	const row = `{"n":1,"v":"7","to":{"zip code":"x"},"tags":["a"]}`
	s := newSandbox(t, map[string]string{"a.json": row})
	s.run("append t a.json --create", exitDone)
	for where, advice := range map[string]string{
		"CASE WHEN 'v' <> '7' THEN true ELSE n = 2 END": "write v",
		"('v' <> '7' AND n > 0) IS TRUE":                "write v",
		"coalesce('v' NOT IN ('7'), n = 2)":             "write v",
		"'to.zip code' <> 'x'":                          "`zip code`",
	} {
		s.run(`delete t --yes --where "`+where+`"`, exitUsage, advice)
	}
	const misspelled = ` 'n > 0 AND "w" <> "7"'`
	s.run("delete t --dry-run --where"+misspelled, exitUsage, `"w" is a text`)
	s.run("update t --yes --set n=2 --where"+misspelled, exitUsage, `"w" is a text`)
	s.run("overwrite t a.json --yes --where"+misspelled, exitUsage, `"w" is a text`)
	s.run("alter t --add-constraint 'c=\"w\" IS NOT NULL'", exitError, `"w" is a text`)
	s.run("read t --count --where"+misspelled, exitDone, "1")
	for _, where := range []string{
		"exists(tags, x -> x = 'v')", "array_contains(tags, 'v')", "if(n = 1, 'v', 'n') = 'n'", "v = lower('N')",
	} {
		s.quietly(`delete t --yes --where "` + where + `"`)
	}
	s.run(`update t --where true --yes --set "v=to.zip code"`, exitUsage, "not the value of that column")
	s.quietly("update t --where true --dry-run --set v=")
	s.quietly("update t --where true --dry-run --set v=https://example.com/?a=1&n=2")

	const alter = "alter t --change-type 'v int' --rewrite --using "
	s.run(alter+`"try_cast('v' AS int)"`, exitUsage, "write v")
	s.run("read t --json", exitDone, row)
	s.run(alter+`"try_cast(trim(BOTH 'n' FROM v) AS int)"`, exitDone)
	s.run("read t --json", exitDone, `"v":7`)
}

func TestDoubtfulCSVCreatesNoTable(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"bare.csv": "Ann,Oslo,17\nBo,Rome,23\n", "years.csv": "town,code,2020\nAvon,A,7\n",
		"shifts.csv": "at\n28.06.2019 22:00-06:00\n",
	})
	s.run("append t bare.csv --create", exitError, "--no-header")
	s.run("upsert t years.csv --create --key code", exitError, "--verbatim")
	s.run("overwrite t shifts.csv --create --yes", exitError, "at timestamp", "at string")
	s.run("read t", exitError, "not a table")
	s.write("markup.csv", []byte("id,text\n1,<b>bold</b>\n"))
	s.quietly("append markup markup.csv --create")
	s.write("parts.csv", []byte("PAR1,PAR2\n1,2\n"))
	s.quietly("append parts parts.csv --create")
	s.write("page.csv", []byte("<html><body>Not found\n"))
	s.run("append t page.csv --create", exitError, "HTML")

	s.run("append a bare.csv --create --no-header --schema 'name string, city string, n int'", exitDone, "2 rows")
	s.run("append b years.csv --create --verbatim", exitDone, "`2020` bigint")
	s.quietly("append b years.csv")
	s.quietly("append t shifts.csv --create --schema 'at timestamp'")
	s.has("at 2019-06-29T04:00:00Z")
}

func TestJSONWithTheColumnOfADirectoryAboveIt(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,site\n1,oslo\n"})
	s.quietly("append t a.csv --create")
	s.write("site=oslo/null.jsonl", []byte(`{"id":2,"site":null}`))
	s.quietly("append t site=oslo/null.jsonl")
	s.has("id,site 1,oslo 2,")
	const severalBatches = 100_000
	s.write("site=oslo/late.jsonl", []byte(strings.Repeat(`{"id":3}`+"\n", severalBatches)+`{"id":4,"Site":"oslo"}`))
	s.run("append t site=oslo/late.jsonl --json", exitDone, `"rowsInserted":100001`)
}

func TestDecodersReplaceNoCharacter(t *testing.T) {
	const little, big = "\xff\xfea\x00\n\x00x\x00", "\xfe\xff\x00a\x00\n\x00x"
	s := newSandbox(t, map[string]string{"a.csv": "a\nx\ufffd\n"})
	s.quietly("append t a.csv --create")
	for _, c := range []struct{ text, flags string }{
		{little + "y", ""},
		{little + "\x3d\xd8", ""},
		{big + "\xd8\x3d\xde", ""},
		{little + "\xfd\xff\x3d\xd8y\x00\n\x00", ""},
		{"a\nx\x82", "--encoding shift_jis"},
		{"a\n\u00c1\n", "--encoding windows-1252"},
		{`{"a":"` + "\x82\x22}\n", "--encoding shift_jis"},
	} {
		s.write("bad", []byte(c.text))
		s.run("append t bad "+c.flags, exitError, "cut off inside a character", "--encoding")
	}
	s.write("little.csv", []byte(little+"\xfd\xff\x3d\xd8\x00\xde"))
	s.write("big.csv", []byte(big+"\xff\xfd"))
	s.write("chinese.csv", []byte("a\nx\x84\x31\xa4\x37"))
	s.run("append t little.csv big.csv chinese.csv --encoding gb18030", exitDone)
	s.has("a x\ufffd x\ufffd x\ufffd x\ufffd\U0001f600")
}

func TestFailedQueriesLeaveAllAnswers(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "id\n1\n",
		"q.jsonl": `{"id":1,"predicate":"idd = 1"}` + "\n" + `{"id":2}` + "\n" +
			`{"id":3,"predicate":"DELETE FROM t WHERE DELETE FROM u WHERE id = 1"}` + "\n" +
			`{"id":4,"predicate":"id = 1"}` + "\n",
	})
	s.quietly("append t a.csv --create")
	s.run("files t --queries q.jsonl -o out.jsonl", exitError, "3 queries failed", "query 1: ")
	out, err := os.ReadFile("out.jsonl")
	answers := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(answers) != 4 || !strings.Contains(answers[1], "INVALID_QUERY") ||
		!strings.Contains(answers[3], ".parquet") {
		t.Errorf("the answers are %s, %v", out, err)
	}
}

func TestQueriesKeepTheirIDs(t *testing.T) {
	const list = `[{"id":9007199254740993,"predicate":"idd = 1"}]`
	s := newSandbox(t, map[string]string{"a.csv": "id\n1\n", "q.json": list, "two.json": list + "\n" + list})
	s.quietly("append t a.csv --create")
	s.run("files t --queries q.json", exitError, `{"id":9007199254740993,`, "query 9007199254740993: ")
	s.run("files t --queries two.json", exitError, "not a list of queries")
}

func TestMessagesHideSecretsOfURLs(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id\n1\n"})
	s.quietly("append t a.csv --create")
	for _, url := range []string{"s3a://key:/SECRET@lake/t", "azblob://lake/t?sv=1&sig=SECRET", "uc://u:SECRET@a.b.c"} {
		for _, line := range []string{
			"read @", "history t @", "append @ a.csv --create", "append t @", "read t --also-read @", "read t -o @",
			"check t --txn @", "files t --queries @", "gen @", "@", "read uc://a.b.c --catalog @", "doctor @",
		} {
			line = strings.Replace(line, "@", shellword.Quote(url), 1)
			out, stderr, code := atTerminal(t.Context(), nil, arguments(line)...)
			if code == exitDone || strings.Contains(out+stderr, "SECRET") {
				t.Errorf("%s: exit %d: %s%s", line, code, out, stderr)
			}
		}
	}
}

func TestZstdThatBeginsWithASkippableFrame(t *testing.T) {
	const frame = "\x28\xb5\x2f\xfd\x04\x58\x41\x00\x00a,b\n1,x\n\x66\x03\x30\x1f"
	s := newSandbox(t, map[string]string{
		"pzstd.zst": "\x50\x2a\x4d\x18\x04\x00\x00\x00\x15\x00\x00\x00" + frame,
		"other.zst": "\x5f\x2a\x4d\x18\x00\x00\x00\x00" + frame,
		"cut.zst":   frame[:5],
	})
	s.quietly("append t pzstd.zst other.zst --create")
	s.run("append t cut.zst", exitError, "cut off")
	s.has("a,b 1,x 1,x")
}
