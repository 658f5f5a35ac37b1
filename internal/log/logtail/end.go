package logtail

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/logstore"
)

// A clean-up deletes old commits, maybe in any order, and their names become free again. So a free name is the end of
// the log only if the log ended before that name so recently that no later commit can have been deleted.

// SparedAge is the age up to which commits survive any clean-up, even a manual one, if [SparesYoung] holds.
const SparedAge = time.Minute

// ConfirmedFor is how long a writer relies on a read which has shown that its table wasn't dropped.
const ConfirmedFor = time.Second

// SparesYoung reports whether clean-ups by a table's own retention spare young commits. An invalid one proves nothing.
func SparesYoung(properties map[string]string) bool {
	kept, err := property.LogKept(properties)
	return err == nil && kept > SparedAge
}

// Recent reports whether less time than SparedAge has passed. A monotonic clock stands still while the machine is
// suspended, and a wall clock can be set, so the longer of the two durations counts. If then is in the future, the
// clock was set back, and nothing is proven.
func Recent(then, now time.Time) bool {
	passed := now.Sub(then)
	return passed >= 0 && max(passed, now.Round(0).Sub(then.Round(0))) < SparedAge
}

// MuchLater reports whether so much time lies between two files that a clean-up may have come in between. Shorter
// times are common: some writers prepare a file before they know its version. An unknown time proves nothing.
func MuchLater(t, than time.Time) bool {
	return !than.IsZero() && t.Sub(than) >= SparedAge
}

// An Outcome says what follows the commits that a [Probe] has found.
type Outcome int

// The zero Outcome proves nothing.
const (
	Expired Outcome = iota // a clean-up may have come in between, so no response counts: list the log
	Failed                 // the request for the next name has failed
	More                   // all names are taken
	Gap                    // a name after a free one is taken or has failed, so the log may have a gap: list it
	Ended                  // the log had no later commit when the probe began
)

// A Probe looks for the end of a log by the names of its commits, which takes one round trip.
type Probe[Commit any] struct {
	// Read requests a commit. For a free name, its error matches [logstore.ErrNotFound].
	Read func(ctx context.Context, version int64) (Commit, error)
	// Trusted reports whether the caller's knowledge of the log's end is still recent enough.
	Trusted func() bool
	// Drop frees a commit that isn't returned. It may be nil.
	Drop func(Commit)
}

// Ask requests some consecutive names at once, and returns the commits before the first that is free or has failed.
// There is an error exactly if the outcome is Failed.
func (p Probe[Commit]) Ask(ctx context.Context, first int64, names int) (_ []Commit, outcome Outcome, err error) {
	commits := make([]Commit, names)
	errs := make([]error, names)
	var asking sync.WaitGroup
	for i := range names {
		asking.Go(func() { commits[i], errs[i] = p.Read(ctx, first+int64(i)) })
	}
	asking.Wait()
	found := 0
	for found < names && errs[found] == nil {
		found++
	}
	switch {
	case !p.Trusted(): // asked last, because the requests may have taken long
		outcome = Expired
		found = 0
	case found == names:
		outcome = More
	case mayBeTaken(errs[found]):
		outcome = Failed
		err = errs[found]
	case slices.ContainsFunc(errs[found:], mayBeTaken):
		outcome = Gap
	default:
		outcome = Ended
	}
	for i := found; i < names && p.Drop != nil; i++ {
		if errs[i] == nil {
			p.Drop(commits[i])
		}
	}
	return commits[:found], outcome, err
}

// mayBeTaken reports whether the response for a name fails to prove that it is free.
func mayBeTaken(err error) bool { return !errors.Is(err, logstore.ErrNotFound) }
