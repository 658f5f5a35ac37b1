package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/trial"
)

// buildCommand builds the command deltaskip in the folder of the rows.
func buildCommand(ctx context.Context, data string) error {
	program, err := filepath.Abs(filepath.Join(data, "deltaskip"))
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-C", "../..", "-o", program, "./cmd/deltaskip")
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// appendFile runs deltaskip append, and prints how long its process took. what is the extension of the file, and then
// "-create" if the command is to create the table. Otherwise, an empty table is created first.
func appendFile(ctx context.Context, what, location, data, codec string) error {
	extension, create := strings.CutSuffix(what, "-create")
	args := []string{"append", location, filepath.Join(data, "lineitem."+extension)}
	if create {
		args = append(args, "--create", "--property", "delta.parquet.compression.codec="+codec)
	} else if batches, err := load(filepath.Join(data, "changes.arrow")); err != nil {
		return err
	} else if err := act(ctx, "create", location, codec, batches); err != nil {
		return err
	}
	cmd, began := exec.CommandContext(ctx, filepath.Join(data, "deltaskip"), args...), time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	s := cmd.ProcessState
	return json.NewEncoder(os.Stdout).Encode(trial.Answer{
		Seconds: time.Since(began).Seconds(), Processor: (s.UserTime() + s.SystemTime()).Seconds(),
		Peak: int64(s.SysUsage().(*syscall.Rusage).Maxrss),
	})
}
