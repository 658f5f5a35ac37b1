package declared

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

func tableWith(t testing.TB, keys string) *schema.Table {
	t.Helper()
	columns, err := schema.ParseType("struct<id:string,tenant:int,day:date,`a,b`:bigint,rate:double,s:struct<x:int>>")
	if err != nil {
		t.Fatal(err)
	}
	text, err := schema.Format(columns.Nested.Fields)
	if err != nil {
		t.Fatal(err)
	}
	table, err := schema.Parse(text, []string{"day"}, map[string]string{Property: keys})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestParse(t *testing.T) {
	for _, tt := range []struct{ property, keys, sortedBy, refusal string }{
		{" ", "[]", "[]", ""},
		{"ID", "[id]", "[id]", ""},
		{"tenant, day ,`a,b`", "[tenant day `a,b`]", "[tenant `a,b`]", ""},
		{"id,gone", "[]", "[]", "gone"},
		{"id,Id", "[]", "[]", "twice"},
		{"rate", "[]", "[]", "type double"},
		{"s", "[]", "[]", "type struct"},
		{"s.x", "[]", "[]", "whole columns"},
	} {
		table := tableWith(t, tt.property)
		_, err := Parse(table)
		if (err != nil) != (tt.refusal != "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%s: the error is %v, want %q", tt.property, err, tt.refusal)
		}
		if keys, by := fmt.Sprint(Keys(table)), fmt.Sprint(SortedBy(table)); keys != tt.keys || by != tt.sortedBy {
			t.Errorf("%s: the key is %s, and rows are sorted by %s", tt.property, keys, by)
		}
	}
}

// FuzzParse checks that Format writes what Parse reads.
func FuzzParse(f *testing.F) {
	f.Add("tenant, `a,b`")
	f.Add("`id")
	f.Fuzz(func(t *testing.T, property string) {
		namesIn := func(property string) (names []string) {
			for _, c := range Keys(tableWith(t, property)) {
				names = append(names, c.Field.Name)
			}
			return names
		}
		names := namesIn(property)
		if again := namesIn(Format(names...)); !slices.Equal(again, names) {
			t.Errorf("%q became %q", names, again)
		}
	})
}
