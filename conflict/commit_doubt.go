package conflict

import (
	"context"
	"errors"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/retry"
)

// The pacer compares the time with the budget between two attempts. That isn't enough while the store is silent: each
// request to write the version or to look for it may take longer than the whole budget. So the time from the first
// write of a version until its outcome is known has a limit of its own. The writes that are cut off may still take
// effect, which is why the unit then answers that the outcome is unknown.

const (
	// minAnswerTime is the time that a write gets even if the budget is almost spent. Cutting off a write that is
	// merely slow would turn a definite outcome into an unknown one.
	minAnswerTime = 5 * time.Second
	// slowestUpload adds time for a large write. It is in bytes a second.
	slowestUpload = 64 << 10
)

var errNoAnswer = errors.New("the store has not answered within CommitOptions.Budget")

// answerTime returns how long to wait for the outcome of a write of some bytes. It returns 0 if there is no limit,
// because there is no budget, or because the budget doesn't run in real time.
func (c *Committer) answerTime(p *pacer, bytes int) time.Duration {
	if c.o.Budget < 0 || c.o.Clock != retry.Machine {
		return 0
	}
	return max(c.o.Budget-p.elapsed(), minAnswerTime+time.Duration(bytes/slowestUpload)*time.Second)
}

// A doubtLimit ends the context of a unit that has been in doubt about a write for too long. The zero value has no
// context, and does nothing.
type doubtLimit struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer // nil unless a write is in doubt
}

// within returns the context for the unit's requests.
func (d *doubtLimit) within(ctx context.Context) (_ context.Context, release func()) {
	d.ctx, d.cancel = context.WithCancelCause(ctx)
	return d.ctx, func() {
		d.end()
		d.cancel(nil)
	}
}

// begin starts the time, unless an earlier write of the same version has done so, or limit is 0.
func (d *doubtLimit) begin(limit time.Duration) {
	if d.ctx != nil && d.timer == nil && limit > 0 {
		d.timer = time.AfterFunc(limit, func() { d.cancel(errNoAnswer) })
	}
}

func (d *doubtLimit) end() {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
}

// explain replaces the error of a context that the committer has ended by the reason. No caller has canceled anything.
func (d *doubtLimit) explain(err error) error {
	if d.ctx == nil || !errors.Is(err, context.Canceled) {
		return err
	}
	if cause := context.Cause(d.ctx); cause == errNoAnswer || cause == ErrClosed {
		return cause
	}
	return err
}
