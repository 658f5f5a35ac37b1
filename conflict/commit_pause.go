package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
)

// A pause is a claim, and a version that announces it. A writer has either read each version before the one that it
// writes, or has polled for claims after the versions that it skipped.

// ErrPauseLapsed means that the work of a pause has run, but that writers may have committed meanwhile.
var ErrPauseLapsed = errors.New("the pause has lapsed")

// pauseIDPrefix begins the transaction id of an announcement. A head has no other part of its commitInfo.
const pauseIDPrefix = "pause-"

// Pause holds all writers that use this library while work runs, so that another engine can change the table without a
// conflict. It commits a version without changes, with the operation PAUSE. Writers have to read that version before
// they can write the next, so they are held when work begins. They wait as long as their contexts allow.
//
// If this process dies or can't reach the store, they go on after 20 seconds. Once the store is back, further such
// versions hold them again. work is not interrupted, but the error then matches [ErrPauseLapsed], and that of work.
//
// The commits of this committer wait, too, unless they use the context that work gets. A pause is no lock: if it fails,
// transactions conflict as usual.
func (g *GroupCommitter) Pause(ctx context.Context, work func(context.Context) error) (err error) {
	ctx, explain := g.c.track(ctx)
	defer explain(&err)
	ctx, claim := g.c.line.Pause(ctx)
	defer claim.End()
	if err := claim.Raise(g.cleanups.Adopt(ctx)); err != nil {
		if refusal.Is(err) {
			err = fmt.Errorf("%w: %s", err, claims.Remedy)
		}
		return fmt.Errorf("not paused: writing to %s: %w", claims.Dir, err)
	}
	if err := g.announcePause(ctx); err != nil {
		return fmt.Errorf("not paused: %w", err)
	}

	var upholding sync.WaitGroup
	defer upholding.Wait()
	working, stop := context.WithCancel(context.WithoutCancel(ctx)) // work may outlast ctx
	defer stop()
	upholding.Go(func() { g.upholdPause(working, claim) })

	err = work(ctx)
	if lapses := claim.Lapses(); len(lapses) > 0 {
		return errors.Join(err, lapseError(lapses))
	}
	return err
}

// upholdPause announces a pause again after each lapse, until ctx ends.
func (g *GroupCommitter) upholdPause(ctx context.Context, claim *claims.Claim) {
	defer host.Recover(new(error)) // the lapse is reported anyway
	for {
		select {
		case <-ctx.Done():
			return
		case <-claim.AnnouncementDue():
		}
		for g.announcePause(ctx) != nil {
			if retry.Machine.Sleep(ctx, pacing.MaxPoll) != nil {
				return
			}
		}
	}
}

func lapseError(lapses []claims.Lapse) error {
	from := lapses[0].From.UTC().Format(time.RFC3339)
	to := lapses[len(lapses)-1].To.UTC().Format(time.RFC3339)
	return fmt.Errorf("%w between %s and %s, because it could not be renewed in the store: "+
		"look in the table's history for commits of other writers since then", ErrPauseLapsed, from, to)
}

// announcePause commits a version that announces the pause of a context.
func (g *GroupCommitter) announcePause(ctx context.Context) error {
	for {
		txn, err := g.Begin(ctx)
		if err != nil {
			return err
		}
		txn.OwnVersion = true
		txn.CommitInfo = claims.Announcement(ctx)
		txn.CommitInfo.SetString("txnId", pauseIDPrefix+g.c.o.NewID())
		_, err = g.Commit(ctx, txn)
		if !errors.Is(err, MetadataChanged) && !errors.Is(err, ProtocolChanged) {
			return err
		}
	}
}

// notePause is called with each commit that the committer writes or reads, and with nil after a gap.
func (c *Committer) notePause(commit *deltalog.Commit) {
	switch {
	case commit == nil:
		c.noteGap(c.Head())
	case claims.AnnouncesPause(commit.Info):
		c.line.PauseAnnounced(commit.Info)
	case commit.Info != nil && commit.Info.Get(claims.AnnouncementKey) != nil:
		c.line.ClaimAnnounced(commit.Info)
	}
}

// noteGap records that the committer goes on from a version without having read those before it. The head is nil if
// it is unknown.
func (c *Committer) noteGap(head *deltalog.Head) {
	head = cmp.Or(head, &deltalog.Head{})
	c.line.MissedVersions(head.NewestAt)
	if strings.HasPrefix(head.TxnID, pauseIDPrefix) {
		c.line.SuspectPause()
	}
}

// noteSkippedPause handles a pause announced by a winner that the tail lacks. That pause may be long over, so it is
// only a reason to poll.
func (c *Committer) noteSkippedPause(commit *deltalog.Commit) {
	if claims.AnnouncesPause(commit.Info) && c.tail.commit(commit.Version) == nil {
		c.line.Suspect()
	}
}

// noteOwnSnapshot forces a poll for claims if a caller has filled in a transaction from a version that the committer
// hasn't reached. The tail never moves to that version, so a pause could go unnoticed.
func (c *Committer) noteOwnSnapshot(m *member) {
	txn := m.candidate.txn
	if txn.head != nil || txn.ReadVersion < 0 || c.tail.commit(txn.ReadVersion) != nil {
		return
	}
	if known := c.Head(); known == nil || known.Version < txn.ReadVersion {
		c.line.Suspect()
	}
}
