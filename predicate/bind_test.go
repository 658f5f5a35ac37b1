package predicate

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/schema"
)

func testTable(t testing.TB) *schema.Table {
	t.Helper()
	table, err := schema.Parse(`{"type":"struct","fields":[
		{"name":"b","type":"byte"},{"name":"sh","type":"short"},{"name":"i","type":"integer"},{"name":"l","type":"long"},
		{"name":"f","type":"float"},{"name":"d","type":"double"},{"name":"dec","type":"decimal(5,2)"},{"name":"dec2","type":"decimal(10,4)"},
		{"name":"bigdec","type":"decimal(38,10)"},{"name":"s","type":"string"},{"name":"s2","type":"string"},{"name":"bin","type":"binary"},
		{"name":"bo","type":"boolean"},{"name":"dt","type":"date"},{"name":"ts","type":"timestamp"},{"name":"ntz","type":"timestamp_ntz"},
		{"name":"st","type":{"type":"struct","fields":[{"name":"x","type":"integer"},{"name":"y","type":"string"},{"name":"a.b","type":"long"}]}},
		{"name":"arr","type":{"type":"array","elementType":"integer","containsNull":true}},
		{"name":"m","type":{"type":"map","keyType":"string","valueType":"integer","valueContainsNull":true}},
		{"name":"lc","type":"string","metadata":{"__COLLATIONS":{"lc":"spark.UTF8_LCASE"}}},
		{"name":"un","type":"string","metadata":{"__COLLATIONS":{"un":"icu.UNICODE"}}},
		{"name":"c","type":"string","metadata":{"__CHAR_VARCHAR_TYPE_STRING":"char(3)"}},
		{"name":"p","type":"integer"},{"name":"q","type":"string"}
	]}`, []string{"p", "q"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// mustBind parses a predicate and binds it to a table.
func mustBind(t testing.TB, sql string, table *schema.Table) *Predicate {
	t.Helper()
	e, err := Parse(sql, ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	p, err := Bind(e, table, Env{Zone: time.UTC})
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return p
}

func TestBindPrints(t *testing.T) {
	table := testTable(t)
	for sql, want := range map[string]string{
		"l < '50'":                         "l < 50L",
		"b = 128":                          "FALSE",
		"b < 128":                          "NOT (b IS NULL)",
		"l < 9223372036854775808":          "TRUE", // also if l is NULL: Spark ignores that
		"l <= 9223372036854775807.5":       "TRUE",
		"-9223372036854775809 >= i":        "FALSE",
		"l = 9223372036854775808":          "FALSE",
		"q < 'abc' COLLATE UTF8_LCASE":     "CAST(q AS string collate UTF8_LCASE) < ('abc' COLLATE UTF8_LCASE)",
		"f = 0.1D":                         "FALSE",
		"f < 0.1D":                         "f <= 0.099999994F",
		"i < 2.5":                          "i <= 2",
		"I IN (1, 2.5, '3', 1)":            "i IN (1, 3)",
		"dt = '2020-01-01'":                "dt = DATE'2020-01-01'",
		"dec = 1":                          "dec = CAST(1.00BD AS decimal(5,2))",
		"dec > 1.555":                      "dec > CAST(1.55BD AS decimal(5,2))",
		"c = 'a'":                          "readSidePadding(c, 3) = 'a  '",
		"c IS NOT NULL":                    "NOT (c IS NULL)",
		"5 > i":                            "i < 5",
		"i = i":                            "NOT (i IS NULL)",
		"i <=> NULL":                       "i IS NULL",
		"CASE WHEN bo THEN l < 'abc' END":  "CASE WHEN bo THEN l < CAST('abc' AS bigint) END",
		"arr[0] = 3":                       "(arr[0]) = 3",
		"(i <=> CAST('q' AS int)) IS NULL": "FALSE",
		"uuid() IS NULL":                   "FALSE",
		"_metadata.file_path IS NOT NULL":  "TRUE",
		"array(i, 2L)[0] = 1":              "i = 1",
		"map('k', i, 'l', l)['k'] = 1":     "i = 1",
		"map('k', i)['j'] = 1":             "CAST(NULL AS boolean)",
		"(i, l) = (1, 2L)":                 "(i <=> 1) AND (l <=> 2L)",
		"map('1', i, 2, l)['01'] = 1":      "i = 1", // the keys are numbers
		// A also equals a in this collation.
		"lc = 'a' AND lc::binary = X'41'":     "(lc = 'a' COLLATE UTF8_LCASE) AND (CAST(lc AS binary) = X'41')",
		"array_contains(array(1, 2), i)":      "i IN (1, 2)",
		"st.`A.B` = 1":                        "st.`a.b` = 1L",
		"ts < TIMESTAMP'2020-01-01 00:00:00'": "ts < CAST('2020-01-01 00:00:00Z' AS timestamp)",
	} {
		p := mustBind(t, sql, table)
		if got := p.Root.String(); got != want {
			t.Errorf("%s:\n got %s\nwant %s", sql, got, want)
		}
	}
}

func TestMayRaise(t *testing.T) {
	table := testTable(t)
	for sql, want := range map[string]bool{
		"p = 1 AND (q IS NULL OR q IN ('a', 'b'))": false,
		"p = 1 OR p + 1 = 2":                       true,
		"q LIKE 'a\\\\'":                           true, // the escape character escapes nothing here
	} {
		p := mustBind(t, sql, table)
		if got := MayRaise(p.Root); got != want {
			t.Errorf("%s: %t", sql, got)
		}
	}
}

// TestBindingAgainstSpark binds the expressions of testdata/binding.tsv over the columns of testTable. A line has an
// expression, or a filter after WHERE, followed by its type in Spark 4.3, or by ! and its error class. If our result
// differs on purpose, a third column has it. It is "opaque" if we don't know the type of the expression.
// Invariants 2 and 4.
func TestBindingAgainstSpark(t *testing.T) {
	data, err := os.ReadFile("testdata/binding.tsv")
	if err != nil {
		t.Fatal(err)
	}
	table := testTable(t)
	for line := range strings.Lines(string(data)) {
		columns := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		want := columns[len(columns)-1]
		if got := binding(columns[0], table); got != want {
			t.Errorf("%s\n got %s\nwant %s", columns[0], got, want)
		}
	}
}

func binding(sql string, table *schema.Table) string {
	filter, isFilter := strings.CutPrefix(sql, "WHERE ")
	e, err := Parse(filter, ParseOptions{})
	if syntax, ok := errors.AsType[*SyntaxError](err); ok {
		return "!" + syntax.Class
	}
	env := Env{Now: time.Date(2024, 2, 29, 12, 0, 0, 0, time.UTC)}
	if err == nil && isFilter {
		var p *Predicate
		if p, err = Bind(e, table, env); err == nil {
			e = p.Root
		}
	} else if err == nil {
		e, err = BindValue(e, table, env)
	}
	var rejected *BindError
	switch {
	case errors.As(err, &rejected):
		return "!" + rejected.Class
	case err != nil:
		return "?" + err.Error()
	case e.Type().Kind == schema.Invalid:
		return "opaque"
	}
	return e.Type().String()
}

func TestOfPartition(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long"},{"name":"d","type":"integer"}]}`,
		[]string{"d"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for sql, want := range map[string]string{
		"d = 1":                              "d = 1",
		"d = 1 AND id > 5":                   "d = 1",
		"(d = 1 AND id > 5) OR d = 2":        "(d = 1) OR (d = 2)",
		"NOT ((d <> 1 OR id > 5) AND d > 2)": "(d = 1) OR (d <= 2)",
		"d = 1 OR id > 5":                    "",
		"id > 5":                             "",
		"id > d":                             "",
	} {
		p := mustBind(t, sql, table)
		got := ""
		if part := p.OfPartition(); part != nil {
			got = part.SQL
		}
		if got != want {
			t.Errorf("%s: %q, want %q", sql, got, want)
		}
	}
}

// TestBindingLeavesTheTreeAlone binds one tree many times at once, so that the race detector sees any write to it.
// Invariant 1.
func TestBindingLeavesTheTreeAlone(t *testing.T) {
	table := testTable(t)
	for _, sql := range []string{
		"p = 1 AND (q IS NULL OR q IN ('a', 'b'))", "NOT (i + 1 > 2.5 OR s LIKE 'a%')",
		"CASE WHEN i = 1 THEN 2 ELSE 3 END = 2",
	} {
		e, err := Parse(sql, ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		before := e.String()
		var group errgroup.Group
		for range 4 {
			group.Go(func() error {
				_, err := Bind(e, table, Env{})
				return err
			})
		}
		if err := group.Wait(); err != nil || e.String() != before {
			t.Errorf("%s became %s, %v", before, e, err)
		}
	}
}
