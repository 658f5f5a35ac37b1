// Package docs tests the documentation: its commands and programs run, and its links work.
package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const root = "../../.."

// A snippet is a code block. A comment in front of it says what to make of it:
//
//	<!-- conflict/example_test.go -->  Go code that stands in this file, which is compiled and run
//	<!-- exit 3 -->                    shell commands that end with this exit code
//	<!-- main job -->, <!-- tests -->  what CI runs by itself
type snippet struct {
	file, language, comment, code string
	line                          int
}

func snippets(t *testing.T) (list []snippet) {
	t.Helper()
	var files []string
	for _, pattern := range []string{"*.md", "docs/*.md"} {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, found...)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		comment, open := "", (*snippet)(nil)
		for i, line := range strings.Split(string(text), "\n") {
			trimmed := strings.TrimSpace(line)
			switch {
			case open != nil && trimmed == "```":
				list, open, comment = append(list, *open), nil, ""
			case open != nil:
				open.code += line + "\n"
			case strings.HasPrefix(trimmed, "```"):
				open = &snippet{
					file: strings.TrimPrefix(file, root+"/"), language: strings.TrimPrefix(trimmed, "```"),
					comment: comment, line: i + 1,
				}
			case strings.HasPrefix(trimmed, "<!--"):
				comment = strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(trimmed, "<!--"), "-->"))
			case trimmed != "":
				comment = ""
			}
		}
		if open != nil {
			t.Errorf("%s:%d: the code block has no end", open.file, open.line)
		}
	}
	return list
}

// TestGoSnippetsAreExamples: Go code in the documentation is part of a program or example that the tests run.
func TestGoSnippetsAreExamples(t *testing.T) {
	n := 0
	for _, s := range snippets(t) {
		if s.language != "go" {
			continue
		}
		n++
		source, err := os.ReadFile(filepath.Join(root, s.comment))
		if s.comment == "" || err != nil {
			t.Errorf("%s:%d: a comment has to say which file the code is in: %v", s.file, s.line, err)
			continue
		}
		if !strings.Contains(flush(string(source)), flush(s.code)) {
			t.Errorf("%s:%d: this is not in %s:\n%s", s.file, s.line, s.comment, s.code)
		}
	}
	if n == 0 {
		t.Error("no Go code found")
	}
}

// flush takes away indentation.
func flush(code string) string {
	var b strings.Builder
	for line := range strings.Lines(code) {
		b.WriteString(strings.TrimSpace(line) + "\n")
	}
	return strings.TrimSpace(b.String())
}

// TestShellSnippetsRun runs every block of shell commands in the root of the repository, with deltaskip in the path. A
// folder of the test's own takes the place of /tmp.
func TestShellSnippetsRun(t *testing.T) {
	n := 0
	for _, s := range snippets(t) {
		if s.language != "sh" || s.comment == "main job" || s.comment == "tests" {
			continue
		}
		n++
		t.Run(fmt.Sprintf("%s line %d", s.file, s.line), func(t *testing.T) {
			want := 0
			if code, ok := strings.CutPrefix(s.comment, "exit "); ok {
				var err error
				if want, err = strconv.Atoi(code); err != nil {
					t.Fatal(err)
				}
			}
			runShell(t, s.code, want)
		})
	}
	if n == 0 {
		t.Error("no shell commands found")
	}
}

// runShell runs the commands of a snippet, checks their exit code, and returns their output.
func runShell(t *testing.T, commands string, want int) string {
	t.Helper()
	shell, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("needs bash")
	}
	// As on most machines.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TMPDIR=") })
	script := strings.ReplaceAll(commands, "/tmp/", `"$SCRATCH"/`)
	cmd := exec.Command(shell, "-euo", "pipefail", "-c", script)
	cmd.Dir = root
	cmd.Env = append(env, "PATH="+buildCommand(t)+":"+os.Getenv("PATH"), "NO_COLOR=1", "SCRATCH="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if code := cmd.ProcessState.ExitCode(); code != want {
		t.Errorf("exit %d, want %d, %v:\n%s", code, want, err, out)
	}
	return string(out)
}

