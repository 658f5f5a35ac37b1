//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/deltaskip/deltaskip/tools/mutants/switches"
)

const (
	longestTest = 120 // processor seconds
	memoryKiB   = 1500 << 10
	nobody      = 65534
)

// limits end a run that loops or hangs.
type limits struct {
	seconds float64 // processor time
	elapsed time.Duration
}

var baselineLimits = limits{seconds: longestTest, elapsed: 20 * time.Minute}

// limitsAfter leaves room for a busy machine, and for mutants that only switch off a fast path.
func limitsAfter(baseline result) limits {
	return limits{seconds: 1 + 4*baseline.Seconds, elapsed: 10*time.Second + 8*baseline.Elapsed}
}

type outcome string

const (
	passed   outcome = "passed"
	failed   outcome = "failed"
	exceeded outcome = "ran out of time or memory"
)

// A result describes one run of one test.
type result struct {
	Outcome  outcome
	Seconds  float64 // processor time
	Elapsed  time.Duration
	Reached  []int // the mutants whose sites ran
	Differed []int // the mutants whose values differed from the original's

	last   int // the mutant that changed a value last
	output string
}

// execute runs the test program of a package in the copy of the checkout, with some mutants on.
func (s *study) execute(ctx context.Context, pkg string, on []int, l limits, args ...string) (result, error) {
	temp, err := os.MkdirTemp(s.work, "tmp")
	if err != nil {
		return result{}, err
	}
	defer os.RemoveAll(temp)
	trace := filepath.Join(temp, "trace")

	limited, cancel := context.WithTimeout(ctx, l.elapsed)
	defer cancel()
	script := fmt.Sprintf(`ulimit -c 0 && ulimit -d %d && ulimit -t %.0f && exec "$0" "$@"`, memoryKiB, l.seconds)
	cmd := exec.CommandContext(limited, "sh", append([]string{"-c", script, s.program(pkg)}, args...)...)
	cmd.Dir = s.path("checkout", pkg)
	cmd.Env = []string{
		"PATH=/usr/bin:/bin", "GOMAXPROCS=2", "AWS_EC2_METADATA_DISABLED=true",
		"HOME=" + temp, "TMPDIR=" + temp,
		"RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms",
		"MUTANTS=" + strings.Trim(fmt.Sprint(on), "[]"), "MUTANT_TRACE=" + trace,
	}
	if err := isolate(cmd, temp); err != nil {
		return result{}, err
	}
	r, err := measure(cmd)
	if ctx.Err() != nil { // an interrupted test has found nothing
		return result{}, context.Cause(ctx)
	}
	if err != nil {
		return result{}, err
	}
	s.mu.Lock()
	s.spent += r.Seconds
	s.mu.Unlock()
	err = r.readTrace(trace)
	return r, err
}

// isolate gives a command a process group of its own, and takes the privileges of root away.
func isolate(cmd *exec.Cmd, home string) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	if os.Getuid() != 0 {
		return nil
	}
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	return os.Chown(home, nobody, nobody)
}

func measure(cmd *exec.Cmd) (result, error) {
	start := time.Now()
	printed, err := cmd.CombinedOutput()
	state := cmd.ProcessState
	if state == nil {
		return result{}, fmt.Errorf("starting a test in %s, which all users must be able to reach: %w", cmd.Dir, err)
	}
	if err != nil {
		_ = cmd.Cancel() // a failed test may leave children in its group
	}
	return result{
		Outcome: outcomeOf(state, string(printed)),
		Seconds: (state.UserTime() + state.SystemTime()).Seconds(),
		Elapsed: time.Since(start),
		output:  string(printed),
	}, nil
}

func outcomeOf(state *os.ProcessState, printed string) outcome {
	switch {
	case state.Success():
		return passed
	case !state.Exited(), strings.Contains(printed, "out of memory"), strings.Contains(printed, "cannot allocate"):
		return exceeded
	}
	return failed
}

func (r *result) readTrace(name string) error {
	trace, err := switches.ReadTrace(name)
	if errors.Is(err, os.ErrNotExist) {
		return nil // the program has no mutated package
	}
	if err != nil {
		return err
	}
	r.last = int(trace.Last)
	for id := range switches.Max {
		if trace.Reached[id] {
			r.Reached = append(r.Reached, id)
		}
		if trace.Differed[id] {
			r.Differed = append(r.Differed, id)
		}
	}
	return nil
}
