// Package labels sets the profiler labels that show which table and which phase a sample belongs to. Alerts
// use the same name for the table.
package labels

import (
	"cmp"
	"context"
	"runtime/pprof"

	"github.com/deltaskip/deltaskip/action"
)

const (
	tableKey = "deltaskip.table"
	phaseKey = "deltaskip.phase"
)

// The phases.
const (
	Select     = "select"
	List       = "list"
	Check      = "check"
	Commit     = "commit"
	Checkpoint = "checkpoint"
	Cleanup    = "cleanup"
	Compact    = "compact"
	Scan       = "scan"
	Change     = "change"
)

// Begin labels the calling goroutine, and the goroutines that it starts. Pass the returned context on, so that an inner
// phase ends in this one. end gives the goroutine the labels of ctx, as [pprof.Do] does.
//
// The table's label is the first of these that exists: the given name, the label in ctx, the name in the metadata, and
// the id there. The metadata may be nil.
func Begin(ctx context.Context, phase, given string, m *action.Metadata) (_ context.Context, end func()) {
	table := cmp.Or(given, Name(ctx), nameIn(m))
	labelled := pprof.WithLabels(ctx, pprof.Labels(tableKey, table, phaseKey, phase))
	pprof.SetGoroutineLabels(labelled)
	return labelled, func() { pprof.SetGoroutineLabels(ctx) }
}

// Resume gives the calling goroutine the labels of a phase again, after the program's code has run within it.
func Resume(labelled context.Context) { pprof.SetGoroutineLabels(labelled) }

// WithName returns a context that names the table for later phases. An empty name changes nothing.
func WithName(ctx context.Context, name string) context.Context {
	if name == "" || name == Name(ctx) {
		return ctx
	}
	return pprof.WithLabels(ctx, pprof.Labels(tableKey, name))
}

// Name returns the table's label in a context, or the empty string.
func Name(ctx context.Context) string {
	name, _ := pprof.Label(ctx, tableKey)
	return name
}

func nameIn(m *action.Metadata) string {
	switch {
	case m == nil:
		return ""
	case m.TableName == nil:
		return m.ID
	}
	return cmp.Or(*m.TableName, m.ID)
}
