package history

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/catalyst"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// testSchema has a name with a space, one that is also a literal in tests, and a struct.
func testSchema(t testing.TB) *schema.Table {
	t.Helper()
	field := func(name, typ string) string {
		return fmt.Sprintf(`{"name":%q,"type":%s,"nullable":true,"metadata":{}}`, name, typ)
	}
	fields := []string{
		field("id", `"long"`), field("x", `"integer"`), field("the x", `"integer"`), field("name", `"string"`),
		field("day", `"date"`),
		field("at", `"timestamp"`), field("flag", `"boolean"`), field("amount", `"decimal(10,2)"`),
		field("f", `"double"`),
		field("a", `{"type":"struct","fields":[`+field("b", `"long"`)+`,`+field("s", `"string"`)+`]}`),
	}
	table, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestParseConjunct(t *testing.T) {
	table := testSchema(t)
	for _, tt := range []struct {
		text, usable string
		dropped      bool
	}{
		// As Catalyst prints trees. Invariant 3.
		{text: "((id#4468 > 6) AND (name#40 = New York))", usable: "id > 6 | name = 'New York'"},
		{text: "((id#1L < 5) AND NOT name#2 IN (a,b))", usable: "id < 5", dropped: true},
		{text: "(name#40 = null)", usable: "(name = 'null') OR (name = NULL)", dropped: true},
		{text: "(gone#7 = 1)", dropped: true},
		{text: "(id#6633 = source_id#6635)", dropped: true},
		// As SQL.
		{text: "id > 5 AND name = 'x'", usable: "id > 5 | name = 'x'"},
		{text: "((`id` % CAST(2 AS BIGINT)) = CAST(0 AS BIGINT))",
			usable: "(id % CAST(2 AS bigint)) = CAST(0 AS bigint)"},
		{text: "(spark_catalog.delta.`/tmp/t`.id IN (0, 9))", usable: "id IN (0, 9)"},
		{text: "(spark_catalog.delta.`/tmp/t`.name = 'spark_catalog.a.b.c')", usable: "name = 'spark_catalog.a.b.c'"},
		{text: "(spark_catalog.a.t.id > spark_catalog.a.s.id)", dropped: true},
		{text: "true", usable: "TRUE"},
		{text: "id > 5 AND gone = 3", usable: "id > 5", dropped: true},
		{text: "id > ", dropped: true},
		{text: "", dropped: true},
	} {
		t.Run(tt.text, func(t *testing.T) {
			usable, dropped := parseConjunct(tt.text, table, predicate.Env{})
			var texts []string
			for _, e := range usable {
				texts = append(texts, e.String())
			}
			if got := strings.Join(texts, " | "); got != tt.usable || (len(dropped) > 0) != tt.dropped {
				t.Errorf("usable %q, want %q; dropped %q", got, tt.usable, dropped)
			}
		})
	}
}

func TestReadsOf(t *testing.T) {
	table := testSchema(t)
	const (
		add      = `{"add":{"path":"a","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`
		remove   = `{"remove":{"path":"b","dataChange":true}}`
		moved    = `{"add":{"path":"a","partitionValues":{},"size":1,"modificationTime":1,"dataChange":false}}`
		removed  = `{"remove":{"path":"b","dataChange":false}}`
		metadata = `{"txn":{"appId":"a","version":1}}`
	)
	info := func(operation, parameters, more string) string {
		return fmt.Sprintf(`{"commitInfo":{"operation":%q,"operationParameters":{%s}%s}}`, operation, parameters, more)
	}
	for _, tt := range []struct {
		name    string
		commit  []string
		source  Source
		reads   string
		noteHas string
	}{
		{"no commitInfo", []string{add}, Unknown, "unknown", "no commitInfo"},
		{"a blind append", []string{info("WRITE", `"mode":"Append"`, `,"isBlindAppend":true`), add}, Nothing,
			"nothing", ""},
		{"a flag that lies", []string{info("WRITE", `"mode":"Overwrite"`, `,"isBlindAppend":true`), add, remove}, Whole,
			"whole table", ""},
		{"an append that read", []string{info("WRITE", `"mode":"Append"`, `,"isBlindAppend":false`), add}, Unknown,
			"unknown", "WRITE"},
		{"an append that doesn't say", []string{info("WRITE", `"mode":"Append"`, ``), add}, Unknown,
			"unknown", "WRITE"},
		{"replaceWhere", []string{info("WRITE", `"mode":"Overwrite","predicate":"(id = 2)"`, ``), add, remove},
			Predicate, "id = 2", ""},
		{"DELETE by predicate",
			[]string{info("DELETE", `"predicate":"[\"(id#1L = 2)\",\"(x#2 > 1)\"]"`, ``), add, remove}, Predicate,
			"(id = 2) AND (x > 1)", ""},
		{"DELETE that found nothing", []string{info("DELETE", `"predicate":"[\"(id#1L = 2)\"]"`, ``)}, Predicate,
			"id = 2", ""},
		{"DELETE of everything", []string{info("DELETE", `"predicate":"[]"`, ``), remove}, Whole, "whole table", ""},
		{"UPDATE by half a predicate",
			[]string{info("UPDATE", `"predicate":"[\"(id#1L = 2)\",\"(soundex(name#3) = A)\"]"`, ``), add, remove},
			Predicate, "id = 2", "can't be reconstructed"},
		{"UPDATE by nothing usable",
			[]string{info("UPDATE", `"predicate":"[\"(soundex(name#3) = A)\"]"`, ``), add, remove}, Unknown,
			"unknown", "(soundex(name#3) = A)"},
		{"MERGE that only joins", []string{info("MERGE", `"predicate":"[\"(id#1L = id#2L)\"]"`, ``), add, remove},
			Whole, "whole table", ""},
		{"MERGE with constants",
			[]string{
				info("MERGE",
					`"predicate":"[\"(((id#1L = id#2L) AND (id#1L >= 60)) AND (name#3 = New York))\"]",`+
						`"notMatchedBySourcePredicates":"[]"`, ``), add, remove,
			},
			Predicate, "(id >= 60) AND (name = 'New York')", ""},
		{"MERGE with a column of the source",
			[]string{
				info("MERGE", `"predicate":"[\"((id#1L = key#2L) AND (id#1L < 5))\",\"(deleted#4 = false)\"]"`, ``),
				add, remove,
			},
			Predicate, "id < 5", ""},
		{"MERGE that looks for missing rows",
			[]string{
				info("MERGE",
					`"predicate":"[\"((id#1L = id#2L) AND (id#1L < 5))\"]",`+
						`"notMatchedBySourcePredicates":"[{\"actionType\":\"delete\"}]"`, ``), add, remove,
			},
			Whole, "whole table", ""},
		{"MERGE with a part that can't be read",
			[]string{info("MERGE", `"predicate":"[\"((id#1L < 5) AND (soundex(name#3) = A))\"]"`, ``), add, remove},
			Predicate, "id < 5",
			"soundex"},
		{"MERGE by delta-rs",
			[]string{
				info("MERGE", `"predicate":"name = 'a'","mergePredicate":"t.id = s.id AND t.name = 'a'"`, ``), add,
				remove,
			}, Predicate,
			"name = 'a'", ""},
		{"MERGE by delta-rs that only joins",
			[]string{info("MERGE", `"mergePredicate":"t.id = s.id"`, ``), add, remove}, Whole, "whole table", ""},
		{"MERGE in SQL", []string{info("MERGE", `"predicate":"t.id = s.id"`, ``), add, remove}, Unknown, "unknown",
			"which columns"},
		{"MERGE without its condition", []string{info("MERGE", ``, ``), add, remove}, Unknown, "unknown", "condition"},
		{"OPTIMIZE", []string{info("OPTIMIZE", `"predicate":"[]"`, ``), moved, removed}, Files, "files", ""},
		{"no files", []string{info("SET TBLPROPERTIES", ``, ``), metadata}, Nothing, "nothing", ""},
		{"RESTORE", []string{info("RESTORE", ``, ``), add, remove}, Unknown, "unknown", "RESTORE"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, err := deltalog.ParseCommit(7, logstore.Entry{}, []byte(strings.Join(tt.commit, "\n")))
			if err != nil {
				t.Fatal(err)
			}
			reads, err := readsOf(c, table, predicate.Env{Zone: time.UTC})
			if err != nil {
				t.Fatal(err)
			}
			if reads.Source != tt.source || reads.String() != tt.reads || (reads.Note == "") != (tt.noteHas == "") ||
				!strings.Contains(reads.Note, tt.noteHas) {
				t.Errorf("%+v", reads)
			}
		})
	}
}

