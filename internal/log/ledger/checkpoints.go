package ledger

import (
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/logstore"
)

// hintEvery is the time between polls for a checkpoint, beside writers that aren't known to respell paths.
const hintEvery = time.Minute

// A Checkpoint identifies a checkpoint in a listing.
type Checkpoint struct {
	Version        int64
	size, modified int64 // of its first file, because delta-rs replaces an existing checkpoint
}

// NoCheckpoint is older than all checkpoints.
var NoCheckpoint = Checkpoint{Version: -1}

// CheckpointOf returns the checkpoint that begins with a file.
func CheckpointOf(version int64, first logstore.Entry) Checkpoint {
	return Checkpoint{Version: version, size: first.Size, modified: first.ModTime.UnixNano()}
}

// Supersedes reports whether new readers take their paths from this checkpoint instead of another one.
func (c Checkpoint) Supersedes(o Checkpoint) bool { return c.Version >= o.Version && c != o }

// UpTo returns what a view of a version can know of the checkpoint. For a later checkpoint, that is only the version
// from which on all checkpoints are new to the view.
func (c Checkpoint) UpTo(version int64) Checkpoint {
	if c.Version > version {
		return Checkpoint{Version: version}
	}
	return c
}

// IsListed reports whether c stands for a file, and not just for a version.
func (c Checkpoint) IsListed() bool { return c.size > 0 }

// MayBeCopyOf reports whether two checkpoints differ at most in their times.
func (c Checkpoint) MayBeCopyOf(o Checkpoint) bool { return c.Version == o.Version && c.size == o.size }

// MayBeRespelled reports whether decoding a path and encoding it again may change it. All writers escape a percent
// sign, but they disagree on other characters.
func MayBeRespelled(path string) bool {
	return strings.Count(path, "%") != strings.Count(path, "%25") || strings.ContainsFunc(path, mayGetEscaped)
}

func mayGetEscaped(r rune) bool {
	return r <= ' ' || r > '~' || strings.ContainsRune("\"#*<>?[\\]^`{|}", r)
}

// Writing records that this process writes the checkpoint of a version, which keeps all paths.
func (l *Ledger) Writing(version int64) (end func(written bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writing = version
	return func(written bool) {
		if !written {
			l.disown(version)
		}
	}
}

// disown records that another process may have been faster with a checkpoint.
func (l *Ledger) disown(version int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writing = -1
	if l.newest.Version == version {
		l.foreign = l.newest
	}
}

// SeeCheckpoint records the newest checkpoint in a listing of all versions from one on. before is the basis from when
// the listing began.
func (l *Ledger) SeeCheckpoint(c Checkpoint, from int64, before Basis) {
	l.mu.Lock()
	defer l.mu.Unlock()
	deleted := c != l.newest && from <= l.newest.Version && before.Checkpoint == l.newest
	if !c.Supersedes(l.newest) && !deleted {
		return
	}
	if !c.Supersedes(l.newest) { // the log may have been replaced
		l.cleared = noCheckpoints
	}
	own := c.Version == l.writing && c.Version > l.newest.Version
	if !own {
		l.foreign = c
	}
	l.newest = c
}

// Foreign returns the last checkpoint of another process.
func (l *Ledger) Foreign() Checkpoint {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.foreign
}

// SeeWriter records that another process has just committed, and so may write a checkpoint. info may be nil.
func (l *Ledger) SeeWriter(info *action.CommitInfo) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.otherAt = time.Now()
	if Respells(info) {
		l.respellerAt = l.otherAt
	}
}

// oldClient matches the Python package before 1.0, and the Rust crate before 0.27.
var oldClient = lazy.Regexp(`^"delta-rs\.(py-0|0\.(1?[0-9]|2[0-6]))\.`)

// Respells reports whether a commit is by delta-rs before 1.0. info may be nil.
func Respells(info *action.CommitInfo) bool {
	return info != nil && oldClient().Match(info.Get("clientVersion"))
}

// HintDue reports whether a caller that depends on a spelling has to poll for a new checkpoint. Listings may miss one:
// it is written after its commit, and a writer that has lost a race reads commits by their names.
func (l *Ledger) HintDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	mayFollow := func(commit time.Time) bool { return !commit.IsZero() && l.hintedAt.Before(commit.Add(WatchedFor)) }
	return mayFollow(l.respellerAt) || mayFollow(l.otherAt) && time.Since(l.hintedAt) >= hintEvery
}

// Hinted records such a poll, which began at some time.
func (l *Ledger) Hinted(began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hintedAt = began
}
