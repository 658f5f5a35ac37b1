// Command tally reads the output of `go test -json`. It prints what go test prints without that flag, then the
// slowest tests, and then how many tests were skipped, and why.
//
//	go test -json ./... | tally -needed 'no chromium'
//
// It fails if a test failed, if no test passed, or if the reason of a skip matches -needed.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	pattern := flag.String("needed", "", "fail if the reason of a skip matches this `regexp`")
	flag.Parse()
	var needed *regexp.Regexp
	if *pattern != "" {
		needed = regexp.MustCompile(*pattern)
	}
	if err := run(os.Stdin, os.Stdout, needed); err != nil {
		log.Fatal(err)
	}
}

// An event is a line of `go test -json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// A test is a test of a package, or with an empty name the package itself.
type test struct{ pkg, name string }

type tally struct {
	out            io.Writer
	running        map[test][]string // the output of tests that have no result yet
	passed, failed int
	failedPackages int
	skipped        map[string]int // by reason
	timings        []timing
}

func run(in io.Reader, out io.Writer, needed *regexp.Regexp) error {
	t := &tally{out: out, running: map[test][]string{}, skipped: map[string]int{}}
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20) // go test splits long output into several events
	for lines.Scan() {
		var e event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			fmt.Fprintln(out, lines.Text())
			continue
		}
		t.add(e)
	}
	printSlowest(out, t.timings)
	return errors.Join(lines.Err(), t.summarize(needed))
}

func (t *tally) add(e event) {
	key := test{e.Package, e.Test}
	output := t.running[key]
	switch e.Action {
	case "build-output":
		fmt.Fprint(t.out, e.Output)
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			t.running[key] = append(output, e.Output)
		}
	case "pass", "fail", "skip":
		delete(t.running, key)
		if e.Test == "" {
			t.endPackage(e, output)
		} else {
			t.endTest(e, output)
		}
	}
}

func (t *tally) endTest(e event, output []string) {
	if e.Elapsed > 0 && !strings.Contains(e.Test, "/") {
		t.timings = append(t.timings, timing{test{e.Package, e.Test}, e.Elapsed})
	}
	switch e.Action {
	case "pass":
		t.passed++
	case "fail":
		t.failed++
		fmt.Fprint(t.out, strings.Join(output, ""))
	case "skip":
		t.skipped[reasonOfSkip(output)]++
	}
}

func (t *tally) endPackage(e event, output []string) {
	if e.Action != "fail" {
		output = output[max(len(output)-1, 0):] // the line that begins with "ok" or "?"
	} else {
		t.failedPackages++
		for key, unfinished := range t.running { // a panic or a timeout leaves tests without a result
			if key.pkg == e.Package {
				fmt.Fprint(t.out, strings.Join(unfinished, ""))
			}
		}
	}
	fmt.Fprint(t.out, strings.Join(output, ""))
}

var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.+)`)

// reasonOfSkip returns the last message of a test.
func reasonOfSkip(output []string) string {
	for _, line := range slices.Backward(output) {
		if match := logLine.FindStringSubmatch(line); match != nil {
			return match[1]
		}
	}
	return "(no reason given)"
}

func (t *tally) summarize(needed *regexp.Regexp) error {
	var problems []error
	reasons := slices.SortedFunc(maps.Keys(t.skipped), func(a, b string) int {
		return cmp.Or(t.skipped[b]-t.skipped[a], strings.Compare(a, b))
	})
	skipped := 0
	for _, reason := range reasons {
		skipped += t.skipped[reason]
		if needed != nil && needed.MatchString(reason) {
			problems = append(problems, fmt.Errorf("a test that has to run was skipped: %s", reason))
		}
	}
	fmt.Fprintf(t.out, "tests and subtests: %d passed, %d failed, %d skipped\n", t.passed, t.failed, skipped)
	for _, reason := range reasons {
		fmt.Fprintf(t.out, "%6d × %.110s\n", t.skipped[reason], reason)
	}
	if t.failedPackages > 0 {
		problems = append(problems, fmt.Errorf("%d packages failed", t.failedPackages))
	}
	if t.passed == 0 {
		problems = append(problems, errors.New("no test passed"))
	}
	return errors.Join(problems...)
}
