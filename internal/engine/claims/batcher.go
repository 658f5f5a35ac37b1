package claims

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/cleanup"
	"github.com/deltaskip/deltaskip/internal/base/retry"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// A Batcher batches the claims of changes that don't conflict with each other, because their process keeps their keys
// apart. Those that wait together share one claim. With a claim each, many popular keys would need as many turns.
//
// The process also knows which of its keys are popular. Only the changes of these queue up behind the claims of others.
// The rest go on, unless a claim makes no progress. It is safe for concurrent use.
type Batcher struct {
	line  *Line
	life  context.Context
	owner *cleanup.Owner

	mu   sync.Mutex
	next *sharedClaim // that is waiting for its turn; nil if there is none
}

// A sharedClaim is a claim for several changes.
type sharedClaim struct {
	claim   *Claim
	members int           // Batcher.mu protects it
	begun   chan struct{} // closed when it is first in line, or can't be
	end     context.CancelFunc
}

// NewBatcher returns a batcher whose claims end with life. The owner waits for them.
func NewBatcher(life context.Context, l *Line, owner *cleanup.Owner) *Batcher {
	return &Batcher{line: l, life: life, owner: owner}
}

// Turns returns the turns of one change. popular says that the process has lately changed one of its keys.
func (b *Batcher) Turns(popular bool) retry.Turns { return &batchedTurn{batcher: b, popular: popular} }

// join waits for the next shared claim, and returns it. The caller must leave it.
func (b *Batcher) join(ctx context.Context) *sharedClaim {
	b.mu.Lock()
	s := b.next
	if s == nil {
		s = b.newSharedClaim()
	}
	s.members++
	b.mu.Unlock()
	select {
	case <-s.begun:
	case <-ctx.Done():
	}
	return s
}

// newSharedClaim starts the next shared claim. The caller holds mu.
func (b *Batcher) newSharedClaim() *sharedClaim {
	ctx, end := context.WithCancel(b.life)
	b.line.mu.Lock()
	s := &sharedClaim{claim: b.line.newClaim(rowsPrefix, claimLease), begun: make(chan struct{}), end: end}
	b.line.mu.Unlock()
	if b.owner.Go(func() { b.hold(ctx, s) }) {
		b.next = s
	} else {
		close(s.begun)
	}
	return s
}

// hold keeps a shared claim until its last member has left.
func (b *Batcher) hold(ctx context.Context, s *sharedClaim) {
	b.line.Callers.Hold()
	defer b.line.Callers.Release()
	defer s.claim.End()
	if s.claim.Raise(ctx) == nil { // otherwise the members race on
		b.line.await(ctx, s.claim.name, &retry.Budget{}, s.claim.Waited)
	}
	b.mu.Lock()
	if b.next == s {
		b.next = nil
	}
	b.mu.Unlock()
	close(s.begun)
	<-ctx.Done()
}

func (b *Batcher) leave(s *sharedClaim) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s.members--
	if s.members > 0 {
		return
	}
	s.end()
	if b.next == s {
		b.next = nil
	}
}

// A batchedTurn is one change of a batcher. One goroutine uses it.
type batchedTurn struct {
	batcher *Batcher
	popular bool
	shared  *sharedClaim // nil unless it is a member of one
	tenure  pacing.Tenure
}

// Begin implements [retry.Turns].
func (t *batchedTurn) Begin(ctx context.Context, b *retry.Budget) retry.Turn {
	l := t.batcher.line
	switch contested, stuck := l.watchOthers(); {
	case contested && t.popular:
		t.shared = t.batcher.join(ctx)
	case stuck != "":
		l.await(ctx, stuck+"\x00", b, func() {})
	}
	return t
}

// Lost implements [retry.Turn].
func (t *batchedTurn) Lost(ctx context.Context, loss retry.Loss, _ *retry.Budget) (atOnce bool) {
	t.tenure.Lost(loss)
	if t.tenure.Hopeless() {
		t.End()
		return false
	}
	if t.shared == nil {
		t.shared = t.batcher.join(ctx)
	}
	return true
}

// Overdue implements [retry.Turn]. Contested keys join a shared claim before they lose.
func (t *batchedTurn) Overdue() bool { return false }

// End implements [retry.Turn].
func (t *batchedTurn) End() {
	if t.shared != nil {
		t.batcher.leave(t.shared)
		t.shared = nil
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
