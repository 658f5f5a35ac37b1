package maintenance

import (
	"context"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A logRange is the part of the log that a round works on: from its mark to the oldest version whose files are kept.
type logRange struct {
	commits     []deltalog.CommitFile
	checksums   []deltalog.CommitFile
	checkpoints []spanCheckpoint // complete ones
}

type spanCheckpoint struct {
	version int64
	names   []string
	entry   logstore.Entry // of the last name
	// at is the time of its version's commit, or its own if the commit is gone. The checkpoint may be much younger than
	// the commit: a clean-up adds a classic one to an old V2 one.
	at      time.Time
	commits int // how many of the range's commits come before its version
}

// listSpan lists the log from where a cleaner begins up to a version.
func listSpan(ctx context.Context, c *logCleaner, last int64) (*logRange, error) {
	var s logRange
	var sets checkpointSets
	for e, f := range c.logFiles(ctx) {
		switch {
		case f.err != nil:
			return nil, f.err
		case f.hidden, f.compacted:
		case f.version > last:
			return &s, nil
		case f.kind == commitFile:
			s.commits = append(s.commits, deltalog.CommitFile{Version: f.version, Entry: e})
			for i := len(s.checkpoints) - 1; i >= 0 && s.checkpoints[i].version == f.version; i-- {
				s.checkpoints[i].at = e.ModTime
			}
		case f.kind == otherFile:
			s.checksums = append(s.checksums, deltalog.CommitFile{Version: f.version, Entry: e})
		default:
			if names := sets.add(e.Name, f.logFile); names != nil { // listed before the commit of its version
				s.checkpoints = append(s.checkpoints, spanCheckpoint{
					version: f.version, names: slices.Clone(names), entry: e, at: e.ModTime, commits: len(s.commits),
				})
			}
		}
	}
	return &s, nil
}

// firstOfRun returns the first version from which the range has all commits up to a version.
func (s *logRange) firstOfRun(last int64) int64 {
	first := last + 1
	for _, c := range slices.Backward(s.commits) {
		if c.Version == first-1 {
			first--
		}
	}
	return first
}

// leadsTo reports whether the log has all commits from one checkpoint to before a later one.
func (from spanCheckpoint) leadsTo(to spanCheckpoint) bool {
	return int64(to.commits-from.commits) == to.version-from.version
}

// thin deletes most checksum files and checkpoints before the version base. That version has a checkpoint which was
// written before the cutoff, so no reader within the retention has begun with an earlier one. The versions can still be
// built, from an earlier checkpoint that stays.
func (r *round) thin(ctx context.Context, c *logCleaner, s *logRange, base int64) error {
	protected, err := protectedBefore(r.head)
	if err != nil {
		return err
	}
	var spare []logstore.Entry
	var staying []int64 // versions of checkpoints
	var kept *spanCheckpoint
	sound := false // kept has passed inspection
	for _, next := range s.checkpoints {
		if next.version >= base {
			break
		}
		spared := kept != nil && next.version > protected && r.canReplace(*kept, next)
		if spared && !sound {
			i, err := inspect(ctx, r.log, kept.names, nil, &r.found)
			if err != nil {
				return err
			}
			sound = i.sound
		}
		if spared && sound {
			spare = append(spare, next.entry)
		} else {
			kept, sound = &next, false
			staying = append(staying, next.version)
		}
	}
	if len(spare) > 0 {
		if err := c.dropStaleHint(ctx, s.checkpoints[0].version, base); err != nil {
			return err
		}
	}
	sums, err := r.spareChecksums(ctx, s.checksums, append(staying, base))
	if err != nil {
		return err
	}
	return c.delete(ctx, append(spare, slices.DeleteFunc(sums, c.isYoung)...))
}

// spareChecksums returns the checksum files before the last of some checkpoints, whose versions ascend. The newest
// valid file up to each checkpoint stays, because a later clean-up verifies the checkpoint by it.
func (r *round) spareChecksums(
	ctx context.Context, sums []deltalog.CommitFile, checkpoints []int64,
) (spare []logstore.Entry, _ error) {
	for _, version := range checkpoints {
		var files []logstore.Entry
		for ; len(sums) > 0 && sums[0].Version <= version; sums = sums[1:] {
			files = append(files, sums[0].Entry)
		}
		for i := len(files) - 1; i > 0; i-- {
			valid, err := r.log.CanVerifyBy(ctx, files[i])
			if err != nil {
				return nil, err
			}
			if valid {
				spare = append(spare, files[:i]...)
				break
			}
		}
	}
	return spare, nil
}

// canReplace reports whether readers can do without a checkpoint as long as an earlier one stays.
func (r *round) canReplace(kept, next spanCheckpoint) bool {
	// A clean-up by another process relies on a checkpoint at its cutoff, and deletes the ones before it. The margin
	// keeps the two from deleting each other's.
	farFromExpiry := kept.at.After(r.logCutoff.Add(minAge))
	return farFromExpiry && len(next.names) == 1 && kept.version < next.version && kept.leadsTo(next) &&
		next.entry.ModTime.Before(r.fileCutoff) && next.at.Sub(kept.at) < time.Hour
}
