package cli

import (
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// TestConditionsAsPeopleHaveThem: what is clear is understood, and everything else is refused with a message that
// helps. Nothing becomes a verdict.
func TestConditionsAsPeopleHaveThem(t *testing.T) {
	dated := strings.Replace(sitesSchema, `{\"name\":\"ts\",\"type\":\"timestamp\"`,
		`{\"name\":\"day\",\"type\":\"date\"`, 1)
	table := writeTable(t, strings.Replace(sites(`"site","day"`, ``), sitesSchema, dated, 1),
		lines(strings.Replace(siteAdd("a", "berlin", 0, 9), `"site":"berlin"`, `"site":"berlin","day":"2026-01-31"`, 1),
			strings.Replace(siteAdd("b", "New York", 10, 19), `"site":"New York"`,
				`"site":"New York","day":"2026-02-01"`, 1)),
		lines(info("DELETE"), testRemove("a")))
	for _, tt := range []struct {
		where string
		more  []string
		code  int
		says  string
	}{
		// Understood: the condition selects file a, which version 2 removed.
		{where: "site = 'berlin';", code: exitConflict},
		{where: "  id < 5 ; \n", code: exitConflict},
		{where: "WHERE id < 5", code: exitConflict},
		{where: "DELETE FROM events WHERE site = 'berlin'", code: exitConflict, says: "DELETE that read version 1"},
		{where: "delete from main.events as e where e.site = 'berlin' and e.id < 5;", code: exitConflict,
			says: "DELETE that"},
		{where: "DELETE FROM events", code: exitConflict, says: "WHOLE_TABLE_READ"},
		{where: "UPDATE delta.`/data/events` SET site = 'a WHERE b' WHERE id < 5", code: exitConflict,
			says: "UPDATE that"},
		{
			where: "MERGE INTO events t USING (SELECT * FROM s WHERE x ON y) s ON t.id = s.id AND t.site = 'berlin' " +
				"WHEN MATCHED THEN DELETE", code: exitConflict, says: "MERGE that",
		},
		{where: "MERGE INTO events t USING s ON t.id = s.id WHEN NOT MATCHED BY SOURCE THEN DELETE", code: exitConflict,
			says: "WHOLE_TABLE_READ"},
		{where: "OPTIMIZE events WHERE site = 'berlin'", code: exitConflict, says: "OPTIMIZE changes no data"},
		{where: "OPTIMIZE events WHERE site = 'berlin' ZORDER BY (id)", code: exitConflict, says: "it can wait"},
		{where: "t.site = s.site AND t.site = 'berlin'", more: []string{"--alias", "t"}, code: exitConflict},
		{where: "site#438 = 'berlin'", code: exitConflict},
		{where: "(site#438 = berlin)", code: exitConflict},
		{where: `["(id#1L < 5)","(site#438 = berlin)"]`, code: exitConflict},
		{where: "NOT site#1 IN (berlin, DE,paris)", code: exitConflict, says: "may have several meanings"},
		{where: "day#2 IN (2026-01-30,2026-01-31)", code: exitConflict},
		{where: "DELETE FROM events WHERE site#1 IN (berlin,paris)", code: exitConflict, says: "DELETE that"},
		{where: "site=berlin", code: exitConflict},
		{where: "[site=berlin, day=2026-01-31]", code: exitConflict},
		{where: "site=berlin/day=2026-01-31", code: exitConflict},
		{where: "day=2026-01-31", code: exitConflict},
		{where: `"site" = 'berlin'`, code: exitConflict},
		{where: `["\"site\" = 'berlin'"]`, code: exitConflict},
		{where: "((site#1 = site#7) AND (id#2L > id#8L))", code: exitConflict, says: "MERGE that"},
		{where: "site#1 = 'berlin' AND id#2L > id#8L", code: exitConflict},
		{where: "WITH s AS (SELECT 1) MERGE INTO events USING s ON id = new_id WHEN MATCHED THEN DELETE",
			code: exitConflict},
		// Understood: the condition selects file b alone.
		{where: `site = "New York"`, code: exitDone},
		{where: `"site" = 'New York'`, code: exitDone},
		{where: `["id > 0","site = 'New York'"]`, code: exitDone},
		{where: "(spark_catalog.shop.events.site = 'New York')", code: exitDone},
		{where: "((id#2L = id#8L) AND (site#1 = New York))", code: exitDone},
		{where: "day = arrow_cast('2026-02-01', 'Date32')", code: exitDone},
		{where: "DELETE FROM events WHERE site = 'New York';", code: exitDone},
		{where: "site#1 IN (New York,paris)", code: exitDone},
		{where: "site#1 LIKE berli_ ", more: []string{"--mode", "stats"}, code: exitDone},
		{where: "id#1L INSET 10, 11, 12", code: exitDone},
		{where: "DELETE FROM events WHERE site = 'id#1'", code: exitDone},
		{where: "site=New%20York", code: exitDone},
		{where: "[site=New York]", code: exitDone},
		{where: "day = DATE '2026-02-01'", code: exitDone},
		{where: "MERGE INTO events t USING s ON t.id = s.id AND t.site = 'New York' WHEN MATCHED THEN DELETE",
			code: exitDone},
		// Refused.
		{where: `"id" < 5`, code: exitUsage, says: "write `id` for the column"},
		{where: "(idd#1 < 5)", code: exitUsage, says: "nor a printed condition on columns of the table"},
		{where: "idd < 5", code: exitUsage, says: "did you mean id"},
		{where: "site = ‘berlin’", code: exitUsage, says: "write site = 'berlin'"},
		{where: "site = “berlin”", code: exitUsage, says: "write site = 'berlin'"},
		{where: "t.site = 'berlin'", code: exitUsage, says: "--alias t"},
		{where: "id < 5 AND t.site = 'berlin'", code: exitUsage, says: "--alias t"},
		{where: "t.site = s.site", code: exitUsage, says: "--alias t"},
		{where: "SELECT * FROM events WHERE id < 5", code: exitUsage,
			says: "give only the condition on the table, which is the part after WHERE"},
		{where: "INSERT INTO events REPLACE WHERE id < 5 SELECT 1", code: exitUsage, says: "the part after WHERE"},
		{where: "MERGE INTO events USING s", code: exitUsage, says: "the part after ON"},
		{where: "TRUNCATE TABLE events", code: exitUsage, says: "describe what the job read"},
		{where: "id < 5 AND site = berlin", code: exitUsage, says: "if berlin is a text, write 'berlin'"},
		{where: "id = 'abc'", code: exitUsage, says: "cannot be cast to bigint"},
		{where: "id < ", code: exitUsage, says: "expected an expression"},
		{where: "day = '31.01.2026'", code: exitUsage, says: "write dates as DATE '2026-01-31'"},
		{where: "day = '01/02/2026'", code: exitUsage, says: "DATE '2026-02-01' or DATE '2026-01-02'"},
		{where: "day > 2026-01-31", code: exitUsage, says: "write dates as DATE '2026-01-31'"},
	} {
		out, stderr, code := deltaskip(t,
			append([]string{"check", table, "--read-version", "1", "--where", tt.where, "--verbose"}, tt.more...)...)
		if code != tt.code || !strings.Contains(strings.Join(strings.Fields(out+stderr), " "), tt.says) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s%s", tt.where, code, tt.code, tt.says, out, stderr)
		}
		if code == exitUsage && (out != "" || strings.Count(stderr, "\n") != 1) {
			t.Errorf("%s: %q and %q", tt.where, out, stderr)
		}
	}
}

