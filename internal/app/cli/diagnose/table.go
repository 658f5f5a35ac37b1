package diagnose

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// A table is an open table at one version.
type table struct {
	dir      string
	store    base.Store
	log      *deltalog.Log
	snapshot *deltalog.Snapshot
	zone     *time.Location // of the session
	now      time.Time      // of the session; zero until a predicate is bound
	writers  *time.Location // of partition values; nil if it is not known
	assumed  string         // the session's zone, if a predicate depends on it and --zone is not set
	widened  bool           // a predicate may match more rows than its text, so the verdict All would prove nothing
	ofJobs   bool           // the predicates are reads of jobs, which Spark may optimize

	assumptions []string // about predicates with several meanings
}

// openTable opens the table in folder dir at a moment.
func (a *app) openTable(ctx context.Context, dir string, m base.Moment) (_ *table, err error) {
	zone, err := a.Location()
	if err != nil {
		return nil, err
	}
	at, err := m.Options(zone)
	if err != nil {
		return nil, err
	}
	store, log, err := a.OpenLog(ctx, dir)
	if err != nil {
		return nil, err
	}
	t := &table{dir: dir, store: store, log: log, zone: zone, writers: a.Writers(zone)}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", dir, err), store.Close())
		}
	}()
	if t.snapshot, err = t.log.Snapshot(ctx, at); err != nil {
		return nil, err
	}
	return t, nil
}

// files returns the number of files of the table, and -1 if only reading them all would tell.
func (t *table) files() int64 {
	if size := t.snapshot.Head().Size; size != nil {
		return size.Files
	}
	return -1
}

// Close closes the snapshot and the store.
func (t *table) Close() error { return errors.Join(t.snapshot.Close(), t.store.Close()) }
