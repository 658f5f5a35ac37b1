package main

import (
	"errors"
	"go/build"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// A checkout has the packages of all modules. Reading it needs no dependency, unlike go list.
type checkout struct {
	root     string // the import path of its top directory; nested modules are named after their directories
	packages []*pkg
}

// A pkg is a package. Directories are relative to the top of the checkout.
type pkg struct {
	dir, module string
	embeds      bool
	program     bool
	code, tests sources
}

// sources describes some Go files.
type sources struct {
	imports []string // directories
	// literals has all strings, joined by slashes. So it also has a path that is given element by element.
	literals string
}

// mention reports whether the strings have a part of a path. Only whole elements count, because a message that refers
// to the manual doesn't read it.
func (s sources) mention(part string) bool { return strings.Contains(s.literals, "/"+part+"/") }

func readCheckout(root string) (*checkout, error) {
	c := &checkout{root: root}
	err := fs.WalkDir(os.DirFS("."), ".", func(dir string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") || strings.HasPrefix(d.Name(), "_")
		if hidden && dir != "." || d.Name() == "testdata" {
			return fs.SkipDir
		}
		return c.readPackage(dir)
	})
	return c, err
}

func (c *checkout) readPackage(dir string) error {
	found, err := build.ImportDir(dir, 0)
	if _, empty := errors.AsType[*build.NoGoError](err); empty {
		return nil
	}
	if err != nil {
		return err
	}
	p := &pkg{dir: dir, module: moduleOf(dir), embeds: len(found.EmbedPatterns) > 0, program: found.IsCommand()}
	c.packages = append(c.packages, p)
	p.code, err = c.readSources(dir, found.GoFiles, found.Imports)
	if err != nil {
		return err
	}
	tests := slices.Concat(found.TestGoFiles, found.XTestGoFiles)
	p.tests, err = c.readSources(dir, tests, slices.Concat(found.TestImports, found.XTestImports))
	return err
}

func (c *checkout) readSources(dir string, files, imports []string) (s sources, _ error) {
	for _, imported := range imports {
		if below, ok := strings.CutPrefix(imported+"/", c.root+"/"); ok {
			s.imports = append(s.imports, path.Clean(below))
		}
	}
	var literals []string
	for _, file := range files {
		text, err := os.ReadFile(path.Join(dir, file))
		if err != nil {
			return sources{}, err
		}
		literals = append(literals, literalsOf(text)...)
	}
	s.literals = "/" + strings.Join(literals, "/") + "/"
	return s, nil
}

func literalsOf(text []byte) (literals []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(text)), text, nil, 0)
	for {
		switch _, kind, literal := s.Scan(); kind {
		case token.EOF:
			return literals
		case token.STRING:
			literals = append(literals, strings.Trim(literal, "\"`"))
		}
	}
}

// moduleOf returns the directory of the module that a directory belongs to.
func moduleOf(dir string) string {
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := os.Stat(path.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}

// within reports whether a name is a directory itself, or lies below it.
func within(name, dir string) bool { return dir == "." || strings.HasPrefix(name+"/", dir+"/") }
