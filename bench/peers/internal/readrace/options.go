package readrace

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// Options are the flags of a comparison of reads.
type Options struct {
	*harness.Options
	Files, Seed int
	Jars        string
}

// Flags defines the flags for Options.
func Flags(rounds int) *Options {
	o := &Options{Options: harness.Flags(rounds)}
	flag.IntVar(&o.Files, "files", 1_000_000, "number of files of a table that doesn't exist yet")
	flag.IntVar(&o.Seed, "seed", 1, "random seed for the values of the reads")
	flag.StringVar(&o.Jars, "jars", "spark/jars", "folder with Delta's libraries for Spark")
	return o
}

func (o *Options) python(script string, args ...string) *exec.Cmd {
	cmd := exec.Command(o.Python, append([]string{script}, args...)...)
	cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1", "PYTHONPATH=internal/readrace")
	cmd.Stderr = os.Stderr
	return cmd
}

// Run runs a Python script to its end.
func (o *Options) Run(script string, args ...string) error {
	if err := o.python(script, args...).Run(); err != nil {
		return fmt.Errorf("%s: %w", script, err)
	}
	return nil
}

// Rewrite gives a table the files of another one, in a checkpoint that Spark writes.
func (o *Options) Rewrite(table, source string) error {
	return o.Run("spark/rewrite.py", table, source, o.Jars)
}

// EnsureLog gives a table a log, unless it has one. write creates the log in an empty folder, so an interruption leaves
// the table without a log.
func EnsureLog(table string, write func(partial string) error) error {
	const logDir = "_delta_log"
	if _, err := os.Stat(filepath.Join(table, logDir)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	log.Printf("writing %s; later runs reuse it", table)
	if err := os.MkdirAll(table, 0o777); err != nil {
		return err
	}
	partial, err := os.MkdirTemp(table, "partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	if err := write(partial); err != nil {
		return err
	}
	return os.Rename(filepath.Join(partial, logDir), filepath.Join(table, logDir))
}
