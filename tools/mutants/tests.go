//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A test is a top-level test, an example, or the seeds of a fuzz target.
type test struct {
	Package, Name string
	Program       string      // the hash of the test program
	Baseline      result      // without mutants
	Spared        map[int]int // for each mutant with which it has passed, the size of the group
}

func (t *test) String() string { return t.Package + ":" + t.Name }

func (t *test) flags() []string {
	return []string{"-test.run=^" + t.Name + "$", "-test.failfast"}
}

func byCost(a, b *test) int { return cmp.Compare(a.Baseline.Seconds, b.Baseline.Seconds) }

// testedPackages returns the directories of the packages whose tests run.
func (s *study) testedPackages() (packages []string) {
	for pkg := range strings.FieldsSeq(s.packages) {
		packages = append(packages, filepath.Clean(pkg))
	}
	for _, m := range s.Mutants {
		if s.packages == "" && s.isWanted(m) {
			packages = append(packages, filepath.Dir(m.File))
		}
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}

// testsOf returns the tests of a package that this run uses. A test that may have changed loses its kills.
func (s *study) testsOf(ctx context.Context, pkg string) (tests []*test, _ error) {
	names, err := s.build(ctx, pkg)
	if err != nil {
		return nil, err
	}
	program, _ := hashOf(s.program(pkg)) // it is missing only if there is no test
	for key, t := range s.Tests {
		if t.Package == pkg && !slices.Contains(names, t.Name) {
			s.revive(t)
			delete(s.Tests, key)
		}
	}
	for _, name := range names {
		t := &test{Package: pkg, Name: name, Program: program, Spared: map[int]int{}}
		key := t.String()
		if s.named != nil && !s.named.MatchString(key) {
			continue
		}
		if known := s.Tests[key]; known == nil || known.Program != program || s.named != nil {
			s.revive(t)
			s.Tests[key] = t
		}
		tests = append(tests, s.Tests[key])
	}
	return tests, nil
}

func (s *study) program(pkg string) string { return s.path("bin", pkg, "package.test") }

// build compiles the tests of a package with the switches, and returns their names.
func (s *study) build(ctx context.Context, pkg string) ([]string, error) {
	log.Println("building", pkg)
	_, err := output("go", "test", "-c", "-vet=off", "-ldflags=-s -w",
		"-overlay", s.path("overlay.json"), "-o", s.program(pkg), "./"+pkg)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(s.program(pkg)); errors.Is(err, fs.ErrNotExist) {
		log.Println(pkg, "has no tests: name other packages with -tests")
		return nil, nil
	}
	list, err := s.execute(ctx, pkg, nil, baselineLimits, "-test.list=^(Test|Example|Fuzz)")
	if err != nil {
		return nil, err
	}
	if list.Outcome != passed {
		return nil, fmt.Errorf("listing the tests of %s: %s", pkg, list.output)
	}
	return strings.Fields(list.output), nil
}
