//go:build linux

package main

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

//go:embed switches/switches.go
var switchesSource []byte

// switchesDir is where the overlay puts package switches, so that the whole module can import it.
const switchesDir = "internal/switches"

// writeOverlay writes the rewritten files, and the overlay.json that makes the go command use them.
func writeOverlay(work string, mutants []*mutant) error {
	module, err := output("go", "list", "-m")
	if err != nil {
		return err
	}
	byFile := map[string][]*mutant{}
	for _, m := range mutants {
		byFile[m.File] = append(byFile[m.File], m)
	}
	sources := map[string][]byte{switchesDir + "/switches.go": switchesSource}
	for file, mutants := range byFile {
		sources[file], err = rewrite(file, mutants, strings.TrimSpace(module)+"/"+switchesDir)
		if err != nil {
			return err
		}
	}
	replace := map[string]string{}
	for file, source := range sources {
		replace[file] = filepath.Join(work, "overlay", file)
		if err := writeFile(replace[file], source); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(work, "overlay.json"), overlay)
}

// An edit replaces the bytes between two offsets.
type edit struct {
	start, end int
	text       string
}

// rewrite wraps each mutant's expression in a call of its switch. All lines keep their numbers.
func rewrite(file string, mutants []*mutant, switchesPath string) ([]byte, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	header, err := parser.ParseFile(token.NewFileSet(), file, source, parser.PackageClauseOnly)
	if err != nil {
		return nil, err
	}
	clauseEnd := int(header.Name.End() - header.FileStart)
	edits := []edit{{clauseEnd, clauseEnd, fmt.Sprintf("; import _switches %q", switchesPath)}}

	// Outer calls open first. A comparison's call is the innermost, because it takes the operands apart.
	slices.SortStableFunc(mutants, func(a, b *mutant) int { return cmp.Or(b.end-a.end, a.sign[0]-b.sign[0]) })
	for _, m := range mutants {
		edits = append(edits, edit{m.start, m.start, fmt.Sprintf("_switches.%s(%d, ", m.Change.Switch, m.ID)})
		edits = append(edits, edit{m.end, m.end, ")"})
		if m.sign[0] != 0 {
			edits = append(edits, edit{m.sign[0], m.sign[1], ","})
		}
	}
	return apply(source, edits), nil
}

func apply(source []byte, edits []edit) (result []byte) {
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Or(a.start-b.start, a.end-b.end) })
	copied := 0
	for _, e := range edits {
		result = append(result, source[copied:e.start]...)
		result = append(result, e.text...)
		copied = e.end
	}
	return append(result, source[copied:]...)
}
