package filecache

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A Draft is a file that a transaction names, but no version yet. If the transaction fails, its writer may use the name
// again for other contents, and this process may never hear of that. So the cache keeps what is read of a draft under a
// private name, which only readers of the same Draft find.
//
// The zero Draft is ready to use. It is safe for concurrent use.
type Draft struct {
	mu        sync.Mutex
	cache     *Cache
	private   map[string]string // by the file's name, which the store and the log may spell differently
	committed bool
}

type draftKey struct{ host.Private }

// Reading returns the context with which to read the file. For a nil Draft, it returns ctx.
func (d *Draft) Reading(ctx context.Context) context.Context {
	if d == nil {
		return ctx
	}
	return context.WithValue(ctx, draftKey{}, d)
}

// Commit passes what was read on to all readers of the file, in the first cache that has read it. Call it only if this
// very transaction was committed.
func (d *Draft) Commit() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, private := range d.private {
		d.cache.rename(private, name)
	}
	d.committed = true
}

// privateNames counts the private names, so that each differs from all others.
var privateNames atomic.Int64

// NameFor returns the name under which the cache keeps a file that is read with a context.
func (c *Cache) NameFor(ctx context.Context, name string) string {
	d, _ := ctx.Value(draftKey{}).(*Draft)
	// Contents under the file's own name were committed, or this library has chosen the name, and never uses it again.
	if d == nil || c.get(name, contentsKey) != nil {
		return name
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.committed {
		return name
	}
	if d.cache == nil {
		d.cache = c
		d.private = map[string]string{}
	}
	if d.private[name] == "" {
		d.private[name] = name + "\x00" + strconv.FormatInt(privateNames.Add(1), 10)
	}
	return d.private[name]
}

// rename moves the entries of one name to another.
func (c *Cache) rename(from, to string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.entries[from] {
		c.remove(e)
		e.file = to
		c.insert(e)
	}
}
