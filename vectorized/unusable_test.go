package vectorized

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// unusableTable is a table that asks its writers for statistics of all columns except the last.
var unusableTable = func() *schema.Table {
	var fields []string
	for _, f := range [][2]string{
		{"l", `"long"`}, {"l2", `"long"`}, {"d", `"double"`}, {"s", `"string"`}, {"ts", `"timestamp"`}, {"bin",
			`"binary"`}, {"bo", `"boolean"`},
		{"ch", `"string"`}, {"lc", `"string"`}, {"arr", `{"type":"array","elementType":"long","containsNull":true}`},
		{"p", `"integer"`}, {"ps", `"string"`}, {"late", `"long"`},
	} {
		metadata := map[string]string{
			"ch": `"__CHAR_VARCHAR_TYPE_STRING":"char(4)"`, "lc": `"__COLLATIONS":{"lc":"spark.UTF8_LCASE"}`,
		}[f[0]]
		fields = append(fields, `{"name":"`+f[0]+`","type":`+f[1]+`,"nullable":true,"metadata":{`+metadata+`}}`)
	}
	t, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, []string{"p", "ps"},
		map[string]string{"delta.dataSkippingNumIndexedCols": "10"})
	if err != nil {
		panic(err)
	}
	return t
}()

func TestUnusable(t *testing.T) {
	const binary = "bin: writers disagree on how to write bounds of binary values"
	tests := []struct{ sql, conjunct, reason string }{
		{sql: "l < 5"},
		{sql: "l IS NULL AND bin IS NOT NULL"},
		{sql: "length(s) = 3"},
		{sql: "p = 3 AND ps LIKE 'a%'"},
		{sql: "l < 5 OR d > 3"},
		{sql: "l BETWEEN 1 AND 3 AND ch = 'a'", conjunct: "ch = 'a'",
			reason: "ch: char(4) values are padded when they are read, their bounds are not"},
		{"bin = X'00' AND l < 5", "bin = X'00'", binary},
		{"l < 5 AND l IN (SELECT 1)", "l IN (SELECT 1)", "a subquery is evaluated by the engine that runs it"},
		{"l < 5 OR length(bin) = 3", "(l < 5) OR (length(bin) = 3)", binary},
		{"l < 5 AND rand() > 0.5", "rand() > 0.5", "its value may differ from row to row and from run to run"},
		{"l < 5 AND my_function(l) = 1e3", "my_function(l) = 1e3", "the function my_function is not known here"},
		{"bo", "bo", "bo: bounds of boolean values are not relied on: most writers write none"},
		{"lc = 'a'", "lc = 'a'", "lc: bounds follow the binary order of strings, not the collation UTF8_LCASE"},
		{"p = 1 AND late = 3L", "late = 3L", "late: " + notGathered},
		{"late IS NULL", "late IS NULL", "late: " + notGathered},
		{"arr IS NOT NULL AND arr[0] = 1", "arr[0] = 1", "what is inside arrays and maps has no statistics"},
		{"_metadata.file_name = 'a'", "_metadata.file_name = 'a'", "metadata columns are known to the reader only"},
	}
	for _, tt := range tests {
		t.Run(tt.sql, func(t *testing.T) {
			e, err := predicate.Parse(tt.sql, predicate.ParseOptions{})
			if err != nil {
				t.Fatal(err)
			}
			bound, err := predicate.Bind(e, unusableTable, predicate.Env{})
			if err != nil {
				t.Fatal(err)
			}
			p, err := Compile([]*predicate.Predicate{bound}, Options{})
			if err != nil {
				t.Fatal(err)
			}
			got := p.Unusable()
			switch {
			case tt.conjunct == "" && len(got) == 0:
			case len(got) != 1:
				t.Errorf("got %+v, want %q", got, tt.conjunct)
			case got[0].Reason != tt.reason || got[0].Conjunct != tt.conjunct:
				t.Errorf("got %q: %q, want %q: %q", got[0].Conjunct, got[0].Reason, tt.conjunct, tt.reason)
			}
		})
	}
}

// A batch helps if the bounds of one of its operands do.
func TestUnusableOperandsOfBatches(t *testing.T) {
	for sql, unusable := range map[string]int{
		"l + l2 = ?": 0, "l + late = ?": 1, "l + length(bin) = ?": 1, "l + CAST(rand() * 10 AS int) = ?": 1,
	} {
		read := bindWithIntegers(t, sql, 100, unusableTable, predicate.Env{})
		p, err := Compile([]*predicate.Predicate{read}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Unusable(); len(got) != unusable {
			t.Errorf("%s: got %+v, want %d", sql, got, unusable)
		}
	}
}

// What is asked of a program later must use the compiler of the program, and must not change the program
// (invariant 6).
func TestProgramsAreCompiledOnce(t *testing.T) {
	before := effort.Compilations.Load()
	p := mustCompile(t, Options{Verdicts: true}, "p = 1 AND l < 5 AND l2 + 1 > 3",
		"l IS NULL AND p + i > 2 AND rand() > 0.5", "year(ts) = 2020")
	describe := func() string {
		text := fmt.Appendf(nil, "%+v", *p.layout)
		for _, n := range p.nodes {
			text = fmt.Appendf(text, "%+v", *n)
		}
		return string(text)
	}
	compiled := describe()
	partitions := p.PartitionOnly()
	if len(p.Unusable()) != 1 || len(partitions.Unusable()) != 1 || p.Unfiltered() != -1 ||
		partitions.Unfiltered() != 1 {
		t.Errorf("unusable %v, first read without a filter %d, by partition %d",
			p.Unusable(), p.Unfiltered(), partitions.Unfiltered())
	}
	if len(partitions.Layout().Demands) != 1 || partitions.Layout().Demands[0].Column.Path[0] != "p" {
		t.Errorf("the partition predicates need %+v", partitions.Layout().Demands)
	}
	if got := effort.Compilations.Load() - before; got != 1 {
		t.Errorf("compiled %d times", got)
	}
	if describe() != compiled {
		t.Error("the program has changed")
	}
}

func TestADeclaredKeyIsUsableBeyondTheIndexedColumns(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"k","type":"long","nullable":true,"metadata":{}}]}`,
		nil, map[string]string{"delta.dataSkippingNumIndexedCols": "0", "deltaskip.keys": "k"})
	if err != nil {
		t.Fatal(err)
	}
	bound, err := predicate.Bind(predicate.Eq(predicate.Col("k"), predicate.Lit(1)), table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	p, err := Compile([]*predicate.Predicate{bound}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Unusable(); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
}
