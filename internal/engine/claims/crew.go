package claims

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/cleanup"
	"github.com/deltaskip/deltaskip/internal/base/retry"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// A Crew has the turns of changes that don't conflict with each other, because their process keeps their keys apart.
// Those that wait together share one claim, a shift. With a claim each, many popular keys would need as many turns.
//
// The process also knows which of its keys are popular. Only the changes of these queue up behind the claims of others.
// The rest go on, unless a claim makes no progress. It is safe for concurrent use.
type Crew struct {
	line  *Line
	life  context.Context
	owner *cleanup.Owner

	mu   sync.Mutex
	next *shift // that is waiting for its turn; nil if there is none
}

// A shift is a claim for several changes.
type shift struct {
	claim   *Claim
	members int           // Crew.mu protects it
	begun   chan struct{} // closed when it is first in line, or can't be
	end     context.CancelFunc
}

// NewCrew returns a crew whose claims end with life. The owner waits for them.
func NewCrew(life context.Context, l *Line, owner *cleanup.Owner) *Crew {
	return &Crew{line: l, life: life, owner: owner}
}

// Turns returns the turns of one change. popular says that the process has lately changed one of its keys.
func (c *Crew) Turns(popular bool) retry.Turns { return &hand{crew: c, popular: popular} }

// join waits for the next shift, and returns it. The caller must leave it.
func (c *Crew) join(ctx context.Context) *shift {
	c.mu.Lock()
	s := c.next
	if s == nil {
		s = c.newShift()
	}
	s.members++
	c.mu.Unlock()
	select {
	case <-s.begun:
	case <-ctx.Done():
	}
	return s
}

// newShift starts the next shift. The caller holds mu.
func (c *Crew) newShift() *shift {
	ctx, end := context.WithCancel(c.life)
	c.line.mu.Lock()
	s := &shift{claim: c.line.newClaim(rowsPrefix, claimLease), begun: make(chan struct{}), end: end}
	c.line.mu.Unlock()
	if c.owner.Go(func() { c.hold(ctx, s) }) {
		c.next = s
	} else {
		close(s.begun)
	}
	return s
}

// hold keeps the claim of a shift until its last member has left.
func (c *Crew) hold(ctx context.Context, s *shift) {
	defer s.claim.End()
	if s.claim.Raise(ctx) == nil { // otherwise the members race on
		c.line.await(ctx, s.claim.name, &retry.Budget{}, s.claim.Waited)
	}
	c.mu.Lock()
	if c.next == s {
		c.next = nil
	}
	c.mu.Unlock()
	close(s.begun)
	<-ctx.Done()
}

func (c *Crew) leave(s *shift) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.members--
	if s.members > 0 {
		return
	}
	s.end()
	if c.next == s {
		c.next = nil
	}
}

// A hand is one change of a crew. One goroutine uses it.
type hand struct {
	crew    *Crew
	popular bool
	shift   *shift // nil unless it is a member of one
	tenure  pacing.Tenure
}

// Begin implements [retry.Turns].
func (h *hand) Begin(ctx context.Context, b *retry.Budget) retry.Turn {
	l := h.crew.line
	switch contested, stuck := l.watchOthers(); {
	case contested && h.popular:
		h.shift = h.crew.join(ctx)
	case stuck != "":
		l.await(ctx, stuck+"\x00", b, func() {})
	}
	return h
}

// Lost implements [retry.Turn].
func (h *hand) Lost(ctx context.Context, loss retry.Loss, _ *retry.Budget) (atOnce bool) {
	h.tenure.Lost(loss)
	if h.tenure.Hopeless() {
		h.End()
		return false
	}
	if h.shift == nil {
		h.shift = h.crew.join(ctx)
	}
	return true
}

// Overdue implements [retry.Turn]. Contested keys join a shift before they lose.
func (h *hand) Overdue() bool { return false }

// End implements [retry.Turn].
func (h *hand) End() {
	if h.shift != nil {
		h.crew.leave(h.shift)
		h.shift = nil
	}
}

// contestedFor is for how long after the last claim of another writer popular keys queue up. That writer is likely to
// want them again, and would otherwise have to lose twice for each claim. A claim that is first for half as long is
// stuck.
const contestedFor = 4 * time.Second

// watchOthers reports whether other writers have claimed rows lately, and returns the one that has been first in line
// for long, or "". While there is a claim, the next commit polls again.
func (l *Line) watchOthers() (contested bool, stuck string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leader == "" {
		return l.clock.Now().Sub(l.leaderSeen).Abs() < contestedFor, ""
	}
	l.writer.PollClaimsAgain()
	if l.polledAt.Sub(l.leaderSince) >= contestedFor/2 {
		stuck = l.leader
	}
	return true, stuck
}

// noteLeader records the first claim on rows of another writer after a poll. The caller holds mu.
func (l *Line) noteLeader() {
	var first string
	for _, s := range l.others {
		if !s.expired && s.Name > afterLog {
			first, l.leaderSeen = s.Name, l.polledAt
			break
		}
	}
	if first != l.leader || l.before(first, false).Ahead > 0 {
		l.leader, l.leaderSince = first, l.polledAt
	}
}
