package vectorized

import (
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

func fromTemplate(t rapid.TB, templates *Templates, sql string) *Program {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return templates.Compile(e, Options{})
}

func TestWhichReadsUseTemplates(t *testing.T) {
	templates := NewTemplates(testTable)
	for sql, want := range map[string]bool{
		"l = 5": true,
		"l BETWEEN 5 AND 9 AND (p = 1 AND s > 'a')": true,
		"by IN (3L, 1, 3)":                          true,
		"dt = '2026-01-31'":                         true,
		"dt = 'today'":                              false,
		"by < 1000":                                 false,
		"l > 5 AND l < 3":                           false,
		"l = 5 AND L = 6":                           false,
		"l IN (1, 2) AND l > 1":                     false,
		"l IN (1, NULL)":                            false,
		"l < 'abc'":                                 false,
		"l = 1 OR l = 2":                            false,
		"l <> 1":                                    false,
		"l = l2":                                    false,
		"d > 1D":                                    false,
		"bo = true":                                 false,
		"l + 1 IN (1, 2)":                           false,
		"nvl2(l, 1, 5)":                             false,
		"l = 1 AND i IS NULL":                       false,
		"l = 1 AND i IS NULL AND l2 = 1":            false,
		"missing = 1":                               false,
		strings.Repeat("l > 1 AND ", maxComparisons) + "l > 2": false,
	} {
		if got := fromTemplate(t, templates, sql) != nil; got != want {
			t.Errorf("%s: a template is used: %t, want %t", sql, got, want)
		}
	}
}

func TestTemplatesLeaveOddCasesToTheCompiler(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"l","type":"long"},`+
		`{"name":"padded","type":"string","metadata":{"__CHAR_VARCHAR_TYPE_STRING":"char(3)"}},`+
		`{"name":"unindexed","type":"long"}]}`,
		nil, map[string]string{"delta.dataSkippingNumIndexedCols": "2"})
	if err != nil {
		t.Fatal(err)
	}
	templates := NewTemplates(table)
	l, one := predicate.Col("l"), predicate.Lit(1)
	for name, read := range map[string]predicate.Expr{
		"an empty list":               &predicate.In{X: l, List: []predicate.Expr{}},
		"BETWEEN with three limits":   &predicate.Call{Name: "between", Args: []predicate.Expr{l, one, one, one}},
		"a char column":               predicate.Eq(predicate.Col("padded"), predicate.Lit("a")),
		"a column without statistics": predicate.Eq(predicate.Col("unindexed"), one),
	} {
		if templates.Compile(read, Options{}) != nil {
			t.Errorf("a template is used for %s", name)
		}
	}
	if templates.Compile(predicate.Eq(l, one), Options{Verdicts: true}) != nil {
		t.Error("a template is used for verdicts")
	}
}

func TestTemplatesKeepTheSameFiles(t *testing.T) {
	templates := NewTemplates(testTable)
	cases, compared := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		cases++
		columns := drawColumns(t, []string{"by", "sh", "i", "l", "s", "dt", "ts", "tn", "p", "ps"})
		const files = 20
		facts := map[*schema.Column]*colstats.Facts{}
		for _, c := range columns {
			known := make([]fileFacts, files)
			for i := range known {
				known[i] = drawFacts(t, c, drawFile(t, columns, rapid.IntRange(0, 2).Draw(t, "rows")))
			}
			facts[c] = makeFacts(t, c, known)
		}
		for range 20 {
			var conjuncts []string
			for range rapid.IntRange(1, 4).Draw(t, "conjuncts") {
				conjuncts = append(conjuncts, drawComparison(t, rapid.SampledFrom(columns).Draw(t, "column")))
			}
			sql := strings.Join(conjuncts, " AND ")
			got := fromTemplate(t, templates, sql)
			if got == nil {
				continue
			}
			compared++
			want, err := compileSQL(Options{}, sql)
			if err != nil {
				t.Fatalf("%s: a template hides the error %v", sql, err)
			}
			for _, pair := range [][2]*Program{{got, want}, {got.PartitionOnly(), want.PartitionOnly()}} {
				for _, reference := range []bool{false, true} {
					a := evaluate(t, pair[0], facts, files, reference)
					if b := evaluate(t, pair[1], facts, files, reference); !reflect.DeepEqual(a, b) {
						t.Fatalf("%s: from a template %v, compiled %v", sql, a, b)
					}
				}
			}
		}
	})
	if compared < cases {
		t.Errorf("only %d programs were compared in %d cases", compared, cases)
	}
}

// drawComparison compares a column with constants, which are sometimes of another type.
func drawComparison(t *rapid.T, c *schema.Column) string {
	constant := func() string {
		typ := c.Type
		if rapid.IntRange(0, 3).Draw(t, "other type") == 3 {
			if typ.Kind == schema.Date {
				return "'" + drawValue(t, typ).String() + "'"
			}
			typ = testColumn(rapid.SampledFrom([]string{"by", "i", "l", "e", "s", "dt"}).Draw(t, "type")).Type
		}
		return drawValue(t, typ).SQL()
	}
	name := predicate.Col(c.Path...).String()
	switch op := rapid.SampledFrom([]string{"=", "<", "<=", ">", ">=", "IN", "BETWEEN"}).Draw(t, "operator"); op {
	case "IN":
		return name + " IN (" + constant() + ", " + constant() + ", " + constant() + ")"
	case "BETWEEN":
		return name + " BETWEEN " + constant() + " AND " + constant()
	default:
		return name + " " + op + " " + constant()
	}
}
