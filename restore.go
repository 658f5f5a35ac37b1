package deltaskip

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/store/presence"
	"github.com/deltaskip/deltaskip/logstore"
)

// RestoreOptions choose the version to restore. Set either Version or Time.
type RestoreOptions struct {
	Version *int64
	Time    time.Time // the newest version at this time

	// DryRun checks and counts everything, but commits nothing.
	DryRun bool
	// IfNewest restores only if this is still the table's newest version, such as Replaced of a dry run. Otherwise the
	// error matches [ErrConflict]. nil means that commits during the call are undone, too.
	IfNewest *int64
	// Actions are committed together with the restore, such as a [Txn] that makes it happen once.
	Actions []Action
	// UserMetadata is a text for the table's history, as in [ChangeOptions].
	UserMetadata string
}

// A RestoreResult tells what [Table.Restore] did, or would do.
type RestoreResult struct {
	Committed       // if nothing was committed, it has only the version Replaced
	Restored  int64 // the version that the table is like again
	Replaced  int64 // the version that was the newest

	FilesRestored, FilesRemoved int64 // a file that gets another deletion vector counts as both
	BytesRestored, BytesRemoved int64
	RowsBefore, RowsAfter       int64 // of the whole table; -1 if a file has no statistics
	DefinitionChanged           bool  // the schema, the properties or the clustering columns are different
}

// ErrFilesGone means that a vacuum has deleted files that a commit would name: those of a version to restore, or those
// that a call wrote before a pause or a long wait. Nothing was committed.
var ErrFilesGone = conflict.ErrFilesGone

// Restore makes the table what it was at an earlier version, by a new commit: its rows, schema, properties and
// clustering columns. No data is copied, and the versions in between stay in the log. The protocol isn't lowered, and
// the batch numbers of sources stay as they are. If a vacuum has deleted a data file or a deletion vector of that
// version, or is deleting one, the error matches [ErrFilesGone]. Don't run another engine's VACUUM during the call.
// With the table property deltaskip.autoVacuum, a version is rejected with that error from ten minutes before its files
// expire.
//
// If the commit would exceed [deltalog.Options].MaxCommitBytes, the error matches [action.ErrLimit], also in a dry run.
//
// A restore conflicts with every other commit. If it keeps losing, the writers that use this library wait for it.
//
//	result, err := table.Restore(ctx, deltaskip.RestoreOptions{Time: time.Now().Add(-time.Hour)})
func (t *Table) Restore(ctx context.Context, o RestoreOptions) (_ RestoreResult, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	if (o.Version == nil) == o.Time.IsZero() {
		return RestoreResult{}, errors.New("deltaskip: Restore needs either a version or a time")
	}
	defer t.beginReading(Query{Version: o.Version, Time: o.Time}).End()
	then, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: o.Version, Time: o.Time, LowMemory: true})
	if err != nil {
		return RestoreResult{}, fmt.Errorf("the version to restore: %w", err)
	}
	defer then.Close()
	r := &restoration{t: t, o: o, then: then, found: map[action.Key]bool{}}
	var refusal error
	err = t.onNewest(ctx, func(ctx context.Context, txn *Transaction) error {
		if o.IfNewest != nil && *o.IfNewest != txn.ReadVersion {
			refusal = fmt.Errorf("not restored: %w: the newest version is %d, not %d",
				ErrConflict, txn.ReadVersion, *o.IfNewest)
			return nil
		}
		err := r.attempt(ctx, txn)
		if errors.Is(err, conflict.ConcurrentTransaction) { // the batches of the table refuse every attempt
			refusal = err
			return nil
		}
		return err
	})
	if err = errors.Join(err, refusal); err != nil {
		return RestoreResult{}, err
	}
	return r.result, nil
}

// A restoration is one call of Restore.
type restoration struct {
	t      *Table
	o      RestoreOptions
	then   *deltalog.Snapshot
	found  map[action.Key]bool // files that earlier attempts have seen in the store
	result RestoreResult
	size   deltalog.Size // of the restored version
}

