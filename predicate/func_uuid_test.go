package predicate

import (
	"regexp"
	"testing"
)

func boundValue(t *testing.T, sql string) Expr {
	t.Helper()
	e, err := BindValue(parsedFilter(t, sql), testTable(t), Env{})
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return e
}

func TestUUIDIsNewInEachEvaluation(t *testing.T) {
	version4 := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	for _, sql := range []string{
		"uuid()", "lower(upper(uuid()))", "coalesce(NULL, uuid())", "coalesce(uuid(), 'a')", "array(uuid())[0]",
		"if(uuid() = uuid(), 'equal', uuid())", "struct(uuid() AS a).a",
	} {
		e := boundValue(t, sql)
		seen := map[string]bool{}
		for range 10 {
			v, err := Eval(e, &Env{}, nil)
			if err != nil || !version4.MatchString(v.S) || seen[v.S] || !IsRandom(e) {
				t.Fatalf("%s is %v, %v, after %v", sql, v, err, seen)
			}
			seen[v.S] = true
		}
	}
}

func TestUUIDIsOpaqueIfCopiedOrSeeded(t *testing.T) {
	for _, sql := range []string{
		"uuid(1)", "nullif(left(uuid(), 1), 'a')", "coalesce(try_cast(left(uuid(), 1) AS int), 0)",
		"uuid() BETWEEN '1' AND '2'", "CASE left(uuid(), 1) WHEN 'a' THEN 1 WHEN 'b' THEN 2 END",
		"transform(arr, x -> uuid())",
	} {
		if e := boundValue(t, sql); firstOpaque(e) == "" {
			t.Errorf("%s is evaluated as %s", sql, e)
		}
	}
}

// Invariant 3.
func TestUUIDIsOpaqueInConditions(t *testing.T) {
	table := testTable(t)
	for _, e := range []Expr{parsedFilter(t, "uuid() > q"), boundValue(t, "uuid() > q")} {
		p, err := Bind(e, table, Env{})
		if err != nil || firstOpaque(p.Root) == "" || p.Deterministic() {
			t.Errorf("%s is bound to %v, %v", e, p, err)
		}
	}
}
