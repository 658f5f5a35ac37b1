// Package filecache keeps what changes of rows and lookups would otherwise read again and again: small data files,
// files of deletion vectors, indexes that were built from data files, and the footers, page indexes and pages of large
// ones. Committed files never change, so nothing in the cache becomes wrong. For other files, see [Draft]. If an entry
// is missing, the caller reads the local disk or the store, and gets the same answer. A response may be damaged on its
// way, so a reader that fails calls [Doubt].
package filecache

import (
	"cmp"
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// A class is a kind of entries. Each has its own order of use, so that short-lived entries don't push out others.
type class int

// If memory is short, the classes give it up in this order.
const (
	pages       class = iota // decompressed
	directories              // footers and page indexes, which lead to pages
	indexes                  // of the keys of whole files
	contents                 // of small files; each commit replaces deletion vectors, so most are soon of no use
	classes
)

// shares has the part of the budget that each class may take, as its inverse.
var shares = [classes]int64{pages: 8, directories: 4, indexes: 1, contents: contentShare}

const (
	// contentShare is the part of the budget that indexes leave to the contents of files.
	contentShare = 8
	// idleTime is how long an index must have been unused before another one may take its place. Otherwise a table that
	// doesn't fit would build all indexes for each change, which is slower than having none.
	idleTime = budget.IdleTime
	// largeIndex is the size from which an index is built only when it is wanted for the second time. A program that
	// makes one change is better off reading a few pages.
	largeIndex = 32 << 20
	// entryBytes is the memory for the bookkeeping of an entry, roughly.
	entryBytes = 512
)

// A Cache belongs to one open table, or to one committer. It is safe for concurrent use.
type Cache struct {
	// Disk reads the table's data files through a local disk; may be nil. Set it before the first use.
	Disk logstore.Store
	// Outgrown is called whenever an index isn't built for lack of room; may be nil. Set it before the first use.
	Outgrown func()
	// Public says that programs open files through the cache, too. Set it before the first use.
	Public bool
	// Vectors tells compactions which files are worn out.
	Vectors VectorCosts

	memory       *budget.Account
	indexHandle  *budget.Handle      // counts the finished indexes; may be nil
	rowHandle    *budget.Handle      // has the other entries; may be nil
	requests     *semaphore.Weighted // see maxRequests
	unidentified atomic.Int64        // numbers the opened files of which the store tells no time and no ETag

	mu       sync.Mutex
	entries  map[string]map[key]*entry // by file
	used     [classes]list.List        // of *entry, the least recently used first
	bytes    [classes]int64
	flights  map[flightKey]*flight
	replaced replacedFiles
	variants map[string]bool // see FirstUse
	searched []*schema.Column
	recent   [1024]uint64 // hashes of pages that were wanted; see file.Wants
}

// A key tells apart the entries of one file.
type key struct {
	class          class
	variant, state string
	offset         int64
}

var contentsKey = key{class: contents}

// An entry has the contents of a file, or something that was made from them.
type entry struct {
	file string
	key
	value    any // nil for an index that wasn't wanted often enough yet
	wanted   int // how often, if value is nil
	bytes    int64
	replaced int64     // of a file of deletion vectors: the bytes that the newest version no longer needs
	used     time.Time // only of indexes
	place    *list.Element
}

// New returns an empty cache that stays within the limit of an account.
func New(memory *budget.Account) *Cache {
	c := &Cache{
		memory:   memory,
		requests: semaphore.NewWeighted(maxRequests),
		entries:  map[string]map[key]*entry{},
		flights:  map[flightKey]*flight{},
		variants: map[string]bool{},
	}
	c.indexHandle = memory.Shared().Handle(budget.Keys, c.evictIndexes)
	c.rowHandle = memory.Shared().Handle(budget.Rows, c.evictRows)
	return c
}

// Work returns the memory for the table's calls. It is nil for a nil Cache.
func (c *Cache) Work() *budget.Work {
	if c == nil {
		return nil
	}
	return c.memory.Work()
}

// FirstUse reports whether this is its first call for a variant of indexes.
func (c *Cache) FirstUse(variant string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := !c.variants[variant]
	c.variants[variant] = true
	return first
}

// NoteSearch notes the key columns of a search.
func (c *Cache) NoteSearch(columns []*schema.Column) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.searched = columns
}

// SearchedBy returns the key columns of the last search, if there was one.
func (c *Cache) SearchedBy() []*schema.Column {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.searched
}

// Index returns an index of a file, or nil. variant distinguishes the indexes of one file, and isn't empty.
func (c *Cache) Index(file, variant string) any {
	return c.get(file, key{class: indexes, variant: variant})
}

