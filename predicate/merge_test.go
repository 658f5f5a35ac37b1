package predicate

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

func mergeTables(t testing.TB) (target, source *schema.Table) {
	tableOf := func(ddl string) *schema.Table {
		columns, err := schema.ParseType("struct<" + ddl + ">")
		if err != nil {
			t.Fatal(err)
		}
		return &schema.Table{Fields: columns.Nested.Fields}
	}
	return tableOf("id:int,day:date,l:array<int>,p:struct<id:int>"), tableOf("id:int,day:date,op:string")
}

var resolvedMerges = map[string]string{
	"t USING s ON t.id = s.id AND op = 'D'":                    "id = s.id AND s.op = 'D'",
	"a.b.t USING c.s ON b.t.id = c.s.id AND a.b.t.id > 1":      "id = s.id AND id > 1",
	"delta.`/a b` AS `x y` USING s `on` ON `x y`.id = `on`.id": "id = `on`.id",
	"t USING p ON p.id = t.p.id":                               "p_.id = p.id",
	"t USING s ON datediff(DAY, t.day, s.day) = 1":             "timestampdiff(DAY, day, s.day) = 1",
	"t USING s ON exists(l, id -> id = t.id)":                  "exists(l, id_ -> id_ = id)",
	"t USING s ON exists(l, s -> s = length(op))":              "exists(l, s_ -> s_ = length(s.op))",
	"t USING s ON t.day = current_date -- comment\n":           "day = current_date",
}

func TestMergeNamesAreResolved(t *testing.T) {
	target, source := mergeTables(t)
	for written, resolved := range resolvedMerges {
		m, err := ParseMerge("MERGE INTO "+written+" WHEN MATCHED THEN DELETE", nil)
		if err == nil {
			m, _, err = m.Resolve(target, target, source)
		}
		want, _ := Parse(resolved, ParseOptions{})
		if err != nil || m.On.String() != want.String() {
			t.Errorf("%s: %v, %v; want %v", written, m, err, want)
		}
	}
}

// A statement that parses is resolved or refused, and keeps its clauses.
func FuzzParseMerge(f *testing.F) {
	for written := range resolvedMerges {
		f.Add("MERGE INTO " + written + " WHEN MATCHED AND t.id > ? THEN UPDATE SET t.p.id = s.id, day = DEFAULT " +
			"WHEN NOT MATCHED BY TARGET THEN INSERT (id) VALUES (id) WHEN NOT MATCHED BY SOURCE THEN DELETE;")
	}
	f.Add("MERGE WITH SCHEMA EVOLUTION INTO t USING s ON true WHEN MATCHED THEN UPDATE SET * " +
		"WHEN NOT MATCHED THEN INSERT *")
	target, source := mergeTables(f)
	f.Fuzz(func(t *testing.T, sql string) {
		m, err := ParseMerge(sql, make([]any, strings.Count(sql, "?")))
		if err != nil {
			return
		}
		resolved, joined, err := m.Resolve(target, target, source)
		if _, isSyntax := err.(*SyntaxError); isSyntax {
			t.Fatalf("resolving has broken the text: %v", err)
		} else if err != nil {
			return
		}
		if len(resolved.Clauses) != len(m.Clauses) {
			t.Errorf("%d clauses have become %d", len(m.Clauses), len(resolved.Clauses))
		}
		_, _ = Bind(resolved.On, joined, Env{}) // it must not panic
	})
}
