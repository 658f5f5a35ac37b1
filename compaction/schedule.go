// Package compaction is for programs that commit through package conflict, and want their small files merged. Keep one
// [Schedule] for the table, and call [Schedule.After] in the background after commits. A deltaskip.Table compacts
// without this package.
package compaction

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/table/compaction"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// A Schedule compacts one table by the rules that an open table uses. It merges small files of similar size, and
// rewrites files that deletion vectors have worn out. If the table has a declared key (deltaskip.keys), it sorts the
// rows by that. It doesn't need the property delta.autoOptimize.autoCompact.
//
// Compactions go through the program's own committer, so they lose no races to its transactions, and find new files in
// its cache. That committer's open transactions with ByRows follow their rows to the new files. Its observer gets
// the events [conflict.Compacted].
//
// Set the fields before the first call. A Schedule is safe for concurrent use.
type Schedule struct {
	Index     *conflict.Index
	Committer *conflict.GroupCommitter
	Zone      *time.Location // of the table's writers, as in rows.Options; may be nil
	Logger    *slog.Logger   // gets the errors that change no result; nil means [slog.Default]

	running sync.Mutex
	auto    *compaction.Auto
}

// After compacts if that is due, and neither another call nor another process is at it. Call it in the background with
// each version that you commit, or less often. After an error, the table has the same rows,
// and a later call tries again.
func (s *Schedule) After(ctx context.Context, version int64) error {
	if s.Index == nil || s.Committer == nil {
		return errors.New("compaction: a Schedule needs an Index and a Committer")
	}
	if !s.running.TryLock() {
		return nil
	}
	defer s.running.Unlock()
	if s.auto == nil {
		versions := engine{index: s.Index, committer: s.Committer}
		table := live.NewTable(versions, s.Committer.DataFiles(), s.Zone, s.report)
		s.auto = compaction.NewAuto(table)
	}
	err := host.Guard(func() error { return s.auto.After(ctx, version) })
	return s.Committer.Log().SharedState().Label.Named(err)
}

func (s *Schedule) report(err error) {
	if err != nil {
		name := s.Committer.Log().SharedState().Label.Name()
		labels.Logger(s.Logger, name, s.Index.Head().Metadata).Warn("deltaskip: compacting the table", "error", err)
	}
}

// engine implements [live.Versions].
type engine struct {
	index     *conflict.Index
	committer *conflict.GroupCommitter
}

func (e engine) Begin(ctx context.Context) (*conflict.Transaction, error) { return e.index.Begin(ctx) }

// Refresh has nothing to do, because an index polls the log for each transaction.
func (engine) Refresh(context.Context) error { return nil }

func (e engine) BeginListing(
	ctx context.Context, read conflict.Read,
) (*conflict.Transaction, fileindex.Listing, error) {
	txn, err := e.index.Begin(ctx)
	if err != nil {
		return nil, nil, err
	}
	txn.ByRows = true
	listing, err := e.index.Listing(txn, read)
	return txn, listing, err
}

func (e engine) Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, error) {
	return e.committer.Commit(ctx, txn)
}

func (e engine) Notify(ctx context.Context, event conflict.Event) { e.committer.Notify(ctx, event) }

func (e engine) Log() *deltalog.Log { return e.committer.Log() }

func (e engine) Domains() map[string]*action.DomainMetadata { return e.index.Head().Domains }