// attempt commits the difference between two versions. The transaction lists no reads, so that it conflicts with every
// other commit.
func (r *restoration) attempt(ctx context.Context, txn *Transaction) error {
	if err := r.t.draft(txn, func(d *definition.Draft) error { return d.Restore(r.then.Head()) }); err != nil {
		return err
	}
	r.result = RestoreResult{
		Version: txn.ReadVersion, Restored: r.then.Version, Replaced: txn.ReadVersion,
		DefinitionChanged: len(txn.Actions) > 0,
	}
	adds, err := r.compare(ctx, txn)
	if err == nil {
		err = r.checkFiles(ctx, adds)
	}
	if err == nil && len(adds) > 0 {
		err = r.t.checkRetained(ctx, txn.Metadata, r.then.Version)
	}
	if err == nil && r.result.FilesRemoved > 0 && txn.Metadata.Enabled(property.AppendOnly) {
		err = fmt.Errorf("%w: it would remove rows, and table property %s is true", ErrTransaction, property.AppendOnly)
	}
	if err != nil {
		return fmt.Errorf("restoring version %d: %w", r.then.Version, err)
	}
	txn.Actions = append(txn.Actions, r.o.Actions...)
	if len(txn.Actions) == 0 {
		return nil
	}
	txn.CommitInfo = r.describe()
	if r.o.DryRun {
		return r.t.Validate(ctx, txn)
	}
	r.result.Committed, err = r.t.Commit(ctx, txn)
	return err
}

// compare adds the actions for the files that only one of the versions has. It returns those to restore.
func (r *restoration) compare(ctx context.Context, txn *Transaction) ([]*Add, error) {
	// Without LowMemory, the snapshot keeps the index that shows which files the undone commits name.
	now, err := r.t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &txn.ReadVersion})
	if err != nil {
		return nil, err
	}
	defer now.Close()
	d, err := r.differenceTo(ctx, now, nil)
	if err == nil && len(d.respelled) > 0 {
		d, err = r.differenceTo(ctx, now, d.respelled)
	}
	if err != nil {
		return nil, err
	}
	r.result.FilesRestored = d.restored.Files
	r.result.BytesRestored = d.restored.Bytes
	r.result.FilesRemoved = d.removed.Files
	r.result.BytesRemoved = d.removed.Bytes
	r.result.RowsBefore = d.now.Rows
	r.result.RowsAfter = d.then.Rows
	r.size = deltalog.Size{Files: d.then.Files, Bytes: d.then.Bytes}
	if d.restored.Files+d.removed.Files > 0 || r.result.DefinitionChanged {
		d.size.Add(txn.Actions...)
		d.size.Add(r.describe())
	}
	if err := d.size.Err(); err != nil {
		return nil, err
	}
	if err := checkKeptFiles(d.removers); err != nil {
		return nil, err
	}
	var removed []string
	for _, removal := range d.removes {
		removed = append(removed, removal.Path)
		txn.Actions = append(txn.Actions, removal)
	}
	for _, a := range d.adds {
		txn.Actions = append(txn.Actions, a)
	}
	txn.ConfirmPaths(removed...)
	txn.WrittenSince, err = r.removedSince(ctx, now, d.adds)
	return d.adds, err
}

// checkKeptFiles returns an error if a restore would keep a file that the next checkpoint may drop, after a stray
// remove. The restore removes the files that have taken over its rows, so these rows would be lost.
func checkKeptFiles(removers map[string]int64) error {
	if len(removers) == 0 {
		return nil
	}
	first := slices.Min(slices.Collect(maps.Keys(removers)))
	return fmt.Errorf("%s: %w", first, &strays.Error{Version: removers[first]})
}

func replayKey(k action.Key) action.Key { return action.Key{Path: action.ReplayPath(k.Path), DV: k.DV} }

