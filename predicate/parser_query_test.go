package predicate

import (
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

// Spark 4.3 accepts each of these conditions. Invariant 3.
func TestRareSyntaxIsNoError(t *testing.T) {
	row, err := schema.ParseType("struct<i:int,s:string,st:struct<a:int>,v:variant,end:int,from:int,values:int>")
	if err != nil {
		t.Fatal(err)
	}
	text, err := schema.Format(row.Nested.Fields)
	if err != nil {
		t.Fatal(err)
	}
	table, err := schema.Parse(text, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for sql, isEvaluated := range map[string]bool{
		"end > 1 AND i < end":                         true,
		"(from > 1) OR (values IS NULL)":              true,
		"CASE WHEN i > 0 THEN from ELSE end END = 1":  true,
		"struct(CAST(i AS int), st.a).col1 = 1":       true,
		"(i AS a, s b).a = 1":                         true,
		"hash(st.*) = 1":                              false,
		"struct(* EXCEPT (v)).i = 1":                  false,
		"v:a.b[0]::int = 1":                           false,
		"mask(str => s) = 'x'":                        false,
		"i IN (FROM t SELECT i)":                      false,
		"EXISTS (TABLE t)":                            false,
		"i = ((SELECT 1) EXCEPT (SELECT 2))":          false,
		"CAST(s AS char(3) COLLATE utf8_lcase) = 'a'": false,
	} {
		p := mustBind(t, sql, table)
		if got := firstOpaque(p.Root) == ""; got != isEvaluated {
			t.Errorf("%s is bound to %s", sql, p.Root)
		}
	}
}
