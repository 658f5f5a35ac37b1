package predicate

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// optimizerTable returns the schema of the rows in testdata/optimizer.tsv.
func optimizerTable(t testing.TB) *schema.Table {
	table, err := schema.Parse(`{"type":"struct","fields":[
		{"name":"s","type":"string"},
		{"name":"c","type":"string","metadata":{"__COLLATIONS":{"c":"spark.UTF8_LCASE"}}},
		{"name":"i","type":"integer"}, {"name":"l","type":"long"},
		{"name":"f","type":"float"}, {"name":"x","type":"double"}, {"name":"m","type":"decimal(10,0)"},
		{"name":"b","type":"boolean"},
		{"name":"d","type":"date"}, {"name":"ts","type":"timestamp"}, {"name":"n","type":"timestamp_ntz"}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// A namedRow has values by the names of their columns.
type namedRow map[string]Value

func (r namedRow) Value(c *schema.Column) Value { return r[c.Path[0]] }

func namedRowOf(t *testing.T, table *schema.Table, texts []string) namedRow {
	row := namedRow{}
	for i, f := range table.Fields {
		text := Value{Type: stringType, S: texts[i], Null: texts[i] == "NULL"}
		v, err := CastValue(text, f.Type, &Env{Zone: time.UTC})
		if err != nil {
			t.Fatal(err)
		}
		row[f.Name] = v
	}
	return row
}

// mayMatch reports whether a conflict check counts a row: the filter is TRUE for it, or can't be evaluated.
func mayMatch(t *testing.T, e Expr, table *schema.Table, env Env, row Row) bool {
	t.Helper()
	p, err := Bind(e, table, env)
	if err != nil {
		t.Fatalf("%s: %v", e, err)
	}
	v, err := p.Eval(row)
	return err != nil || !v.Null && v.I != 0
}

func parsedFilter(t testing.TB, sql string) Expr {
	t.Helper()
	e, err := Parse(sql, ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func zoneNamed(t testing.TB, name string) *time.Location {
	zone, err := civil.LoadZone(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// Each filter of the file must cover the rows that Spark has returned, and those of its plain meaning. Its kind says
// what else holds:
//
//	one   it has one meaning, and stays as it is
//	two   it has several, and covers no further row
//	more  it also covers rows of a meaning that this release of Spark doesn't choose
func TestBothOptimizationsCoversWhatSparkReturns(t *testing.T) {
	data, err := os.ReadFile("testdata/optimizer.tsv")
	if err != nil {
		t.Fatal(err)
	}
	table := optimizerTable(t)
	var rows []namedRow
	var env Env
	for line := range strings.Lines(string(data)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		switch kind := fields[0]; kind {
		case "row":
			rows = append(rows, namedRowOf(t, table, fields[1:]))
		case "zone":
			env.Zone = zoneNamed(t, fields[1])
		case "one", "two", "more":
			if got := kindOfFilter(t, fields[1], strings.Fields(fields[2]), table, env, rows); got != kind {
				t.Errorf("in %s, %s is of kind %s, want %s", env.Zone, fields[1], got, kind)
			}
		}
	}
}

// kindOfFilter checks that a widened filter covers the rows that it has to, also if the time zone is unknown.
func kindOfFilter(t *testing.T, sql string, inSpark []string, table *schema.Table, env Env, rows []namedRow) string {
	plain := parsedFilter(t, sql)
	both := BothOptimizations(plain, table, env)
	kind := "two"
	if both == plain {
		kind = "one"
	}
	for i, row := range rows {
		returned := slices.Contains(inSpark, strconv.Itoa(i))
		needed := returned || mayMatch(t, plain, table, env, row)
		covered := mayMatch(t, both, table, env, row)
		if needed && !covered {
			t.Errorf("in %s, %s misses row %d", env.Zone, both, i)
		}
		if covered && !needed {
			kind = "more"
		}
		if returned && !mayMatch(t, BothOptimizations(plain, table, Env{}), table, Env{}, row) {
			t.Errorf("in an unknown zone, %s misses row %d", sql, i)
		}
	}
	return kind
}

// Whatever surrounds a form, the widened filter covers the filter with each meaning in the form's place.
func TestBothOptimizationsCoversEachMeaningAnywhere(t *testing.T) {
	table := optimizerTable(t)
	forms := [][2]string{
		{"lower(upper(s)) = 'ß'", "lower(s) = 'ß'"},
		{"upper(s) ILIKE 'ss'", "s ILIKE 'ss'"},
		{"float(i) > 16777216", "i > 16777216"},
		{"i = 1", "i = 1"},
	}
	var draw func(t *rapid.T, depth int) (plain, mixed string)
	draw = func(t *rapid.T, depth int) (plain, mixed string) {
		if depth == 0 {
			form := rapid.SampledFrom(forms).Draw(t, "form")
			return form[0], rapid.SampledFrom(form[:]).Draw(t, "meaning")
		}
		shapes := []string{"(A) AND (B)", "(A) OR (B)", "NOT (A)", "(A)"}
		if depth == 1 {
			shapes = append(shapes, "(A) IS NOT TRUE", "if((A), i > 0, NULL)")
		}
		shape := rapid.SampledFrom(shapes).Draw(t, "shape")
		plainA, mixedA := draw(t, depth-1)
		plainB, mixedB := draw(t, depth-1)
		plain = strings.NewReplacer("(A)", "("+plainA+")", "(B)", "("+plainB+")").Replace(shape)
		mixed = strings.NewReplacer("(A)", "("+mixedA+")", "(B)", "("+mixedB+")").Replace(shape)
		return plain, mixed
	}
	var rows []namedRow
	for _, s := range []Value{StringOf("ß"), StringOf("ss"), NullOf(stringType)} {
		for _, i := range []int{1, 1<<24 + 1} {
			rows = append(rows, namedRow{"s": s, "i": integer(i)})
		}
	}
	rapid.Check(t, func(r *rapid.T) {
		plain, mixed := draw(r, 3)
		both := BothOptimizations(parsedFilter(t, plain), table, Env{})
		for _, row := range rows {
			if mayMatch(t, parsedFilter(t, mixed), table, Env{}, row) && !mayMatch(t, both, table, Env{}, row) {
				r.Fatalf("%s misses %v, which %s matches", both, row, mixed)
			}
		}
	})
}

func TestTooManyMeaningsMayMatchAnyRow(t *testing.T) {
	table := optimizerTable(t)
	row := namedRow{"s": Value{Type: stringType, S: "a"}}
	for n, want := range map[int]bool{1: false, 4: false, 5: true, 40: true} {
		var forms []string
		for i := range n {
			forms = append(forms, "lower(upper(concat(s, '"+strconv.Itoa(i)+"')))")
		}
		text := "concat(" + strings.Join(forms, ", ") + ")"
		for _, sql := range []string{text + " = ''", "NOT (" + text + " <> '')"} {
			both := BothOptimizations(parsedFilter(t, sql), table, Env{})
			if got := mayMatch(t, both, table, Env{}, row); got != want {
				t.Errorf("%s: may match is %t", sql, got)
			}
		}
	}
}

func TestClockNearAShiftHasASecondMeaning(t *testing.T) {
	table := optimizerTable(t)
	e := parsedFilter(t, "n < current_timestamp()")
	for now, want := range map[string]bool{"2024-03-31T01:15:00Z": true, "2024-04-01T01:15:00Z": false} {
		env := Env{Zone: zoneNamed(t, "Europe/Berlin")}
		env.Now, _ = time.Parse(time.RFC3339, now)
		env.Since = env.Now.AddDate(0, -1, 0)
		if widened := BothOptimizations(e, table, env) != e; widened != want {
			t.Errorf("at %s: widened is %t", now, widened)
		}
	}
}

func TestShiftsAroundTheEndOfALeapYear(t *testing.T) {
	last := time.Date(2040, time.December, 31, 12, 0, 0, 0, time.UTC)
	if list := shiftsAround(IntOf(schema.Timestamp, last.UnixMicro()), zoneNamed(t, "Europe/Berlin")); list != nil {
		t.Errorf("%v, want none", list)
	}
}

func TestBothOptimizationsAllocatesNothingForPlainReads(t *testing.T) {
	table := optimizerTable(t)
	e := parsedFilter(t, "i = 5 AND (l BETWEEN 1 AND 9 OR s IN ('a', 'b')) AND d > DATE '2024-01-01' AND NOT x = 0")
	if n := testing.AllocsPerRun(10, func() { BothOptimizations(e, table, Env{}) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
