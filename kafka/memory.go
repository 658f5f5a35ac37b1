package kafka

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

const (
	// maxCommits is how many tables commit at a time. A commit needs memory beside its batch, to encode and find rows.
	maxCommits = 16
	// longestTurn is for how long a commit counts as one of these. Then it may hang, or its table may be paused.
	longestTurn = 5 * time.Second
	// maxJobs is how many checkpoints and compactions run at a time.
	maxJobs = 8
)

// unlimited is more bytes than any machine has, and can be doubled without an overflow.
const unlimited = 1 << 52

// A batchPool bounds the batches of all tables by what a single table may have: one that is being committed, and one
// that is being filled. It is safe for concurrent use.
//
// No table ever waits for memory, so one whose store hangs can't stop the others. Instead, while the pool is full, each
// table commits its batch as soon as it has a small share. These shares add up to one more batch.
type batchPool struct {
	limit   int64        // bytes
	lent    atomic.Int64 // more bytes, which the caches of tables don't need
	caches  *budget.Shared
	tables  atomic.Int64  // that have a running attempt
	commits chan struct{} // has an element for each commit that has its turn

	adding sync.Mutex // keeps the changes of used in order for caches
	used   atomic.Int64
}

func newBatchPool(batchBytes int64, caches *conflict.SharedLimit) *batchPool {
	return &batchPool{
		limit:   2 * min(batchBytes, unlimited),
		caches:  (*budget.Shared)(caches),
		commits: make(chan struct{}, maxCommits),
	}
}

// borrowable returns by how much the batches may exceed the limit. All tables lend the same half of the caches.
func (p *batchPool) borrowable() int64 { return min(p.lent.Load(), p.caches.Bytes()/2) }

// add counts the bytes of a batch, or releases them if they are negative. The caches give up only what is in use.
func (p *batchPool) add(bytes int64) {
	p.adding.Lock()
	defer p.adding.Unlock()
	excess := p.used.Add(bytes) - p.limit
	p.caches.SetLent(max(min(excess, p.borrowable()), 0))
}

// wantsBack reports whether a batch of this size has to be committed now.
func (p *batchPool) wantsBack(bytes int64) bool {
	const sharesPerTable = 4 // two batches, which together have half of what the table would get of the limit
	limit := p.limit + p.borrowable()
	return p.used.Load() >= limit && bytes >= limit/(sharesPerTable*max(p.tables.Load(), 1))
}

// A table with an interval between its versions would take one batch in that time, however long the backlog is. Its
// commits mostly wait, so little is gained by filling a second batch meanwhile. One batch may take all the memory,
// unless the user has asked for smaller batches than the default.

// spareCacheBytes returns the part of its cache that a table doesn't get, because appends look up no keys.
func (c *Config) spareCacheBytes() int64 {
	if c.upserts() || c.KeyFromMessage || c.BatchBytes < defaultBatchBytes {
		return 0
	}
	return min(c.CacheBytes/2, unlimited)
}

// lentBytes returns what the attempt adds to the pool.
func (a *attempt) lentBytes() int64 {
	if a.tableInterval() == 0 {
		return 0
	}
	return a.config.spareCacheBytes()
}

// fullBatchBytes returns the size at which a batch is committed before its time.
func (a *attempt) fullBatchBytes() int64 {
	if a.tableInterval() == 0 || a.config.BatchBytes < defaultBatchBytes {
		return a.config.BatchBytes
	}
	return a.fleet.batches.limit + a.lentBytes()
}

// shareMemory counts the batch in the pool, and gives memory back if the pool is full. It waits for the running commit
// first, which may be enough. Otherwise a small batch would use up the table's next version.
func (b *builder) shareMemory(ctx context.Context) error {
	bytes := int64(b.batch.bytes)
	b.lastCommit.setFilling(bytes)
	if !b.fleet.batches.wantsBack(bytes) {
		return nil
	}
	if err := b.lastCommit.wait(); err != nil {
		return err
	}
	if b.fleet.batches.wantsBack(bytes) {
		return b.flush(ctx)
	}
	if next := time.Now().Add(b.tableInterval()); next.After(b.due) {
		b.due = next
	}
	return nil
}

// A backgroundCommit is the commit that an attempt has started last. It also counts the attempt's batches in the pool.
type backgroundCommit struct {
	pool    *batchPool
	filling int64 // the bytes that the pool has for the next batch

	done chan struct{} // nil before the first commit
	err  error         // valid when done is closed
}

// setFilling records the size of the batch that is being filled.
func (c *backgroundCommit) setFilling(bytes int64) {
	c.pool.add(bytes - c.filling)
	c.filling = bytes
}

// start commits the batch that was being filled, in a goroutine. The commit before it must have ended.
func (c *backgroundCommit) start(commit func() error) {
	bytes := c.filling
	c.filling = 0
	c.done = make(chan struct{})
	go func() {
		turns := c.pool.commits // a stopped timer may keep endTurn alive, and c would keep the table's store
		turns <- struct{}{}
		endTurn := func() { <-turns }
		overdue := time.AfterFunc(longestTurn, endTurn)
		c.err = commit()
		if overdue.Stop() {
			endTurn()
		}
		c.pool.add(-bytes)
		close(c.done)
	}()
}

func (c *backgroundCommit) running() bool {
	select {
	case <-c.done:
		return false
	default:
		return c.done != nil
	}
}

// wait waits until the commit has ended, and returns its error.
func (c *backgroundCommit) wait() error {
	if c.done != nil {
		<-c.done
	}
	return c.err
}
