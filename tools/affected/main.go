// Command affected prints the packages whose tests may notice some changed files. It runs at the top of the checkout,
// covers all modules, and reads the names of the files from standard input, each followed by a NUL.
//
//	git diff -z --name-only --no-renames | affected github.com/deltaskip/deltaskip
//
// Each line has the directory of a module, an import path, and two words:
//
//   - "cached" or "uncached". Go doesn't track the files that a test reads outside its module, or through another
//     process. After a change of such a file, a cached result proves nothing.
//   - "changed" if one of the package's own files has changed, and otherwise "dependent".
//
// A test that builds a program counts for the program's own files, but not for its imports. Otherwise, most changes
// would run all tests of the cloud stores without the cache.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: affected IMPORT_PATH_OF_THE_CHECKOUT <FILES")
	}
	if err := run(os.Args[1], os.Stdin, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(root string, in io.Reader, out io.Writer) error {
	names, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	c, err := readCheckout(root)
	if err != nil {
		return err
	}
	e := newEffect(c)
	for name := range strings.SplitSeq(string(names), "\x00") {
		if name != "" {
			e.addFile(name)
		}
	}
	for _, p := range c.packages {
		role := "dependent"
		if e.changed[p.dir] {
			role = "changed"
		}
		switch {
		case e.uncached[p.dir]:
			fmt.Fprintln(out, p.module, path.Join(root, p.dir), "uncached", role)
		case e.reaches(p):
			fmt.Fprintln(out, p.module, path.Join(root, p.dir), "cached", role)
		}
	}
	return nil
}