// BuildIndex calls build and keeps the result, if there is room for an index of the given size, and after that many
// earlier calls for the index. Otherwise it returns nil. build returns nil if it fails. If the index has a method
// Bytes, that replaces the given size. Callers that want an index while it is being built wait for it.
func (c *Cache) BuildIndex(ctx context.Context, file, variant string, bytes int64, after int, build func() any) any {
	e := &entry{file: file, class: indexes, variant: variant, bytes: bytes + entryBytes}
	if e.bytes > largeIndex {
		after = max(after, 1)
	}
	var reserved, full bool
	index, _ := c.load(ctx, file, e.key, func() (any, int64, error) { // the caller notices the end of ctx
		if reserved, full = c.reserve(e, after); !reserved {
			return nil, 0, nil
		}
		defer c.memory.Add(-e.bytes)
		built := build()
		if sized, ok := built.(interface{ Bytes() int64 }); ok {
			return built, sized.Bytes(), nil
		}
		return built, bytes, nil
	})
	if full && c.Outgrown != nil {
		c.Outgrown()
	}
	return index
}

// reserve makes room for an index, unless it is too early for the index, or the cache is full.
func (c *Cache) reserve(e *entry, after int) (reserved, full bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := c.memory.Limit()
	room := min(limit-limit/contentShare, c.indexHandle.Room())
	old := cmp.Or(c.entries[e.file][e.key], e)
	switch {
	case old.value != nil: // another caller has been faster
		return false, false
	case e.bytes > room:
		return false, true
	case old.wanted < after:
		c.insert(&entry{file: e.file, key: e.key, wanted: old.wanted + 1, bytes: entryBytes})
		return false, false
	}
	for c.indexBytes()+e.bytes > room {
		if c.used[indexes].Len() == 0 || time.Since(c.oldest(indexes).used) < idleTime {
			return false, true
		}
		c.remove(c.oldest(indexes))
	}
	// While calls have borrowed the room, the index would only push out another one.
	if c.memory.Used()-c.bytes[pages]-c.bytes[directories]+e.bytes > c.memory.BesideWork() {
		return false, false
	}
	c.memory.Add(e.bytes)
	c.shrink()
	return true, false
}

// Forget drops everything about a file that has left the table.
func (c *Cache) Forget(file string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.entries[file] {
		c.remove(e)
	}
	c.shrink()
}

// Clear drops everything.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, variants := range c.entries {
		for _, e := range variants {
			c.remove(e)
		}
	}
	c.replaced = replacedFiles{}
}

func (c *Cache) get(file string, k key) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.use(file, k)
}

// put keeps a value. The caller must not change it afterwards.
func (c *Cache) put(file string, k key, value any, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.insert(&entry{file: file, key: k, value: value, bytes: int64(bytes) + entryBytes})
}

// The caller of the following methods holds mu.

// indexBytes returns the memory of indexes, including those that are being built.
func (c *Cache) indexBytes() int64 {
	return c.memory.Used() - c.bytes[contents] - c.bytes[pages] - c.bytes[directories]
}

// use returns a value, or nil.
func (c *Cache) use(file string, k key) any {
	c.touch(k.class)
	c.shrink() // another cache may have taken more of the budget
	e := c.entries[file][k]
	if e == nil {
		return nil
	}
	if k.class == indexes {
		e.used = time.Now()
	}
	c.used[k.class].MoveToBack(e.place)
	return e.value
}

func (c *Cache) insert(e *entry) {
	if old := c.entries[e.file][e.key]; old != nil {
		c.remove(old)
	}
	if c.entries[e.file] == nil {
		c.entries[e.file] = map[key]*entry{}
	}
	c.entries[e.file][e.key] = e
	e.used = time.Now()
	e.place = c.used[e.class].PushBack(e)
	c.touch(e.class)
	c.count(e, e.bytes)
	c.shrink()
}

func (c *Cache) remove(e *entry) {
	delete(c.entries[e.file], e.key)
	if len(c.entries[e.file]) == 0 {
		delete(c.entries, e.file)
	}
	c.used[e.class].Remove(e.place)
	c.count(e, -e.bytes)
}

func (c *Cache) count(e *entry, bytes int64) {
	c.memory.Add(bytes)
	c.bytes[e.class] += bytes
	if e.class == indexes {
		c.indexHandle.Set(c.bytes[indexes])
	} else {
		c.rowHandle.Set(c.bytes[pages] + c.bytes[directories] + c.bytes[contents])
	}
}

// shrink drops entries until the cache is within its limits.
func (c *Cache) shrink() {
	limit := c.memory.Limit()
	for class := range classes {
		for c.bytes[class] > limit/shares[class] {
			c.remove(c.oldest(class))
		}
	}
	for class := range contents {
		for c.used[class].Len() > 0 && c.memory.Over() {
			c.remove(c.oldest(class))
		}
	}
}

func (c *Cache) oldest(of class) *entry { return c.used[of].Front().Value.(*entry) }
