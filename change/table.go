package change

import (
	"context"
	"errors"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/rows"
)

// A Table is what a change needs of an open table.
type Table interface {
	// Begin returns a transaction that reads the rows for which a predicate is TRUE, and the files that may have such
	// rows.
	Begin(ctx context.Context, reads ...conflict.Read) (*conflict.Transaction, []File, error)
	// Newest looks for new commits, and returns the number of the newest version.
	Newest(ctx context.Context) (int64, error)
	// Commit commits a transaction. It also returns the commit as it was written, or nil if that isn't known.
	Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, *deltalog.Commit, error)
	// Definition returns what writing new rows needs.
	Definition(p *action.Protocol, m *action.Metadata) (*datafile.Table, error)
	Source() rows.Source
	// Zone is the session time zone of the table's writers, as in [rows.Options].
	Zone() *time.Location
	// Report is told of errors that change no result.
	Report(err error)
}

// A VersionedTable also finds the files of versions that are no longer the newest.
type VersionedTable interface {
	Table
	// FilesAt returns the files of a transaction's version in which rows may match a read.
	FilesAt(ctx context.Context, txn *conflict.Transaction, reads ...conflict.Read) ([]File, error)
}

func tableOf(t Table) *live.Table { return live.NewTable(versions{t}, t.Source(), t.Zone(), t.Report) }

func targetOf(t Table) change.Target {
	if view, ok := t.(privateView); ok {
		return view.sandbox.Target()
	}
	return change.On(tableOf(t))
}

// versions makes [live.Versions] of a caller's table.
type versions struct{ Table }

func (v versions) Begin(ctx context.Context) (*conflict.Transaction, error) {
	txn, _, err := v.BeginChange(ctx)
	return txn, err
}

func (v versions) BeginChange(ctx context.Context, reads ...conflict.Read) (*conflict.Transaction, []File, error) {
	if len(reads) == 0 { // a Table needs a predicate
		reads = []conflict.Read{{SQL: "false"}}
	}
	return v.Table.Begin(ctx, reads...)
}

// FilesAt is called by transactions, which have a VersionedTable, and by an overwrite if others have committed.
func (v versions) FilesAt(ctx context.Context, txn *conflict.Transaction, reads ...conflict.Read) ([]File, error) {
	versioned, ok := v.Table.(VersionedTable)
	if !ok {
		return nil, errors.New("the table is no VersionedTable, so the files of an earlier version are unknown")
	}
	return versioned.FilesAt(ctx, txn, reads...)
}

func (v versions) Refresh(ctx context.Context) error {
	_, err := v.Newest(ctx)
	return err
}

func (v versions) Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, error) {
	committed, written, err := v.Table.Commit(ctx, txn)
	committed.Written = written
	return committed, err
}

func (v versions) Rules(p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
	return v.Definition(p, m)
}

func (versions) Domains() map[string]*action.DomainMetadata { return nil }

// A privateView is the Table that [Transact] passes to its function.
type privateView struct {
	Table
	sandbox *change.Sandbox
}

func (v privateView) Begin(ctx context.Context, reads ...conflict.Read) (*conflict.Transaction, []File, error) {
	return v.sandbox.Begin(ctx, reads...)
}

func (v privateView) Newest(context.Context) (int64, error) { return v.sandbox.Version().Number, nil }

func (privateView) Commit(context.Context, *conflict.Transaction) (conflict.Committed, *deltalog.Commit, error) {
	return conflict.Committed{}, nil, errors.New("a transaction commits when its function returns")
}
