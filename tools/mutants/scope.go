//go:build linux

package main

import (
	_ "embed"
	"fmt"
	"go/build"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

//go:embed deciding.txt
var deciding string

// A scope has the lines to mutate, by file.
type scope map[string][]lines

// lines is a range of lines, with both ends.
type lines struct{ first, last int }

var wholeFile = []lines{{1, math.MaxInt}}

func (l lines) overlaps(other lines) bool { return l.first <= other.last && other.first <= l.last }

// namedScope returns the files that the command's arguments name.
func namedScope(targets []string) (scope, error) {
	s := scope{}
	for _, target := range targets {
		files, err := filesOf(filepath.Clean(target))
		if err != nil {
			return nil, err
		}
		files = slices.DeleteFunc(files, func(file string) bool { return !isCode(file) })
		if len(files) == 0 {
			return nil, fmt.Errorf("%s names no code of the main module", target)
		}
		for _, file := range files {
			s[file] = wholeFile
		}
	}
	return s, nil
}

func filesOf(target string) ([]string, error) {
	if folder, ok := strings.CutPrefix(target+"/", "deciding/"); ok {
		files, err := decidingFiles()
		return slices.DeleteFunc(files, func(file string) bool { return !strings.HasPrefix(file, folder) }), err
	}
	if info, err := os.Stat(target); err == nil && info.IsDir() {
		target = filepath.Join(target, "*.go")
	}
	return filepath.Glob(target)
}

func decidingFiles() ([]string, error) {
	var files []string
	for line := range strings.SplitSeq(deciding, "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		pattern, removes := strings.CutPrefix(line, "!")
		matches, err := filepath.Glob(pattern)
		switch {
		case err != nil:
			return nil, err
		case len(matches) == 0: // a renamed file must not leave the scope unnoticed
			return nil, fmt.Errorf("no file matches %s: update tools/mutants/deciding.txt", pattern)
		case removes:
			files = slices.DeleteFunc(files, func(file string) bool { return slices.Contains(matches, file) })
		default:
			files = append(files, matches...)
		}
	}
	return files, nil
}

// changedScope returns the lines that differ from a commit, and the files that Git doesn't track yet.
func changedScope(base string) (scope, error) {
	diff, err := output("git", "diff", "--unified=0", "--no-prefix", "--no-color", "--no-ext-diff", base, "--", "*.go")
	if err != nil {
		return nil, err
	}
	untracked, err := listFiles("--others")
	if err != nil {
		return nil, err
	}
	s := addedLines(diff)
	for _, file := range untracked {
		s[file] = wholeFile
	}
	maps.DeleteFunc(s, func(file string, _ []lines) bool { return !isCode(file) })
	return s, nil
}

var hunkHeader = regexp.MustCompile(`^@@ \S+ \+(\d+)`)

// addedLines reads a diff that has no lines of context.
func addedLines(diff string) scope {
	s := scope{}
	var file string
	var next int
	for line := range strings.Lines(diff) {
		hunk := hunkHeader.FindStringSubmatch(line)
		switch {
		case strings.HasPrefix(line, "+++ "):
			file = strings.TrimSpace(strings.TrimPrefix(line, "+++ "))
		case hunk != nil:
			next, _ = strconv.Atoi(hunk[1]) // it has only digits
		case strings.HasPrefix(line, "+"):
			s[file] = append(s[file], lines{next, next})
			next++
		}
	}
	return s
}

// isCode reports whether a file is compiled into the main module on this platform, and isn't part of its tests.
func isCode(file string) bool {
	if !filepath.IsLocal(file) || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
		return false
	}
	for dir := filepath.Dir(file); dir != "."; dir = filepath.Dir(dir) {
		_, err := os.Stat(filepath.Join(dir, "go.mod"))
		if err == nil || filepath.Base(dir) == "testdata" || dir == "internal/testing" {
			return false
		}
	}
	built, err := build.Default.MatchFile(filepath.Split(file))
	return built || err != nil // the parser reports the error
}
