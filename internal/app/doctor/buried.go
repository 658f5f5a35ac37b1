package doctor

import (
	"context"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/logstore"
)

// maxSuspects limits how many commits are looked up. Each takes a listing of the log.
const maxSuspects = 10

// Buried looks for commits that were written into the cleaned part of the log, where no reader looks. Spark does that
// after a job that took longer than the log's retention, and reports success. It returns false if it finds none.
func Buried(ctx context.Context, log *deltalog.Log, deadline time.Time) (Finding, bool) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	var buried []string
	for _, c := range suspects(ctx, log.Guarded()) {
		if place, err := log.Locate(ctx, c.Version); err == nil && place == deltalog.Buried {
			buried = append(buried, fmt.Sprintf("version %d, written %s", c.Version,
				c.Entry.ModTime.UTC().Format("2006-01-02 15:04:05 UTC")))
		}
	}
	return Finding{"buried commits", Warning, fmt.Sprintf(
		"a commit was written after a clean-up had freed its name, so its changes are not in the table (%s): run "+
			"that job again, and set %s to more than the longest job takes",
		strings.Join(buried, "; "), property.LogRetention)}, len(buried) > 0
}

// suspects returns the commits that lie before the oldest checkpoint, and are younger than the commit of its version.
// The other checks report what is wrong with the store, so an error only ends the search.
func suspects(ctx context.Context, store logstore.Store) (found []deltalog.CommitFile) {
	var before []deltalog.CommitFile
	var since time.Time // the oldest file of the checkpoint's version; zero before the checkpoint
	var oldest int64
	for e, err := range store.List(ctx, deltalog.Dir, "") {
		if err != nil {
			return nil
		}
		base := path.Base(e.Name)
		digits, _, _ := strings.Cut(base, ".")
		version, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			continue
		}
		if !since.IsZero() && version > oldest {
			break
		}
		_, isCheckpoint := checkpoint.ParseName(base)
		switch {
		case since.IsZero() && isCheckpoint:
			oldest, since = version, e.ModTime
		case since.IsZero() && e.Name == deltalog.CommitName(version):
			before = append(before, deltalog.CommitFile{Version: version, Entry: e})
		case e.ModTime.Before(since):
			since = e.ModTime
		}
	}
	for _, c := range before {
		if !since.IsZero() && c.Entry.ModTime.After(since) && len(found) < maxSuspects {
			found = append(found, c)
		}
	}
	return found
}
