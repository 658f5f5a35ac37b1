package conflict

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/cleanup"
	"github.com/deltaskip/deltaskip/internal/base/gather"
)

// GroupOptions configure how transactions of one process are committed together. The zero GroupOptions is valid.
type GroupOptions struct {
	CommitOptions

	// MaxDelay is how long a group of appends waits for more appends. 0 means no wait: appends that arrive while a
	// commit is being written form the next group. Clock measures the delay.
	MaxDelay   time.Duration
	MaxMembers int // per group; 0 means 1000
	MaxBytes   int // per commit of a group with more than one member; 0 means 8 MiB
}

// ErrClosed is returned by a [GroupCommitter] that has been closed.
var ErrClosed = errors.New("conflict: the committer is closed")

// A GroupCommitter commits the transactions of one process one after another, so that they don't race with each other.
// Many goroutines may call Commit. Blind appends that wait together become one version; every other transaction gets a
// version of its own. Transactions are served in order of arrival. Each is checked in memory against those before it,
// and against other writers as by a [Committer].
//
//	Commit ─► prepared by its caller ─► queue ─► append, append, append ─► one version
//	                                             DELETE                 ─► the next one
//	                                             append, …
//
// An invalid or conflicting member doesn't affect the other members of its group. If a caller leaves early, its
// transaction is removed from the queue. If the transaction is being written at that moment, its outcome is unknown to
// the caller.
type GroupCommitter struct {
	c       *Committer
	o       GroupOptions
	queue   gather.Queue[*member]
	absence gather.Absence

	life     context.Context // of the units; ends when Shutdown has run out of time
	abort    context.CancelCauseFunc
	cleanups *cleanup.Owner
}

// NewGroupCommitter is like [NewCommitter] for a group committer. The caller must close it.
func NewGroupCommitter(ctx context.Context, log *deltalog.Log, o GroupOptions) (*GroupCommitter, error) {
	if o.MaxMembers == 0 {
		o.MaxMembers = 1000
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = 8 << 20
	}
	if o.MaxMembers < 0 || o.MaxBytes < 0 || o.MaxDelay < 0 {
		return nil, errors.New("conflict: a negative limit of groups")
	}
	c, err := NewCommitter(ctx, log, o.CommitOptions)
	if err != nil {
		return nil, err
	}
	if c.watch != nil {
		c.watch.patient = true
	}
	g := &GroupCommitter{c: c, o: o}
	g.life, g.abort = context.WithCancelCause(context.Background())
	g.cleanups = cleanup.NewOwner(g.life)
	g.queue = gather.Queue[*member]{Begin: g.newGroup, Commit: g.commit, Clock: c.o.Clock}
	return g, nil
}

// closeTime is how long Close waits for transactions.
const closeTime = time.Minute

// Close is [GroupCommitter.Shutdown] with a minute for the transactions in the queue.
func (g *GroupCommitter) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	g.Shutdown(ctx)
}

// Shutdown refuses new transactions, and waits until those in the queue have their answers. If ctx ends first, they
// fail with [ErrClosed]; the one that is being written has an unknown outcome. The rest is like [Committer.Close],
// which takes a few seconds at most.
func (g *GroupCommitter) Shutdown(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { g.abort(ErrClosed) })()
	g.queue.Close()
	g.cleanups.Wait()
	g.c.Close()
}

// Commit is like [Committer.Commit]. If ctx ends while the transaction is being written, the error is an
// [*OutcomeUnknownError]. If ctx ends earlier, nothing is written.
func (g *GroupCommitter) Commit(ctx context.Context, txn *Transaction) (Committed, error) {
	if err := g.c.line.Admit(ctx); err != nil {
		return Committed{}, notCommitted(err)
	}
	m, err := g.c.prepare(ctx, txn)
	if err != nil {
		return Committed{}, err
	}
	m.ticket = &ticket{ctx: ctx, done: make(chan struct{}), bytes: len(encode(m.candidate))}
	g.absence.Called(g.c.o.Clock.Now())
	if !g.queue.Join(m) { // another goroutine goes on with commit
		return Committed{}, ErrClosed
	}
	select {
	case <-m.ticket.done:
	case <-ctx.Done():
		err, left := m.ticket.leave()
		if !left {
			break
		}
		g.queue.Leave(m)
		if !errors.Is(err, ErrOutcomeUnknown) || !gather.Stay(ctx, err, m.ticket.done) {
			return Committed{}, err
		}
	}
	return m.committed, m.err
}

