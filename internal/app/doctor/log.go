package doctor

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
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
			// The forecast reports why a table can't be opened, but may have needed no checkpoint.
			if found, ok := examineUnopened(ctx, log); ok {
				yield(found)
			}
			return
		}
		defer s.Close()
		if found, ok := examineHint(ctx, log, s); ok && !yield(found) {
			return
		}
		converted := convertedFiles(ctx, log) // first, because the checkpoint may take all the time
		if found, ok := examineCheckpoint(ctx, log, s); ok && !yield(found) {
			return
		}
		if found, ok := strayRemoves(ctx, s); ok && !yield(found) {
			return
		}
		if n := countLive(ctx, s, converted); n > 0 {
			yield(Finding{"converted files", Warning, fmt.Sprintf(conversionWarning, n)})
		}
	}
}

const conversionWarning = "delta-rs converted up to %d of the table's files in version 0 (convert_to_deltalake). " +
	"Before release 1.8, their bounds leave out row groups without statistics, so queries and deletes can miss rows " +
	"with or beside long strings or NaN. If `deltaskip stats TABLE --verify` finds false bounds, repair them with " +
	"`deltaskip stats TABLE --recompute`"

// convertedFiles returns the paths of the files for which a conversion by delta-rs has logged bounds. A conversion is
// always the first commit. Once that has expired, nothing shows it.
func convertedFiles(ctx context.Context, log *deltalog.Log) map[string]bool {
	c, err := log.Commit(ctx, 0)
	if err != nil || c.Info == nil {
		return nil
	}
	if !mayBeConversion(c.Info) {
		return nil
	}
	paths := map[string]bool{}
	for a, err := range c.Adds() {
		if err == nil && strings.Contains(a.Stats, `"minValues"`) && !writtenWithPyArrow().MatchString(a.Path) {
			paths[logpath.Canonical(a.Path)] = true
		}
	}
	return paths
}

// mayBeConversion reports whether delta-rs may have made a first commit by convert_to_deltalake. Before September 2026,
// it logged a conversion like the creation of a table, which otherwise has no files. Before July 2025, it named itself
// only in clientVersion.
func mayBeConversion(info *action.CommitInfo) bool {
	byDeltaRS := strings.HasPrefix(info.EngineInfo(), "delta-rs") ||
		strings.HasPrefix(string(info.Get("clientVersion")), `"delta-rs`)
	operations := []string{"CONVERT", "CREATE TABLE", "CREATE OR REPLACE TABLE"}
	return byDeltaRS && slices.Contains(operations, info.Operation())
}

// writtenWithPyArrow matches the files of write_deltalake before release 1.0, which it also logs as a new table.
var writtenWithPyArrow = lazy.Regexp(`(^|/)0-[0-9a-f-]{36}-\d+\.parquet$`)

// countLive returns how many of some files a snapshot may still have.
func countLive(ctx context.Context, s *deltalog.Snapshot, paths map[string]bool) (n int) {
	if len(paths) == 0 {
		return 0
	}
	for a, err := range s.Adds(ctx) {
		if err != nil {
			return len(paths)
		}
		if paths[logpath.Canonical(a.Path)] {
			n++
		}
	}
	return n
}
