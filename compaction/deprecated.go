package compaction

import (
	"context"
	"errors"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/compaction"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/rows"
)

// Deprecated: Use the types of package deltaskip, such as CompactOptions.
type (
	Group    = params.CompactGroup
	Options  = params.CompactOptions
	Progress = params.CompactProgress
	Result   = params.CompactResult
)

// A Table is what a compaction needs of an open table.
//
// Deprecated: Use [Schedule], or Compact of deltaskip.Table.
type Table interface {
	// Begin returns a transaction, and the files that may have rows for which the predicate is TRUE.
	Begin(ctx context.Context, where conflict.Read) (*conflict.Transaction, []*action.Add, error)
	// Commit also returns the commit as it was written, or nil if that is unknown.
	Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, *deltalog.Commit, error)
	Domains() map[string]*action.DomainMetadata
	Source() rows.Source
	Zone() *time.Location // of the table's writers, as in [rows.Options]
	Report(err error)     // is told of errors that change no result
}

// Automatic reports whether a table asks for automatic compaction.
//
// Deprecated: Use [Schedule], or Compact of deltaskip.Table.
func Automatic(m *action.Metadata) bool { return compaction.Automatic(m) }

// Run merges small files.
//
// Deprecated: Use [Schedule], or Compact of deltaskip.Table.
func Run(ctx context.Context, t Table, o Options) (Result, error) {
	return compaction.Run(ctx, tableOf(t, func(context.Context) error { return nil }), o)
}

// An Auto keeps the number of files low in a table that gets many small commits.
//
// Deprecated: Use [Schedule], or Compact of deltaskip.Table.
type Auto struct {
	Table   Table
	Refresh func(context.Context) error // moves Table on to the newest version

	auto *compaction.Auto
}

// After compacts if that is due after the commit of a version. Calls must not overlap.
func (a *Auto) After(ctx context.Context, version int64) error {
	if a.auto == nil {
		a.auto = compaction.NewAuto(tableOf(a.Table, a.Refresh))
	}
	return a.auto.After(ctx, version)
}

func tableOf(t Table, refresh func(context.Context) error) *live.Table {
	return live.NewTable(versions{Table: t, refresh: refresh}, t.Source(), t.Zone(), t.Report)
}

// versions makes [live.Versions] of a caller's table, as far as a compaction needs them.
type versions struct {
	Table
	onlyCompacts
	refresh func(context.Context) error
}

func (v versions) BeginChange(
	ctx context.Context, reads ...conflict.Read,
) (*conflict.Transaction, []params.File, error) {
	txn, adds, err := v.Table.Begin(ctx, reads[0])
	files := make([]params.File, len(adds))
	for i, add := range adds {
		files[i].Add = add
	}
	return txn, files, err
}

func (v versions) Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, error) {
	committed, written, err := v.Table.Commit(ctx, txn)
	committed.Written = written
	return committed, err
}

func (v versions) Refresh(ctx context.Context) error { return v.refresh(ctx) }

func (versions) Begin(context.Context) (*conflict.Transaction, error) {
	return nil, errors.ErrUnsupported
}
