package main

import (
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/deltaskip/deltaskip/bench/internal/merging"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// This file has the steps named "transaction". They use the table "deltars", and its copy with Spark's checkpoint.

const (
	sparkTable = "spark/both" // Spark's default has both forms of statistics

	// These are also in peers.py.
	transactionKeys = 10
	idsPerFile      = 1_000_000
)

// makeSpark lets Spark write a checkpoint for the commits of the table "deltars", unless it has done so.
func (c *comparison) makeSpark() error {
	root := filepath.Dir(filepath.Join(c.dir, sparkTable))
	commits := filepath.Join(root, "log")
	if err := errors.Join(os.RemoveAll(commits), harness.Link(filepath.Join(c.dir, "deltars"), commits)); err != nil {
		return err
	}
	cmd := exec.Command(c.Python, "spark/checkpoints.py", root, filepath.Base(sparkTable))
	cmd.Stderr = log.Writer()
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("checkpoints.py, which needs setup.sh: %w", err)
	}
	return nil
}

// transaction opens a copy of a table, and commits a first transaction. Each run of the task commits another one, which
// replaces the files of random keys.
func (o *engine) transaction(table string) (task, error) {
	dir, err := os.MkdirTemp(o.dir, "append-") // see removeAppends
	if err != nil {
		return nil, err
	}
	c, err := merging.Open(background, filepath.Join(o.dir, table), dir, "id = ?") // it lives as long as the process
	if err != nil {
		return nil, err
	}
	stride := int64(o.s.DeltaRS / transactionKeys)
	merge := func() (int64, error) {
		var ids []int64
		for i := range int64(transactionKeys) {
			ids = append(ids, (i*stride+rand.Int64N(stride))*idsPerFile)
		}
		files, err := c.Merge(background, ids)
		return int64(files), err
	}
	_, err = merge()
	return merge, err
}
