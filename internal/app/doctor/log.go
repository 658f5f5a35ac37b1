package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
)

// ExamineLog yields what is wrong with the log of a table. It yields nothing for a healthy table, or if there is none.
func ExamineLog(ctx context.Context, log *deltalog.Log, deadline time.Time) iter.Seq[Finding] {
	return func(yield func(Finding) bool) {
		if found, ok := Buried(ctx, log, deadline); ok && !yield(found) {
			return
		}
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{LowMemory: true})
		if err != nil {
			return // the forecast reports why a table can't be opened
		}
		defer s.Close()
		converted := convertedFiles(ctx, log) // first, because the checkpoint may take all the time
		if found, ok := examineCheckpoint(ctx, s); ok && !yield(found) {
			return
		}
		if n := countLive(ctx, s, converted); n > 0 {
			yield(Finding{"converted files", Warning, fmt.Sprintf(conversionWarning, n)})
		}
	}
}

// examineCheckpoint verifies the checkpoint of a snapshot, and reads all of its files.
func examineCheckpoint(ctx context.Context, s *deltalog.Snapshot) (Finding, bool) {
	const (
		name = "checkpoint"
		heal = "move that file out of the log, and run `deltaskip checkpoint`"
	)
	var mismatch *deltalog.Mismatch
	var damage error
	err := s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		err := s.Verified(ctx, func(s *deltalog.Snapshot, m *deltalog.Mismatch) error {
			mismatch = m
			return readCheckpoint(ctx, s)
		})
		damage = cmp.Or(damage, err)
		return err
	})
	var detail string
	switch {
	case mismatch != nil && mismatch.CheckpointWrong:
		detail = fmt.Sprintf("%v. The checkpoint is wrong, so readers get wrong rows: %s", mismatch, heal)
	case errors.Is(err, deltalog.ErrMismatch):
		detail = "maintenance has stopped: " + errtext.Cause(err)
	case err == nil && damage != nil:
		detail = fmt.Sprintf("%s. Older files of the log can replace it: %s", errtext.Cause(damage), heal)
	case errors.Is(err, checkpoint.ErrCorrupt):
		detail = errtext.Cause(err) + ": restore the file from a backup"
	case mismatch != nil:
		detail = fmt.Sprintf("%v. The checksum file is wrong: stop the writers and delete %s/*.crc",
			mismatch, deltalog.Dir)
	case err != nil:
		return Finding{name, Skipped, "it was not read to its end: " + errtext.Cause(err)}, true
	}
	return Finding{name, Warning, detail}, detail != ""
}

// readCheckpoint reads all actions and pages of a snapshot's checkpoint, as a clean-up of the log does.
func readCheckpoint(ctx context.Context, s *deltalog.Snapshot) error {
	state, err := s.StateSinceCheckpoint(ctx)
	if err != nil || state.Previous == nil {
		return err
	}
	return cmp.Or(readAll(state.Previous.CheckedActions(ctx)), readAll(s.Adds(ctx)), readAll(s.Removes(ctx)))
}

func readAll[A any](actions iter.Seq2[A, error]) error {
	for _, err := range actions {
		if err != nil {
			return err
		}
	}
	return nil
}

const conversionWarning = "delta-rs converted up to %d of the table's files in version 0 (convert_to_deltalake). " +
	"Their bounds leave out row groups without statistics, so queries and deletes can miss rows with or beside long " +
	"strings or NaN: stop the writers, run `deltaskip read TABLE --format parquet -o rows.parquet`, and then " +
	"`deltaskip overwrite TABLE rows.parquet`"

// convertedFiles returns the paths of the files for which a conversion by delta-rs has logged bounds. A conversion is
// always the first commit. Once that has expired, nothing shows it.
func convertedFiles(ctx context.Context, log *deltalog.Log) map[string]bool {
	c, err := log.Commit(ctx, 0)
	if err != nil || c.Info == nil {
		return nil
	}
	if c.Info.Operation() != "CONVERT" || !strings.HasPrefix(c.Info.EngineInfo(), "delta-rs") {
		return nil
	}
	paths := map[string]bool{}
	for a, err := range c.Adds() {
		if err == nil && strings.Contains(a.Stats, `"minValues"`) {
			paths[action.CanonicalPath(a.Path)] = true
		}
	}
	return paths
}

// countLive returns how many of some files a snapshot may still have.
func countLive(ctx context.Context, s *deltalog.Snapshot, paths map[string]bool) (n int) {
	if len(paths) == 0 {
		return 0
	}
	for a, err := range s.Adds(ctx) {
		if err != nil {
			return len(paths)
		}
		if paths[action.CanonicalPath(a.Path)] {
			n++
		}
	}
	return n
}
