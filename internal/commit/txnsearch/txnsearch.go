// Package txnsearch looks for a transaction in a log whose older commits may be gone. It never denies a transaction
// that a missing commit may have held.
package txnsearch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// Options say where [Find] searches. The zero value searches the whole log.
type Options struct {
	From     int64  // first version
	To       *int64 // last version; nil means the newest
	Workers  int    // commits read at once; 0 means 1
	Progress func() // called for each commit that was read; may be nil
}

// A Result is what a search has found.
type Result struct {
	From, To int64 // the requested versions that exist or existed; To < From if there are none
	// Commit is the commit that contains the transaction: its own or that of its group. It is nil if no commit in the
	// log does.
	Commit *deltalog.Commit
	// Gone are the versions between From and To whose commits are no longer in the log, ascending. If Commit is nil and
	// Gone is not empty, it is unknown whether the transaction was committed: one of the missing commits may have
	// contained it.
	Gone    []deltalog.Range
	Unnamed int // commits that were read and have no transaction id
}

// Find searches for the commit that holds a transaction, such as by conflict.Holds. It reads the newest commits first.
// A commit that may have been written after a clean-up freed its name counts as gone: see [deltalog.Log.Locate].
func Find(
	ctx context.Context, log *deltalog.Log, txnID string, holds func(*deltalog.Commit, string) bool, o Options,
) (*Result, error) {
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
			return nil, fmt.Errorf("looking for transaction %s: %w", txnID, err)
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
		if c.Info == nil || c.Info.TxnID() == "" {
			s.Unnamed++
		}
		if !holds(c, txnID) {
			continue
		}
		inForce, err := IsInForce(ctx, log, version)
		if err != nil {
			return nil, fmt.Errorf("looking for transaction %s: %w", txnID, err)
		}
		if inForce {
			s.Commit = c
			break
		}
		s.lose(version)
	}
	return s, nil
}

// extent lists the log, starting at version from.
func extent(ctx context.Context, log *deltalog.Log, from int64) (*Result, error) {
	files, err := log.TrustedSince(ctx, from-1)
	var gap *deltalog.GapError
	switch {
	case errors.As(err, &gap):
		return &Result{From: from, To: gap.Version, Gone: slices.Clone(gap.Missing)}, nil
	case err != nil:
		return nil, err
	}
	return &Result{From: from, To: from + int64(len(files)) - 1}, nil
}

// extend adds commits that the store has but doesn't list yet: some stores list new names with a delay.
func (s *Result) extend(ctx context.Context, log *deltalog.Log, to *int64) error {
	for to == nil || s.To < *to {
		f, err := log.Guarded().Open(ctx, deltalog.CommitName(s.To+1))
		if errors.Is(err, logstore.ErrNotFound) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("looking for version %d: %w", s.To+1, err)
		}
		if err := f.Close(); err != nil {
			return err
		}
		s.To++
	}
	return nil
}

// cut removes the versions after the last requested one.
func (s *Result) cut(to *int64) {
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
func (s *Result) present() []int64 {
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
func (s *Result) lose(version int64) {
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

// IsInForce reports whether a commit that has just been read is known to be a part of the table.
func IsInForce(ctx context.Context, log *deltalog.Log, version int64) (bool, error) {
	place, err := log.Locate(ctx, version)
	if errors.Is(err, logstore.ErrNotFound) { // the listing lags behind, so no checkpoint covers the commit
		return true, nil
	}
	return place == deltalog.InForce, err
}
