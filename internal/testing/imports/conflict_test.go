package imports

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Package conflict has two sides. The committer, in commit*.go, uses the check, and the check must not use it.
func TestCheckCompilesWithoutTheCommitter(t *testing.T) {
	packages := listPackages(t)
	p := packages[slices.IndexFunc(packages, func(p *listed) bool { return p.ImportPath == module+"conflict" })]
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range p.GoFiles {
		if strings.HasPrefix(name, "commit") {
			continue
		}
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	checker := types.Config{Importer: importer.ForCompiler(positions, "gc", compiled(t, p.Imports))}
	if _, err := checker.Check(p.ImportPath, positions, files, nil); err != nil {
		t.Errorf("package conflict doesn't compile without commit*.go: "+
			"move what both sides need to the check, or put it behind the interface writer: %v", err)
	}
}

// compiled returns a function that opens the export data of packages in the build cache.
func compiled(t *testing.T, paths []string) importer.Lookup {
	cmd := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}")
	cmd.Args = append(cmd.Args, paths...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	return func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
}
