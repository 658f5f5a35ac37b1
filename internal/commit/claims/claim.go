package claims

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

const (
	// claimLease and PauseLease are for how long a claim outlives its writer. A pause must also survive a stall of its
	// holder, whose machine may be busy starting Spark.
	claimLease, PauseLease = 3 * time.Second, 20 * time.Second
	renewalsPerLease       = 4
	// leastRenewalGap keeps a claim within the limit of Google Cloud Storage, which is one write a second to a name.
	leastRenewalGap = 1100 * time.Millisecond
)

// A Claim asks other writers to wait, from [Claim.Raise] to [Claim.End]. One goroutine uses it.
type Claim struct {
	line      *Line
	name      string
	rank      string // its writer waits for the claims before this name
	lease     time.Duration
	exclusive bool // it also holds the other commits of this process
	stop      func()
	withdrawn chan struct{} // is made when the claim is raised
	renewals  renewals

	// Line.mu protects these.
	raised time.Time
	tenure pacing.Tenure
}

// newClaim returns a claim that isn't raised. Its place in line is that of this moment. The caller holds mu.
func (l *Line) newClaim(prefix string, lease time.Duration) *Claim {
	l.made++
	name := fmt.Sprintf("%s%020d-%s-%d.%dms", prefix, l.clock.Now().UnixMicro(), l.id, l.made, lease.Milliseconds())
	tenure := pacing.Tenure{OnRows: prefix == rowsPrefix, Endless: prefix == pausePrefix}
	return &Claim{line: l, name: name, rank: name, lease: lease, tenure: tenure}
}

// ForCommit returns a claim for a transaction that has lost races. It waits only for claims that are much older, and
// races with the others: a strict queue would leave the log idle between any two turns.
func (l *Line) ForCommit() *Claim {
	l.mu.Lock()
	defer l.mu.Unlock()
	rank := fmt.Sprintf("%s%020d", logPrefix, l.clock.Now().Add(-pacing.SameAge).UnixMicro())
	c := l.newClaim(logPrefix, claimLease)
	c.rank = min(rank, c.name) // the clock may jump between its readings, and no claim may wait for itself
	return c
}

// A claimKey has a line, because work may run under the claims of several tables. Without one, it means the innermost.
type claimKey struct {
	host.Private
	line *Line
}

func claimIn(ctx context.Context, l *Line) *Claim {
	c, _ := ctx.Value(claimKey{line: l}).(*Claim)
	return c
}

// RunsUnderClaim reports whether a context is that of a pause, or of other work that holds the commits of this process.
func (l *Line) RunsUnderClaim(ctx context.Context) bool { return claimIn(ctx, l) != nil }

// within returns the context of work that runs under the claim.
func (c *Claim) within(ctx context.Context) context.Context {
	return context.WithValue(context.WithValue(ctx, claimKey{line: c.line}, c), claimKey{}, c)
}

// Exclusive returns the turns of work that may conflict with any commit, and the context for its commits. Work that
// runs under such a claim already needs no other.
func (l *Line) Exclusive(ctx context.Context) (context.Context, retry.Turns) {
	if outer := claimIn(ctx, l); outer != nil {
		return outer.within(ctx), nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.newClaim(logPrefix, claimLease)
	c.exclusive = true
	return c.within(ctx), c
}

// Pause returns the claim of a pause, and the context for the commits that it lets through. Within another pause of the
// line, that one lets them through: it would otherwise wait for its own work.
func (l *Line) Pause(ctx context.Context) (context.Context, *Claim) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.newClaim(pausePrefix, PauseLease)
	c.exclusive = true
	c.renewals.due = make(chan struct{}, 1)
	if outer := claimIn(ctx, l); slices.Contains(l.own, outer) {
		return outer.within(ctx), c
	}
	return c.within(ctx), c
}

// PausesIn returns [PauseVariable] for a command that runs in the pause of a context, and in those of this process.
func PausesIn(ctx context.Context) string {
	names := inheritedPauses()
	if c := claimIn(ctx, nil); c != nil && c.tenure.Endless {
		names = append(names, c.name)
	}
	return strings.Join(names, " ")
}

func inheritedPauses() []string { return strings.Fields(os.Getenv(PauseVariable)) }

// AnnouncementKey is the member of commitInfo by which a version tells writers to poll for claims.
const AnnouncementKey = "deltaskip.pause"

// Announcement returns the commitInfo of a version that announces the claim of a context.
func Announcement(ctx context.Context) *action.CommitInfo {
	info := operation.Info("PAUSE", nil, nil)
	info.SetString(AnnouncementKey, path.Base(claimIn(ctx, nil).name))
	return info
}

// AnnouncesPause reports whether the commitInfo of a version, which may be nil, announces a pause.
func AnnouncesPause(info *action.CommitInfo) bool {
	return info != nil && bytes.HasPrefix(info.Get(AnnouncementKey), []byte(`"`+path.Base(pausePrefix)))
}

// Raised reports whether Raise was called, and End wasn't. The claim may have used up its time since.
func (c *Claim) Raised() bool { return c.stop != nil }