// TestPartitionsAreNotMistakenForSQL: text that SQL reads in another way stays SQL.
func TestPartitionsAreNotMistakenForSQL(t *testing.T) {
	table := writeTable(t, sites(`"site"`, ``), siteAdd("a", "x", 0, 9), lines(info("DELETE"), testRemove("a")))
	for where, code := range map[string]int{
		"site = 'x'":                       exitConflict,
		"site = concat('x', '')":           exitConflict,
		"site = 'y' OR id < 5":             exitConflict,
		"site = 'y'":                       exitDone,
		"site=y":                           exitDone,
		"site =":                           exitUsage,
		"site = DATE '2026-01-31' + 1 = 2": exitUsage,
		"site = 'x' AND id > 100":          exitDone,
		"site = y AND id < 5":              exitUsage,
		"site = 'y' OR site = berlin":      exitUsage,
	} {
		if out, stderr, got := deltaskip(t, "check", table, "--read-version", "1", "--where", where); got != code {
			t.Errorf("%s: exit %d, want %d: %s%s", where, got, code, out, stderr)
		}
	}
}

// TestRowsNeedOneMeaning: each command that takes rows refuses a printed condition with several meanings.
func TestRowsNeedOneMeaning(t *testing.T) {
	table := filepath.Join(t.TempDir(), "t")
	rows := writeFile(t, "rows.csv", "id,city,ts\n1,Portland,2024-11-03T05:30:00Z\n2,Salem,2024-01-01T05:00:00Z\n")
	if _, stderr, code := deltaskip(t, "append", table, rows, "--create"); code != exitDone {
		t.Fatal(stderr)
	}
	for _, where := range [][]string{
		{"city#2 IN (Portland, ME,Salem)"},
		{"(ts#3 = 2024-01-01 00:00:00)"},
		{"(ts#3 = 2024-11-03 01:30:00)", "--zone", "America/New_York"},
	} {
		for _, command := range [][]string{
			{"read", table},
			{"delete", table, "--yes"},
			{"update", table, "--set", "id=0", "--yes"},
			{"overwrite", table, rows, "--yes"},
		} {
			_, stderr, code := deltaskip(t, slices.Concat(command, []string{"--where"}, where)...)
			if code != exitUsage || !strings.Contains(stderr, "write it as SQL") {
				t.Errorf("%s --where %s: exit %d: %s", command[0], where, code, stderr)
			}
		}
	}
	_, advice, _ := deltaskip(t, "read", table, "--where", "(ts#3 = 2024-01-01 00:00:00)")
	if !strings.Contains(advice, "without the ids") || !strings.Contains(advice, "--zone NAME") {
		t.Errorf("without a zone: %s", advice)
	}
	_, stderr, code := deltaskip(t,
		"delete", table, "--yes", "--where", "(ts#3 = 2024-01-01 00:00:00)", "--zone", "America/New_York")
	if left, _, _ := deltaskip(t, "read", table, "--columns", "id", "--format", "csv"); left != "id\n1\n" {
		t.Errorf("exit %d, and these rows are left: %s%s", code, left, stderr)
	}
}

