package fence

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// This test is only a reminder: it looks for the routine's name, which may stand in a comment.
func TestEachRoutineHasAFencedTest(t *testing.T) {
	checkout := os.DirFS("../../..")
	routine := regexp.MustCompile(`(?m)^TEXT\s+·(\w+)`)
	routines := 0
	for _, file := range assemblyFiles(t, checkout) {
		assembly, err := fs.ReadFile(checkout, file)
		if err != nil {
			t.Fatal(err)
		}
		testFile := path.Join(path.Dir(file), "fenced_test.go")
		tests, err := fs.ReadFile(checkout, testFile)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		for _, match := range routine.FindAllStringSubmatch(string(assembly), -1) {
			routines++
			name := match[1]
			if !regexp.MustCompile(`\b` + name + `\b`).Match(tests) {
				t.Errorf("%s: run %s beside a fence in %s, and name it there", file, name, testFile)
			}
		}
	}
	if routines == 0 {
		t.Error("found no routine in assembly")
	}
}

func assemblyFiles(t *testing.T, checkout fs.FS) (files []string) {
	err := fs.WalkDir(checkout, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case entry.IsDir() && isForeign(entry.Name()):
			return fs.SkipDir
		case path.Ext(name) == ".s":
			files = append(files, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// isForeign reports whether a folder has no packages of ours. Hidden folders hold installed programs.
func isForeign(folder string) bool {
	return strings.HasPrefix(folder, ".") || folder == "testdata" || folder == "vendor"
}
