//go:build linux

package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const rules = `package rules

func Within(x, lo, hi int) bool { return x >= lo && x <= hi }

func Digits(n int) (digits int) {
	for ; n > 0; n /= 10 {
		digits++
	}
	return digits
}

func Sign(x int, err error) int {
	if err != nil {
		return 0
	}
	switch {
	case x == 0:
		return 0
	}
	return 1
}

func Succeeded(err error) bool { return err == nil }
`

// newCheckout enters a repository with package rules. It returns a folder for a study.
func newCheckout(t *testing.T) (work string) {
	top, err := os.MkdirTemp("", "mutants") // other users can't reach t.TempDir
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(top) })
	check(t, os.Chmod(top, 0o755))
	t.Chdir(t.TempDir())
	check(t, writeFile("go.mod", []byte("module m\n\ngo 1.27\n")))
	check(t, writeFile("rules/rules.go", []byte(rules)))
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, args := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com commit -m rules"} {
		_, err := output("git", strings.Fields(args)...)
		check(t, err)
	}
	return filepath.Join(top, "my work")
}

func writeTest(t *testing.T, name, claim string) {
	const source = `package rules; import "testing"; func Test%s(t *testing.T) { if !(%s) { t.Fail() } }`
	check(t, writeFile("rules/"+name+"_test.go", fmt.Appendf(nil, source, name, claim)))
}

func checkSurvivors(t *testing.T, args []string, want ...string) {
	t.Helper()
	var out strings.Builder
	check(t, run(t.Context(), args, &out))
	var got []string
	_, afterHeader, _ := strings.Cut(out.String(), "\n")
	for line := range strings.Lines(afterHeader) {
		const expressionField = 3
		if fields := strings.Split(strings.TrimSpace(line), "\t"); len(fields) > expressionField {
			got = append(got, strings.Join(fields[expressionField:], "; "))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Fatalf("got the survivors %q, want %q", got, want)
	}
}

func TestStudyFollowsTheTests(t *testing.T) {
	work := newCheckout(t)
	args := []string{"-work", work, "rules"}
	writeTest(t, "Low", "Within(1, 1, 3) && !Within(0, 1, 3) && Within(3, 1, 3) == Within(3, 2, 3)")
	writeTest(t, "Digits", "Digits(42) == 2") // its mutant loops forever
	writeTest(t, "Broken", "Within(2, 1, 3) && false")
	survivors := []string{
		"x <= hi; <; differs in 1 tests, passed 1",
		"x <= hi; true; no test has an input for which it differs",
		"x == 0; false; not reached",
		"x == 0; negated; not reached",
	}
	var progress strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&progress)
	checkSurvivors(t, args, survivors...)
	if !strings.Contains(progress.String(), "2 of 3 tests have run") {
		t.Errorf("the log shows no progress:\n%s", &progress)
	}

	writeTest(t, "Rest", "Within(3, 1, 3) && !Within(4, 1, 3) && Sign(0, nil) == 0")
	checkSurvivors(t, args)

	writeTest(t, "Rest", "Within(3, 1, 3) && !Within(4, 1, 3)")
	checkSurvivors(t, args, survivors[2:]...)

	check(t, os.Remove("rules/Rest_test.go"))
	checkSurvivors(t, args, survivors...)

	checkRefusal(t, work, "-only 4,5", "names no mutant")
	checkRefusal(t, work, "-run Typo", "matches no test")
	checkRefusal(t, work, "-count 1 rules", "has the draw")
	checkRefusal(t, work, "-errors", "has the draw")
	check(t, writeFile("rules/rules.go", []byte(rules+"\n")))
	checkRefusal(t, work, "rules", "has changed")
}

func checkRefusal(t *testing.T, work, args, want string) {
	t.Helper()
	err := run(t.Context(), append([]string{"-work", work}, strings.Fields(args)...), os.Stdout)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", args, err, want)
	}
}

func TestOnlyChangedLinesAreMutatedByDefault(t *testing.T) {
	args := []string{"-work", newCheckout(t)}
	checkSurvivors(t, args)

	const added = "package rules; func Few(n int) bool { return n < 3 }"
	check(t, writeFile("rules/rules.go", []byte(strings.Replace(rules, "n > 0", "n >= 1", 1))))
	for _, name := range []string{"rules/new.go", "rules/testdata/new.go", "rules/new_windows.go", "nested/new.go"} {
		check(t, writeFile(name, []byte(added)))
	}
	check(t, writeFile("nested/go.mod", []byte("module m/nested\n")))
	checkSurvivors(t, args, "n < 3; <=; not reached", "n >= 1; >; not reached")
}

func TestChecksForErrorsAreMutatedOnRequest(t *testing.T) {
	args := []string{"-work", newCheckout(t), "-errors", "rules"}
	checkSurvivors(t, args, "err != nil; false; not reached", "err == nil; true; not reached")
}

func TestBadArgumentsAreRefused(t *testing.T) {
	work := newCheckout(t)
	t.Setenv("LC_ALL", "C") // for the message of Git
	checkRefusal(t, work, "missing", "names no code")
	checkRefusal(t, work, "-base missing", "bad revision")
	checkRefusal(t, work, "-group 0", "must be positive")
	checkRefusal(t, work, "rules -count 3", "put the flags before")
	checkRefusal(t, work, "-work . rules", "isn't empty")
	checkRefusal(t, work, "deciding/nested", "update tools/mutants/deciding.txt")
}

func TestSeedsDrawFromTheDecidingCode(t *testing.T) {
	t.Chdir("../..")
	chosen, err := namedScope([]string{"deciding"})
	check(t, err)
	if chosen["vectorized/exec.go"] == nil || chosen["vectorized/print.go"] != nil {
		t.Errorf("the scope has %v", chosen)
	}
	first := func(seed string) mutant {
		all, err := shuffled(chosen, options{seed: seed})
		check(t, err)
		return *all[0]
	}
	drawn := first("1")
	if first("1") != drawn || first("2").start == drawn.start {
		t.Errorf("only the same seed should draw %+v again", drawn)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
