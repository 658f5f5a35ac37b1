package feed

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	firstPoll = 10 * time.Millisecond
	// compareEvery is after how many polls the follower looks whether the last commit is still in its place.
	compareEvery = 4
	// listEvery is the longest time without a listing, which also finds what the polls can't.
	listEvery = time.Minute
)

// A follower waits for commits by asking for the name of the next one. On S3, that costs a twelfth of a listing.
//
// Its answers decide only when the log is listed. The walk does that, and checks what it finds. It also takes the times
// of commits from the listing, because reads round them differently.
type follower struct {
	store logstore.Store
	poll  time.Duration

	next   int64
	last   logstore.Entry // of the commit before next; zero if it is unknown or missing
	polls  int            // since the last commit
	missed bool           // some listing or poll since the commit before the last found nothing
}

// follow yields the commits of a query, and waits for those that don't exist yet.
func follow(ctx context.Context, log *deltalog.Log, b bounds, poll time.Duration) iter.Seq2[deltalog.Step, error] {
	return func(yield func(deltalog.Step, error) bool) {
		f := &follower{store: log.Guarded(), poll: poll, next: b.first, last: b.newest.Entry, missed: true}
		wait := func(waits int) error { return f.wait(ctx, waits) }
		for step, err := range log.WalkTable(ctx, b.newest, b.first, b.last, wait) {
			if err == nil {
				f.next, f.last, f.polls = step.Version+1, step.Entry, 0
			}
			if !yield(step, err) {
				return
			}
		}
	}
}

// wait returns when a listing may find something new. waits counts the listings in vain since the last commit.
func (f *follower) wait(ctx context.Context, waits int) error {
	// In a table that always has news, asking first only takes time. A catalog knows of a commit before it is a file.
	ask := (waits > 0 || f.missed) && storekind.ArbiterOf(f.store) == nil
	f.missed = waits > 0
	for began := time.Now(); ; f.missed = true {
		f.polls++
		if err := retry.Machine.Sleep(ctx, retry.Backoff(f.polls, firstPoll, f.poll)); err != nil {
			return err
		}
		if !ask || time.Since(began) >= listEvery || f.hasNews(ctx) {
			return nil
		}
	}
}

// hasNews reports whether the log seems to have changed. An error counts as news, and the listing reports it.
func (f *follower) hasNews(ctx context.Context) bool {
	if _, err := f.entry(ctx, f.next); !errors.Is(err, logstore.ErrNotFound) {
		return true
	}
	if f.polls%compareEvery != 0 {
		return false
	}
	before := f.last
	f.last, _ = f.entry(ctx, f.next-1)
	staysMissing := before.Name == "" && f.last.Name == ""
	return !staysMissing && !ledger.SameEntry(before, f.last)
}

func (f *follower) entry(ctx context.Context, version int64) (logstore.Entry, error) {
	file, err := f.store.Open(ctx, deltalog.CommitName(version))
	if err != nil {
		return logstore.Entry{}, err
	}
	defer file.Close() // only read: nothing is lost when closing fails
	return file.Entry(), nil
}