// Begin is like [Committer.Begin].
func (g *GroupCommitter) Begin(ctx context.Context) (*Transaction, error) { return g.c.Begin(ctx) }

// Refresh is like [Committer.Refresh].
func (g *GroupCommitter) Refresh(ctx context.Context) error { return g.c.Refresh(ctx) }

// Start is like [Committer.Start].
func (g *GroupCommitter) Start(newest *deltalog.Head) { g.c.Start(newest) }

// Head is like [Committer.Head].
func (g *GroupCommitter) Head() *deltalog.Head { return g.c.Head() }

// SetSize records the Size of a version whose files the caller has counted. Head then has a Size for that version and
// for those after it. SetSize ignores a version that the committer doesn't know.
func (g *GroupCommitter) SetSize(counted *deltalog.Head) { g.c.tail.setSize(counted) }

// Resolve is like [Committer.Resolve].
func (g *GroupCommitter) Resolve(ctx context.Context, e *OutcomeUnknownError) (Fate, error) {
	return g.c.Resolve(ctx, e)
}

// A ticket coordinates a caller with the unit that its transaction is in.
type ticket struct {
	ctx   context.Context
	done  chan struct{} // closed when the member has its answer
	bytes int           // size of the member's own commit

	mu      sync.Mutex
	left    bool
	unknown *OutcomeUnknownError // about the write or offer that has the member; nil if none can take effect
}

// beginWrite marks the member as about to be written. It returns false if the caller has left.
func (t *ticket) beginWrite(write OutcomeUnknownError) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.left {
		return false
	}
	t.unknown = &write
	return true
}

// endWrite records that no write of the member can take effect any more.
func (t *ticket) endWrite() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unknown = nil
}

// deliver passes the answer to the caller, if the caller is still waiting.
func (t *ticket) deliver() {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.done)
}

// leave ends the caller's wait, unless the answer has arrived. No further version or offer will have the member. It
// still gets its answer if it is being written.
func (t *ticket) leave() (err error, left bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case <-t.done:
		return nil, false
	default:
	}
	t.left = true
	if t.unknown != nil {
		t.unknown.Err = t.ctx.Err()
		return t.unknown, true
	}
	return notCommitted(t.ctx.Err()), true
}

// newGroup admits a transaction that must be committed alone, or a run of appends.
func (g *GroupCommitter) newGroup() gather.Group[*member] {
	g.AwaitInterval(0)
	var f folding
	var ended bool
	admit := func(m *member) (joins, complete bool) {
		if ended || !f.takes(m, g.o.MaxBytes) {
			ended = true
			return false, true
		}
		f.add(m)
		ended = len(f.members) == g.o.MaxMembers || !foldable(m)
		return true, ended
	}
	return gather.Group[*member]{Admit: admit, Delay: g.o.MaxDelay}
}

// commit commits a group. Only the committer limits how long it tries, not a caller's context, because a unit belongs
// to many callers.
func (g *GroupCommitter) commit(members []*member) gather.Outcome[*member] {
	id := members[0].candidate.info.TxnID()
	if len(members) > 1 {
		id = g.c.o.NewID()
		for _, m := range members {
			m.candidate.ids = append(m.candidate.ids, id)
		}
	}
	u := g.c.unit(id, members...)
	u.commit(g.cleanups.Adopt(g.life))
	took := u.pacer.WriteTime
	return gather.Outcome[*member]{Took: took, Away: g.absence.Answered(len(members), took, g.c.o.Clock.Now())}
}
