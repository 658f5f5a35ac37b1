// Package trial runs one step of a comparison in a process of its own, on Linux.
package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// An Answer is what the process prints.
type Answer struct {
	Seconds   float64 `json:"seconds"`
	Processor float64 `json:"processor"` // seconds on all cores together
	// Peak is the largest resident set in KiB. The process reports it, because the system's figure includes the parent.
	Peak   int64  `json:"peak"`
	Before int64  `json:"before"` // the resident set when the step began
	Result string `json:"result"`
}

// Run runs a program and returns its answer.
func Run(ctx context.Context, argv ...string) (a Answer, err error) {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(out, &a); err != nil {
		return a, fmt.Errorf("%s: %w", out, err)
	}
	return a, nil
}

// Measure runs a step in this process and prints the answer.
func Measure(step func() error) error {
	resident := statusKiB("VmRSS:")
	began, before := time.Now(), processorTime()
	if err := step(); err != nil {
		return err
	}
	a := Answer{Seconds: time.Since(began).Seconds(), Processor: (processorTime() - before).Seconds()}
	a.Peak, a.Before = statusKiB("VmHWM:"), resident
	return json.NewEncoder(os.Stdout).Encode(a)
}

func statusKiB(name string) (n int64) {
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), name)
	_, _ = fmt.Sscan(rest, &n)
	return n
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // can't fail with these arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Median returns the middle one of some numbers.
func Median(numbers []float64) float64 { return slices.Sorted(slices.Values(numbers))[len(numbers)/2] }

// Link copies a folder. Files are hard links, because data files and commits never change.
func Link(from, to string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.MkdirAll(filepath.Join(to, name), 0o777)
		}
		return os.Link(path, filepath.Join(to, name))
	})
}
