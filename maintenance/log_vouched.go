package maintenance

import (
	"slices"

	"github.com/deltaskip/deltaskip/logstore"
)

// Checksum files vouch for the expired commits only if the checkpoint that stays agrees with one, and each checkpoint
// before it has one. After a checkpoint without a checksum file, a writer may have counted the files of a wrong
// checkpoint. The checksum files of older checkpoints prove nothing by themselves, because a clean-up doesn't compare
// them. So if anything is in doubt, all expired commits are compared.

// An olderLog has what a listing shows of the log up to some version. It keeps nothing for an ordinary commit.
type olderLog struct {
	checkpoints []listedCheckpoint // complete ones, oldest first
	runs        []commitRun        // oldest first
	large       map[int64]int64    // the sizes of the commits over smallCommitBytes, by version

	sets       checkpointSets
	lastCommit logstore.Entry
}

type listedCheckpoint struct {
	version     int64
	names       []string
	hasChecksum bool
}

// A commitRun is consecutive versions whose commits the log has.
type commitRun struct{ first, last int64 }

// add takes the next file of a listing, in which a version's checkpoints come before its other files.
func (l *olderLog) add(e logstore.Entry, f logFile) {
	switch {
	case f.hidden, f.compacted:
	case f.kind == commitFile:
		l.addCommit(e, f.version)
	case f.kind == otherFile:
		for i := len(l.checkpoints) - 1; i >= 0 && l.checkpoints[i].version == f.version; i-- {
			l.checkpoints[i].hasChecksum = true
		}
	default:
		if names := l.sets.add(e.Name, f); names != nil {
			l.checkpoints = append(l.checkpoints, listedCheckpoint{version: f.version, names: slices.Clone(names)})
		}
	}
}

func (l *olderLog) addCommit(e logstore.Entry, version int64) {
	if l.continuesRun(e, version) {
		l.runs[len(l.runs)-1].last = version
	} else {
		l.runs = append(l.runs, commitRun{version, version})
	}
	l.lastCommit = e
	if e.Size <= smallCommitBytes {
		return
	}
	if l.large == nil {
		l.large = map[int64]int64{}
	}
	l.large[version] = e.Size
}

// continuesRun reports whether a commit follows the last one. A frozen writer can create a version again that a
// clean-up has deleted. That commit isn't part of the table. It begins a run, and is far younger than the next one.
func (l *olderLog) continuesRun(e logstore.Entry, version int64) bool {
	if len(l.runs) == 0 {
		return false
	}
	run := l.runs[len(l.runs)-1]
	buried := run.first == run.last && l.lastCommit.ModTime.Sub(e.ModTime) > minAge
	return run.last+1 == version && !buried
}

// unvouched returns the part of the log that has to be compared with the checkpoint that stays, or nil. Commits before
// a gap can't be compared, because a missing commit may have removed their files.
func (l *olderLog) unvouched(base listedCheckpoint, i inspection) *stretch {
	at := slices.IndexFunc(l.runs, func(r commitRun) bool { return r.first <= base.version && base.version <= r.last })
	if at < 0 {
		return nil
	}
	run := l.runs[at]
	s := &stretch{first: run.first, base: base, metadata: i.metadata, large: l.large}
	vouched := i.Verified && (base.hasChecksum || i.UsedOlderFiles)
	for _, c := range l.checkpoints {
		if c.version < run.first-1 || c.version >= base.version {
			continue
		}
		if run.first > 0 && c.version <= run.first { // an earlier clean-up has deleted what could contradict it
			s.older = &c
			s.first = c.version + 1
			continue
		}
		vouched = vouched && c.hasChecksum
		if s.older == nil && run.first > 0 { // only this checkpoint has the files from before the commits
			s.older = &c
		}
	}
	if vouched {
		return nil
	}
	return s
}
