package conflict

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/errtext"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Fate is what became of a transaction whose outcome was unknown.
type Fate uint8

// The fates. The zero Fate decides nothing.
const (
	StillOpen Fate = iota // the log hasn't reached the version yet: the write may still take effect
	Landed                // the transaction is committed
	Lost                  // another transaction has the version: this one is not committed and never will be
	// VersionGone: the log has newer versions, but no longer has this one, or it is uncertain whether its file is the
	// commit that the table has. So it is unknown whether the transaction was committed. Look for its rows in the table
	// before writing them again.
	VersionGone
)

// String returns the fate in plain words.
func (f Fate) String() string {
	switch f {
	case StillOpen:
		return "still open"
	case Landed:
		return "landed"
	case Lost:
		return "lost"
	case VersionGone:
		return "version gone"
	}
	return "unknown fate"
}

// Resolve finds out what became of the transaction that an [OutcomeUnknownError] is about. If the transaction was
// offered for a shared version and no version has decided it, Resolve withdraws it by writing a version without files.
//
// After [StillOpen] or an error, ask again later. The next commit of any writer decides. In an idle table, make an
// empty one: call [GroupCommitter.Pause] with a function that does nothing.
func (c *Committer) Resolve(ctx context.Context, e *OutcomeUnknownError) (_ Fate, err error) {
	ctx, explain := c.track(ctx)
	defer explain(&err)
	if e.Offer != "" {
		return c.resolveOffer(ctx, e)
	}
	s, err := FindTransaction(ctx, c.log, e.TxnID, FindOptions{From: e.Version, To: &e.Version})
	switch {
	case err != nil:
		return StillOpen, err
	case s.Commit != nil:
		return c.landed(ctx)
	case len(s.Gone) > 0:
		return VersionGone, nil
	case s.To < s.From:
		return StillOpen, nil
	}
	switch inForce, err := isInForce(ctx, c.log, e.Version); {
	case err != nil:
		return StillOpen, err
	case !inForce: // the other commit may have been written after a clean-up deleted ours
		return VersionGone, nil
	}
	return Lost, nil
}

// isInForce reports whether a commit that has just been read is known to be a part of the table.
func isInForce(ctx context.Context, log *deltalog.Log, version int64) (bool, error) {
	place, err := log.Locate(ctx, version)
	if errors.Is(err, logstore.ErrNotFound) { // the listing lags behind, so no checkpoint covers the commit
		return true, nil
	}
	return place == deltalog.InForce, err
}

// FindOptions configure where [FindTransaction] searches. The zero FindOptions searches the whole log.
type FindOptions struct {
	From     int64  // first version
	To       *int64 // last version; nil means the newest
	Workers  int    // commits read at once; 0 means 1
	Progress func() // called for each commit that was read; may be nil
	// Printed also accepts an id in the form that Delta on Spark prints in its messages: the first eight digits of a
	// UUID.
	Printed bool
}

// A Search is the result of searching a log for one transaction.
type Search struct {
	From, To int64 // the requested versions that exist or existed; To < From if there are none
	// Commit is the commit that contains the transaction: its own or that of its group. It is nil if no commit in the
	// log does.
	Commit *WinnerInfo
	// Gone are the versions between From and To whose commits are no longer in the log, ascending. If Commit is nil and
	// Gone is not empty, it is unknown whether the transaction was committed: one of the missing commits may have
	// contained it.
	Gone    []deltalog.Range
	Unnamed int // commits that were read and have no transaction id
}

