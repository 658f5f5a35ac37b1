package maintenance

import (
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A clean-up that goes on after a refused deletion leaves a gap in the log. That is harmless as long as no commit
// before the gap belongs to a version that can be built. Otherwise engines take that version for the start of the
// history, and answer a query for any time within the gap with its rows.

// errMisleadingGap ends a clean-up that would leave such a gap.
var errMisleadingGap = errors.New("the commits after it stay, because readers would misread a log with that gap")

// leftovers are the expired files that a clean-up couldn't delete.
type leftovers struct {
	commits, checkpoints map[int64]bool // by version
}

func (l *leftovers) add(files []logstore.Entry) {
	if l.commits == nil {
		l.commits = map[int64]bool{}
		l.checkpoints = map[int64]bool{}
	}
	for _, e := range files {
		switch f, ok := parseLogFile(path.Base(e.Name)); {
		case !ok, f.hidden:
		case f.kind == commitFile:
			l.commits[f.version] = true
		case f.kind == checkpointFile:
			l.checkpoints[f.version] = true
		}
	}
}

// isolateBases prepares the deletion of some files after the first commit and the checkpoints have been tried. It first
// deletes the commits next to a checkpoint that stays, and returns the other files.
func (c *logCleaner) isolateBases(ctx context.Context, files []logstore.Entry) (rest []logstore.Entry, _ error) {
	if c.left.commits[0] {
		return nil, misleadingGapAfter(deltalog.CommitName(0))
	}
	if len(c.left.checkpoints) == 0 {
		return files, nil
	}
	adjacent := map[string]int64{}
	for version := range c.left.checkpoints {
		adjacent[deltalog.CommitName(version)] = version
		adjacent[deltalog.CommitName(version+1)] = version + 1
	}
	for _, e := range files { // one at a time, so that a refusal leaves no gap
		version, ok := adjacent[e.Name]
		if !ok {
			rest = append(rest, e)
			continue
		}
		if err := c.delete(ctx, []logstore.Entry{e}); err != nil {
			return nil, err
		}
		if c.left.commits[version] {
			return nil, misleadingGapAfter(e.Name)
		}
	}
	return rest, nil
}

func misleadingGapAfter(file string) error {
	return fmt.Errorf("%s can't be deleted, and %w", file, errMisleadingGap)
}
