package budget

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// These are parts of a shared limit, as their inverses.
const (
	batchShare = 64 // what an eviction frees in advance, because it has to sort the caches
	ampleShare = 8  // with this much, a cheap class works well
	leastShare = 64 // with less, a cheap class would lose what the calls in flight have just read
)

// A scope says which caches of a class a step may shrink.
type scope int

const (
	allCaches scope = iota
	idleCaches
	// overdueCaches are idle, and since their last use others have given up as many rows as they hold, in bytes. This
	// is the rule of ski rental. A table that is used every few minutes keeps its index, but no table does so for good.
	overdueCaches
)

func (sc scope) includes(h *Handle, now time.Time) bool {
	switch sc {
	case idleCaches:
		return h.isIdle(now)
	case overdueCaches:
		return h.isIdle(now) && h.shared.rent.Load()-h.rentAt.Load() >= h.bytes
	}
	return true
}

// A step shrinks one class.
type step struct {
	class     Class
	scope     scope
	keptShare int64 // the part of the limit that the class keeps, as its inverse; 0 means nothing
}

// steps is the order of eviction. [Handle.Room] leaves what the steps before those of an index keep.
var steps = []step{
	{class: Commits, scope: idleCaches},
	{class: Commits, keptShare: ampleShare},
	{class: Rows, scope: idleCaches},
	{class: Keys, scope: overdueCaches},
	{class: Files, scope: overdueCaches},
	{class: Rows, keptShare: ampleShare},
	{class: Keys, scope: idleCaches},
	{class: Files, scope: idleCaches},
	{class: Commits, keptShare: leastShare},
	{class: Keys},
	{class: Rows, keptShare: leastShare},
	{class: Files},
}

func (st step) kept(limit int64) int64 {
	if st.keptShare == 0 {
		return 0
	}
	return limit / st.keptShare
}

// grown starts an eviction if some growth has exceeded the limit. The caller holds mu.
func (s *Shared) grown(growth int64) {
	if growth <= 0 || sum(s.used) <= s.room() {
		return
	}
	s.overrun = true
	if !s.evicting {
		s.evicting = true
		go s.evict()
	}
}

// evict shrinks caches until all fit.
func (s *Shared) evict() {
	for r := s.nextRound(); r != nil; r = s.nextRound() {
		for _, st := range steps {
			r.take(st)
		}
	}
}

// A round goes through the steps once.
type round struct {
	shared *Shared
	limit  int64
	// counted limits the bytes of each class that later steps make room for. If a class grows again after its step,
	// the next round shrinks it. That growth must not cost an index.
	counted [classes]int64
}

// nextRound returns nil if the eviction has ended.
func (s *Shared) nextRound() *round {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evicting = s.overrun && sum(s.used) > s.room()
	s.overrun = false
	if !s.evicting {
		return nil
	}
	r := &round{shared: s, limit: s.available()}
	for class := range classes {
		r.counted[class] = math.MaxInt64
	}
	return r
}

// take carries out a step. Idle caches go in the order of their use. Among busy ones, that order would hit the table
// whose turn is next. So the largest are cut to a common level, and a cache with less than an equal part stays.
func (r *round) take(st step) {
	victims, wanted := r.victims(st)
	var level int64
	if st.scope == allCaches {
		slices.SortFunc(victims, func(a, b victim) int { return cmp.Compare(b.bytes, a.bytes) })
		level = levelThatFrees(victims, wanted)
	} else {
		slices.SortFunc(victims, func(a, b victim) int { return cmp.Compare(a.usedAt, b.usedAt) })
	}
	for _, v := range victims {
		if bytes := r.charge(st, v.handle, level); bytes > 0 {
			v.handle.evict(bytes)
		}
	}
	if st.scope == allCaches {
		r.counted[st.class] = st.kept(r.limit)
	}
}

// A victim is a cache with copies of its figures, which must not change during a sort.
type victim struct {
	handle *Handle
	bytes  int64
	usedAt int64
}

// victims returns the caches that a step may shrink, and the bytes that it has to free.
func (r *round) victims(st step) (victims []victim, wanted int64) {
	s := r.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	wanted = r.wanted(st)
	if wanted <= 0 {
		return nil, 0
	}
	now := time.Now()
	for h := range s.holders[st.class] {
		if st.scope.includes(h, now) {
			victims = append(victims, victim{handle: h, bytes: h.bytes, usedAt: h.usedAt.Load()})
		}
	}
	return victims, wanted
}

// wanted returns how many bytes a step still has to free. The caller holds shared.mu.
func (r *round) wanted(st step) int64 {
	s := r.shared
	excess := r.limit/batchShare - s.room()
	for class, used := range s.used {
		excess += min(used, r.counted[class])
	}
	return min(excess, s.used[st.class]-st.kept(r.limit))
}

// levelThatFrees returns the size to which caches must be cut to free some bytes. The largest cache comes first.
func levelThatFrees(victims []victim, bytes int64) (level int64) {
	var total int64
	for i, v := range victims {
		if v.bytes <= level {
			break
		}
		total += v.bytes
		level = max(total-bytes, 0) / int64(i+1)
	}
	return level
}

// charge returns how many bytes a cache has to free, and counts the eviction. Earlier victims may have freed more than
// they were asked for.
func (r *round) charge(st step, h *Handle, level int64) int64 {
	s := r.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	bytes := min(r.wanted(st), h.bytes-level)
	if bytes <= 0 {
		return 0
	}
	s.evictions[h.class]++
	if h.class == Rows && st.scope == allCaches {
		s.rent.Add(bytes)
	}
	return bytes
}
