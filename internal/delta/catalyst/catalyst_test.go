package catalyst

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// testTable has the columns of testdata/print.py.
func testTable(t testing.TB) *schema.Table {
	t.Helper()
	field := func(name, typ string) string {
		return fmt.Sprintf(`{"name":%q,"type":%s,"nullable":true,"metadata":{}}`, name, typ)
	}
	record := func(fields ...string) string { return `{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}` }
	table, err := schema.Parse(record(
		field("s", `"string"`), field("t", `"string"`), field("the name", `"string"`),
		field("id", `"long"`), field("n", `"integer"`),
		field("f", `"float"`), field("d", `"double"`), field("amount", `"decimal(20,8)"`),
		field("day", `"date"`), field("ts", `"timestamp"`), field("ntz", `"timestamp_ntz"`),
		field("flag", `"boolean"`), field("bin", `"binary"`),
		field("a", record(field("b", `"integer"`), field("s", `"string"`))),
	), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func inZone(t testing.TB, name string) predicate.Env {
	t.Helper()
	zone, err := civil.LoadZone(name)
	if err != nil {
		t.Fatal(err)
	}
	return predicate.Env{Zone: zone}
}

type failer interface{ Fatalf(string, ...any) }

// bound binds SQL. Callers pass the text of a reading, as the command does.
func bound(t failer, sql string, table *schema.Table, env predicate.Env) *predicate.Predicate {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	p, err := predicate.Bind(e, table, env)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return p
}

func (r *Reading) sql() string { return predicate.AllOf(r.Conjuncts...).String() }

func TestOneMeaning(t *testing.T) {
	table := testTable(t)
	env := inZone(t, "America/New_York")
	for text, want := range map[string]string{
		"id#39L IN (5,6,null)":                            "id IN (5, 6, NULL)",
		"id#1L INSET 1, 10, 2":                            "id IN (1, 10, 2)",
		"NOT day#1 IN (2024-01-01,2024-01-02)":            "day NOT IN (DATE '2024-01-01', DATE '2024-01-02')",
		"(day#1 INSET 2024-01-01, 2024-01-02 AND flag#2)": "day IN (DATE '2024-01-01', DATE '2024-01-02') AND flag",
		"ts#1 IN (2024-01-01 00:00:00,2024-07-01 00:00:00.5)": "ts IN (TIMESTAMP '2024-01-01 05:00:00Z', " +
			"TIMESTAMP '2024-07-01 04:00:00.5Z')",
		"(ntz#1 < 2024-11-03 01:30:00)":                       "ntz < TIMESTAMP_NTZ '2024-11-03 01:30:00'",
		"amount#1 IN (0E-8,1.50000000)":                       "amount IN (0, 1.5)",
		"f#1 IN (0.1,NaN,-Infinity)":                          "f IN (0.1F, float('NaN'), float('-Infinity'))",
		"((f#1 * 0.1) < 1.0E10)":                              "f * 0.1F < 1e10F",
		"((id#697L % cast(2 as bigint)) = cast(0 as bigint))": "id % 2L = 0",
		"(d#1 > cast(0.5 as double))":                         "d > 0.5",
		"amount#1 IN (cast(1 as decimal(20,8)),2.00000000)":   "amount IN (1, 2)",
		"(bin#1 = 0x00FF)":                                    "bin = X'00FF'",
		"(the name#5 = New York)":                             "`the name` = 'New York'",
		"(A#4.S = du bist)":                                   "a.s = 'du bist'",
		"(s#1 = t)":                                           "s = 't'",
		"NOT (s#1 = )":                                        "s <> ''",
		"(s#1 > 5)":                                           "s > '5'",
		"(a = b < s#1)":                                       "'a = b' < s",
		"(s#1 = it's)":                                        `s = 'it\'s'`,
		"(s#1 = )--)":                                         "s = ')--'",
		"((s#1 = a) AND (b) OR (n#2 = 1))":                    "s = 'a) AND (b' OR n = 1",
		"((s#1 = a) AND true)":                                "s = 'a'",
		"(s#1 = a) AND true)":                                 "s = 'a) AND true'",
		"(s#1 LIKE a_ AND b OR flag#2)":                       "s LIKE 'a_ AND b' OR flag",
		"Contains(s#7, a, b)":                                 "contains(s, 'a, b')",
		"s#1 INSET a,b":                                       "s = 'a,b'",
		"(upper(s#1) = EU)":                                   "upper(s) = 'EU'",
		"(cast(day#1 as string) = 2024-01-01)":                "CAST(day AS string) = '2024-01-01'",
		"(NOT flag#1 <=> true)":                               "(NOT flag) <=> true",
		"isnull((n#1 < 5))":                                   "(n < 5) IS NULL",
		"s#1 = 'a#2' AND n#3 < 5":                             "s = 'a#2' AND n < 5",
		"n#3 < 5":                                             "n < 5",
	} {
		e, err := Exact([]string{text}, table, env)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got := bound(t, e.String(), table, env).Root; got.String() != bound(t, want, table, env).Root.String() {
			t.Errorf("%s was read as %s, want %s", text, got, want)
		}
	}
}

func TestIDsInQuotesDontCount(t *testing.T) {
	for text, want := range map[string]bool{
		"note = 'bug #12' AND":                false,
		`note IN ('it\'s #1','id#2')`:         false,
		"s#1 = 'a'":                           true,
		"((O'Brien = s#1) OR (s#1 = O'Neil))": true,
	} {
		if Printed(text) != want {
			t.Errorf("%s: want %t", text, want)
		}
	}
}

// Invariant 1.
func TestSeveralMeanings(t *testing.T) {
	table := testTable(t)
	const early, late = "TIMESTAMP '2024-11-03 05:30:00Z'", "TIMESTAMP '2024-11-03 06:30:00Z'"
	env := inZone(t, "America/New_York")
	for text, want := range map[string]string{
		"s#1 IN (a,b)": "s IN ('a', 'b') OR startswith(s, 'a,') AND contains(',a,b,', concat(',', s, ','))",

		"NOT (ts#1 < 2024-11-03 01:30:00)": "NOT (ts < " + early + " AND ts < " + late + ")",
		"s#1 IN ()":                        "s = ''",
		"NOT s#1 IN ()":                    "true",
		"(bin#1 = cast(0x61 as binary))":   "true",

		"NOT s#1 IN (a,b)":                                             "true",
		"(NOT s#1 INSET a, b AND (n#2 = 1))":                           "n = 1",
		"(s#1 <=> null)":                                               "s <=> 'null' OR s IS NULL",
		"NOT (s#1 <=> null)":                                           "NOT (s <=> 'null' AND s <=> NULL)",
		"(s#1 = 'a')":                                                  `s = '\'a\'' OR s = 'a'`,
		"(s#1 = t#2)":                                                  "s = t OR s = 't#2' OR 's#1' = t",
		"(s#1 = id#2L)":                                                "true",
		"((s#1 = f(x)) AND (n#2 = 1))":                                 "n = 1",
		"s#1 IN (concat(a, b),c)":                                      "true",
		"s#1 LIKE a ESCAPE '!'":                                        "true",
		"s#1 IN (a,... 3 more fields)":                                 "true",
		"n#1 INSET 1, 2, ... 3 more fields":                            "true",
		"NOT n#1 IN (1,2,... 3 more fields)":                           "n NOT IN (1, 2)",
		"(ts#1 = 2024-11-03 01:30:00)":                                 "ts = " + early + " OR ts = " + late,
		"NOT ts#1 IN (2024-11-03 01:30:00)":                            "true",
		"(ts#1 = 2024-03-10 02:30:00)":                                 "true", // this zone has no such time
		"(day#1 = 19723)":                                              "true",
		"(d#1 = cast(0.1 as double))":                                  "d = 0.1D OR d = 0.1F",
		"isnull((n#1 + 1))":                                            "true",
		"((amount#1 / 3) > 1.0)":                                       "true",
		"(s#1 IN (a,b) = flag#2)":                                      "true",
		"NOT isnull((s#1 = null))":                                     "true",
		"NOT flag#1 IN (true,false)":                                   "true",
		"(if (s#1 IN (a,b)) false else true AND flag#2)":               "flag",
		"(CASE WHEN s#1 IN (a,b) THEN false ELSE true END AND flag#2)": "flag",
		"((id#1L < scalar-subquery#5 []) AND (n#2 = 1))":               "n = 1",
		"s#1 = 2024-01-01":                                             "true",
		"f#1 = 0.1":                                                    "true",
		"(1 + 2) IN (n#1)":                                             "true",
		"s#1 = t":                                                      "true",
	} {
		r, err := Cover([]string{text}, table, env)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := bound(t, r.sql(), table, env).Root; got.String() != bound(t, want, table, env).Root.String() {
			t.Errorf("%s was read as %s, want %s", text, got, want)
		}
		e, err := Exact([]string{text}, table, env)
		if err == nil || !strings.Contains(err.Error(), "write it as SQL") {
			t.Errorf("%s counts as exactly %v: %v", text, e, err)
		}
	}
}

func TestUnknownZone(t *testing.T) {
	table := testTable(t)
	env := predicate.Env{Zone: time.UTC}
	for text, want := range map[string]string{
		"(ts#1 < 2024-01-02 00:00:00)":      "ts < '2024-01-01 06:00:00' OR ts < '2024-01-02 18:00:00'",
		"(cast(ts#1 as date) = 2024-01-02)": "true",
	} {
		r, err := Cover([]string{text}, table, predicate.Env{})
		if err != nil || !r.NeedsZone {
			t.Fatalf("%s: %+v, %v", text, r, err)
		}
		if got := bound(t, r.sql(), table, env).Root; got.String() != bound(t, want, table, env).Root.String() {
			t.Errorf("%s was read as %s, want %s", text, got, want)
		}
		_, err = Exact([]string{text}, table, predicate.Env{})
		if err == nil || !strings.Contains(err.Error(), "name the time zone") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

type row map[*schema.Column]predicate.Value

func (r row) Value(c *schema.Column) predicate.Value { return r[c] }

// TestAnyStrings prints conditions on strings that consist of the printer's own words. Invariants 1 and 2.
func TestAnyStrings(t *testing.T) {
	table := testTable(t)
	column, err := table.Lookup("s")
	if err != nil {
		t.Fatal(err)
	}
	words := rapid.SampledFrom([]string{
		"a", "b", "(", ")", ",", ", ", " ", " AND ", " OR ", "NOT ", " = ", " IN (", " LIKE ",
		"true", "null", "'", "#1",
	})
	texts := rapid.Map(rapid.SliceOfN(words, 0, 3), func(list []string) string { return strings.Join(list, "") })
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(texts, 3, 3).Draw(t, "values")
		sql, text := drawCondition(t, values, 3)
		r, err := Cover([]string{text}, table, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		rows := []row{{column: predicate.NullOf(column.Type)}}
		for _, v := range append(values, values[0]+","+values[1], "z") {
			rows = append(rows, row{column: predicate.StringOf(v)})
		}
		compare(t, bound(t, sql.String(), table, predicate.Env{}), text, r, rows)
	})
}

func drawCondition(t *rapid.T, values []string, depth int) (predicate.Expr, string) {
	s := predicate.Col("s")
	v := rapid.SampledFrom(values).Draw(t, "value")
	forms := []string{"=", "<", "IN", "INSET", "Contains", "NOT", "AND", "OR", "<=>", "isnull"}
	if depth == 0 {
		forms = forms[:5]
	}
	form := rapid.SampledFrom(forms).Draw(t, "form")
	switch form {
	case "=":
		return predicate.Eq(s, predicate.Lit(v)), "(s#7 = " + v + ")"
	case "<":
		return predicate.Lt(predicate.Lit(v), s), "(" + v + " < s#7)"
	case "IN":
		return predicate.OneOf(s, predicate.Lit(v), predicate.Lit(values[0])), "s#7 IN (" + v + "," + values[0] + ")"
	case "INSET":
		return predicate.OneOf(s, predicate.Lit(v), predicate.Lit(values[0])), "s#7 INSET " + v + ", " + values[0]
	case "Contains":
		return function("contains", s, predicate.Lit(v)), "Contains(s#7, " + v + ")"
	}
	a, left := drawCondition(t, values, depth-1)
	b, right := drawCondition(t, values, depth-1)
	text := "(" + left + " " + form + " " + right + ")"
	switch form {
	case "NOT":
		return predicate.Negate(a), "NOT " + left
	case "isnull":
		return predicate.Null(a), "isnull(" + left + ")"
	case "AND":
		return predicate.AllOf(a, b), text
	case "OR":
		return predicate.AnyOf(a, b), text
	}
	return predicate.EqNullSafe(a, b), text
}

// compare requires that a reading covers the original, and that it is equal if a change would take it.
func compare(t failer, original *predicate.Predicate, text string, r *Reading, rows []row) {
	read := bound(t, r.sql(), original.Table, original.Env)
	isTrue := func(v predicate.Value) bool { return !v.Null && v.I != 0 }
	for _, values := range rows {
		want, err := original.Eval(values)
		if err != nil { // Spark's job would have failed
			continue
		}
		got, err := read.Eval(values)
		if err != nil { // a check counts the row, and a change fails
			continue
		}
		if isTrue(want) && !isTrue(got) || isTrue(got) && !isTrue(want) && r.isExact() {
			shown := map[string]predicate.Value{}
			for _, c := range original.Columns() {
				shown[strings.Join(c.Path, ".")] = values[c]
			}
			t.Fatalf("%s, printed as %s, was read as %s, which is %v for %v", original.SQL, text, r.sql(), got, shown)
		}
	}
}

// Invariant 3.
func TestLongTexts(t *testing.T) {
	table := testTable(t)
	const n = 1000
	for _, tt := range []struct {
		text    string
		isExact bool
	}{
		{"n#1 INSET " + strings.Repeat("1, ", 20*n) + "2", true},
		{strings.Repeat("(", 200) + "(s#1 = a)" + strings.Repeat(" OR (s#1 = b))", 200), true},
		{strings.Repeat("((s#1 = a) OR ", 50) + "(s#1 = b)" + strings.Repeat(")", 50), true},
		{strings.Repeat("(", n) + "s#1" + strings.Repeat(")", n), false},
		{strings.Repeat("NOT ", n) + "flag#1", false},
		{strings.Repeat("f(a, ", n) + "s#1" + strings.Repeat(", b)", n), false},
		{"s#1" + strings.Repeat(" IN (a) LIKE b", n), false},
		{"n#1 = " + strings.Repeat(`\' n#1 `, 20*n), false},
	} {
		if _, err := Exact([]string{tt.text}, table, predicate.Env{}); (err == nil) != tt.isExact {
			t.Errorf("%.40s: %v", tt.text, err)
		}
	}
	deepest, err := Exact([]string{strings.Repeat("NOT ", maxDepth-1) + "flag#1"}, table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	bound(t, deepest.String(), table, predicate.Env{})
	r, err := Cover([]string{"s#1 IN (" + strings.Repeat("abc,", n) + "d)"}, table, predicate.Env{})
	if err != nil || len(r.sql()) > 50*n {
		t.Errorf("a long list of strings: %v", err)
	}
}

// FuzzCover: whatever the text is, its reading is valid SQL.
func FuzzCover(f *testing.F) {
	table := testTable(f)
	for _, p := range readPairs(f)[:100] {
		f.Add(p.Printed[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		if r, err := Cover([]string{text}, table, predicate.Env{}); err == nil {
			bound(t, r.sql(), table, predicate.Env{})
		}
	})
}