// Raise writes the claim, renews it from now on, and polls for the claims of others. Call End even after an error.
func (c *Claim) Raise(ctx context.Context) error {
	l := c.line
	c.chooseName()
	l.mu.Lock()
	c.raised = l.clock.Now()
	c.tenure.Raised(c.raised)
	c.withdrawn = make(chan struct{})
	l.own = append(l.own, c)
	l.mu.Unlock()

	var work sync.WaitGroup
	work.Go(func() { l.Poll(ctx) })
	err := c.write(ctx, 0)
	work.Wait()

	requests, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	work.Go(func() { c.renew(requests, ended) })
	c.stop = func() {
		close(ended)
		c.leaveLine()
		cleanup.Run(ctx, func(ctx context.Context) {
			defer cancel()
			defer context.AfterFunc(ctx, cancel)()
			work.Wait()
		})
	}
	return err
}

// write writes the file of the claim. A copy that arrives after the withdrawal only delays others for one lease.
func (c *Claim) write(ctx context.Context, renewal int) error {
	ctx, cancel := alarm.WithTimeout(hedge.Harmless(ctx), c.lease)
	defer cancel()
	sent := time.Now()
	if err := c.line.store.Put(ctx, c.name, content(renewal)); err != nil {
		if !c.tenure.Endless { // a pause returns its failures
			c.line.Refused(cannotWrite, err)
		}
		return err
	}
	c.renewed(sent)
	return nil
}

func content(renewal int) []byte { return fmt.Appendf(nil, `{"format":1,"renewal":%d}`, renewal) }

// renew keeps the claim alive until it ends or has used up its time, and then withdraws it. Renewals show that
// the process lives, so they go by the machine's clock.
func (c *Claim) renew(ctx context.Context, ended <-chan struct{}) {
	defer c.withdraw(ctx)
	gap := max(c.lease/renewalsPerLease, leastRenewalGap)
	due := time.Now().Add(gap)
	for renewal := 1; ; renewal++ {
		select {
		case <-ended:
			return
		case <-time.After(time.Until(due)):
		}
		if c.spent() {
			c.leaveLine()
			return
		}
		due = time.Now().Add(gap)
		// If a renewal is silent, the next one must still come before the lease of a pause ends.
		limited, cancel := alarm.WithTimeout(ctx, 2*gap)
		_ = c.write(limited, renewal) // the next one may succeed
		cancel()
	}
}

func (c *Claim) spent() bool {
	c.line.mu.Lock()
	defer c.line.mu.Unlock()
	return c.tenure.Over(c.line.clock.Now())
}

// leaveLine lets the other writers of this process go on.
func (c *Claim) leaveLine() {
	l := c.line
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.own, c); i >= 0 {
		if l.knowsPause() {
			l.pauseEnded = time.Now()
		}
		l.own = slices.Delete(l.own, i, i+1)
		close(c.withdrawn)
		close(l.ended)
		l.ended = make(chan struct{})
	}
}

// withdraw deletes the file of the claim. If that fails, the lease runs out.
func (c *Claim) withdraw(ctx context.Context) {
	ctx, cancel := alarm.WithTimeout(hedge.Harmless(ctx), c.lease)
	defer cancel()
	err := c.line.store.Delete(ctx, c.name)
	if c.line.Refused(cannotWithdraw, err) {
		c.keepName()
	}
}

// enterWindow returns how long a change of the same process waits for the claim, and a channel that ends the wait.
func (c *Claim) enterWindow() (left time.Duration, withdrawn <-chan struct{}) {
	c.line.mu.Lock()
	defer c.line.mu.Unlock()
	return c.tenure.EnterWindow(c.line.clock.Now()), c.withdrawn
}

// Waited records that the writer has waited in line, which doesn't count as time in which it was first.
func (c *Claim) Waited() {
	c.line.mu.Lock()
	defer c.line.mu.Unlock()
	c.tenure.Waited(c.line.clock.Now())
}

// End withdraws the claim, if it is raised.
func (c *Claim) End() {
	if c.stop != nil {
		c.stop()
		c.stop = nil
	}
}

// Begin implements [retry.Turns].
func (c *Claim) Begin(context.Context, *retry.Budget) retry.Turn { return c }

// Lost implements [retry.Turn].
func (c *Claim) Lost(ctx context.Context, loss retry.Loss, b *retry.Budget) (atOnce bool) {
	c.line.mu.Lock()
	c.tenure.Lost(loss)
	c.line.mu.Unlock()
	switch { // only this goroutine counts the losses
	case c.tenure.OnRows && c.tenure.Hopeless():
		c.End()
		return false
	case !c.Raised():
		if c.Raise(ctx) != nil {
			return false
		}
	case c.spent():
		return false
	default:
		c.line.Poll(ctx) // a writer that began earlier may have made its claim later
	}
	rank := c.name
	if first := c.line.firstOnRows(); first != nil && c.tenure.OnRows && loss.Foreign {
		rank = first.name // one winner can spoil many changes, which have no reason to wait for each other
	}
	c.line.await(ctx, rank, b, c.Waited)
	return !c.tenure.Hopeless()
}

// Overdue implements [retry.Turn].
func (c *Claim) Overdue() bool { return c.line.writer.Overdue(c.line.clock.Now()) }
