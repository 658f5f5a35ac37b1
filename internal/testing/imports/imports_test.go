// Package imports keeps the arrows between the packages one way.
package imports

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
)

const module = "github.com/deltaskip/deltaskip/"

// layers lists the layers from the bottom up. There is one rule: a package imports only packages of its own layer and
// of the layers below. An entry covers its subfolders. A package that no entry covers fails the test.
var layers = []struct {
	name     string
	packages []string
}{
	{"base", []string{
		"internal/base", "action", "schema", "predicate", "logstore",
		"internal/testing/bucket", // for logstore/storetest
	}},
	{"parquet", []string{"internal/parquet"}},
	{"engine", []string{
		"internal/engine", "colstats", "vectorized", "checkpoint", "deletionvector", "deltalog", "rows", "conflict",
		"interop", "maintenance",
	}},
	{"table", []string{"internal/table", ".", "records", "datafile", "definition", "catalog", "params", "compaction"}},
	{"app", []string{"internal/app", "cmd", "bench", "examples"}},
	{"deprecated", []string{
		"change", "scan", "feed", "history", "clustering",
		"internal/cli", "internal/sink", "internal/useragent",
	}},
	{"testing", []string{"internal/testing"}},
}

// layerOf returns the index in layers of the package with an import path, or -1.
func layerOf(importPath string) int {
	name := cmp.Or(strings.TrimPrefix(importPath+"/", module), "./")
	for i, layer := range layers {
		for _, folder := range layer.packages {
			if strings.HasPrefix(name, folder+"/") {
				return i
			}
		}
	}
	return -1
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
		from := layerOf(p.ImportPath)
		if from < 0 {
			t.Errorf("%s is in no layer: add it to the list", p.ImportPath)
			continue
		}
		for _, imported := range p.Imports {
			if to := layerOf(imported); to > from {
				t.Errorf("%s (%s) imports %s (%s), which is above it",
					p.ImportPath, layers[from].name, imported, layers[to].name)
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
	for pkg := range strings.FieldsSeq(string(out)) {
		// The standard library has a cgo resolver and user lookup that CGO_ENABLED=0 replaces.
		if strings.Contains(pkg, ".") {
			t.Errorf("conflict needs cgo through %s", pkg)
		}
	}
}

// TestZonesAreEmbedded keeps time zones working in images that have none. Machines that run tests have them.
func TestZonesAreEmbedded(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", module+"predicate").Output()
	if err != nil || !strings.Contains(string(out), "time/tzdata") {
		t.Errorf("predicate doesn't import time/tzdata: %v", err)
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
