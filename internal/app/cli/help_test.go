package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// TestHelpOfEveryCommand: each command has an example that calls it, and its help fits the width.
func TestHelpOfEveryCommand(t *testing.T) {
	for _, cmd := range newRoot(&base.App{}).Commands() {
		if cmd.Name() == "help" || cmd.Name() == "completion" {
			continue
		}
		out, stderr, code := deltaskip(t, cmd.Name(), "--help")
		if code != exitDone || stderr != "" {
			t.Errorf("%s --help: exit %d, %s", cmd.Name(), code, stderr)
		}
		if !strings.Contains(cmd.Example, "deltaskip "+cmd.Name()) {
			t.Errorf("%s has no example", cmd.Name())
		}
		checkWidth(t, out)
		if !strings.Contains(out, "Examples:") {
			t.Errorf("%s --help shows no example", cmd.Name())
		}
	}
}

// TestExamplesParse: what help shows is a line of flags that the command has.
func TestExamplesParse(t *testing.T) {
	for _, cmd := range newRoot(&base.App{}).Commands() {
		for line := range strings.Lines(cmd.Example) {
			_, call, found := strings.Cut(line, "deltaskip "+cmd.Name())
			if !found {
				t.Errorf("%s: the example %q does not call it", cmd.Name(), line)
				continue
			}
			for word := range strings.FieldsSeq(call) {
				if word == "--" { // the rest is another program's
					break
				}
				name, isFlag := strings.CutPrefix(word, "--")
				if name, _, _ = strings.Cut(name, "="); isFlag && cmd.Flags().Lookup(name) == nil &&
					cmd.InheritedFlags().Lookup(name) == nil {
					t.Errorf("%s has no flag --%s: %s", cmd.Name(), name, line)
				}
			}
		}
	}
}

func TestManualPages(t *testing.T) {
	t.Setenv("SOURCE_DATE_EPOCH", "1767225600")
	dir := filepath.Join(t.TempDir(), "man1")
	if _, stderr, code := deltaskip(t, "man", dir); code != exitDone {
		t.Fatal(stderr)
	}
	for _, cmd := range []string{"", "-files", "-check", "-history", "-read", "-upsert", "-man"} {
		page, err := os.ReadFile(filepath.Join(dir, "deltaskip"+cmd+".1"))
		if err != nil {
			t.Error(err)
			continue
		}
		if text := string(page); !strings.Contains(text, ".SH SYNOPSIS") || !strings.Contains(text, "Jan 2026") {
			t.Errorf("deltaskip%s.1: %s", cmd, text)
		}
	}
	if _, stderr, code := deltaskip(t, "man"); code != exitUsage || !strings.Contains(stderr, "DIR") {
		t.Errorf("exit %d, %s", code, stderr)
	}
}

func TestShellCompletion(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if out, stderr, code := deltaskip(t, "completion", shell); code != exitDone ||
			!strings.Contains(out, "deltaskip") {
			t.Errorf("%s: exit %d, %s", shell, code, stderr)
		}
	}
	out, _, _ := deltaskip(t, cobra.ShellCompRequestCmd, "che")
	if !strings.Contains(out, "check") {
		t.Errorf("completing che: %s", out)
	}
	for want, args := range map[string][]string{
		"table\njsonl\n": {"read", "--format", ""}, "jsonl\ncsv\n": {"append", "--format", ""},
		"id,amount\n": {"upsert", eventsTable, "--key", "id,am"},
	} {
		if out, _, _ := deltaskip(t, append([]string{cobra.ShellCompRequestCmd},
			args...)...); !strings.HasPrefix(out, want) {
			t.Errorf("completing %q: %s", args, out)
		}
	}
}

// TestNoColours: what is no terminal gets no escape sequences.
func TestNoColours(t *testing.T) {
	for _, args := range [][]string{
		{"check", eventsTable, "--read-version", "2", "--where", "id = 2500"},
		{"check", eventsTable, "--read-version", "2", "--where", "id < 500", "--mode", "stats"},
		{"stats", eventsTable}, {"history", eventsTable},
	} {
		if out, stderr, _ := deltaskip(t, args...); strings.Contains(out+stderr, "\x1b") {
			t.Errorf("%q prints escape sequences: %q", args, out+stderr)
		}
	}
}

func TestOverviewFitsOneScreen(t *testing.T) {
	out, _, code := deltaskip(t, "--help")
	if lines := strings.Count(out, "\n"); code != exitDone || lines > 24 {
		t.Errorf("exit %d, %d lines", code, lines)
	}
	for line := range strings.Lines(out) {
		if len(line) > 80+len("\n") {
			t.Errorf("too long: %s", line)
		}
	}
	for _, cmd := range newRoot(&base.App{}).Commands() {
		if !strings.Contains(out, " "+cmd.Name()) {
			t.Errorf("%s is missing", cmd.Name())
		}
	}
}

func TestNamesOfSQLLeadToOurs(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	s.run("vacuum t --dry-run --json", exitDone, "vacuum is deltaskip clean TABLE --files", `"data":{`)
	s.run("optimize t --dry-run", exitDone, "deltaskip compact TABLE", "no small files")
	s.run("describe t --json", exitDone, "deltaskip snapshot TABLE", `"version":1`)
	s.run("help vacuum", exitDone, "deltaskip clean")
	s.run("OPTIMIZE t", exitUsage, "deltaskip compact TABLE")
	s.run("insert t --values 1", exitUsage, "deltaskip append TABLE FILE")
	s.run("--json describe history t", exitUsage, "deltaskip log TABLE")
}

func TestTheTwoBuildsSayWhichTheyAre(t *testing.T) {
	out, _, _ := deltaskip(t, "--version")
	checkSays(t, out, "for local directories only")
	checkSays(t, storesOf(cloudProgram), "S3")
	_, stderr, _ := deltaskip(t, "snapshot", "s3://lake/events")
	if !strings.Contains(stderr, "go install "+cloudProgram+"@latest") {
		t.Errorf("the error doesn't name the other build: %s", stderr)
	}
}
