package hazards

import (
	"context"
	"errors"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// searchedAtOnce is how many commits a search reads at once.
	searchedAtOnce = 32
	// searchedBack limits a search among the commits from before the log was opened, and among those that are older
	// than usualSweep. A busy table has too many of them to read for one commit.
	searchedBack = 1000
)

// A Reader reads the commit of a version. It returns nil for a damaged commit, and an error that matches
// [logstore.ErrNotFound] for a missing one.
type Reader func(ctx context.Context, version int64) (*Commit, error)

// ConfirmEnds makes sure that the VACUUMs which have chosen the files of some time have ended, if they seem to have.
// The end of an earlier VACUUM, whose start is unseen, could be taken for theirs.
func (r *Record) ConfirmEnds(ctx context.Context, reader Reader, written time.Time, version int64) error {
	if _, swept := r.Sweeping(written); swept || !r.chosen(written) {
		return nil
	}
	return r.Search(ctx, reader, time.Time{}, version)
}

// Search reads the unseen commits from some time up to a version, which takes a request for each. It goes back no
// further than a running VACUUM may have begun, or than searchedBack allows. It skips damaged and missing commits.
// [Record.Misses] still reports all that it hasn't read.
func (r *Record) Search(ctx context.Context, reader Reader, since time.Time, version int64) error {
	s := search{record: r, reader: reader, began: time.Now(), since: since, newest: version, next: version}
	for !s.done() {
		if err := s.readSome(ctx); err != nil {
			return err
		}
	}
	return nil
}

// A search goes through the unseen commits, from the newest one down.
type search struct {
	record       *Record
	reader       Reader
	began, since time.Time
	newest, next int64 // versions
	cleanedUp    bool  // the log has no earlier commits
}

// wants reports whether the search reads the last commit of a gap.
func (s *search) wants(g gap) bool {
	age := usualSweep
	if s.newest-g.last < searchedBack {
		age = longestSweep
	}
	return g.last >= g.floor && g.reaches(s.since) && g.reaches(s.began.Add(-age))
}

func (s *search) done() bool {
	g, ok := s.record.lastGap(s.next)
	return s.cleanedUp || !ok || !s.wants(g)
}

// readSome reads the next commits. Searches take turns, because most need the same commits. A turn is one round trip,
// so a long search doesn't hold up a short one.
func (s *search) readSome(ctx context.Context) error {
	if err := s.record.searching.Acquire(ctx); err != nil {
		return err
	}
	defer s.record.searching.Release()
	var versions []int64
	for unseen := range s.record.unseenWhile(s.next, s.wants)(ctx) {
		versions = append(versions, unseen)
		if len(versions) == searchedAtOnce {
			break
		}
	}
	missing := 0
	for f, err := range ordered.Map(ctx, searchedAtOnce, ordered.Items(versions), s.read, nil) {
		if err != nil {
			return err
		}
		if f.commit != nil {
			s.record.See(f.commit)
		}
		if f.missing {
			missing++
		}
		s.next = f.version - 1
		if s.done() {
			break
		}
	}
	s.cleanedUp = missing == searchedAtOnce
	return nil
}

// A finding is what the log has for a version.
type finding struct {
	version int64
	commit  *Commit // nil if it is missing or damaged
	missing bool
}

// read fails only for errors that another attempt may not have.
func (s *search) read(ctx context.Context, version int64) (finding, error) {
	commit, err := s.reader(ctx, version)
	if errors.Is(err, logstore.ErrNotFound) {
		return finding{version: version, missing: true}, nil
	}
	return finding{version: version, commit: commit}, err
}
