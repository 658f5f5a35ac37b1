package deltalog

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/logstore"
)

// Following returns the commits after a head, for a caller that keeps the head's files. It takes one round trip.
//
// If continued is false, the caller has to read the table again: commits were cleaned up, or the log may have been
// replaced. This is stricter than [Log.CheckNotReplaced]: if the head had a commit, the log must still have that one.
func (l *Log) Following(ctx context.Context, known *Head) (commits []CommitFile, continued bool, err error) {
	if l.mayProbe(known) {
		// The head's commit is compared last. A clean-up that has freed a later name has deleted that commit, too.
		if commits, err = l.probe(ctx, known.Version); err == nil {
			continued, err = l.continues(ctx, known)
		}
	} else {
		var both errgroup.Group
		both.Go(func() (err error) {
			commits, err = l.After(ctx, known.Version)
			return err
		})
		both.Go(func() (err error) {
			continued, err = l.continues(ctx, known)
			return err
		})
		err = both.Wait()
	}
	if _, gap := errors.AsType[*GapError](err); gap {
		return nil, false, nil
	}
	if err != nil || !continued {
		return nil, false, err
	}
	return commits, true, nil
}

// continues reports whether the log is still the one that a head was read from.
func (l *Log) continues(ctx context.Context, known *Head) (bool, error) {
	if known.Entry.Name == "" {
		return l.continuesTable(ctx, known)
	}
	same, _, err := l.compareCommit(ctx, known)
	return same, err
}

// mayProbe reports whether the commits after a head may be found by their names. A local listing reads the whole
// directory, however late it starts. Names can be trusted only if the head has just been the newest, because some
// clean-ups delete old commits in any order.
func (l *Log) mayProbe(known *Head) bool {
	age := time.Since(known.NewestAt.Round(0)) // by the wall clock, which goes on while the machine is suspended
	return known.Entry.Name != "" && age >= 0 && age < freshListing && !l.arbitrated && !logstore.IsRemote(l.given)
}

// probe finds the commits after a version by their names.
func (l *Log) probe(ctx context.Context, version int64) (commits []CommitFile, err error) {
	for {
		version++
		entry, err := l.entryOf(ctx, CommitName(version))
		if errors.Is(err, logstore.ErrNotFound) {
			return commits, nil
		}
		if err != nil {
			return nil, err
		}
		commits = append(commits, CommitFile{version, entry})
	}
}
