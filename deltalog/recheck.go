package deltalog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file compares what the log shows with what it has shown before. Package ledger has the rules.

// record tells the ledger of a listing of some versions. It moves the listing's basis past what that reveals.
func (l *Log) record(ctx context.Context, ls *listing, from, last int64) error {
	newest := ledger.NoCheckpoint
	if len(ls.checkpoints) > 0 {
		newest = ls.checkpoints[0].id()
	}
	if last == math.MaxInt64 {
		l.state.Ledger.SeeCheckpoint(newest, from, ls.basis)
		end, _ := ls.newest()
		l.state.Strays.SeeCheckpoint(newest.Version, strays.Range{First: from, Last: end})
		if n := len(ls.commits); n > 0 {
			l.state.Ledger.SeeEnd(ls.commits[n-1].Version, ls.commits[n-1].Entry, ls.began)
		}
		if version, ok := ls.newest(); ok {
			l.state.End.See(version, ls.began)
		}
	}
	if err := l.recordCommits(ctx, ls); err != nil {
		return fmt.Errorf("comparing a commit with the one that was read: %w", err)
	}
	ls.basis = l.state.Ledger.Basis()
	ls.basis.Checkpoint = newest
	return nil
}

// recordCommits tells the ledger of listed commits. It reads those whose entries leave open whether they have changed.
func (l *Log) recordCommits(ctx context.Context, ls *listing) error {
	if !l.state.Ledger.WatchesCommits() {
		return nil
	}
	var unclear []CommitFile
	for _, c := range ls.commits {
		if doubted, _ := l.state.Ledger.Doubts(c.Version, c.Entry); doubted {
			unclear = append(unclear, c)
		} else {
			l.state.Ledger.SeeCommit(c.Version, ledger.OfEntry(c.Entry))
		}
	}
	if len(unclear) == 0 {
		return nil
	}
	settle := func(ctx context.Context, c CommitFile) (none struct{}, _ error) { return none, l.settle(ctx, ls, c) }
	for _, err := range ordered.Map(ctx, commitsAhead, ordered.Items(unclear), settle, nil) {
		if err != nil && !errors.Is(err, logstore.ErrNotFound) { // it may have been cleaned up meanwhile
			return err
		}
	}
	return nil
}

// settle compares a listed commit with what views may have taken from it: its contents, or its checksum file.
func (l *Log) settle(ctx context.Context, ls *listing, c CommitFile) error {
	_, hasText := l.state.Ledger.Doubts(c.Version, c.Entry)
	if hasText {
		// This takes one request. readFingerprint would take several for a large commit.
		text, entry, err := l.store.Get(ctx, c.Entry.Name, l.o.MaxCommitBytes)
		if err != nil {
			return err
		}
		l.state.Ledger.SeeCommit(c.Version, ledger.OfEntry(entry).WithText(xxhash.Sum64(text)))
	}
	if pair := ls.reversedAt(c.Version); pair != nil && l.state.Ledger.TrustsChecksumsAfter(c.Version) {
		switch err := l.comparePair(ctx, pair); {
		case errors.Is(err, errOtherCommit):
			l.state.Ledger.Contradict(c.Version)
		case err != nil && !unreadable(err): // no view stems from a damaged file
			return err
		}
	}
	l.state.Ledger.Settle(c.Version, c.Entry, hasText)
	return nil
}

// recordWriter tells the ledger of a commit whose checkpoint may yet respell paths. It may be older than the process.
func (l *Log) recordWriter(c *Commit) {
	if ledger.Respells(c.Info) && time.Since(c.Entry.ModTime) < ledger.WatchedFor {
		l.state.Ledger.SeeWriter(c.Info)
		l.state.Ledger.SeeRespeller(c.Version)
	}
}

// listNew is [Log.list] for a caller that follows the log. Once a minute, it also rechecks the watched commits.
func (l *Log) listNew(ctx context.Context, from int64) (*listing, error) {
	if l.state.Ledger.RecheckDue() {
		return l.recheck(ctx, from)
	}
	return l.list(ctx, from)
}

// recheck has the result of [Log.list], but starts early enough to show all watched commits to the ledger.
func (l *Log) recheck(ctx context.Context, from int64) (ls *listing, err error) {
	began := time.Now()
	for _, r := range l.state.Ledger.Ranges(from) {
		if ls, err = l.listBetween(ctx, r.First, r.Last); err != nil {
			return nil, err
		}
	}
	l.state.Ledger.Rechecked(began)
	const last = math.MaxInt64 - 1 // see [versionOf]
	ls.from = from
	ls.commits = between(ls.commits, from, last)
	ls.checksums = between(ls.checksums, from, last)
	ls.checkpoints = checkpointsBetween(ls.checkpoints, from, last)
	return ls, nil
}

// Relist lists the commits of some versions, without minding gaps. With watched, it also rechecks the watched commits.
func (l *Log) Relist(ctx context.Context, first, last int64, watched bool) (_ []CommitFile, err error) {
	var ls *listing
	if watched {
		ls, err = l.recheck(ctx, first)
	} else {
		ls, err = l.listBetween(ctx, first, last)
	}
	if err != nil {
		return nil, err
	}
	return between(ls.commits, first, last), nil
}

// ForSelection returns the head for a transaction whose files are yet to be selected, and so will be spelled as in the
// checkpoints that are known by now.
func (l *Log) ForSelection(h *Head) *Head {
	newest := l.state.Ledger.Basis().Checkpoint
	basis := ledger.BasisOf(h)
	if !newest.Supersedes(basis.Checkpoint) {
		return h
	}
	basis.Checkpoint = newest
	renewed := *h
	renewed.ledgerView = ledger.ViewAt(basis)
	return &renewed
}
