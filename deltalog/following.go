package deltalog

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
)

// Following returns the commits after a head, for a caller that keeps the head's files. It takes one round trip. In a
// store whose listings can't start at a name, it takes more if there are several commits, or if the head is old.
//
// If continued is false, the caller has to read the table again: commits were cleaned up, or the log may have been
// replaced. This is stricter than [Log.CheckNotReplaced]: if the head had a commit, the log must still have that one.
func (l *Log) Following(ctx context.Context, known *Head) (commits []CommitFile, continued bool, err error) {
	switch {
	case l.mayProbe(known) && !storekind.IsRemote(l.given):
		// The head's commit is compared last. A clean-up that has freed a later name has deleted that commit, too.
		if commits, err = l.commitsAfter(ctx, known); err == nil {
			continued, err = l.continues(ctx, known)
		}
	case l.listingMayConfirm(known):
		commits, continued, err = l.followByListing(ctx, known)
	default:
		var both errgroup.Group
		both.Go(func() (err error) {
			commits, err = l.commitsAfter(ctx, known)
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
	if err != nil || !continued || ledger.BasisOf(known).Outdated() {
		return nil, false, err
	}
	return commits, true, nil
}

// listingMayConfirm reports whether the listing after a head is likely to prove that its commit is unchanged. That
// commit must have been read: a head from a checksum file may describe another commit than its entry does.
func (l *Log) listingMayConfirm(known *Head) bool {
	lists := storekind.IsRemote(l.given) && !l.arbitrated && !l.mayProbe(known)
	return lists && known.hash != 0 && known.Entry.ETag != "" && !l.state.Ledger.EntriesVary.Load()
}

// followByListing reads the commit of a head again only if the listing shows another entry for it.
func (l *Log) followByListing(ctx context.Context, known *Head) (commits []CommitFile, continued bool, err error) {
	ls, commits, err := l.listAfter(ctx, known.Version)
	if err != nil {
		return nil, false, err
	}
	own := between(ls.commits, known.Version, known.Version)
	if len(own) > 0 && ledger.SameEntry(own[0].Entry, known.Entry) {
		return commits, true, nil
	}
	continued, err = l.continues(ctx, known)
	if continued { // later calls read the commit while they list, which saves this round trip
		l.state.Ledger.EntriesVary.Store(true)
	}
	return commits, continued, err
}

// commitsAfter finds the commits after a head: by their names if a listing would cost more, and names can be trusted.
func (l *Log) commitsAfter(ctx context.Context, known *Head) ([]CommitFile, error) {
	if l.mayProbe(known) && !l.state.Ledger.RecheckDue() {
		commits, complete, err := l.probe(ctx, known)
		if err != nil || complete {
			return commits, err
		}
	}
	return l.After(ctx, known.Version)
}

// continues reports whether the log is still the one that a head was read from.
func (l *Log) continues(ctx context.Context, known *Head) (bool, error) {
	if known.Entry.Name == "" {
		return l.continuesTable(ctx, known)
	}
	verdict, err := l.compareCommit(ctx, known)
	return verdict == ledger.Same, err
}

// mayProbe reports whether the commits after a head may be found by their names. A local listing reads the whole
// directory, however late it starts, and so do those of some remote stores. Names can be trusted only if the head has
// just been the newest, because some clean-ups delete old commits in any order.
func (l *Log) mayProbe(known *Head) bool {
	age := time.Since(known.NewestAt.Round(0)) // by the wall clock, which goes on while the machine is suspended
	switch {
	case known.Entry.Name == "" || age < 0 || l.arbitrated:
		return false
	case !storekind.IsRemote(l.given):
		return age < freshListing
	case known.Metadata == nil || !storekind.ListsWholeLog(l.given):
		return false
	}
	return logtail.SparesYoung(known.Metadata.Configuration) && logtail.Recent(known.NewestAt, time.Now())
}

// A probe of a remote store asks for several names at once, and for more each time that all of them are taken.
const (
	firstProbes = 2
	probeGrowth = 4
	maxProbes   = 128
)

// probe finds the commits after a head by their names. If complete is false, the log has to be listed.
func (l *Log) probe(ctx context.Context, known *Head) (commits []CommitFile, complete bool, err error) {
	probe := logtail.Probe[CommitFile]{
		Read: func(ctx context.Context, version int64) (CommitFile, error) {
			entry, err := l.entryOf(ctx, CommitName(version))
			return CommitFile{Version: version, Entry: entry}, err
		},
		Trusted: func() bool { return l.mayProbe(known) },
	}
	names := 1
	remote := storekind.IsRemote(l.given)
	if remote {
		names = firstProbes
	}
	for {
		found, outcome, err := probe.Ask(ctx, known.Version+1+int64(len(commits)), names)
		commits = append(commits, found...)
		if outcome != logtail.More {
			return commits, outcome == logtail.Ended, err
		}
		if remote {
			names = min(names*probeGrowth, maxProbes)
		}
	}
}
