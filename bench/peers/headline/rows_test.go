package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// outputs are like those of the comparisons, in their order.
var outputs = []string{
	`Commit 0123abcd

| read | files | deltaskip | Delta Kernel | DuckDB | Polars | speedup | in single rounds |
| --- | --- | --- | --- | --- | --- | --- | --- |
| id | 20 | 10 | 900 | 200 | 80 | 8.00 | 7.00 to 9.00 |
| day | 1400 | 100 | 400 | 50 | 320 | 0.50 | 0.40 to 0.70 |
| like | 20 | 40 | 600 | 100 | 80 | 2.00 | 1.90 to 2.10 |
| geometric mean |  | 34 | 600 | 100 | 127 | 2.00 |  |
`,
	`| read | deltaskip | deltaskip requests | deltaskip MB | Delta Kernel | Polars | speedup | in single rounds |
| --- | --- | --- | --- | --- | --- | --- | --- |
| id | 100 | 10 | 4 | 900 | 400 | 4.00 | 3.00 to 5.00 |
| day | 400 | 40 | 9 | 900 | 400 | 1.00 | 0.90 to 1.20 |
| geometric mean | 200 | 20 | 6 | 900 | 400 | 2.00 |  |
`,
	`| load | a second |
|---|---|
| upsert-1000 | 9,000 |
| upsert-1000 | 12,000 |
| upsert-1000 | 10,000 |
| upsert-1000, delta-rs | 2,500 |
| upsert-1000, delta-rs | 900 |
| upsert-1000, delta-rs | 2,000 |
`,
	`BenchmarkSparkWinner/adds=5/removes=5/step=check-2  100  90000 ns/op  512 B/op
BenchmarkSparkWinner/adds=5/removes=5/step=check-2  100  20400 ns/op  512 B/op
BenchmarkSparkWinner/adds=5/removes=5/step=check-2  100  19000 ns/op  512 B/op
`,
}

func summarize(t *testing.T) (all []row) {
	for i, c := range comparisons(t.TempDir()) {
		rows, err := c.rows(outputs[i])
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, rows...)
	}
	return all
}

func TestRowsSummarizeTheOutputs(t *testing.T) {
	want := []row{
		{diskTask, "34 ms", "Polars 127 ms, DuckDB 100 ms, Delta Kernel 600 ms", "2.0"},
		{worstTask, "100 ms", "Polars 320 ms, DuckDB 50 ms, Delta Kernel 400 ms", "0.40 to 0.70"},
		{bucketTask, "200 ms (20 requests, 6 MB)", "Polars 400 ms, Delta Kernel 900 ms", "2.0"},
		{worstTask, "400 ms (40 requests, 9 MB)", "Polars 400 ms, Delta Kernel 900 ms", "0.90 to 1.20"},
		{upsertTask, "10,000 a second", "delta-rs 2,000 a second", "5.0"},
		{checkTask, "20 µs", "", ""},
	}
	if got := summarize(t); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMissingFiguresAreErrors(t *testing.T) {
	damage := strings.NewReplacer("Delta Kernel", "other", "delta-rs", "other", "ns/op", "other")
	for i, c := range comparisons(t.TempDir()) {
		for _, output := range []string{"", damage.Replace(outputs[i])} {
			if rows, err := c.rows(output); err == nil {
				t.Errorf("%q gives %v", output, rows)
			}
		}
	}
}

func TestReadmeHasTheSameTasks(t *testing.T) {
	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "## Performance")
	published := harness.ParseMarkdown(section)
	printed := harness.ParseMarkdown(markdown(summarize(t)))
	sameTask := func(a, b map[string]string) bool { return a["task"] == b["task"] }
	if !slices.EqualFunc(published, printed, sameTask) {
		t.Errorf("the README has %q, but the command prints %q", published, printed)
	}
}
