package predicate

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func textOfAssignments(list []Assignment) string {
	texts := make([]string, len(list))
	for i, a := range list {
		texts[i] = a.String()
	}
	return strings.Join(texts, ", ")
}

func TestParseAssignments(t *testing.T) {
	for _, tt := range []struct {
		sql  string
		args []any
		want string // the assignments, or the class of the error
	}{
		{sql: "i = 1, s = concat(s, ',')", want: "i = 1, s = concat(s, ',')"},
		{sql: "set `a b`.c == i /* , */ -- ,", want: "`a b`.c = i"},
		{sql: "set = 1", want: "set = 1"},
		{sql: "SET set.x = 1", want: "set.x = 1"},
		{sql: "bo = i = 1 AND l = 2", want: "bo = (i = 1) AND (l = 2)"},
		{sql: "s = ?, s2 = '?', l = ?", args: []any{"x, i = 1", int64(2)}, want: "s = 'x, i = 1', s2 = '?', l = 2L"},
		{sql: "s = ?", args: []any{[]byte("a")}, want: "s = 'a'"},
		{sql: "s = ?", want: "UNBOUND_SQL_PARAMETER"},
		{sql: "s = 1", args: []any{1}, want: "UNBOUND_SQL_PARAMETER"},
		{sql: "? = 1", args: []any{"i"}, want: "PARSE_SYNTAX_ERROR"},
		{sql: "", want: "PARSE_SYNTAX_ERROR"},
		{sql: "SET", want: "PARSE_SYNTAX_ERROR"},
		{sql: "i", want: "PARSE_SYNTAX_ERROR"},
		{sql: "i =", want: "PARSE_SYNTAX_ERROR"},
		{sql: "i > 1", want: "PARSE_SYNTAX_ERROR"},
		{sql: "i = 1,", want: "PARSE_SYNTAX_ERROR"},
		{sql: "i = 1 l = 2", want: "PARSE_SYNTAX_ERROR"},
		{sql: "i = 1 WHERE l = 2", want: "PARSE_SYNTAX_ERROR"},
		{sql: "arr[0] = 1", want: "PARSE_SYNTAX_ERROR"},
		{sql: "s = 'open", want: "PARSE_SYNTAX_ERROR"},
		{sql: "s = '\xff'", want: "PARSE_SYNTAX_ERROR"},
	} {
		list, err := ParseAssignments(tt.sql, tt.args, testTable(t))
		if got := textOfAssignments(list) + ErrorClass(err); got != tt.want {
			t.Errorf("%q gives %s (%v), want %s", tt.sql, got, err, tt.want)
		}
	}
}

func FuzzParseAssignments(f *testing.F) {
	for _, sql := range []string{
		"i = i + 1, s = upper(s)", "SET `st`.`a.b` == NULL", "set = (1, 2), bo = i IN (1, 2) AND l = 3", "s = ? -- x",
		"dt = DATE'2020-01-01' + INTERVAL 1 DAY, arr = transform(arr, x -> x + ?)", "i = (SELECT 1, 2), l = DEFAULT",
	} {
		f.Add(sql)
	}
	table := testTable(f)
	f.Fuzz(func(t *testing.T, sql string) {
		args := make([]any, strings.Count(sql, "?"))
		for i := range args {
			args[i] = fmt.Sprint(i)
		}
		list, err := ParseAssignments(sql, args, table)
		if err != nil {
			if _, ok := errors.AsType[*SyntaxError](err); !ok || err.Error() == "" {
				t.Fatalf("%q gives an error of type %T: %v", sql, err, err)
			}
			return
		}
		for _, a := range list {
			text := "SET " + a.String()
			if _, err := Parse(a.Value.String(), ParseOptions{}); err != nil {
				continue // its parentheses exceed a limit. FuzzParse covers expressions
			}
			again, err := ParseAssignments(text, nil, table)
			if err != nil || len(again) != 1 || again[0].Column.String() != a.Column.String() {
				t.Fatalf("%q has the assignment %s, which parses to %s: %v", sql, a, again, err)
			}
		}
	})
}
