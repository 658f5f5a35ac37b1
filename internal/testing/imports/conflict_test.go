package imports

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Package conflict has two sides. The committer, in commit*.go, uses the check, and the check must not use it.
func TestCheckCompilesWithoutTheCommitter(t *testing.T) {
	const dir = "../../../conflict"
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no Go files in %s: %v", dir, err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "build")
	cmd.Dir = dir
	for _, path := range paths {
		name := filepath.Base(path)
		if !strings.HasPrefix(name, "commit") && !strings.HasSuffix(name, "_test.go") {
			cmd.Args = append(cmd.Args, name)
		}
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("package conflict doesn't compile without commit*.go: "+
			"move what both sides need to the check, or put it behind the interface writer: %v\n%s", err, out)
	}
}
