package predicate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/schema"
)

// An operand means the same in each place as it does alone. A second binding could take a struct for the alias, lose a
// lambda, or pad a padded column.
func TestOperandsAreBoundOnce(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[
		{"name":"due","type":"date"},
		{"name":"t","type":{"type":"struct","fields":[{"name":"due","type":"date"}]}},
		{"name":"c","type":"string","metadata":{"__CHAR_VARCHAR_TYPE_STRING":"char(1)"}}
	]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	env := Env{Alias: "t", Zone: time.UTC}
	for operand, want := range map[string]string{
		"t.t.due":    "t.due",
		"(t.t).due":  "t.due",
		"t.t['due']": "t.due",

		"if(c = 'ab', due, NULL)":              "readSidePadding(readSidePadding(c, 1), 2) = 'ab'",
		"transform(array(due), v -> v + 2)[0]": "v -> date_add(v, 2)",
	} {
		var places []Expr
		for _, format := range []string{
			"%s", "%s + 1", "1 + %s", "%s - 1", "%s + INTERVAL 1 DAY", "%s - INTERVAL 1 MONTH", "%s + INTERVAL 25 HOURS",
		} {
			places = append(places, parseText(t, fmt.Sprintf(format, operand)))
		}
		for _, e := range places {
			bound, err := BindValue(e, table, env)
			if err != nil || !deterministic(bound) || !strings.Contains(bound.String(), want) {
				t.Errorf("%s binds to %v, want it to evaluate %s: %v", e, bound, want, err)
			}
		}
	}
}

// A part has no text as written, so NeedsZone binds its bound tree.
func TestPartWithPaddingNeedsNoZone(t *testing.T) {
	_, data := mustBind(t, "p = 1 AND c = 'longer'", testTable(t)).Split()
	if data.NeedsZone() {
		t.Errorf("%s needs a zone", data.Root)
	}
}
