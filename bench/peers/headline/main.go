// Command headline prints the table of the project's README. It installs the peers, runs the comparisons that the table
// summarizes, and fails if their answers differ. Progress and the full results go to standard error. See ../README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// outputPatience is how long a process that outlives its command may keep the command's output open.
const outputPatience = 10 * time.Second

// A comparison is a command, and the rows that its output gives.
type comparison struct {
	command []string
	rows    func(output string) ([]row, error)
}

// comparisons returns the comparisons, which keep their tables in a folder.
func comparisons(dir string) []comparison {
	listing := filepath.Join(dir, "listing")
	loads := filepath.Join(dir, "loads")
	return []comparison{
		{goCommand("run ./listing -shapes ^both$ -from disk", listing), disk.rows},
		{goCommand("run ./listing -shapes ^both$ -from bucket -away 30ms -line 1", listing), bucket.rows},
		{goCommand("run ./loads -minio -line 0 -tables narrow -rounds 3 -step ^upsert-1000$", loads), upsertRows},
		{goCommand("test ../../conflict -run ^$ -bench SparkWinner/adds=5$/removes=5$/step=check -count 5"), checkRows},
	}
}

func goCommand(words string, paths ...string) []string {
	return append(strings.Fields("go "+words), paths...)
}

func main() {
	dir := flag.String("dir", filepath.Join(os.TempDir(), "deltaskip-headline"),
		"folder for the generated tables (about 400 MB), which later runs reuse")
	timeout := flag.Duration("timeout", time.Hour, "end all programs and fail after this time")
	harness.Main(func(ctx context.Context, args []string) error {
		if len(args) != 0 {
			return errors.New("usage: go run -C bench/peers ./headline [-dir FOLDER] [-timeout DURATION]")
		}
		// The commands have their own process groups, so the terminal's signals reach only this process.
		ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
		defer stop()
		late := fmt.Errorf("timed out after %v: raise -timeout; the next run reuses the peers and tables", *timeout)
		ctx, cancel := context.WithTimeoutCause(ctx, *timeout, late)
		defer cancel()
		conditions := harness.Conditions() // before the load is our own
		rows, err := measure(ctx, *dir)
		if err != nil {
			return err
		}
		fmt.Print("\n", conditions, "\n\n", markdown(rows))
		return nil
	})
}

func measure(ctx context.Context, dir string) ([]row, error) {
	began := time.Now()
	log.Print("The first run takes about 40 minutes on two cores. Leave the machine idle meanwhile.")
	if _, err := run(ctx, began, "./setup.sh", "python", "spark", "minio", "kernel"); err != nil {
		return nil, err
	}
	var all []row
	for _, c := range comparisons(dir) {
		output, err := run(ctx, began, c.command...)
		if err != nil {
			return nil, err
		}
		rows, err := c.rows(output)
		if err != nil {
			return nil, fmt.Errorf("the output of %s: %w", strings.Join(c.command, " "), err)
		}
		all = append(all, rows...)
	}
	log.Printf("\n== [%v] done", time.Since(began).Round(time.Second))
	return all, nil
}

// run runs a command, and returns its standard output. The user sees all that it prints. When the context ends, run
// kills the command and its descendants.
func run(ctx context.Context, began time.Time, argv ...string) (string, error) {
	text := strings.Join(argv, " ")
	log.Printf("\n== [%v] %s", time.Since(began).Round(time.Second), text)
	var output strings.Builder
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdout = io.MultiWriter(&output, os.Stderr)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = outputPatience
	err := cmd.Run()
	if err != nil && ctx.Err() != nil {
		return "", fmt.Errorf("%s was stopped: %w", text, context.Cause(ctx))
	}
	if err != nil {
		return "", fmt.Errorf("%s has failed, and its output is above: %w", text, err)
	}
	return output.String(), nil
}
