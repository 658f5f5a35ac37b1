package deltalog

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/base/property"
	"github.com/deltaskip/deltaskip/logstore"
)

// Following returns the commits after a head, for a caller that keeps the head's files. It takes one round trip. In a
// store whose listings can't start at a name, it takes more if there are several commits, or if the head is old.
//
// If continued is false, the caller has to read the table again: commits were cleaned up, or the log may have been
// replaced. This is stricter than [Log.CheckNotReplaced]: if the head had a commit, the log must still have that one.
//
// It serves the index of files. Most programs need only conflict.Index.
func (l *Log) Following(ctx context.Context, known *Head) (commits []CommitFile, continued bool, err error) {
	if l.mayProbe(known) && !logstore.IsRemote(l.given) {
		// The head's commit is compared last. A clean-up that has freed a later name has deleted that commit, too.
		if commits, err = l.commitsAfter(ctx, known); err == nil {
			continued, err = l.continues(ctx, known)
		}
	} else {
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
	if err != nil || !continued {
		return nil, false, err
	}
	return commits, true, nil
}

// commitsAfter finds the commits after a head: by their names if a listing would cost more, and names can be trusted.
func (l *Log) commitsAfter(ctx context.Context, known *Head) ([]CommitFile, error) {
	if l.mayProbe(known) {
		commits, complete, err := l.probe(ctx, known.Version)
		if err != nil || complete && l.mayProbe(known) { // the requests may have taken long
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
	same, _, err := l.compareCommit(ctx, known)
	return same, err
}

// sparedAge is the age up to which commits survive clean-ups, unless the table's retention is shorter.
const sparedAge = time.Minute

// mayProbe reports whether the commits after a head may be found by their names. A local listing reads the whole
// directory, however late it starts, and so do those of some remote stores. Names can be trusted only if the head has
// just been the newest, because some clean-ups delete old commits in any order.
func (l *Log) mayProbe(known *Head) bool {
	age := time.Since(known.NewestAt.Round(0)) // by the wall clock, which goes on while the machine is suspended
	switch {
	case known.Entry.Name == "" || age < 0 || l.arbitrated:
		return false
	case !logstore.IsRemote(l.given):
		return age < freshListing
	case known.Metadata == nil || !listsWholeLog(l.given):
		return false
	}
	kept, err := property.LogKept(known.Metadata.Configuration)
	return err == nil && kept > sparedAge && age < sparedAge
}

// listsWholeLog reports whether a store, or one that it wraps, says that its listings can't start at a name.
func listsWholeLog(s logstore.Store) bool {
	for {
		switch store := s.(type) {
		case interface{ ListsWholeLog() bool }:
			return store.ListsWholeLog()
		case logstore.Wrapper:
			s = store.Unwrap()
		default:
			return false
		}
	}
}

// A probe of a remote store asks for several names at once, and for more each time that all of them are taken.
const (
	firstProbes = 2
	probeGrowth = 4
	maxProbes   = 128
)

// probe finds the commits after a version by their names. complete is false if one follows a free name. Only a listing
// can tell whether that commit has just been written, or the log has a gap.
func (l *Log) probe(ctx context.Context, version int64) (commits []CommitFile, complete bool, err error) {
	names := 1
	remote := logstore.IsRemote(l.given)
	if remote {
		names = firstProbes
	}
	for {
		found, err := l.commitsAmong(ctx, version+1, names)
		if err != nil {
			return nil, false, err
		}
		commits = append(commits, found...)
		version += int64(len(found))
		if len(found) < names {
			return commits, len(found) == 0 || found[len(found)-1].Version == version, nil
		}
		if remote {
			names = min(names*probeGrowth, maxProbes)
		}
	}
}

// commitsAmong asks for the names of some consecutive versions at once, and returns the commits that exist.
func (l *Log) commitsAmong(ctx context.Context, first int64, names int) ([]CommitFile, error) {
	files := make([]CommitFile, names)
	var asking errgroup.Group
	for i := range files {
		f := &files[i]
		f.Version = first + int64(i)
		asking.Go(func() (err error) {
			f.Entry, err = l.entryOf(ctx, CommitName(f.Version))
			if errors.Is(err, logstore.ErrNotFound) {
				f.Version = -1
				return nil
			}
			return err
		})
	}
	err := asking.Wait()
	return slices.DeleteFunc(files, func(f CommitFile) bool { return f.Version < 0 }), err
}
