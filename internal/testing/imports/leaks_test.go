package imports

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func (p *listed) tests() []string { return append(slices.Clone(p.TestGoFiles), p.XTestGoFiles...) }

// TestLeaksAreLookedFor: the tests of every package that starts goroutines, or uses one of ours that does, end with a
// look for goroutines that are left; those of every package that makes Arrow buffers take checked allocators.
func TestLeaksAreLookedFor(t *testing.T) {
	packages := listPackages(t)
	starts := map[string]bool{}
	for _, p := range packages {
		starts[p.ImportPath] = slices.ContainsFunc(p.GoFiles, func(file string) bool {
			return startsGoroutines(t, filepath.Join(p.Dir, file))
		})
	}
	looked := 0
	for _, p := range packages {
		name := strings.TrimPrefix(p.ImportPath, module)
		if len(p.tests()) == 0 || strings.HasPrefix(name, "bench") || name == "internal/testing/docs" ||
			name == "internal/testing/imports" {
			continue // no tests, measurements, and tests of text
		}
		holds := func(text string) bool {
			return slices.ContainsFunc(p.tests(), func(file string) bool {
				data, err := os.ReadFile(filepath.Join(p.Dir, file))
				if err != nil {
					t.Fatal(err)
				}
				return bytes.Contains(data, []byte(text))
			})
		}
		if starts[p.ImportPath] || slices.ContainsFunc(p.Deps, func(dep string) bool { return starts[dep] }) {
			looked++
			if !holds("goleak.VerifyTestMain(m)") {
				t.Errorf("the tests of %s don't look for goroutines that are left: see leak_test.go of other packages",
					name)
			}
		}
		if !strings.HasPrefix(name, "internal/app/cli") && name != "examples/service" &&
			/* programs, whose buffers end with the process */ slices.Contains(p.Imports,
				"github.com/apache/arrow-go/v18/arrow/memory") &&
			!holds("memory.NewCheckedAllocator(") && !holds("arrowtest.Allocator(") {
			t.Errorf("the tests of %s don't look for Arrow buffers that are left: they take no checked allocator", name)
		}
	}
	if looked < 10 {
		t.Errorf("only %d packages start goroutines", looked)
	}
}

// startsGoroutines reports whether a file has a go statement or calls a method Go, as of sync.WaitGroup and
// errgroup.Group.
func startsGoroutines(t *testing.T, file string) (starts bool) {
	tree, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			starts = true
		case *ast.CallExpr:
			if f, ok := n.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "Go" {
				starts = true
			}
		}
		return !starts
	})
	return starts
}
