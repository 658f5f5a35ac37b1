package rows

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A table is a snapshot of a table of the corpus.
type table struct {
	schema *schema.Table
	adds   []*action.Add
	files  []*File
}

// openTable opens the newest version of the table in dir, with all its files.
func openTable(t *testing.T, dir string) *table {
	t.Helper()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	opened := &table{}
	if opened.schema, err = s.Table(); err != nil {
		t.Fatal(err)
	}
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		f, closeFile, err := Source{Table: store}.Open(t.Context(), add)
		if err != nil {
			t.Fatalf("%s: %v", add.Path, err)
		}
		t.Cleanup(func() { closeFile() })
		opened.adds, opened.files = append(opened.adds, add), append(opened.files, f)
	}
	return opened
}

// TestSkippingCorpus evaluates each case of the corpus on the rows. The files with a matching row must be exactly those
// that Spark finds.
func TestSkippingCorpus(t *testing.T) {
	root := corpus.Dir(t, "skipping")
	names, err := filepath.Glob(filepath.Join(root, "*", "cases.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	total, compared := 0, 0
	t.Run("tables", func(t *testing.T) {
		for _, name := range names {
			dir := filepath.Dir(name)
			t.Run(filepath.Base(dir), func(t *testing.T) {
				t.Parallel()
				opened := openTable(t, filepath.Join(dir, "table"))
				cases := allcases.Sample(10, corpus.SkippingCases(t, name))
				n := 0
				for _, c := range cases {
					if checkCase(t, opened, c) {
						n++
					}
				}
				mu.Lock()
				defer mu.Unlock()
				total, compared = total+len(cases), compared+n
			})
		}
	})
	t.Logf("%d cases, %d compared row by row", total, compared)
}

// checkCase reports whether the case has rows to compare.
func checkCase(t *testing.T, opened *table, c corpus.SkippingCase) bool {
	t.Helper()
	mem := arrowtest.Allocator(t)
	expr, err := predicate.Parse(c.Predicate, predicate.ParseOptions{})
	var bound *predicate.Predicate
	if err == nil {
		bound, err = predicate.Bind(expr, opened.schema, predicate.Env{Zone: time.UTC})
	}
	if err != nil {
		if c.Error == nil {
			t.Errorf("%s %s: %v", c.ID, c.Predicate, err)
		}
		return false
	}
	m, err := Compile([]*predicate.Predicate{bound}, Options{Allocator: mem})
	if err != nil {
		t.Errorf("%s %s: %v", c.ID, c.Predicate, err)
		return false
	}
	var certain, possible []string
	var failed error
	for i, f := range opened.files {
		path := opened.adds[i].Path
		hit, found, err := m.First(t.Context(), f)
		switch {
		case err != nil:
			failed = fmt.Errorf("%s: %w", path, err)
		case found && f.Deleted.Contains(hit.Row):
			t.Errorf("%s %s: deleted row %d of %s", c.ID, c.Predicate, hit.Row, path)
		case found:
			possible = append(possible, path)
			if !hit.Unsure {
				certain = append(certain, path)
			}
		}
	}
	if want := cmp.Or(c.Error, c.EvalError); want != nil {
		// This package stops at the first match, but Spark stops at the first error. This package only finds errors
		// when it evaluates rows.
		if e, ok := errors.AsType[*predicate.EvalError](failed); failed != nil && (!ok || e.Class != *want) {
			t.Errorf("%s %s: error %v, Spark's is %s", c.ID, c.Predicate, failed, *want)
		}
		if failed == nil && len(possible) == 0 {
			t.Errorf("%s %s: neither a match nor an error, Spark's is %s", c.ID, c.Predicate, *want)
		}
		return false
	}
	if failed != nil {
		t.Errorf("%s %s: %v", c.ID, c.Predicate, failed)
		return false
	}
	if c.Matching == nil {
		return false
	}
	for _, path := range c.Matching {
		if !slices.Contains(possible, path) {
			t.Errorf("%s %s: no match in %s", c.ID, c.Predicate, path)
		}
	}
	for _, path := range certain {
		if !slices.Contains(c.Matching, path) {
			t.Errorf("%s %s: a match in %s", c.ID, c.Predicate, path)
		}
	}
	return len(certain) == len(possible)
}
