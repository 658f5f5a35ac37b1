package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/claims"
)

const (
	// checkTime is how long a collector may take for one offer, in round trips. All other offers wait meanwhile.
	checkTime = 100
	// maxRefusalBytes limits the reason in the log.
	maxRefusalBytes = 300
)

// refuse makes the next version refuse the offer.
func (p *pendingOffer) refuse(reason error) {
	text := reason.Error()
	if c := (*Conflict)(nil); errors.As(reason, &c) {
		// Without values of rows.
		text = fmt.Sprintf("%s with version %d: %s", c.Kind.Exception(), c.Winner.Version, c.Reason)
	}
	p.refusal = strings.ToValidUTF8(text[:min(len(text), maxRefusalBytes)], "")
	p.candidate = nil
}

// ready reports whether the version after head may decide the offer: all versions that may have done so were searched.
func (p *pendingOffer) ready(head *deltalog.Head) bool {
	return !p.decided && p.checkedAt == head
}

// checkOffers brings every offer up to a version. Afterwards an offer is decided, ready to be accepted or refused, or
// left alone because the versions since its read version can't be read.
func (k *collector) checkOffers(ctx context.Context, head *deltalog.Head) {
	now, next := k.c.o.Clock.Now(), head.Version+1
	oldest := next
	for _, p := range k.pending {
		p.searched, p.checkedAt = max(p.searched, p.from), nil
		expired := now.After(p.expires) || now.Round(0).After(p.expires) // see recent for why both clocks count
		// An offer that was searched further than the log goes belongs to a table that has been restored from a backup.
		p.decided = p.last() < next || expired || p.searched > max(next, p.from)
		if !p.decided {
			oldest = min(oldest, p.searched)
		}
	}
	k.dropDecided(ctx)
	commits := k.c.commitsUpTo(ctx, head, oldest)
	definition := definitionHash(head.Protocol, head.Metadata)
	eachAtOnce(k.pending, func(p *pendingOffer) {
		missed := next - p.searched
		// It has read a version that this log lacks, or commits are missing.
		if missed < 0 || missed > int64(len(commits)) {
			return
		}
		unseen := commits[int64(len(commits))-missed:]
		p.decided = slices.ContainsFunc(unseen, func(c *deltalog.Commit) bool {
			_, ok := decides(c, p.offerName)
			return ok
		})
		if !p.decided && p.refusal == "" {
			if err := k.check(ctx, p, head, definition, unseen); err != nil {
				p.refuse(err)
			}
		}
		p.searched, p.checkedAt = next, head
	})
	k.dropDecided(ctx)
}

// commitsUpTo returns the commits from a version up to head. If they can't all be read, it returns the last ones, as
// far as the tail has them. Usually it has all: only a committer that has just opened the table needs the log.
func (c *Committer) commitsUpTo(ctx context.Context, head *deltalog.Head, from int64) (commits []*deltalog.Commit) {
	table, bytes := head.Metadata.ID, int64(0)
	for commit, err := range c.commitsBetween(ctx, table, from, head.Version) {
		if err == nil {
			bytes += heldBytes(commit.Entry)
		}
		if err != nil || bytes > c.checker.o.MaxMemoryBytes {
			break
		}
		commits = append(commits, commit)
	}
	for ; int64(len(commits)) < head.Version+1-from; from++ {
		commits, _ = c.tail.since(table, from+1)
		commits = commits[:min(int64(len(commits)), head.Version-from)]
	}
	return commits
}

// errRedefined is the reason for refusing an offer that was prepared for another protocol or other metadata. Whether
// the transaction can adopt them depends on what its writer supports.
var errRedefined = errors.New("the table's protocol or metadata has changed")

// errVacuumed is the reason for refusing an offer that is older than a VACUUM, or than a pause, in which one may have
// run unlogged. Other engines can be told to keep nothing, whatever the table's retention is. That seems safe while no
// writer runs, but a dead or waiting one may have left an offer.
var errVacuumed = errors.New("a VACUUM may have deleted its files")

// check checks an offer against the commits that lead to head, and rebases it. Any error is a reason to refuse it.
func (k *collector) check(
	ctx context.Context, p *pendingOffer, head *deltalog.Head, definition string, commits []*deltalog.Commit,
) (err error) {
	defer recoverTo(&err)
	if p.candidate == nil {
		if p.checker, p.candidate, err = k.c.candidateOf(p, head, definition); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, k.c.sharing.timeout(checkTime))
	defer cancel()
	if others := len(k.pending) > 1; others || len(commits) > 0 {
		defer p.checker.prefetchWritten(ctx, p.candidate, others)()
	}
	p.checker.prefetchVectors(ctx, p.candidate, commits)
	for _, commit := range commits {
		if commit.Protocol != nil || commit.Metadata != nil {
			return errRedefined
		}
		if isVacuum(commit) || claims.AnnouncesPause(commit.Info) {
			return errVacuumed
		}
		w, err := p.checker.keep(ctx, newWinner(commit))
		if err != nil {
			return err
		}
		err = p.checker.against(ctx, p.candidate, w) // also finds the transaction if another call has committed it
		w.release()
		if err != nil {
			return err
		}
	}
	if p.candidate.txn.tableID() != head.Metadata.ID {
		return errReplaced
	}
	return nil
}

// candidateOf prepares the transaction of an offer for its first winner, and returns the checker for it.
func (c *Committer) candidateOf(p *pendingOffer, head *deltalog.Head, definition string) (*Checker, *candidate, error) {
	f, err := decodeOffer(p.data)
	if err != nil {
		return nil, nil, err
	}
	read := c.tail.at(f.TableID, f.ReadVersion)
	restored := read != nil && read.TxnID != "" && f.ReadTxnID != "" && read.TxnID != f.ReadTxnID
	switch {
	case f.ReadVersion != p.from-1:
		return nil, nil, errors.New("the name of the offer doesn't match its read version")
	case f.TableID != head.Metadata.ID, restored:
		return nil, nil, errors.New("the offer is for another table, or for one that was restored from a backup since")
	case f.Definition != definition || !c.shares(head.Protocol, head.Metadata):
		return nil, nil, errRedefined
	}
	checker := *c.checker
	if checker.o, err = f.Check.apply(checker.o); err != nil {
		return nil, nil, err
	}
	txn, err := f.transaction(head)
	if err != nil {
		return nil, nil, err
	}
	t, err := checker.newCandidate(txn)
	if err != nil {
		return nil, nil, err
	}
	t.ids = f.TxnIDs
	if !t.shareable() {
		return nil, nil, errors.New("the transaction needs a version of its own")
	}
	if err := t.number(); err != nil {
		return nil, nil, err
	}
	return &checker, t, t.checkInvariants()
}