func TestPrintedKeyMayBeNull(t *testing.T) {
	table := filepath.Join(t.TempDir(), "t")
	deltaskip(t, "append", table, writeFile(t, "a.csv", "id,s\n1,a\n"), "--create")
	deltaskip(t, "append", table, writeFile(t, "b.csv", "id,s\n,b\n"))
	out, stderr, code := deltaskip(t, "check", table, "--mode", "stats", "--where", "(id#1L <=> id#7L)")
	if code != exitConflict {
		t.Errorf("exit %d: %s%s", code, out, stderr)
	}
}

// FuzzParseCondition: the text of a condition is SQL that parses again, whatever it was made of.
func FuzzParseCondition(f *testing.F) {
	table, err := schema.Parse(strings.ReplaceAll(sitesSchema, `\"`, `"`), []string{"site"}, nil)
	if err != nil {
		f.Fatal(err)
	}
	for _, text := range []string{
		"id < 5;", "DELETE FROM t AS e WHERE e.id < 5", "MERGE INTO t USING (SELECT 1) s ON t.id = s.id WHEN MATCHED",
		"UPDATE t SET a = 1",
		"site#1 = a", `["(id#1L < 5)"]`, "[site=a, b=c]", "site=New%20York", "site = ‘a’", "WHERE", "WHERE WHERE",
		`"site" = 'a'`, "(id#1 = id#2)", "arrow_cast(id, 'Int64') = get_field(site, 'a')", "WITH s AS () MERGE",
		"MERGE INTO USING ON", "--", "'", "`",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := base.ParseRead(text, table, predicate.Env{})
		if err != nil {
			return
		}
		if _, err := predicate.Parse(c.Text, predicate.ParseOptions{}); err != nil {
			t.Errorf("%q was read as %q: %v", text, c.Text, err)
		}
	})
}

