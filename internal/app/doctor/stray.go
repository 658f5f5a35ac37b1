package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

const strayWarning = "a remove%s names %s, but the table has that file as %s, so it stayed (%d in all). delta-rs " +
	"does this to paths beyond ASCII. Deleted rows are back, and rewritten rows are doubled. Run no vacuum. Stop the " +
	"writers, export the right rows, such as those of the version before the remove, and load them with " +
	"`deltaskip overwrite`. Then delete " + deltalog.Dir + "/*.crc, because these files count that remove"

// strayRemoves looks for live files that a tombstone names with more escapes than their add has. The reverse is no
// fault: a restore by delta-rs adds a removed file again under the escaped path.
//
// examineCheckpoint reports an unreadable log, so an error only ends the search.
func strayRemoves(ctx context.Context, s *deltalog.Snapshot) (Finding, bool) {
	escaped := escapedTombstones(ctx, s)
	if len(escaped) == 0 {
		return Finding{}, false
	}
	var first tombstone
	var livePath string
	n := 0
	for a, err := range s.Adds(ctx) {
		if err != nil {
			break
		}
		t := escaped[action.CanonicalPath(a.Path)]
		if escapes(t.path) <= escapes(a.Path) {
			continue
		}
		if n == 0 || t.millis < first.millis {
			first = t
			livePath = a.Path
		}
		n++
	}
	when := ""
	if first.millis != 0 {
		when = time.UnixMilli(first.millis).UTC().Format(" of 2006-01-02 15:04:05 UTC")
	}
	return Finding{"stray removes", Warning, fmt.Sprintf(strayWarning, when, first.path, livePath, n)}, n > 0
}

type tombstone struct {
	path   string
	millis int64 // 0 if the remove has no time
}

func escapes(path string) int { return strings.Count(path, "%") }

// escapedTombstones returns the tombstone with the most escapes for each canonical path, if it has any.
func escapedTombstones(ctx context.Context, s *deltalog.Snapshot) map[string]tombstone {
	found := map[string]tombstone{}
	for r, err := range snapshotOps.BriefRemoves(s, ctx) {
		if err != nil {
			break
		}
		file := action.CanonicalPath(r.Path)
		if escapes(r.Path) <= escapes(found[file].path) {
			continue
		}
		t := tombstone{path: r.Path}
		if r.DeletionTimestamp != nil {
			t.millis = *r.DeletionTimestamp
		}
		found[file] = t
	}
	return found
}
