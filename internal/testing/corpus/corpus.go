// Package corpus finds the corpora that tests read. "conflicts" and "skipping" are in testdata/spark. The others
// aren't published, so their tests are skipped where they are missing.
package corpus

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"testing"
)

// root is found before a test can change the working directory.
var root, errRoot = findRoot()

// findRoot returns the top of the checkout. It doesn't ask runtime.Caller, which knows no folders in a build with
// -trimpath.
func findRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "internal", "testing", "corpus")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("corpus: the working directory is outside the checkout")
}

// locate returns the directory of a corpus. That of an optional one may not exist.
func locate(t testing.TB, name string) string {
	t.Helper()
	if errRoot != nil {
		t.Fatal(errRoot)
	}
	unpacked, ok := archived[name]
	if !ok {
		return filepath.Join(root, "..", "shared", "corpus", name)
	}
	dir, err := unpacked()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Dir returns the directory of a corpus, which the test must not change. It skips the test if an optional corpus is
// missing.
func Dir(t testing.TB, name string) string {
	t.Helper()
	dir := locate(t, name)
	if !exists(dir) {
		t.Skipf("SKIPPED: the corpus %q is not beside this checkout", name)
	}
	return dir
}

// Each yields the names and directories of some corpora. A missing one becomes a skipped subtest, so the test goes on
// with the others.
func Each(t *testing.T, names ...string) iter.Seq2[string, string] {
	return func(yield func(name, dir string) bool) {
		for _, name := range names {
			dir := locate(t, name)
			if !exists(dir) {
				t.Run(name, func(t *testing.T) { Dir(t, name) })
			} else if !yield(name, dir) {
				return
			}
		}
	}
}

// Glob returns the files of the named corpus that match a pattern of [filepath.Glob], given element by element.
func Glob(t testing.TB, name string, pattern ...string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(append([]string{Dir(t, name)}, pattern...)...))
	if err != nil || len(files) == 0 {
		t.Fatalf("no files match %s in the corpus %q (%v)", filepath.Join(pattern...), name, err)
	}
	return files
}

// A SkippingCase is a line of a file cases.jsonl of the skipping corpus: a predicate, and Spark's answer.
type SkippingCase struct {
	ID, Predicate string
	Tags          []string
	Candidates    []string // files that Spark keeps
	Matching      []string // files with a matching row
	Error         *string  // error class, if Spark fails to plan the query
	EvalError     *string  `json:"eval_error"` // error class, if Spark fails on a row
}

// SkippingCases reads a file cases.jsonl.
func SkippingCases(t testing.TB, file string) (cases []SkippingCase) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(data) {
		var c SkippingCase
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		cases = append(cases, c)
	}
	return cases
}
