package predicate

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/schema"
)

// TestAgainstSpark evaluates the expressions of four files in testdata, and compares them with the results
// of Spark 4.3 in ANSI mode. A line has an expression, its type, and its value: the value cast to a string as JSON,
// NULL, or ! and an error class. A fourth column "opaque" marks expressions that are not evaluated on purpose: no
// result is correct then, and any result is an error. A line "# zone Z" sets the session time zone.
func TestAgainstSpark(t *testing.T) {
	for _, name := range []string{"expressions", "functions", "collections", "assignments"} {
		path := "testdata/" + name + ".tsv"
		t.Run(path, func(t *testing.T) { checkAgainstSpark(t, path) })
	}
}

func checkAgainstSpark(t *testing.T, path string) {
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	table, env := testTable(t), &Env{Zone: time.UTC}
	for line := range strings.Lines(string(data)) {
		line = strings.TrimSuffix(line, "\n")
		if zone, ok := strings.CutPrefix(line, "# zone "); ok {
			if env.Zone, err = time.LoadLocation(zone); err != nil {
				t.Fatal(err)
			}
		}
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		columns := strings.Split(line, "\t")
		if n := len(columns); n < 3 || n > 4 {
			t.Fatalf("%q has %d columns", line, n)
		}
		want := columns[1] + "\t" + columns[2]
		if len(columns) == 4 {
			want = columns[3]
		}
		if got := answer(columns[0], table, env); got != want && !(inexact(columns[0]) && nearlyEqual(got, want)) {
			t.Errorf("%s [%s]\n got %s\nwant %s", columns[0], env.zone(), got, want)
		}
	}
}

// inexact reports whether an expression calls a function that is Inexact.
func inexact(sql string) bool {
	name, _, _ := strings.Cut(sql, "(")
	f, ok := Lookup(name)
	return ok && f.Inexact
}

// nearlyEqual reports whether two results are doubles within the error of Inexact functions.
func nearlyEqual(got, want string) bool {
	var a, b float64
	_, err := fmt.Sscanf(got, "double\t\"%g\"", &a)
	_, err2 := fmt.Sscanf(want, "double\t\"%g\"", &b)
	return err == nil && err2 == nil && math.Abs(a-b) <= math.Abs(b)*0x1p-40
}

// answer evaluates an expression and returns the result in the format of these files.
func answer(sql string, table *schema.Table, env *Env) string {
	e, err := Parse(sql, ParseOptions{})
	if err != nil {
		if syntax, ok := errors.AsType[*SyntaxError](err); ok {
			return "-\t!" + syntax.Class
		}
		return "?\t" + err.Error()
	}
	bound, err := BindValue(e, table, *env)
	var rejected *BindError
	switch {
	case errors.As(err, &rejected):
		return "-\t!" + rejected.Class
	case err != nil:
		return "?\t" + err.Error()
	}
	v, _, err := evalNear(bound, env, nil)
	var failed *EvalError
	var unsupported *UnsupportedError
	switch {
	case errors.As(err, &unsupported):
		return "opaque"
	case errors.As(err, &failed):
		return "-\t!" + failed.Class
	case err != nil:
		return "?\t" + err.Error()
	case v.Null:
		return bound.Type().String() + "\tNULL"
	}
	text, err := CastValue(v, stringType, env)
	switch {
	case errors.As(err, &unsupported):
		return "opaque"
	case err != nil:
		return "?\t" + err.Error()
	}
	quoted, err := json.Marshal(strings.ToValidUTF8(text.S, "\uFFFD"))
	if err != nil {
		return "?\t" + err.Error()
	}
	return bound.Type().String() + "\t" + string(quoted)
}
