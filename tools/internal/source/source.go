// Package source type-checks Go packages from their source files. It compiles nothing, so it takes seconds where a
// build with an empty cache takes minutes.
package source

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A Package has the fields of `go list -json` that a Loader needs.
type Package struct {
	ImportPath string // ends in " [p.test]" for a package that is built again for the tests of p
	Name       string
	Dir        string
	GoFiles    []string
	SFiles     []string
	ImportMap  map[string]string
	DepOnly    bool
}

const listedFields = "ImportPath,Name,Dir,GoFiles,SFiles,ImportMap,DepOnly"

// A Loader type-checks packages for one platform, without cgo. It checks each import path once, so the packages of
// several modules share their types.
type Loader struct {
	goos, goarch string
	fset         *token.FileSet
	listed       map[string]*Package
	declarations map[string]*ast.File // files without the bodies of their functions, by name
	checked      map[string]*types.Package
	failed       map[string]bool
}

// NewLoader returns a Loader for a platform.
func NewLoader(goos, goarch string) *Loader {
	return &Loader{
		goos:         goos,
		goarch:       goarch,
		fset:         token.NewFileSet(),
		listed:       map[string]*Package{},
		declarations: map[string]*ast.File{},
		checked:      map[string]*types.Package{"unsafe": types.Unsafe},
		failed:       map[string]bool{},
	}
}

// List returns the packages of the module in dir. With tests, it also returns their variants that have test files.
func (l *Loader) List(dir string, tests bool) ([]*Package, error) {
	cmd := exec.Command("go", "list", "-deps", fmt.Sprint("-test=", tests), "-json="+listedFields, "./...")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOOS="+l.goos, "GOARCH="+l.goarch, "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w", dir, err)
	}
	var own []*Package
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		p := new(Package)
		if err := dec.Decode(p); err != nil {
			return nil, fmt.Errorf("go list in %s: %w", dir, err)
		}
		l.listed[p.ImportPath] = p
		generatedMain := strings.HasSuffix(p.ImportPath, ".test")
		if !p.DepOnly && !generatedMain {
			own = append(own, p)
		}
	}
	if len(own) == 0 {
		return nil, fmt.Errorf("%s has no packages", dir)
	}
	return own, nil
}

// Declarations returns the types of a package that List has seen. It ignores the bodies of functions.
func (l *Loader) Declarations(importPath string) (*types.Package, error) {
	if checked := l.checked[importPath]; checked != nil {
		return checked, nil
	}
	if l.failed[importPath] { // checking it again for each path of imports would take exponential time
		return nil, fmt.Errorf("%s has errors", importPath)
	}
	p := l.listed[importPath]
	if p == nil {
		return nil, fmt.Errorf("go list didn't name %s", importPath)
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := l.parseDeclarations(filepath.Join(p.Dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	checked, err := l.check(p, files, false)
	if err != nil {
		l.failed[importPath] = true
		return nil, err
	}
	l.checked[importPath] = checked
	return checked, nil
}

// Check returns the errors of a package, including those in the bodies of its functions.
func (l *Loader) Check(p *Package) error {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(l.fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
		// go/types assumes that a function without a body is written in assembly.
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Body == nil && len(p.SFiles) == 0 {
				return fmt.Errorf("%s: %s has no body and no assembly", l.fset.Position(f.Pos()), f.Name)
			}
		}
	}
	_, err := l.check(p, files, true)
	return err
}

func (l *Loader) parseDeclarations(name string) (*ast.File, error) {
	if file := l.declarations[name]; file != nil {
		return file, nil
	}
	file, err := parser.ParseFile(l.fset, name, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil {
			f.Body.List = nil // the bodies in the vendors' SDKs would take gigabytes
		}
	}
	l.declarations[name] = file
	return file, nil
}

func (l *Loader) check(p *Package, files []*ast.File, bodies bool) (*types.Package, error) {
	var all []error
	config := types.Config{
		IgnoreFuncBodies: !bodies,
		Sizes:            types.SizesFor("gc", l.goarch),
		Error:            func(err error) { all = append(all, err) },
		Importer: importer(func(path string) (*types.Package, error) {
			return l.Declarations(cmp.Or(p.ImportMap[path], path))
		}),
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	checked, _ := config.Check(path, l.fset, files, nil) // Error has collected the errors
	return checked, errors.Join(all...)
}

type importer func(path string) (*types.Package, error)

func (f importer) Import(path string) (*types.Package, error) { return f(path) }