// TestHistoryRecipe: the command gets the rows that the guide shows for Go.
func TestHistoryRecipe(t *testing.T) {
	all := snippets(t)
	i := slices.IndexFunc(all, func(s snippet) bool { return strings.Contains(s.code, "s.closes") })
	if i < 0 {
		t.Fatal("the guide lacks the recipe")
	}
	_, rows, _ := strings.Cut(runShell(t, all[i].code, 0), "id,city,since,live\n")
	got := slices.Sorted(strings.FieldsSeq(rows))
	want := []string{"1,Bern,2027,true", "1,Oslo,2020,false", "2,Rome,2020,true", "3,Graz,2027,true"}
	if !slices.Equal(got, want) {
		t.Errorf("the table has %v, want %v", got, want)
	}
}

var (
	link    = regexp.MustCompile(`\]\(([^)#:]*)(?:#([^)]*))?\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	marks   = regexp.MustCompile(`[^\p{L}\p{N}\s_-]`)
)

// TestLinksLeadSomewhere: relative links name files that are there, and headings in them.
func TestLinksLeadSomewhere(t *testing.T) {
	for _, pattern := range []string{"*.md", "docs/*.md", "cloud/*.md", "bench/peers/*.md", "spark/*/*.md"} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			for _, m := range link.FindAllStringSubmatch(fenced.ReplaceAllString(read(t, file), ""), -1) {
				target, anchor := file, m[2]
				if m[1] != "" {
					target = filepath.Join(filepath.Dir(file), m[1])
				}
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s: link to %s: %v", file, m[1], err)
				} else if anchor != "" && !slices.Contains(anchors(read(t, target)), anchor) {
					t.Errorf("%s: %s has no heading #%s", file, target, anchor)
				}
			}
		}
	}
}

var fenced = regexp.MustCompile("(?ms)^```.*?^```")

var mapped = regexp.MustCompile("`([a-z]+/[a-z_*/]+(?:\\.[a-z]+)?)`")

// TestMapNamesFiles: the files and folders that CONTRIBUTING.md sends readers to are there.
func TestMapNamesFiles(t *testing.T) {
	named := mapped.FindAllStringSubmatch(read(t, filepath.Join(root, "CONTRIBUTING.md")), -1)
	if len(named) == 0 {
		t.Error("no files found")
	}
	for _, m := range named {
		if found, err := filepath.Glob(filepath.Join(root, m[1])); err != nil || len(found) == 0 {
			t.Errorf("CONTRIBUTING.md: %s is not there: %v", m[1], err)
		}
	}
}

// TestTreeIsDrawn: CONTRIBUTING.md names the packages in each folder of internal.
func TestTreeIsDrawn(t *testing.T) {
	page := read(t, filepath.Join(root, "CONTRIBUTING.md"))
	for _, folder := range foldersIn(t, filepath.Join(root, "internal")) {
		drawn := regexp.MustCompile(`\n` + folder + `  .*((?:\n {11}.*)+)`).FindStringSubmatch(page)
		want := foldersIn(t, filepath.Join(root, "internal", folder))
		if drawn == nil || folder != "testing" && !slices.Equal(strings.Fields(drawn[1]), want) {
			t.Errorf("the tree in CONTRIBUTING.md must list internal/%s with %s", folder, want)
		}
	}
}

// foldersIn returns the names of the folders in dir that aren't empty. Git leaves empty ones behind.
func foldersIn(t *testing.T, dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if inner, _ := os.ReadDir(filepath.Join(dir, e.Name())); len(inner) > 0 { // a file has none
			names = append(names, e.Name())
		}
	}
	return names
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// anchors returns the names by which links reach a page's headings.
func anchors(page string) (list []string) {
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		list = append(list, strings.ReplaceAll(marks.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return list
}
