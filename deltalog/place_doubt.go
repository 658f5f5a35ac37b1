package deltalog

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/logstore"
)

// Callers that continue a version pass checkpoints all the time, and can't afford to read each. So they apply the rule
// of place.go in two steps. The chain must hold, which their listing shows. The checkpoint is read only for a suspect:
// a commit whose file looks late, or that begins a chain.
//
// A commit that isn't in force counts as missing only for writers, which can start over with the newest version, and
// for readers that were under way when it was written (invariant 10). Other readers get it.

// baseDistance is how many versions usually lie between two checkpoints, at most.
const baseDistance = 100

// listFrom returns where to begin a listing for [Log.trustedAfter], given the first version that the caller needs.
// Beginning at a base that is near saves a second request if the log has a new checkpoint.
func (l *Log) listFrom(first, version int64) int64 {
	end, knowsTable := l.state.End.Load()
	base := max(l.state.Ledger.Basis().Checkpoint.Version, 0)
	if base > version {
		base = max(version-baseDistance, 0)
	}
	if l.arbitrated || !knowsTable || end.SparesAfter(version) || version-base > baseDistance {
		return first
	}
	return min(base, first)
}

// trustedAfter is like [listing.after], but a commit that isn't in force counts as missing.
func (l *Log) trustedAfter(ctx context.Context, ls *listing, version int64) ([]CommitFile, error) {
	if l.arbitrated || !ls.covers(version+1) { // a catalog accepts no version twice
		return ls.after(version)
	}
	doubted, err := l.inDoubt(ctx, ls, version)
	if err != nil {
		return nil, err
	}
	trusted := *ls
	trusted.commits = slices.DeleteFunc(slices.Clone(ls.commits), func(c CommitFile) bool { return doubted[c.Version] })
	return trusted.after(version)
}

// inDoubt returns the set of the covered commits after a version that may not be in force.
func (l *Log) inDoubt(ctx context.Context, ls *listing, version int64) (map[int64]bool, error) {
	next := version + 1
	late := ls.late(next)
	if len(late) == 0 && ls.end.SparesAfter(version) {
		return nil, nil
	}
	ls, err := l.listToBase(ctx, ls, next, version)
	if err != nil {
		return nil, err
	}
	if ls.end.SparesAfter(version) && ls.leadsBack(next, version-1) { // only a clock is wrong
		return nil, nil
	}
	doubted := map[int64]bool{}
	var unproven []int64 // suspects that the checkpoint neither shows nor lacks
	for _, c := range between(ls.commits, next, ls.checkpoints[0].version) {
		beginsChain := c.Version == next && !ls.isChained(version)
		switch {
		case c.Version == 0: // its readers want to create the table, and even a late one proves that it exists
		case !ls.isChained(c.Version):
			doubted[c.Version] = true
		case beginsChain || late[c.Version]:
			found, err := l.trace(ctx, ls, c.Version, late[c.Version])
			switch {
			case err != nil:
				return nil, err
			case ls.place(c.Version, found, false) != InForce:
				doubted[c.Version] = true
			case !found.shown:
				unproven = append(unproven, c.Version)
			case late[c.Version]: // the times mislead, as in a copy, where most commits look late
				clear(late)
			}
		}
	}
	for _, suspect := range unproven {
		if !late[suspect] {
			continue
		}
		// A wrong clock must not stop writers. So the time only counts next to the oldest base, where a checkpoint that
		// has stayed or has come late would chain a late commit.
		if ls, err = l.listToBase(ctx, ls, suspect, suspect-2); err != nil {
			return nil, err
		}
		doubted[suspect] = !ls.leadsBack(suspect, suspect-2) && !ls.looksUntouched(suspect-1)
	}
	return doubted, nil
}

// looksUntouched reports whether a version has its commit and a checkpoint, and neither looks late.
func (ls *listing) looksUntouched(version int64) bool {
	hasBoth := ls.hasCommit(version) && len(checkpointsBetween(ls.checkpoints, version, version)) > 0
	return hasBoth && !ls.late(version)[version] && !ls.hasLateCheckpoint(version)
}

// checkStillListed returns an error that matches [logstore.ErrNotFound] if a clean-up may have deleted a listed commit,
// and another file was read in its place.
func (l *Log) checkStillListed(ctx context.Context, version int64, listed, read logstore.Entry) error {
	if l.arbitrated || !seemsReplaced(listed, read) {
		return nil
	}
	place, err := l.Locate(ctx, version)
	if err == nil && place != InForce {
		return fmt.Errorf("%s was cleaned up and written again: %w", listed.Name, logstore.ErrNotFound)
	}
	return err
}

// seemsReplaced reports whether two entries of a name differ by more than some servers' listings and downloads always
// do: these round times, or send other ETags.
func seemsReplaced(listed, read logstore.Entry) bool {
	if ledger.SameEntry(listed, read) {
		return false
	}
	hasExactTimes := read.ETag == "" && listed.ModTime.Nanosecond() != 0 && read.ModTime.Nanosecond() != 0
	return listed.Size != read.Size || hasExactTimes || logtail.MuchLater(read.ModTime, listed.ModTime)
}