// FindTransaction searches for a transaction by the id in its commitInfo. The newest commits are read first. A
// commit that may have been written after a clean-up freed its name counts as gone: see [deltalog.Log.Locate].
func FindTransaction(ctx context.Context, log *deltalog.Log, txnID string, o FindOptions) (*Search, error) {
	s, err := extent(ctx, log, o.From)
	if err != nil {
		return nil, err
	}
	if err := s.extend(ctx, log, o.To); err != nil {
		return nil, err
	}
	s.cut(o.To)
	read := func(ctx context.Context, version int64) (*deltalog.Commit, error) {
		c, err := log.Commit(ctx, version)
		if errors.Is(err, logstore.ErrNotFound) { // cleaned up since the listing
			return nil, nil
		}
		return c, err
	}
	versions := s.present()
	next := 0
	for c, err := range ordered.Map(ctx, max(o.Workers, 1), ordered.Items(versions), read, nil) {
		if err != nil {
			return nil, errtext.Errorf("conflict: looking for transaction %s: %w", txnID, err)
		}
		version := versions[next]
		next++
		if c == nil {
			s.lose(version)
			continue
		}
		if o.Progress != nil {
			o.Progress()
		}
		id := ""
		if c.Info != nil {
			id = c.Info.TxnID()
		}
		if id == "" {
			s.Unnamed++
		}
		if !Holds(c, txnID) && !(o.Printed && printed(id, txnID)) {
			continue
		}
		inForce, err := isInForce(ctx, log, version)
		if err != nil {
			return nil, errtext.Errorf("conflict: looking for transaction %s: %w", txnID, err)
		}
		if inForce {
			info := InfoOf(c)
			s.Commit = &info
			break
		}
		s.lose(version)
	}
	return s, nil
}

// printed reports whether text is the form in which Delta on Spark prints an id: a UUID up to its first hyphen.
func printed(id, text string) bool {
	start, _, ok := strings.Cut(id, "-")
	return ok && len(id) == len("00000000-0000-0000-0000-000000000000") && len(start) == 8 &&
		strings.EqualFold(start, text)
}

// extent lists the log, starting at version from.
func extent(ctx context.Context, log *deltalog.Log, from int64) (*Search, error) {
	files, err := log.TrustedSince(ctx, from-1)
	var gap *deltalog.GapError
	switch {
	case errors.As(err, &gap):
		return &Search{From: from, To: gap.Version, Gone: slices.Clone(gap.Missing)}, nil
	case err != nil:
		return nil, err
	}
	return &Search{From: from, To: from + int64(len(files)) - 1}, nil
}

// extend adds commits that the store has but doesn't list yet: some stores list new names with a delay.
func (s *Search) extend(ctx context.Context, log *deltalog.Log, to *int64) error {
	for to == nil || s.To < *to {
		f, err := log.Guarded().Open(ctx, deltalog.CommitName(s.To+1))
		if errors.Is(err, logstore.ErrNotFound) {
			return nil
		}
		if err != nil {
			return errtext.Errorf("conflict: looking for version %d: %w", s.To+1, err)
		}
		if err := f.Close(); err != nil {
			return err
		}
		s.To++
	}
	return nil
}

// cut removes the versions after the last requested one.
func (s *Search) cut(to *int64) {
	if to == nil || *to >= s.To {
		return
	}
	s.To = *to
	s.Gone = slices.DeleteFunc(s.Gone, func(r deltalog.Range) bool { return r.First > s.To })
	if n := len(s.Gone); n > 0 {
		s.Gone[n-1].Last = min(s.Gone[n-1].Last, s.To)
	}
}

// present returns the versions whose commits were listed, newest first.
func (s *Search) present() []int64 {
	var versions []int64
	next := s.From
	for _, r := range append(slices.Clone(s.Gone), deltalog.Range{First: s.To + 1}) {
		for ; next < r.First; next++ {
			versions = append(versions, next)
		}
		next = r.Last + 1
	}
	slices.Reverse(versions)
	return versions
}

// lose records that the commit of a version is gone after all.
func (s *Search) lose(version int64) {
	i, _ := slices.BinarySearchFunc(s.Gone, version, func(r deltalog.Range, v int64) int { return int(r.First - v) })
	s.Gone = slices.Insert(s.Gone, i, deltalog.Range{First: version, Last: version})
	if i+1 < len(s.Gone) && s.Gone[i+1].First == version+1 {
		s.Gone[i].Last = s.Gone[i+1].Last
		s.Gone = slices.Delete(s.Gone, i+1, i+2)
	}
	if i > 0 && s.Gone[i-1].Last == version-1 {
		s.Gone[i-1].Last = s.Gone[i].Last
		s.Gone = slices.Delete(s.Gone, i, i+1)
	}
}