// TestLongConditions: megabytes of bad SQL get a short error in bounded memory, and a long statement is taken
// apart.
func TestLongConditions(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	table, err := schema.Parse(strings.ReplaceAll(sitesSchema, `\"`, `"`), []string{"site"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	long := func(part string) string { return strings.Repeat(part, 2<<20/len(part)) }
	for _, tt := range []struct{ text, says string }{
		{long("(") + "id = 1", "nests more than"},
		{"id" + long("+1") + " = 1", "nests more than"},
		{"DELETE FROM t WHERE id" + long("+id") + " = 1", "nests more than"},
		{"id IN (" + long("1,") + "1)", "nodes"},
		{"id = " + long("1"), "has more than 38 digits"},
		{"id " + long("x"), "expected the end"},
		{long("WHERE ") + "id = 1", "expected the end"},
		{long("(id#1 = 1) OR "), "syntax error"},
		{long("/* "), "not closed"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := base.ParseCondition(tt.text, table, predicate.Env{})
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), tt.says) || len(err.Error()) > 1000 {
			t.Errorf("%.30s: %.2000v", tt.text, err)
		}
		if bytes := after.TotalAlloc - before.TotalAlloc; bytes > 200*uint64(len(tt.text)) {
			t.Errorf("%.30s: allocated %d bytes", tt.text, bytes)
		}
	}
	condition := `site = 'it\'s ) ` + long("x") + "'"
	c, err := base.ParseCondition("/* ( */ DELETE -- (\nFROM `a`` WHERE` WHERE "+condition, table, predicate.Env{})
	if err != nil || c.Text != condition || c.Alias != "a` WHERE" {
		t.Errorf("a long DELETE: %v", err)
	}
}

func TestTypesThatArrowWouldLoseAreRejected(t *testing.T) {
	for ddl, says := range map[string]string{
		"a string collate UTF8_LCASE":                       "COLLATE",
		"a int, b array<struct<c: string collate UNICODE>>": "COLLATE",
		"a struct<b: int, c: void>":                         "void",
		"a interval day to second":                          "intervals",
		"a map<string, struct<b: interval year>>":           "intervals",
	} {
		if _, err := base.ParseColumns("--schema", ddl); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", ddl, err)
		}
	}
}

func TestAnswersNameTheirAssumptions(t *testing.T) {
	table := writeTable(t, sites(`"site"`, ``), siteAdd("a", "x", 0, 9), lines(info("DELETE"), testRemove("a")))
	const lostParentheses = "site = 'y' AND id = arrow_cast(3, 'Int64') IS NOT TRUE"
	for _, tt := range []struct {
		where string
		code  int
		says  string // "" if nothing is assumed
	}{
		{"((id#2L = id#8L) AND (site#1 = y))", exitDone, "columns of the table: site."},
		{"((id#2L = uid#8L) AND (site#1 = y))", exitDone, "columns of the table: site."},
		{"((site#1 = site#9) AND (site#9 = y))", exitDone, ""},
		{"(site#1 = y)", exitDone, ""},
		{"site = 'y' AND id = arrow_cast(3, 'Int64')", exitDone, ""},
		{lostParentheses, exitConflict, "read of the whole table"},
	} {
		for _, format := range []string{"text", "json"} {
			out, stderr, code := deltaskip(t,
				"check", table, "--read-version", "1", "--where", tt.where, "--format", format)
			out = strings.Join(strings.Fields(out), " ")
			wrongList := format == "json" && strings.Contains(out, `"assumptions"`) != (tt.says != "")
			if code != tt.code || !strings.Contains(out, tt.says) || wrongList {
				t.Errorf("%s: exit %d, want %d and %q: %s%s", tt.where, code, tt.code, tt.says, out, stderr)
			}
		}
	}
	if _, stderr, code := deltaskip(t, "check", table, "--where", "x"+lostParentheses); code != exitUsage {
		t.Errorf("a misspelled column: exit %d: %s", code, stderr)
	}
	out, _, _ := deltaskip(t, "disjoint", table, "--where", "((id#2L = id#8L) AND (site#1 = y))", "--where", "id > 0")
	checkSays(t, out, "columns of the table: site.")
	out, _, _ = deltaskip(t, "check", eventsTable, "--where", "(id#1L = amount#2)") // a join of two different names
	checkSays(t, out, "columns of the table: id, amount.")
}
