package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
)

const strayWarning = "a remove%s names %s, but the table has that file as %s, so it stayed (%d in all). delta-rs " +
	"respells paths with spaces, colons, asterisks or characters beyond ASCII. Deleted rows are back, and rewritten " +
	"rows are doubled. Run no vacuum. Stop the writers, export the right rows, such as those of the version before " +
	"the remove, and load them with `deltaskip overwrite`. Then delete " + deltalog.Dir + "/*.crc, because these " +
	"files count that remove, and run doctor again"

const spaceWarning = "a remove names %s with an unescaped space, as delta-rs does up to 1.6.2. Spark can't read the " +
	"table until a checkpoint leaves that remove out. First compare the rows with their source: the remove may have " +
	"missed a file that was rewritten since. For the checkpoint, stop the writers and all vacuums, including " +
	"deltaskip.autoVacuum. Set delta.deletedFileRetentionDuration to 'interval 0 seconds', run " +
	"`deltaskip checkpoint TABLE`, and set the property back. If `deltaskip snapshot TABLE --format json` shows " +
	"paths with spaces, too, first export the rows, and load them with `deltaskip overwrite`"

// strayRemoves looks for live files that a tombstone has missed. If there are none, it looks for a tombstone that Spark
// can't parse. The remedy for that drops all tombstones, so it must come second.
//
// examineCheckpoint reports an unreadable log, so an error only ends the search.
func strayRemoves(ctx context.Context, s *deltalog.Snapshot) (Finding, bool) {
	const check = "stray removes"
	suspects, withSpace := suspectTombstones(ctx, s)
	if len(suspects) == 0 {
		return Finding{}, false
	}
	var first tombstone
	var livePath string
	n := 0
	for a, err := range s.Adds(ctx) {
		if err != nil {
			withSpace = "" // it may have missed a file that the search didn't reach
			break
		}
		ofFile := suspects[logpath.Canonical(a.Path)]
		i := slices.IndexFunc(ofFile, func(t tombstone) bool { return t.misses(a.Path) })
		if i < 0 {
			continue
		}
		if n == 0 || ofFile[i].millis < first.millis {
			first = ofFile[i]
			livePath = a.Path
		}
		n++
	}
	if n == 0 {
		return Finding{check, Warning, fmt.Sprintf(spaceWarning, withSpace)}, withSpace != ""
	}
	when := ""
	if first.millis != 0 {
		when = time.UnixMilli(first.millis).UTC().Format(" of 2006-01-02 15:04:05 UTC")
	}
	return Finding{check, Warning, fmt.Sprintf(strayWarning, when, first.path, livePath, n)}, true
}

type tombstone struct {
	path   string
	millis int64 // 0 if the remove has no time
}

// misses reports whether the tombstone respells the path of its file as delta-rs does: it has an escape, a space or a
// colon that the add lacks. Fewer escapes alone are no fault: a restore by delta-rs adds a removed file again under the
// escaped path.
func (t tombstone) misses(add string) bool {
	return escapes(t.path) > escapes(add) || unescaped(t.path) > unescaped(add)
}

func escapes(path string) int { return strings.Count(path, "%") }

// unescaped counts spaces and colons. The colon of a scheme doesn't count.
func unescaped(path string) int {
	return strings.Count(path, " ") + strings.Count(path, ":") - strings.Count(path, ":/")
}

// suspectTombstones returns the tombstones that may miss a file, by canonical path, and one for each spelling. It also
// returns a path with a space, if there is one.
func suspectTombstones(ctx context.Context, s *deltalog.Snapshot) (found map[string][]tombstone, withSpace string) {
	found = map[string][]tombstone{}
	for r, err := range s.BriefRemoves(ctx) {
		if err != nil {
			return found, ""
		}
		if escapes(r.Path) == 0 && unescaped(r.Path) == 0 {
			continue
		}
		if strings.Contains(r.Path, " ") {
			withSpace = r.Path
		}
		file := logpath.Canonical(r.Path)
		if slices.ContainsFunc(found[file], func(t tombstone) bool { return t.path == r.Path }) {
			continue
		}
		t := tombstone{path: r.Path}
		if r.DeletionTimestamp != nil {
			t.millis = *r.DeletionTimestamp
		}
		found[file] = append(found[file], t)
	}
	return found, withSpace
}