func FuzzReadsOf(f *testing.F) {
	table := testSchema(f)
	for _, s := range []string{
		`["(id#1L = 2)"]`, `(name#7 = a'b)`, "[", "[1]", "`#1", "id#", strings.Repeat("(", 1000),
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parameter, err := json.Marshal(text)
		if err != nil {
			t.Fatal(err)
		}
		line := fmt.Sprintf(`{"commitInfo":{"operation":"DELETE","operationParameters":{"predicate":%s}}}`, parameter)
		c, err := deltalog.ParseCommit(1, logstore.Entry{}, []byte(line))
		if err != nil {
			t.Fatal(err)
		}
		reads, err := readsOf(c, table, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		if reads.Source == Predicate {
			e, err := predicate.Parse(reads.Predicate, predicate.ParseOptions{})
			if err == nil {
				_, err = predicate.Bind(e, table, predicate.Env{})
			}
			if err != nil {
				t.Fatalf("%q was read as %q: %v", text, reads.Predicate, err)
			}
		}
	})
}

func TestDialects(t *testing.T) {
	const utc = `'Timestamp(Microsecond, Some("UTC"))'`
	table := testSchema(t)
	bound := func(e predicate.Expr) string {
		p, err := predicate.Bind(e, table, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		return p.Root.String()
	}
	for _, tt := range []struct {
		dialect    dialect
		text, want string
	}{
		{sparkDialect, `name = "name"`, "name = 'name'"},
		{anyDialect, `"name" = 'a'`, "name = 'a'"},
		{anyDialect, `"name" > 'a'`, "true"},
		{deltaRSDialect, `"name" > 'a' AND "the x" = 1`, "name > 'a' AND `the x` = 1"},
		{deltaRSDialect, `name = 'it''s "a\b" #1'`, `name = 'it\'s "a\\b" #1'`},
		{deltaRSDialect, "at < arrow_cast('2026-01-02T03:00:00.000000', " + utc + ")", "at < '2026-01-02 03:00:00Z'"},
		{deltaRSDialect, "at < arrow_cast('2026-01-02T03:00:00.000000001', " + utc + ")", "true"},
		{deltaRSDialect, "arrow_cast(at, 'Date32') = '2026-01-02'::date", "CAST(at AS date) = DATE '2026-01-02'"},
		{deltaRSDialect, "arrow_cast(x, 'Int64') = 5 AND arrow_cast(at, 'Int64') = 5", "x = 5"},
		{deltaRSDialect, "amount > '-150'::decimal(10, 2)", "amount > -1.50"},
		{deltaRSDialect, "amount > '1.50'::decimal(10, 2)", "amount > 1.50"},
		{deltaRSDialect, "arrow_cast(f, 'Float32') = 0.1", "CAST(f AS float) = 0.1F"},
		{deltaRSDialect, "get_field(a, 'b') = 1", "a.b = 1"},
		{deltaRSDialect, "id / 2 = 1 AND id - x - 1 = 0 AND concat(name, 'a') = 'a' AND flag", "flag"},
		{deltaRSDialect, "(- id + x) < -3 AND arrow_cast(f, 'Float32') * 3 <= 0.3 AND flag", "flag"},
		{deltaRSDialect, "log(x) < 1 AND substr(name, 0, 2) = 'a' AND date_part('dow', day) = 4 AND flag", "flag"},
		{deltaRSDialect, "substr(name, 1, 2) = 'ab'", "substr(name, 1, 2) = 'ab'"},
		{deltaRSDialect, "id = 1 AND x = 1 IS NOT TRUE", "true"},
		{deltaRSDialect, "id = 1 AND x = 1 IS NULL", "true"},
		{deltaRSDialect, "id = 1 AND flag IS FALSE", "true"},
		{deltaRSDialect, "id = 1 AND x = Int64(1) IN (flag, false)", "true"},
		{deltaRSDialect, "NOT flag IS NULL", "true"},
		{deltaRSDialect, "NOT id = 1 AND x = 1", "true"},
		{deltaRSDialect, "NOT flag AND x IS NULL", "NOT flag AND x IS NULL"},
		{deltaRSDialect, "flag IS NOT NULL AND x = 1 IS TRUE", "flag IS NOT NULL AND x = 1 IS TRUE"},
	} {
		want, err := predicate.Parse(tt.want, predicate.ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		usable, _ := tt.dialect.parse([]string{tt.text}, table, predicate.Env{})
		if got := bound(predicate.AllOf(usable...)); got != bound(want) {
			t.Errorf("%s was read as %s, want %s", tt.text, got, bound(want))
		}
	}
}

func TestPrintedMergeHasTwoTables(t *testing.T) {
	for text, want := range map[string]string{
		"((id#1L = id#7L) AND (x#2 > x#8))":     "whole table",
		"((x#2 > x#8) AND (x#8 < 5))":           "whole table",
		"((name#3 = a) AND (name#9 = b))":       "whole table",
		"((id#1L = id#7L) AND (id#7L < 5))":     "id < 5",
		"((id#1L = id#7L) AND (name#3 = east))": "name = 'east'",
	} {
		reads := readsOfMerge(map[string]string{"predicate": text}, sparkDialect, testSchema(t), predicate.Env{})
		if reads.String() != want {
			t.Errorf("%s: %s, want %s", text, reads, want)
		}
		if e, err := catalyst.Exact([]string{text}, testSchema(t), predicate.Env{}); err == nil {
			t.Errorf("%s counts as exactly %s", text, e)
		}
	}
}

func TestPastedDecimalHasBothMeanings(t *testing.T) {
	table := testSchema(t)
	logged, err := ParseLogged("amount = '150'::decimal(10, 2)", table, predicate.Env{})
	if logged == nil {
		t.Fatalf("not recognized: %v", err)
	}
	p, err := predicate.Bind(logged.Expr, table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	if text := p.Root.String(); !strings.Contains(text, "150.00") || !strings.Contains(text, "1.50") {
		t.Error(text)
	}
}
