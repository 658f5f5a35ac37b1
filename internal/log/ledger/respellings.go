package ledger

import "context"

// A checkpointRange has the checkpoints from a version up to a last one.
type checkpointRange struct {
	first int64
	last  Checkpoint
}

var noCheckpoints = checkpointRange{first: 0, last: NoCheckpoint}

func (r checkpointRange) has(version int64) bool {
	return r.first <= version && version <= r.last.Version
}

// A Search asks whether all checkpoints from one to another keep the paths.
type Search struct {
	From, To Checkpoint
	// FromCleared means that an earlier search has covered From.
	FromCleared bool
}

// Respelling returns a checkpoint that may spell paths differently from a known one, or [NoCheckpoint].
//
// The writer of the newest checkpoint doesn't decide that, because it may have copied the paths of an earlier one. So
// keepsPaths has to examine all that lie between. Callers share its result.
func (l *Ledger) Respelling(
	ctx context.Context, known Checkpoint, keepsPaths func(context.Context, Search) (bool, error),
) (Checkpoint, error) {
	if result, search := l.planSearch(known); search == nil {
		return result, nil
	}
	if err := l.searching.Acquire(ctx, 1); err != nil {
		return NoCheckpoint, err
	}
	defer l.searching.Release(1)
	result, search := l.planSearch(known)
	if search == nil {
		return result, nil
	}
	if keeps, err := keepsPaths(ctx, *search); err != nil || !keeps {
		return search.To, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.cleared.has(search.From.Version) {
		l.cleared.first = search.From.Version
	}
	l.cleared.last = search.To
	return NoCheckpoint, nil
}

// planSearch returns the result of [Ledger.Respelling], or the search that it takes.
func (l *Ledger) planSearch(known Checkpoint) (Checkpoint, *Search) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.foreign.Supersedes(known):
		return NoCheckpoint, nil
	case l.respelledUpTo >= max(known.Version, 0):
		return l.foreign, nil
	case !l.cleared.has(known.Version), l.foreign.Version < l.cleared.last.Version:
		return NoCheckpoint, &Search{From: known, To: l.foreign}
	case l.cleared.last != l.foreign:
		return NoCheckpoint, &Search{From: l.cleared.last, To: l.foreign, FromCleared: true}
	}
	return NoCheckpoint, nil
}

// SeeRespeller records that an old delta-rs has written the commit or a checkpoint of a version. Views from before
// then trust no further checkpoint of another process.
func (l *Ledger) SeeRespeller(version int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.respelledUpTo = max(l.respelledUpTo, version)
}
