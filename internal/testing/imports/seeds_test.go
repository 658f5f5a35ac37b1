package imports

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Without a seed, rapid tries other cases in each run, and a test can fail by chance.
func TestPropertyTestsAreSeeded(t *testing.T) {
	const (
		rapid  = "pgregory.net/rapid"
		seeded = module + "internal/testing/seeded"
		format = `{{.ImportPath}} {{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}`
	)
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f", format, module+"...").Output()
	if err != nil || !strings.Contains(string(out), rapid) {
		t.Fatalf("go list named no package that uses rapid: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		paths := strings.Fields(line)
		if slices.Contains(paths, rapid) && !slices.Contains(paths, seeded) {
			t.Errorf("%s uses rapid without a seed: add import _ %q to one of its tests", paths[0], seeded)
		}
	}
}
