package corpus

import (
	"path/filepath"
	"strings"
	"testing"
)

// Name returns the name of a table or file of a corpus, such as "skipping/basic/table", which is the same on every
// machine. Any other path stays as it is.
func Name(path string) string {
	const parent = "/corpus/"
	path = filepath.ToSlash(path)
	if i := strings.LastIndex(path, parent); i >= 0 {
		return path[i+len(parent):]
	}
	return path
}

// Failures lists the inputs that must fail, by [Name], each with a part of its error.
type Failures map[string]string

// Expected reports whether an input has failed as listed. Any other error ends the test, and so does the success of a
// listed input.
func (f Failures) Expected(t testing.TB, path string, err error) bool {
	t.Helper()
	want, listed := f[Name(path)]
	if listed != (err != nil) || listed && !strings.Contains(err.Error(), want) {
		t.Fatalf("%s: got the error %v, want %q", Name(path), err, want)
	}
	return listed
}

// Unreadable lists the tables whose newest version can't be opened, or has no valid schema.
var Unreadable = Failures{
	"golden/delta-golden/canonicalized-paths-normal-a":             "has no schema",
	"golden/delta-golden/canonicalized-paths-normal-b":             "has no schema",
	"golden/delta-golden/canonicalized-paths-special-a":            "has no schema",
	"golden/delta-golden/canonicalized-paths-special-b":            "has no schema",
	"golden/delta-golden/corrupted-last-checkpoint":                "has no schema",
	"golden/delta-golden/data-reader-absolute-paths-escaped-chars": "inside the table",
	"golden/delta-golden/deltalog-commit-info":                     "has no schema",
	"golden/delta-golden/deltalog-invalid-protocol-version":        "reader version",
	"golden/delta-golden/update-deleted-directory":                 "has no schema",
	"golden/delta-golden/versions-not-contiguous":                  "missing commits",
	"golden/delta-kernel-bench/basic_catalog_managed":              "catalogManaged",
	"golden/delta-kernel-java/catalog-owned-preview":               "catalogManaged",
	"golden/delta-rs-err/table_c":                                  "missing commits",
	"golden/delta-rs-err/table_d":                                  "catalogOwned",
	"golden/delta-rs-err/table_e":                                  "catalogOwned",
	"golden/delta-rs-err/table_f":                                  "catalogOwned",
	"golden/delta-rs-err/table_h":                                  "catalogOwned",
	"golden/delta-rs-err/table_i":                                  "catalogOwned",
	"golden/delta-rs/simple_table_features":                        "reader version",
	"golden/duckdb-delta/inlined__null_constraints_lists":          "unexpected end",
	"golden/kernel-rs-uc/catalog_managed_0":                        "catalogManaged",
	"golden/kernel-rs/crc-malformed":                               "no Delta table",

	"golden/delta-golden/deltalog-state-reconstruction-from-checkpoint-missing-metadata": "no metaData",
	"golden/delta-golden/deltalog-state-reconstruction-from-checkpoint-missing-protocol": "no protocol",
	"golden/delta-golden/deltalog-state-reconstruction-without-metadata":                 "no metaData",
	"golden/delta-golden/deltalog-state-reconstruction-without-protocol":                 "no protocol",
}
