// Package imports keeps the arrows between the packages one way.
package imports

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/deltaskip/deltaskip/"

// mayImport says which packages of the module each package may import directly. A package that is missing here fails
// the test: deciding where a new one stands is part of adding it. Under internal/, what two packages share imports only
// what both may.
var mayImport = map[string][]string{
	"":                   {"*"}, // what programs use, on top of all others
	"schema":             {},
	"predicate":          {"schema"},
	"interop":            {"schema", "predicate"},
	"records":            {"schema"},
	"colstats":           {"schema"},
	"vectorized":         {"schema", "predicate", "colstats"},
	"deletionvector":     {"action"},
	"action":             {},
	"logstore":           {},
	"logstore/storetest": {"logstore"},
	"logstore/diskcache": {"logstore", "internal/sink"},
	"checkpoint":         {"schema", "action", "colstats", "logstore"},
	"deltalog":           {"schema", "action", "checkpoint", "colstats", "logstore"},
	"rows": {
		"schema", "predicate", "colstats", "vectorized", "action", "deletionvector", "logstore",
	},
	"conflict": {
		"schema", "predicate", "colstats", "vectorized", "deletionvector", "action", "logstore", "checkpoint",
		"deltalog", "rows",
	},
	"catalog":    {"action", "logstore", "deltalog", "internal/sink"},
	"clustering": {"schema", "predicate", "action", "colstats", "deltalog"},
	"datafile": {
		"schema", "predicate", "action", "colstats", "vectorized", "deletionvector", "logstore", "rows",
	},
	"compaction": {
		"schema", "predicate", "action", "colstats", "logstore", "deltalog", "rows", "conflict", "datafile",
	},
	"definition": {"schema", "predicate", "action", "deltalog", "conflict"},
	"maintenance": {
		"schema", "action", "deletionvector", "logstore", "checkpoint", "deltalog", "conflict",
	},
	"change": {
		"schema", "predicate", "colstats", "action", "deletionvector", "logstore", "deltalog", "rows",
		"conflict", "datafile",
	},
	"feed": {"schema", "action", "logstore", "deltalog", "rows", "datafile"},
	"scan": {
		"schema", "predicate", "colstats", "vectorized", "action", "deletionvector", "logstore", "rows", "datafile",
		"change",
	},
	"history": {
		"schema", "predicate", "colstats", "vectorized", "action", "logstore", "deltalog", "conflict",
	},
	"bench":                     {"*"},
	"cmd/deltaskip":             {"internal/app/cli"},
	"internal/app/cli":          {"*"},
	"examples/append":           {"*"},
	"examples/dml":              {"*"},
	"examples/engine":           {"*"},
	"examples/ingest":           {"*"},
	"examples/service":          {"*"},
	"examples/upsert":           {"*"},
	"internal/testing/allcases": {}, // for tests alone
	"internal/civil":            {},
	"internal/app/doctor":       {"logstore", "deltalog"},
	"internal/app/rowfile":      {"schema", "records"},
	"internal/app/chart":        {},
	"internal/fileindex": {
		"schema", "predicate", "colstats", "vectorized", "action", "checkpoint", "deltalog",
	},
	"internal/testing/arbiter":    {"logstore"},
	"internal/testing/arrowtest":  {},
	"internal/testing/bucket":     {"logstore"},
	"internal/testing/corpus":     {},
	"internal/testing/randomrows": {"schema"}, // for tests alone
	"internal/testing/crash":      {},         // for tests alone
	"internal/testing/docs":       {},         // tests alone
	"internal/ahead":              {},
	"internal/budget":             {},
	"internal/cell":               {"schema", "predicate"},
	"internal/datacolumn":         {"schema", "colstats"}, // of the data files that rows and datafile read
	"internal/clusterby":          {"action"},
	"internal/filecache":          {"action", "logstore"},
	"internal/keys": {
		"schema", "predicate", "colstats", "vectorized", "action", "deletionvector", "logstore", "rows",
	},
	"internal/load":          {"action", "rows", "conflict", "datafile", "definition"},
	"internal/operation":     {"action"},
	"internal/retry":         {"action", "logstore"},
	"internal/csvrow":        {},
	"internal/edits":         {},
	"internal/effort":        {},
	"internal/encoder":       {},
	"internal/interval":      {},
	"internal/javatext":      {},
	"internal/jsonscan":      {},
	"internal/lazy":          {},
	"internal/leaf":          {"action"},
	"internal/memstore":      {"logstore"},
	"internal/property":      {},
	"internal/ordered":       {},
	"internal/recycle":       {},
	"internal/shortkey":      {},
	"internal/sink":          {"logstore"},
	"internal/useragent":     {},
	"internal/snappy":        {},
	"internal/app/exception": {"schema", "action", "logstore", "deltalog", "conflict", "history"},
	"internal/app/remedy": {
		"schema", "predicate", "colstats", "vectorized", "action", "deltalog", "conflict", "internal/app/exception",
	},
	"internal/app/txnfile":         {"action", "conflict"},
	"internal/testing/ledger":      {"action", "conflict"},   // for tests alone
	"internal/testing/ucserver":    {"logstore"},             // for tests alone
	"internal/testing/servicetest": {"logstore", "deltalog"}, // for tests alone
	// It plays all of them against each other.
	"internal/testing/simulator": {
		"action", "deletionvector", "logstore", "logstore/storetest", "deltalog", "conflict",
	},
}

