package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
)

func named(paths string) (all files) {
	for path := range strings.FieldsSeq(paths) {
		all = append(all, file{Path: path})
	}
	return all
}

func TestPathsMustAgree(t *testing.T) {
	for _, tt := range []struct {
		name, ours, theirs string
		want               bool
	}{
		{"another order", "a b c", "c a b", true},
		{"no file", "", "", true},
		{"widened bounds", "a b c", "b", true},
		{"too many files", "a b c d", "b", false},
		{"a missed file", "a", "a b", false},
		{"a missed file among more files", "a c d", "a b", false},
		{"a file twice in ours", "a a", "a", false},
		{"a file twice in theirs", "a b", "a a", false},
	} {
		err := named(tt.ours).Check(named(tt.theirs))
		if (err == nil) != tt.want {
			t.Errorf("%s: the error is %v", tt.name, err)
		}
	}
}

func TestFieldsMustAgree(t *testing.T) {
	const answer = `[{"path": "a", "size": 1, "partitionValues": {"p": "x", "q": null}, "deletionVector":
		{"storageType": "u", "pathOrInlineDv": "v", "offset": 2, "sizeInBytes": 3, "cardinality": 4}}]`
	parse := func(text string) (all files) {
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			t.Fatal(err)
		}
		return all
	}
	ours := parse(answer)
	if err := ours.Check(parse(answer)); err != nil {
		t.Error(err)
	}
	for right, wrong := range map[string]string{
		`1`: `9`, `2`: `null`, `3`: `9`, `4`: `9`,
		`"x"`: `"y"`, `null`: `""`, `"u"`: `"i"`, `"v"`: `"w"`,
		`deletionVector`: `other`,
	} {
		if ours.Check(parse(strings.Replace(answer, right, wrong, 1))) == nil {
			t.Errorf("%s passes for %s", wrong, right)
		}
	}
}

// rounds returns a contestant that has found 20 files in each round.
func rounds(traffic harness.Traffic, seconds ...float64) *harness.Contestant {
	c := &harness.Contestant{}
	for _, s := range seconds {
		c.Results = append(c.Results, harness.Result{Seconds: s, Count: 20, Traffic: traffic})
	}
	return c
}

func wantLines(t *testing.T, rows []row, lines ...string) {
	t.Helper()
	got := markdown(rows)
	for _, want := range lines {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
}

func TestReportComparesWithTheFastestPeer(t *testing.T) {
	var none harness.Traffic
	id := readrace.Fastest{
		readrace.Ours: rounds(none, 0.01, 0.02, 0.01),
		"DuckDB":      rounds(none, 0.2, 0.06, 0.2),
		"Polars":      rounds(none, 0.08, 0.08, 0.09),
	}
	day := readrace.Fastest{readrace.Ours: rounds(none, 0.1), "DuckDB": rounds(none, 0.05)}
	for _, spelling := range []float64{0.5, 0.32, 0.4} {
		day.Offer("Polars", rounds(none, spelling))
	}
	wantLines(t, []row{{"id", id}, {"day", day}},
		"| read | files | deltaskip | DuckDB | Polars | speedup | in single rounds |",
		"| id | 20 | 10 | 200 | 80 | 8.00 | 3.00 to 9.00 |",
		"| day | 20 | 100 | 50 | 320 | 0.50 |",
		"| geometric mean |  | 32 | 100 | 160 | 2.00 |",
	)
}

func TestReportHasTheTraffic(t *testing.T) {
	id := readrace.Fastest{
		readrace.Ours: rounds(harness.Traffic{Gets: 30, Puts: 1, Read: 12e6}, 0.4),
		"Polars":      rounds(harness.Traffic{Gets: 50, Read: 64e6}, 0.8),
	}
	wantLines(t, []row{{"id", id}},
		"| deltaskip | deltaskip requests | deltaskip MB | Polars | Polars requests | Polars MB | speedup |",
		"| id | 20 | 400 | 31 | 12 | 800 | 50 | 64 | 2.00 |",
	)
}
