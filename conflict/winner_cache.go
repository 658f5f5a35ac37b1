package conflict

import (
	"container/list"
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	defaultCacheBytes = 64 << 20
	// maxUnused is after how long an unused commit makes room for a new one, even if the cache isn't full. Transactions
	// are checked against recent commits, so old ones would only fill the budget.
	maxUnused = 5 * time.Minute
)

// A WinnerCache keeps commits that transactions lost to, with their decoded statistics, so that a service that checks
// many transactions reads each commit once. It is safe for concurrent use, and several [Checker] values may share it. A
// caller that needs a commit which is already being read waits for that read. Commits are identified by table, version,
// and the file's size, time and etag, because a table may be recreated in the same place.
//
// Its size doesn't include the recent commits that each committer keeps: see Options.Cache.
type WinnerCache struct {
	budget int64

	mu      sync.Mutex
	handle  *budget.Handle // may be nil
	bytes   int64
	entries map[cacheKey]*list.Element // of *cacheEntry
	recent  list.List                  // the most recently used entry in front
}

type cacheKey struct {
	table any // Options.Table, or the store if the table has no name
	entry logstore.Entry
}

type cacheEntry struct {
	key   cacheKey
	ready chan struct{} // closed when reading has ended, successfully or not
	w     *winner       // nil until then; the cache holds one reference
	bytes int64
	used  time.Time
}

// NewWinnerCache returns a cache of about the given number of bytes; 0 means 64 MiB.
func NewWinnerCache(bytes int64) *WinnerCache {
	if bytes <= 0 {
		bytes = defaultCacheBytes
	}
	return &WinnerCache{budget: bytes, entries: map[cacheKey]*list.Element{}}
}

// join counts the cache against a limit, unless it has one.
func (c *WinnerCache) join(limit *budget.Shared) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.handle == nil {
		c.handle = limit.Handle(budget.Commits, c.evict)
		c.handle.Set(c.bytes)
	}
}

// evict frees memory for other caches with the same limit.
func (c *WinnerCache) evict(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shrinkTo(c.bytes - bytes)
	if len(c.entries) == 0 {
		c.entries = map[cacheKey]*list.Element{} // an empty map would keep its slots
	}
}

func keyOfCommit(table any, f deltalog.CommitFile) cacheKey {
	key := cacheKey{table, f.Entry}
	key.entry.ModTime = key.entry.ModTime.UTC() // equal times may have different zones
	return key
}

// present returns a commit if it is in the cache, and nil otherwise. The caller releases it.
func (c *WinnerCache) present(table any, f deltalog.CommitFile) *winner {
	c.mu.Lock()
	defer c.mu.Unlock()
	element, ok := c.entries[keyOfCommit(table, f)]
	if !ok || element.Value.(*cacheEntry).w == nil {
		return nil
	}
	return c.use(element)
}

// use returns the commit of an entry that has been read. The caller holds mu, and releases the commit.
func (c *WinnerCache) use(element *list.Element) *winner {
	c.handle.Touch()
	c.recent.MoveToFront(element)
	e := element.Value.(*cacheEntry)
	e.used = time.Now()
	e.w.retain()
	return e.w
}

// winner returns a commit from the cache, or from read. The caller releases it.
func (c *WinnerCache) winner(
	ctx context.Context, table any, f deltalog.CommitFile, read func() (*winner, error),
) (*winner, error) {
	key := keyOfCommit(table, f)
	for {
		c.mu.Lock()
		element, ok := c.entries[key]
		if !ok {
			e := &cacheEntry{key: key, ready: make(chan struct{}), used: time.Now()}
			c.entries[key] = c.recent.PushFront(e)
			c.mu.Unlock()
			return c.fill(e, read)
		}
		e := element.Value.(*cacheEntry)
		if e.w != nil {
			defer c.mu.Unlock()
			return c.use(element), nil
		}
		c.mu.Unlock()
		select {
		case <-e.ready: // if that read failed, the cause may be its caller's context: try again
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// fill reads the commit of an entry that this goroutine has added.
func (c *WinnerCache) fill(e *cacheEntry, read func() (*winner, error)) (*winner, error) {
	defer close(e.ready)
	w, err := read()
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.remove(e)
		return nil, err
	}
	w.grown = func(bytes int64) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.charge(e, bytes)
	}
	if c.holds(e) { // the cache has not been closed meanwhile
		w.retain()
		e.w = w
		c.charge(e, w.Entry.Size+w.kept.Load())
	}
	return w, nil
}

func (c *WinnerCache) holds(e *cacheEntry) bool {
	element, ok := c.entries[e.key]
	return ok && element.Value == e
}

// charge adds to the size of an entry and evicts others, or the entry itself, to stay within the budget. Entries that
// were evicted but are still in use are not counted.
func (c *WinnerCache) charge(e *cacheEntry, bytes int64) {
	if !c.holds(e) {
		return
	}
	e.bytes += bytes
	c.bytes += bytes
	c.handle.Touch()
	c.shrinkTo(c.budget)
	c.handle.Set(c.bytes)
}

// shrinkTo evicts the entries beyond a limit, and those that are no longer used.
func (c *WinnerCache) shrinkTo(limit int64) {
	for last := c.recent.Back(); last != nil; {
		old := last.Value.(*cacheEntry)
		if c.bytes <= limit && time.Since(old.used) < maxUnused {
			return
		}
		last = last.Prev()
		if old.w != nil {
			c.remove(old)
		}
	}
}

func (c *WinnerCache) remove(e *cacheEntry) {
	if !c.holds(e) {
		return
	}
	c.recent.Remove(c.entries[e.key])
	delete(c.entries, e.key)
	c.bytes -= e.bytes
	c.handle.Set(c.bytes)
	if e.w != nil {
		e.w.release()
	}
}

// Close frees the cached commits. Commits in use remain valid until they are released.
func (c *WinnerCache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.recent.Len() > 0 {
		c.remove(c.recent.Front().Value.(*cacheEntry))
	}
}
