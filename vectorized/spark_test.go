package vectorized

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// TestSpark checks that matching ⊆ ours ⊆ kept for the random tables and predicates in testdata/spark/*.txt. These
// files have what Spark keeps and what matches. testdata/spark/README.md describes their format.
func TestSpark(t *testing.T) {
	files, err := filepath.Glob("testdata/spark/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	var asked, answered, fewer int
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var s sparkTable
		var want sparkAnswer
		for i, line := range strings.Split(string(data), "\n") {
			word, rest, _ := strings.Cut(line, " ")
			switch word {
			case "", "#":
			case "table":
				s = sparkTable{name: rest, zone: time.UTC}
			case "schema":
				if s.table, err = parseSchemaLine(rest); err != nil {
					t.Fatalf("%s:%d: %v", file, i+1, err)
				}
			case "zone":
				if s.zone, err = time.LoadLocation(rest); err != nil {
					t.Fatalf("%s:%d: %v", file, i+1, err)
				}
			case "add":
				s.adds = append(s.adds, `{"add":`+rest+`}`)
			case "where":
				asked++
				want = sparkAnswer{sql: rest}
			case "error":
				if ours, err := s.survivors(t, want.sql); err == nil {
					t.Errorf("%s:%d: table %s: %s: we keep %v, Spark says %s", file, i+1, s.name, want.sql, ours, rest)
				}
			case "kept":
				want.kept = numbers(t, rest)
			case "matching", "fails": // end of a result
				answered++
				ours, err := s.survivors(t, want.sql)
				if err != nil {
					t.Errorf("%s:%d: table %s: %s: %v", file, i+1, s.name, want.sql, err)
					continue
				}
				if word != "fails" {
					if lost := without(numbers(t, rest), ours); len(lost) > 0 {
						t.Errorf("%s:%d: table %s: %s: LOST %v", file, i+1, s.name, want.sql, lost)
					}
				}
				if more := without(ours, want.kept); len(more) > 0 {
					t.Errorf("%s:%d: table %s: %s: kept %v, which Spark skips", file, i+1, s.name, want.sql, more)
				}
				if len(ours) < len(want.kept) {
					fewer++
				}
			default:
				t.Fatalf("%s:%d: %s", file, i+1, line)
			}
		}
	}
	t.Logf("%d predicates: %d answered, errors in %d, strictly fewer files than Spark in %d",
		asked, answered, asked-answered, fewer)
}

// A sparkTable is the current state while reading testdata/spark.
type sparkTable struct {
	name  string
	table *schema.Table
	zone  *time.Location
	adds  []string
}

// A sparkAnswer is Spark's result for a predicate.
type sparkAnswer struct {
	sql  string
	kept []int
}

// parseSchemaLine reads a schema string, partition columns and a configuration.
func parseSchemaLine(s string) (*schema.Table, error) {
	d := json.NewDecoder(strings.NewReader(s))
	var root json.RawMessage
	var partition []string
	var configuration map[string]string
	if err := errors.Join(d.Decode(&root), d.Decode(&partition), d.Decode(&configuration)); err != nil {
		return nil, err
	}
	return schema.Parse(string(root), partition, configuration)
}

func numbers(t *testing.T, s string) (list []int) {
	t.Helper()
	for f := range strings.FieldsSeq(s) {
		n, err := strconv.Atoi(f)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, n)
	}
	return list
}

// without returns the elements of a that are not in b.
func without(a, b []int) []int {
	return slices.DeleteFunc(slices.Clone(a), func(n int) bool { return slices.Contains(b, n) })
}

// survivors returns the files that a predicate keeps. It evaluates the predicate with kernels and with the reference.
func (s *sparkTable) survivors(t *testing.T, sql string) (kept []int, err error) {
	t.Helper()
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		return nil, err
	}
	bound, err := predicate.Bind(e, s.table, predicate.Env{Zone: s.zone})
	if err != nil {
		return nil, err
	}
	p, err := Compile([]*predicate.Predicate{bound}, Options{})
	if err != nil {
		return nil, err
	}
	b := colstats.NewBuilder(p.Layout(), colstats.Options{Trust: colstats.FullTrust, Zone: s.zone}) // Spark wrote them
	var line logline.Line
	for _, add := range s.adds {
		if err := b.AppendLine([]byte(add), &line); err != nil {
			t.Fatalf("%s: %v", add, err)
		}
	}
	batch := b.Flush()
	defer batch.Release()
	r, err := p.Eval(batch, new(Scratch))
	if err != nil {
		return nil, err
	}
	for i := range s.adds {
		if colstats.IsSet(r.May, i) {
			kept = append(kept, i)
		}
	}
	reference := *p
	reference.options.Reference = true
	again, err := reference.Eval(batch, new(Scratch))
	if err != nil {
		return nil, err
	}
	for i := range s.adds {
		if colstats.IsSet(again.May, i) != slices.Contains(kept, i) {
			t.Errorf("table %s: %s: kernels and reference disagree on %d", s.name, sql, i)
		}
	}
	return kept, nil
}

// TestPartitionPredicatesThatFail checks partition predicates that raise an error. Spark evaluates them on the
// partition values of every file, so the result is an error here, too. They are not evaluated for files that another
// conjunct excludes.
func TestPartitionPredicatesThatFail(t *testing.T) {
	table, err := schema.Parse(
		`{"type":"struct","fields":[{"name":"p","type":"string"},{"name":"q","type":"integer"},{"name":"x",`+
			`"type":"long"}]}`, []string{"p", "q"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := sparkTable{name: "partitioned", table: table, zone: time.UTC, adds: []string{
		`{"add":{"path":"f0","partitionValues":{"p":"a","q":"1"},"dataChange":true}}`,
		`{"add":{"path":"f1","partitionValues":{"p":"5","q":null},"dataChange":true}}`,
	}}
	for sql, want := range map[string]string{
		"p = 5":                      "CAST_INVALID_INPUT",
		"q IS NOT NULL AND p = 5":    "CAST_INVALID_INPUT",
		"x = 1 AND p = 5 AND q <= q": "CAST_INVALID_INPUT",
		"q IS NULL AND p = 5":        "[1]",
		"q = 2 AND p = 5":            "[]",
		"x = 1 OR p = 5":             "[0 1]", // not a partition predicate
	} {
		kept, err := s.survivors(t, sql)
		if got := fmt.Sprint(kept, err); !strings.Contains(got, want) ||
			(err != nil) != strings.HasPrefix(want, "CAST") {
			t.Errorf("%s: %s, want %s", sql, got, want)
		}
	}
	s.adds = append(s.adds[1:], `{"add":{"path":"f2","partitionValues":{"p":"","q":"1"},"dataChange":true}}`)
	// Spark reads the empty string as NULL, which never fails.
	if kept, err := s.survivors(t, "p = 5"); err != nil || !slices.Contains(kept, 0) {
		t.Errorf("of an empty text: %v, %v", kept, err)
	}
}
