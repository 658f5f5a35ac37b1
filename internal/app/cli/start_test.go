package cli

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// The test binary links all packages of the command, so it stands in for the command here.
func TestInitializationAllocatesLittle(t *testing.T) {
	const (
		module    = "github.com/deltaskip/deltaskip/"
		maxAllocs = 2500 // one regular expression takes 30 to 300
	)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "-test.run=^$")
	cmd.Env = append(cmd.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, trace)
	}
	var total int
	var report strings.Builder
	for line := range strings.Lines(string(trace)) {
		name, isOurs := strings.CutPrefix(line, "init "+module)
		hasTestCode := strings.HasPrefix(name, "internal/testing/") || strings.HasPrefix(name, "internal/app/cli ")
		if !isOurs || hasTestCode {
			continue
		}
		_, last, _ := strings.Cut(line, "bytes, ")
		var allocs int
		if _, err := fmt.Sscanf(last, "%d allocs", &allocs); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		total += allocs
		report.WriteString(name)
	}
	if total == 0 || total > maxAllocs {
		t.Errorf("initializing our packages takes %d allocations, want 1 to %d: use lazy.Regexp or sync.OnceValue\n%s",
			total, maxAllocs, &report)
	}
}

func TestLazyPatternsCompile(t *testing.T) {
	patterns := lazy.Patterns()
	if len(patterns) == 0 {
		t.Fatal("no package has a pattern")
	}
	for _, pattern := range patterns {
		if _, err := regexp.Compile(pattern); err != nil {
			t.Error(err)
		}
	}
}
