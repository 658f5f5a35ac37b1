package budget

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// reserveShare is the part of a shared limit that caches leave free, as its inverse. Their sizes are estimates, and
	// they go on growing while others are being evicted.
	reserveShare = 8
	// batchShare is the part of the limit that an eviction frees in advance, as its inverse. It sorts all caches first.
	batchShare = 64
	// tableBytes is about what an open table takes beside its caches. The caches leave up to a quarter of the limit for
	// that. If they left more, a single index might not fit.
	tableBytes = 64 << 10
	// IdleTime is after how long an unused cache, or an unused entry, has no more claim to its memory.
	IdleTime = time.Minute
)

// A Class is a kind of cache. The package comment describes them.
type Class int

// These are the classes.
const (
	Commits Class = iota
	Files
	Rows

	classes
)

// Shared is a limit that tables share. The zero value has the default sizes, and nil is no limit. It is safe for
// concurrent use. At rest it has no goroutine, timer or channel, so it needs no Close.
type Shared struct {
	bytes  int64
	places places
	work   atomic.Int64 // bytes of the leases of all tables

	mu       sync.Mutex // no other lock is taken under it
	holders  map[*Handle]struct{}
	used     [classes]int64
	tables   int64 // that are open
	lent     int64 // see SetLent
	evicting bool  // the goroutine is running
	overrun  bool  // the limit was exceeded since that goroutine last listed the holders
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

// A Handle counts one cache against a shared limit. The limit refers to the cache only while that holds bytes. The
// methods do nothing on a nil Handle, and may be called under any lock.
type Handle struct {
	shared *Shared
	class  Class
	evict  func(bytes int64)
	usedAt atomic.Int64 // Unix nanoseconds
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
	}
}

// Set records how many bytes the cache could free. If the caches now have too much, it starts an eviction.
func (h *Handle) Set(bytes int64) {
	if h == nil {
		return
	}
	s := h.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holders == nil {
		s.holders = map[*Handle]struct{}{}
	}
	switch {
	case bytes == 0:
		delete(s.holders, h)
	case h.bytes == 0:
		s.holders[h] = struct{}{}
		h.Touch()
	}
	growth := bytes - h.bytes
	h.bytes = bytes
	s.used[h.class] += growth
	s.grown(growth)
}

// grown starts an eviction if some growth has exceeded the limit. The caller holds mu.
func (s *Shared) grown(growth int64) {
	if growth <= 0 || s.excess() <= 0 {
		return
	}
	s.overrun = true
	if !s.evicting {
		s.evicting = true
		go s.evict()
	}
}

// excess returns by how much the caches exceed their part of the limit. The caller holds mu.
func (s *Shared) excess() int64 {
	room := s.available()
	room -= min(s.tables*tableBytes, room/4)
	room -= room / reserveShare
	return s.used[Commits] + s.used[Files] + s.used[Rows] - room
}

// evict shrinks the least recently used caches until all fit.
func (s *Shared) evict() {
	for victims := s.nextRound(); len(victims) > 0; victims = s.nextRound() {
		slices.SortFunc(victims, func(a, b victim) int { return cmp.Compare(a.usedAt, b.usedAt) })
		for _, v := range victims {
			if bytes := s.owed(v.handle); bytes > 0 {
				v.handle.evict(bytes)
			}
		}
	}
}

// A victim is a cache with the time of its last use, which must not change during a sort.
type victim struct {
	handle *Handle
	usedAt int64
}

// nextRound lists the caches. If it returns none, the eviction has ended.
func (s *Shared) nextRound() (victims []victim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overrun && s.excess() > 0 {
		for h := range s.holders {
			victims = append(victims, victim{handle: h, usedAt: h.usedAt.Load()})
		}
	}
	s.overrun = false
	s.evicting = len(victims) > 0
	return victims
}

// owed returns how many bytes a cache should free, if it is the next in the order of use.
//
// Caches of rows are used far more often than the others, but cost less to refill. So commits and files that are in use
// keep a share each. These shares together always fit.
func (s *Shared) owed(h *Handle) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := s.available()
	wanted := s.excess() + limit/batchShare
	if time.Since(time.Unix(0, h.usedAt.Load())) >= IdleTime {
		return wanted
	}
	kept := [classes]int64{Commits: limit / 8, Files: limit / 2}
	return min(wanted, s.used[h.class]-kept[h.class])
}
