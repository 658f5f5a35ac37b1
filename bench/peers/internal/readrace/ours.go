package readrace

import (
	"context"
	"runtime"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/vectorized"
)

const (
	// turnLength is the processor time for which a program repeats a read in each round.
	turnLength = 30 * time.Millisecond
	// longRun is the processor time beyond which warming up makes no difference.
	longRun = 500 * time.Millisecond
)

// Measure takes one turn: a run to warm up, and then the mean processor time of further runs. A long first run is the
// whole turn. Measure must work like measure in turns.py.
func Measure[A any](find func() (A, error)) (Turn[A], error) {
	runtime.GC() // what earlier turns left
	began := harness.OwnProcessorTime()
	found, err := find()
	first := harness.OwnProcessorTime() - began
	if err != nil || first > longRun {
		return Turn[A]{first.Seconds(), found}, err
	}
	var runs float64
	var spent time.Duration
	began = harness.OwnProcessorTime()
	for spent < turnLength {
		if _, err := find(); err != nil {
			return Turn[A]{}, err
		}
		runs++
		spent = harness.OwnProcessorTime() - began
	}
	return Turn[A]{spent.Seconds() / runs, found}, nil
}

// WithProgram opens the newest version of a table, and compiles a read. The snapshot is valid only during use.
func WithProgram(
	ctx context.Context, dir, sql string, use func(*deltalog.Snapshot, *vectorized.Program) error,
) error {
	store, err := logstore.OpenLocal(dir)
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
	program, err := vectorized.CompileSQL(table, []string{sql}, vectorized.Options{})
	if err != nil {
		return err
	}
	return use(snapshot, program)
}
