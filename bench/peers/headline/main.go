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
	"path/filepath"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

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
		{goCommand("run ./listing -shapes ^both$", listing), listingRows},
		{goCommand("run ./loads -minio -line 0 -tables narrow -rounds 3 -step ^upsert-1000$", loads), upsertRows},
		{goCommand("test ../../conflict -run ^$ -bench Engine$/winner=bytes-and-sql$ -count 5"), checkRows},
	}
}

func goCommand(words string, paths ...string) []string {
	return append(strings.Fields("go "+words), paths...)
}

func main() {
	dir := flag.String("dir", filepath.Join(os.TempDir(), "deltaskip-headline"),
		"folder for the generated tables (about 400 MB), which later runs reuse")
	harness.Main(func(ctx context.Context, args []string) error {
		if len(args) != 0 {
			return errors.New("usage: go run -C bench/peers ./headline [-dir FOLDER]")
		}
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
	log.Print("The first run takes about 20 minutes on two cores. Leave the machine idle meanwhile.")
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

// run runs a command, and returns its standard output. The user sees all that it prints.
func run(ctx context.Context, began time.Time, argv ...string) (string, error) {
	text := strings.Join(argv, " ")
	log.Printf("\n== [%v] %s", time.Since(began).Round(time.Second), text)
	var output strings.Builder
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdout = io.MultiWriter(&output, os.Stderr)
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s has failed, and its output is above: %w", text, err)
	}
	return output.String(), nil
}