// A listed package is what `go list -json` tells of it.
type listed struct {
	ImportPath string
	Imports    []string
}

func TestArrowsPointOneWay(t *testing.T) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Imports", module+"...")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, stderr.String())
	}
	seen := 0
	for dec := json.NewDecoder(bytes.NewReader(out)); ; seen++ {
		var p listed
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		name := strings.Trim(strings.TrimPrefix(p.ImportPath+"/", module), "/") // empty for the root package
		if name == "internal/testing/imports" {
			continue
		}
		allowed, known := mayImport[name]
		if !known {
			t.Errorf("%s is not in the table of packages: say what it may import", name)
			continue
		}
		for _, imp := range p.Imports {
			to, ours := strings.CutPrefix(imp, module)
			switch {
			case !ours || slices.Contains(allowed, to) || slices.Contains(allowed, "*"):
			case strings.HasPrefix(to, "internal/") && to != "internal/testing/imports":
			default:
				t.Errorf("%s imports %s, which it may not", name, to)
			}
		}
	}
	if seen == 0 {
		t.Error("go list named no package")
	}
}

// TestCoreIsLight keeps the core free of cgo and of heavy dependencies.
func TestCoreIsLight(t *testing.T) {
	cmd := exec.Command("go", "list", "-deps", "-f", "{{if .CgoFiles}}{{.ImportPath}}{{end}}", module+"conflict")
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, pkg := range strings.Fields(string(out)) {
		// The standard library has a cgo resolver and user lookup that CGO_ENABLED=0 replaces.
		if strings.Contains(pkg, ".") {
			t.Errorf("conflict needs cgo through %s", pkg)
		}
	}
}

// TestNoGRPC keeps gRPC and protobuf out of programs that use the library. Arrow's package pqarrow would bring them.
func TestNoGRPC(t *testing.T) {
	for _, name := range []string{"", "conflict"} {
		out, err := exec.Command("go", "list", "-deps", strings.TrimSuffix(module+name, "/")).Output()
		if err != nil {
			t.Fatal(err)
		}
		for pkg := range strings.FieldsSeq(string(out)) {
			if strings.HasPrefix(pkg, "google.golang.org/") || strings.HasSuffix(pkg, "/pqarrow") {
				t.Errorf("%s links %s", module+name, pkg)
			}
		}
	}
}
