package budget

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// reserveShare is the part of a shared limit that caches leave free, as its inverse. Their sizes are estimates, and
	// they go on growing while others are being evicted.
	reserveShare = 8
	// tableBytes is about what an open table takes beside its caches. The caches leave up to a quarter of the limit for
	// that. If they left more, a single index might not fit.
	tableBytes = 64 << 10
	// IdleTime is after how long an unused cache, or an unused entry, has no more claim to its memory.
	IdleTime = time.Minute
)

// A Class is a kind of cache.
type Class int

// These are the classes, beginning with the cheapest to get back.
const (
	Commits Class = iota // most are never needed again
	Rows                 // what one request brings back: pages, footers, small files, and whole adds
	Keys                 // indexes of keys, each of which takes a column of a data file
	Files                // an index of files, which takes a checkpoint and all later commits

	classes
)

// Shared is a limit that tables share. The zero value has the default sizes, and nil is no limit. It is safe for
// concurrent use. At rest it has no goroutine, timer or channel, so it needs no Close.
type Shared struct {
	bytes  int64
	places places
	work   atomic.Int64 // bytes of the leases of all tables
	rent   atomic.Int64 // bytes of class Rows that caches in use have given up so far

	mu        sync.Mutex // no other lock is taken under it
	holders   [classes]map[*Handle]struct{}
	used      [classes]int64
	evictions [classes]int64
	tables    int64 // that are open
	lent      int64 // see SetLent
	evicting  bool  // the goroutine is running
	overrun   bool  // the limit was exceeded since that goroutine began its round
}

// NewShared returns a limit. For bytes, 0 means [Default], and a negative number means no memory.
func NewShared(bytes int64, jobs int) *Shared {
	return &Shared{bytes: bytes, places: places{most: max(jobs, 0)}}
}

// Bytes returns the limit of memory, which is never 0.
func (s *Shared) Bytes() int64 { return cmp.Or(s.bytes, Default) }

// Table is like [New] for a table within the limit. If total is 0, the table may take all of it.
func (s *Shared) Table(total, fileBytes int64) *Table {
	if s == nil {
		return New(total, fileBytes)
	}
	t := New(min(cmp.Or(total, s.Bytes()), s.Bytes()), fileBytes)
	t.Files.shared = s
	t.Rows.shared = s
	return t
}

// Join counts an open table until leave is first called.
func (s *Shared) Join() (leave func()) {
	s.addTables(1)
	return sync.OnceFunc(func() { s.addTables(-1) })
}

func (s *Shared) addTables(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tables += n
	s.grown(n * tableBytes)
}

// SetLent records how many bytes of the limit are in use outside the tables. The caches make room for them.
func (s *Shared) SetLent(bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	growth := bytes - s.lent
	s.lent = bytes
	s.grown(growth)
}

// available returns the bytes that aren't lent. The caller holds mu.
func (s *Shared) available() int64 { return max(s.Bytes(), s.lent) - s.lent }

// room returns the bytes for all caches. The caller holds mu.
func (s *Shared) room() int64 {
	room := s.available()
	room -= min(s.tables*tableBytes, room/4)
	return room - room/reserveShare
}

func sum(byClass [classes]int64) (total int64) {
	for _, n := range byClass {
		total += n
	}
	return total
}

// Usage converts to conflict.LimitUsage, which documents the fields.
type Usage struct {
	Bytes          int64
	Evictions      int64
	IndexEvictions int64
	QueuedJobs     int
}

// Usage returns the current figures, or zeros if s is nil.
func (s *Shared) Usage() Usage {
	if s == nil {
		return Usage{}
	}
	queued := s.places.queued()
	s.mu.Lock()
	defer s.mu.Unlock()
	return Usage{
		Bytes:          sum(s.used),
		Evictions:      sum(s.evictions),
		IndexEvictions: s.evictions[Keys] + s.evictions[Files],
		QueuedJobs:     queued,
	}
}

// A Handle counts one cache against a shared limit. The limit refers to the cache only while that holds bytes. The
// methods do nothing on a nil Handle, and may be called under any lock.
type Handle struct {
	shared *Shared
	class  Class
	evict  func(bytes int64)
	usedAt atomic.Int64 // Unix nanoseconds
	rentAt atomic.Int64 // shared.rent at that time
	bytes  int64        // protected by shared.mu
}

// Handle returns the handle for a cache, or nil if s is nil. evict frees at least the given bytes, or all that the
// cache has, and calls [Handle.Set]. It is called without any lock, and must not wait for a store.
func (s *Shared) Handle(class Class, evict func(bytes int64)) *Handle {
	if s == nil {
		return nil
	}
	return &Handle{shared: s, class: class, evict: evict}
}

// Touch records that the cache is in use.
func (h *Handle) Touch() {
	if h != nil {
		h.usedAt.Store(time.Now().UnixNano())
		h.rentAt.Store(h.shared.rent.Load())
	}
}

func (h *Handle) isIdle(now time.Time) bool { return now.UnixNano()-h.usedAt.Load() >= int64(IdleTime) }

// Set records how many bytes the cache could free. If the caches now have too much, it starts an eviction.
func (h *Handle) Set(bytes int64) {
	if h == nil {
		return
	}
	s := h.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holders[h.class] == nil {
		s.holders[h.class] = map[*Handle]struct{}{}
	}
	switch {
	case bytes == 0:
		delete(s.holders[h.class], h)
	case h.bytes == 0:
		s.holders[h.class][h] = struct{}{}
		h.Touch()
	}
	growth := bytes - h.bytes
	h.bytes = bytes
	s.used[h.class] += growth
	s.grown(growth)
}

// Room returns how large an index of class Keys or Files may get without being evicted. That is what the other indexes
// in use leave, but at least an equal part. Indexes that grew beyond it would take turns at evicting each other.
// Room visits all indexes, so call it only before a download.
func (h *Handle) Room() int64 {
	if h == nil {
		return math.MaxInt64
	}
	s := h.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := s.available()
	room := s.room() - 2*(limit/batchShare) // the second batch lets other indexes grow a little
	room -= limit / leastShare              // for commits
	if h.class == Keys {
		_, files := h.othersInUse(Files)
		room -= files + limit/ampleShare
	} else {
		room -= limit / leastShare
	}
	others, taken := h.othersInUse(h.class)
	return max(room-taken, room/(others+1), 0)
}

// othersInUse counts the other caches of a class that aren't idle. The caller holds shared.mu.
func (h *Handle) othersInUse(class Class) (caches, bytes int64) {
	now := time.Now()
	for other := range h.shared.holders[class] {
		if other != h && !other.isIdle(now) {
			caches++
			bytes += other.bytes
		}
	}
	return caches, bytes
}

// EqualPart returns what an index of files would get if the limit were divided evenly. scarce reports whether the
// indexes of all tables take so much that this matters.
func (h *Handle) EqualPart() (bytes int64, scarce bool) {
	if h == nil {
		return 0, false
	}
	s := h.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	half := s.available() / 2
	indexes := int64(max(len(s.holders[Files]), 1))
	return half / indexes, s.used[Keys]+s.used[Files] > half
}
