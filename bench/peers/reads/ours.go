package main

import (
	"context"
	"math/bits"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/vectorized"
)

// measure takes one turn: a run to warm up, and then the mean processor time of further runs. It must work like
// measure in peers.py.
func measure(count func() (int64, error)) (harness.Result, error) {
	files, err := count()
	if err != nil {
		return harness.Result{}, err
	}
	var runs float64
	var spent time.Duration
	began := harness.OwnProcessorTime()
	for spent < turnLength {
		if _, err := count(); err != nil {
			return harness.Result{}, err
		}
		runs++
		spent = harness.OwnProcessorTime() - began
	}
	return harness.Result{Seconds: spent.Seconds() / runs, Count: files}, nil
}

// An engine counts the files of a table that one read may match.
type engine struct {
	table, sql string

	program *vectorized.Program
	scratch vectorized.Scratch
	loaded  []*colstats.Batch
}

// scan opens the log, compiles the read, and visits the batches.
func (e *engine) scan(ctx context.Context, prune bool, visit func(*colstats.Batch) error) error {
	store, err := logstore.OpenLocal(e.table)
	if err != nil {
		return err
	}
	defer store.Close()
	snapshot, err := deltalog.Open(store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return err
	}
	defer snapshot.Close()
	table, err := snapshot.Table()
	if err != nil {
		return err
	}
	e.program, err = vectorized.CompileSQL(table, []string{e.sql}, vectorized.Options{})
	if err != nil {
		return err
	}
	var options deltalog.BatchOptions
	if prune {
		options.Prune = e.program.Prune()
	}
	for batch, err := range snapshot.Batches(ctx, e.program.Layout(), options) {
		if err != nil {
			return err
		}
		if err := visit(batch); err != nil {
			return err
		}
	}
	return nil
}

func (e *engine) fromDisk(ctx context.Context) (files int64, err error) {
	const prune = true
	err = e.scan(ctx, prune, func(batch *colstats.Batch) error {
		n, err := e.count(batch)
		files += n
		return err
	})
	return files, err
}

// load keeps the read's columns of all files in memory, until release.
func (e *engine) load(ctx context.Context) error {
	const prune = false
	return e.scan(ctx, prune, func(batch *colstats.Batch) error {
		batch.Retain()
		e.loaded = append(e.loaded, batch)
		return nil
	})
}

func (e *engine) fromMemory() (int64, error) { return e.count(e.loaded...) }

func (e *engine) release() {
	for _, batch := range e.loaded {
		batch.Release()
	}
}

func (e *engine) count(batches ...*colstats.Batch) (files int64, err error) {
	for _, batch := range batches {
		result, err := e.program.Eval(batch, &e.scratch)
		if err != nil {
			return 0, err
		}
		for _, word := range result.May {
			files += int64(bits.OnesCount64(word))
		}
	}
	return files, nil
}
