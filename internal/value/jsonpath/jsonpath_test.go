package jsonpath

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

// Spark's results are in the test data of package predicate. Its parser has limits that they don't reach.
func TestLimitsAreNotGuessed(t *testing.T) {
	for _, document := range []string{
		strings.Repeat("[", 1001) + strings.Repeat("]", 1001),
		`{"a":` + strings.Repeat("1", 1001) + `}`,
		`{"` + strings.Repeat("a", 50_001) + `":1}`,
	} {
		if _, _, err := (Path{}).Get([]byte(document)); !errors.Is(err, errLimit) {
			t.Errorf("%.20s…: the error is %v", document, err)
		}
	}
}

func FuzzGet(f *testing.F) {
	f.Add(`{"a":[{"b":"x\u00e9"},{"b":1e3}]}`, "$.a[*]['b']")
	f.Add(`[[1,null],{"\ud800":'a'}]`, "$[0][1]")
	f.Add(` {"a" : "😀\n", "a":-0} x`, "$")
	f.Fuzz(func(t *testing.T, document, text string) {
		path, err := Parse(text)
		if err != nil {
			return
		}
		out, found, err := path.Get([]byte(document))
		if found && err != nil {
			t.Fatalf("found %s despite %v", out, err)
		}
		isString := strings.HasPrefix(strings.TrimSpace(document), `"`)
		if found && len(path) == 0 && !isString && !json.Valid(out) {
			t.Errorf("the copy of %s is %s", document, out)
		}
	})
}
