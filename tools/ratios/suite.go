package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/perf/benchfmt"
)

// A suite is the compiled tests of a package.
type suite struct{ dir, program string }

// compile compiles the tests in a directory into a new file below scratch.
func compile(dir, scratch string) (*suite, error) {
	own, err := os.MkdirTemp(scratch, "")
	if err != nil {
		return nil, err
	}
	s := &suite{dir: dir, program: filepath.Join(own, "tests")}
	_, err = s.output("go", "test", "-c", "-o", s.program)
	return s, err
}

func (s *suite) output(program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Environ(), "DELTASKIP_BENCH_DIR="+filepath.Dir(s.program)) // the rounds share their tables
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("in %s: %v: %w\n%s", s.dir, cmd, err, out)
	}
	return out, nil
}

// measure runs a benchmark once, and returns its processor time for an operation or for a byte.
func (s *suite) measure(benchmark string, perByte bool) (float64, error) {
	var parts []string
	for part := range strings.SplitSeq("Benchmark"+benchmark, "/") { // go test matches each part by itself
		parts = append(parts, "^"+regexp.QuoteMeta(part)+"$")
	}
	out, err := s.output(s.program, "-test.short", "-test.run=^$", "-test.cpu=1", "-test.benchtime=100ms",
		"-test.bench="+strings.Join(parts, "/"))
	if err != nil {
		return 0, err
	}
	return cost(out, benchmark, perByte)
}

// cost is the result of measure for the output of a benchmark.
func cost(out []byte, benchmark string, perByte bool) (float64, error) {
	for r := benchfmt.NewReader(bytes.NewReader(out), benchmark); r.Scan(); {
		result, ok := r.Result().(*benchfmt.Result)
		if !ok {
			continue
		}
		seconds, ok := result.Value("cpu-sec/op")
		if !ok {
			return 0, fmt.Errorf("%s reports no processor time: call cputime.Report in it, on Unix", benchmark)
		}
		if !perByte {
			return seconds, nil
		}
		rate, ok := result.Value("B/s")
		if !ok {
			return 0, fmt.Errorf("%s reports no bytes: call SetBytes in it", benchmark)
		}
		elapsed, _ := result.Value("sec/op")
		return seconds / (rate * elapsed), nil
	}
	return 0, fmt.Errorf("there is no benchmark %s", benchmark)
}
