// Package imports keeps the arrows between the packages one way.
package imports

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/deltaskip/deltaskip/"

// folders lists the folders of internal. Each imports only itself and those before it.
var folders = []string{
	"run", "memory", "value", "kernel", "delta", "store", "parquet", "log", "commit", "data", "index", "table", "app",
	"testing",
}

// layers lists the public packages from the bottom up, as the README does. A package links only its own layer and those
// below, also by way of internal. An entry covers its subfolders.
var layers = [][]string{
	{"action", "schema", "predicate", "logstore", "internal/testing/bucket"}, // the last for logstore/storetest
	{
		"colstats", "vectorized", "checkpoint", "deletionvector", "deltalog", "rows", "conflict", "interop",
		"maintenance",
	},
	{"internal/table", ".", "records", "datafile", "definition", "catalog", "params", "compaction"},
	{"internal/app", "cmd", "bench", "examples"},
	{"internal/testing"},
}

// engine is the index in layers of the highest layer that the other folders of internal may link.
const engine = 1

// pathOf returns the folder of a package of this module, with a slash at its end.
func pathOf(importPath string) string {
	return cmp.Or(strings.TrimPrefix(importPath+"/", module), "./")
}

// layerOf returns the index in layers of a package, or -1.
func layerOf(importPath string) int {
	covers := func(folder string) bool { return strings.HasPrefix(pathOf(importPath), folder+"/") }
	return slices.IndexFunc(layers, func(layer []string) bool { return slices.ContainsFunc(layer, covers) })
}

// folderOf returns the index in folders of a package, or -1.
func folderOf(importPath string) int {
	return slices.IndexFunc(folders, func(folder string) bool {
		return strings.HasPrefix(pathOf(importPath), "internal/"+folder+"/")
	})
}

// A listed package is what `go list -json` tells of one.
type listed struct {
	ImportPath, Dir                    string
	GoFiles, TestGoFiles, XTestGoFiles []string
	Imports, Deps                      []string
}

// listOnce runs go list for all tests.
var listOnce = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go",
		"list", "-json=ImportPath,Dir,GoFiles,TestGoFiles,XTestGoFiles,Imports,Deps", module+"...")
	cmd.Stderr = os.Stderr
	return cmd.Output()
})

// listPackages returns the packages of the main module.
func listPackages(t *testing.T) []*listed {
	out, err := listOnce()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list: %v", err)
	}
	var packages []*listed
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		p := &listed{}
		if err := dec.Decode(p); err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return packages
}

func TestFoldersImportOneWay(t *testing.T) {
	for _, p := range listPackages(t) {
		from := folderOf(p.ImportPath)
		if from < 0 {
			continue
		}
		for _, imported := range p.Imports {
			if folderOf(imported) > from {
				t.Errorf("%s imports %s, whose folder comes later", p.ImportPath, imported)
			}
		}
	}
}

func TestLayersLinkOneWay(t *testing.T) {
	for _, p := range listPackages(t) {
		from := layerOf(p.ImportPath)
		if from < 0 && folderOf(p.ImportPath) < 0 {
			t.Errorf("%s is in no layer and in no known folder: add it to a list", p.ImportPath)
			continue
		}
		if from < 0 {
			from = engine
		}
		for _, linked := range p.Deps {
			if layerOf(linked) > from {
				t.Errorf("%s links %s, which is in a higher layer", p.ImportPath, linked)
			}
		}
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
