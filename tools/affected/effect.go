package main

import (
	"path"
	"slices"
	"strings"
)

// An effect is what some changed files do to a checkout. Its sets have the directories of packages.
type effect struct {
	*checkout
	changed  map[string]bool // its own sources, test data or embedded files have changed
	code     map[string]bool // the package or one of its dependencies has changed
	tests    map[string]bool // its tests or their data have changed
	uncached map[string]bool // its tests use a changed file that Go's cache doesn't track
}

func newEffect(c *checkout) *effect {
	return &effect{
		checkout: c,
		changed:  map[string]bool{},
		code:     map[string]bool{},
		tests:    map[string]bool{},
		uncached: map[string]bool{},
	}
}

// settings are the files that apply to all packages below them.
var settings = []string{"go.mod", "go.sum", "go.work", "go.work.sum", "staticcheck.conf"}

// addFile goes by the name alone, because the file may have been deleted, or even its package.
func (e *effect) addFile(name string) {
	dir := path.Dir(name)
	owner, below, isTestdata := strings.Cut("./"+name, "/testdata/")
	switch {
	case isTestdata:
		e.changed[path.Clean(owner)] = true
		e.tests[path.Clean(owner)] = true
		entry, _, _ := strings.Cut(below, "/")
		e.addData(name, "testdata/"+entry)
	case strings.HasSuffix(name, "_test.go"):
		e.changed[dir] = true
		e.tests[dir] = true
	case slices.Contains([]string{".go", ".s", ".h"}, path.Ext(name)):
		e.changed[dir] = true
		e.addCode(dir)
		e.addReaders(name, name)
		e.addBuilders(dir)
	case slices.Contains(settings, path.Base(name)):
		for _, p := range e.packages {
			if within(p.dir, dir) {
				e.addCode(p.dir)
			}
		}
	default:
		e.tests[dir] = true
		e.addData(name, name)
	}
}

// addCode adds a package and all that import it.
func (e *effect) addCode(dir string) {
	if e.code[dir] {
		return
	}
	e.code[dir] = true
	for _, p := range e.packages {
		if slices.Contains(p.code.imports, dir) {
			e.addCode(p.dir)
		}
	}
}

// addData adds the packages that may embed a file, and those whose strings have the given part of its path.
func (e *effect) addData(name, part string) {
	for _, p := range e.packages {
		switch {
		case p.embeds && within(name, p.dir):
			e.changed[p.dir] = true
			e.addCode(p.dir)
		case p.code.mention(part):
			e.addCode(p.dir)
		}
	}
	e.addReaders(name, part)
}

// addReaders adds the tests whose strings have the given part of a file's path.
func (e *effect) addReaders(name, part string) {
	for _, p := range e.packages {
		if !p.tests.mention(part) {
			continue
		}
		e.tests[p.dir] = true
		if !within(name, p.module) || path.Ext(name) == ".py" { // another process reads a script
			e.uncached[p.dir] = true
		}
	}
}

// addBuilders adds the tests that name the program in a directory, if there is one. They may build and run it.
func (e *effect) addBuilders(dir string) {
	i := slices.IndexFunc(e.packages, func(p *pkg) bool { return p.dir == dir && p.program })
	if i < 0 {
		return
	}
	module := e.packages[i].module
	for _, p := range e.packages {
		if p.module == module && p.tests.mention(strings.TrimPrefix(dir, module+"/")) {
			e.uncached[p.dir] = true
		}
	}
}

// reaches reports whether the tests of a package may notice the change.
func (e *effect) reaches(p *pkg) bool {
	rebuilt := func(dir string) bool { return e.code[dir] }
	return rebuilt(p.dir) || e.tests[p.dir] || slices.ContainsFunc(p.tests.imports, rebuilt)
}