// removedSince returns when the first of some files was removed. A running VACUUM with an earlier cutoff spares them
// all. The result is zero unless each has a tombstone within the table's retention, which that VACUUM has seen, too.
func (r *restoration) removedSince(ctx context.Context, now *deltalog.Snapshot, adds []*Add) (time.Time, error) {
	if len(adds) == 0 {
		return time.Time{}, nil
	}
	files := make(map[action.Key]bool, len(adds)) // whose tombstones have yet to be found
	for _, a := range adds {
		files[replayKey(a.Key())] = true
	}
	kept, _ := property.FilesKept(now.Metadata.Configuration) // 0 if it is invalid
	first := r.t.state.Now().UnixMilli()
	expired := first - kept.Milliseconds()
	for tombstone, err := range now.BriefRemoves(ctx) {
		if err != nil {
			return time.Time{}, err
		}
		key := replayKey(tombstone.Key())
		if at := tombstone.DeletionTimestamp; files[key] && at != nil && *at > expired {
			first = min(first, *at)
			delete(files, key)
		}
		if len(files) == 0 {
			return time.UnixMilli(first), nil
		}
	}
	return time.Time{}, nil
}

// filesAtOnce is how many requests a restore makes at once to find its files.
const filesAtOnce = 32

// checkFiles checks that the store has the data files and deletion vectors of some adds.
func (r *restoration) checkFiles(ctx context.Context, adds []*Add) error {
	adds = slices.DeleteFunc(adds, func(a *Add) bool { return r.found[a.Key()] })
	adds, err := r.withoutListed(ctx, adds)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(filesAtOnce)
	for _, a := range adds {
		g.Go(func() error {
			_, closeFile, err := r.t.state.Uncached().Open(ctx, a)
			switch {
			case errors.Is(err, logstore.ErrNotFound):
				return fmt.Errorf("%w: %w: choose a later version", ErrFilesGone, err)
			case err != nil:
				return err
			}
			return closeFile()
		})
		r.found[a.Key()] = true // after an error there is no other attempt
	}
	return g.Wait()
}

// withoutListed records the adds whose files a listing shows, and returns the others. An add with a deletion vector is
// always among those, because its vector has to be read.
func (r *restoration) withoutListed(ctx context.Context, adds []*Add) ([]*Add, error) {
	names := map[*Add]string{}
	for _, a := range adds {
		name, outside := action.FileName(a.Path)
		if outside == nil && a.DeletionVector == nil {
			names[a] = name
		}
	}
	listed, err := presence.Listed(ctx, r.t.log.Guarded(), slices.Collect(maps.Values(names)), filesAtOnce)
	if err != nil {
		return nil, err
	}
	var others []*Add
	for _, a := range adds {
		if _, isListed := listed[names[a]]; isListed {
			r.found[a.Key()] = true
		} else {
			others = append(others, a)
		}
	}
	return others, nil
}

// describe returns the commitInfo that Spark writes.
func (r *restoration) describe() *action.CommitInfo {
	info := operation.Info("RESTORE", nil, map[string]int64{
		"numRestoredFiles": r.result.FilesRestored, "restoredFilesSize": r.result.BytesRestored,
		"numRemovedFiles": r.result.FilesRemoved, "removedFilesSize": r.result.BytesRemoved,
		"numOfFilesAfterRestore": r.size.Files, "tableSizeAfterRestore": r.size.Bytes,
	})
	operation.SetUserMetadata(info, r.o.UserMetadata)
	info.SetBool("isBlindAppend", false) // even if it only adds files
	parameters := map[string]any{"version": r.o.Version, "timestamp": nil}
	if r.o.Version == nil {
		parameters["timestamp"] = r.o.Time.UTC().Format("2006-01-02 15:04:05.000")
	}
	text, _ := json.Marshal(parameters) // numbers and strings always marshal
	info.Set("operationParameters", text)
	return info
}
