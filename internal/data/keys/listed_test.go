package keys

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// numbers is a row with the columns a, b and c. A negative number is NULL.
type numbers [3]int64

func (n numbers) Value(c *schema.Column) predicate.Value {
	v := n[c.Field.Name[0]-'a']
	return predicate.Value{Type: c.Type, I: v, Null: v < 0}
}

// listedBy binds a predicate to a table of numbers with the given key.
func listedBy(t rapid.TB, key, sql string) (*predicate.Predicate, *List) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"a","type":"integer","nullable":true},
		{"name":"b","type":"long","nullable":true},{"name":"c","type":"long","nullable":true},
		{"name":"d","type":"string","nullable":true,"metadata":{"__CHAR_VARCHAR_TYPE_STRING":"char(3)"}}]}`,
		nil, map[string]string{"deltaskip.keys": key})
	if err != nil {
		t.Fatal(err)
	}
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	bound, err := predicate.Bind(e, table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	return bound, ListedBy(bound, nil)
}

func TestSpellingsOfKeys(t *testing.T) {
	for _, tt := range []struct{ key, sql, want string }{
		{"a", "1L = A", "[[1]] true"},
		{"a", "a = '1'", "[[1]] true"},
		{"a", "a <=> 3 - 2", "[[1]] true"},
		{"a", "NOT (a <> 1)", "[[1]] true"},
		{"a", "a BETWEEN 1 AND 1", "[[1]] true"},
		{"a", "a IN (1L, 2L, NULL) OR a = 3", "[[1 2 3]] true"},
		{"a", "a = 1 AND c > 0", "[[1]] false"},
		{"a", "a = 1 OR c = 1", ""},
		{"a", "a <=> NULL", ""},
		{"d", "d = 'x' AND d IN ('x    ', 'y')", `[["x"]] false`},
		{"d", "d BETWEEN 'x' AND 'x'", ""},
		{"a,b", "a = 1", ""},
		{"a,b", "b IN (2, 3) AND a = 1", "[[1 1] [2 3]] true"},
		{"a,b", "(a, b) IN ((1, 2L), (3, 4L))", "[[1 3] [2 4]] true"},
		{"a,b", "(a, b) = (1, 2L)", "[[1] [2]] true"},
	} {
		var got string
		bound, list := listedBy(t, tt.key, tt.sql)
		if list != nil {
			got = fmt.Sprint(list.Values, list.Exact)
		}
		if got != tt.want {
			t.Errorf("%s, bound as %s: got %q, want %q", tt.sql, bound.Root, got, tt.want)
		}
	}
}

func TestVeryLongListHasKeys(t *testing.T) {
	long := strings.Repeat("2, 1, ", 26_000)
	for _, tt := range []struct{ key, sql, want string }{
		{"a", "a IN (%s 3)", "[[1 2 3]] true"},
		{"a,b", "a = 7 AND b IN (%s NULL)", "[[7 7] [1 2]] true"},
		{"a", "a = 7 AND c IN (%s 3)", "[[7]] false"},
		{"a", "a NOT IN (%s 3)", ""},
	} {
		var got string
		if _, list := listedBy(t, tt.key, fmt.Sprintf(tt.sql, long)); list != nil {
			got = fmt.Sprint(list.Values, list.Exact)
		}
		if got != tt.want {
			t.Errorf("%s: got %.100q, want %q", tt.sql, got, tt.want)
		}
	}
}

func drawCondition(t *rapid.T, depth int) string {
	pick := func(choices ...string) string { return rapid.SampledFrom(choices).Draw(t, "") }
	constant := func() string { return pick("0", "1", "2L", "NULL", "1.5", "c") }
	if depth > 0 && rapid.Bool().Draw(t, "nested") {
		form := pick("(%s AND %s)", "(%s OR %s)", "(%s AND NOT %s)")
		return fmt.Sprintf(form, drawCondition(t, depth-1), drawCondition(t, depth-1))
	}
	column := pick("a", "b", "c")
	if rapid.Bool().Draw(t, "list") {
		return fmt.Sprintf("%s IN (%s, %s)", column, constant(), constant())
	}
	return column + pick(" = ", " <=> ", " <= ", " >= ", " < ", " <> ", " IS NOT NULL OR c = ") + constant()
}

func TestListedKeysAgreeWithTheEvaluator(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.SampledFrom([]string{"a", "a,b"}).Draw(t, "key")
		sql := drawCondition(t, 3) + rapid.SampledFrom([]string{"", " AND b IN (0, 1) AND a IN (1, 2)"}).Draw(t, "and")
		bound, list := listedBy(t, key, sql)
		for i := int64(0); list != nil && i < 4*4*4; i++ {
			row := numbers{i%4 - 1, i/4%4 - 1, i/16 - 1}
			listed := false
			for k := range list.Values[0].Len() {
				same := true
				for c, values := range list.Values {
					same = same && values.ValueStr(k) == fmt.Sprint(row[c])
				}
				listed = listed || same
			}
			v, err := bound.Eval(row)
			matches := !v.Null && v.I != 0
			if err != nil || matches && !listed || list.Exact && listed != matches {
				t.Fatalf("%s lists %v, and is %v for %v: %v", sql, list, v, row, err)
			}
		}
	})
}
