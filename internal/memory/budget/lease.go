package budget

// A Need is the memory for a file or a row group.
type Need struct {
	Kind  Kind
	Bytes int64 // without which it can't be read
	Ahead int64 // further bytes for reading ahead within it; a lease may have fewer
	// Deferred is the part of Bytes that isn't used until an earlier lease of the series has ended. Read-ahead is
	// granted without it, and the holder resizes the lease later.
	Deferred int64
}

func (n Need) total() int64 { return n.Bytes + n.Ahead }

// A Lease is memory that one goroutine at a time uses. The methods do nothing on a nil Lease.
type Lease struct {
	work    *Work
	series  *Series       // may be nil
	need    Need          // as it was granted
	granted chan struct{} // nil unless the lease had to wait

	// work.mu protects these.
	from  Kind // the pool that it was taken from, or Spare
	bytes int64
}

// Ahead returns how much of [Need].Ahead was granted.
func (l *Lease) Ahead() int64 {
	if l == nil {
		return 0
	}
	return l.need.Ahead
}

// Resize corrects an estimate. It never waits: if the lease grows, later callers wait longer.
func (l *Lease) Resize(bytes int64) {
	if l != nil {
		l.work.mu.Lock()
		defer l.work.mu.Unlock()
		l.set(l.from, bytes)
		l.work.serve()
	}
}

// Release gives the memory back. It may be called several times.
func (l *Lease) Release() { l.Resize(0) }

// Detach takes the lease out of its pool, for a holder that may wait for another call of the table.
func (l *Lease) Detach() {
	if l != nil {
		l.work.mu.Lock()
		defer l.work.mu.Unlock()
		l.set(Spare, l.bytes)
		l.work.serve()
	}
}

// set changes the lease, and all sums with it. The caller holds work.mu.
func (l *Lease) set(from Kind, bytes int64) {
	growth := bytes - l.bytes
	move := func(pools *[kinds]int64) {
		pools[l.from] -= l.bytes
		pools[from] += bytes
		l.from = from
		l.bytes = bytes
	}
	l.work.total.Add(growth)
	if shared := l.work.caches.Shared(); shared != nil {
		shared.work.Add(growth)
	}
	s := l.series
	if s == nil {
		move(&l.work.used)
		return
	}
	s.update(func() {
		move(&s.byPool)
		s.byKind[l.need.Kind] += growth
	})
	if growth < 0 {
		s.wake()
	}
	if bytes == 0 && l.need.Kind != Spare {
		s.progressed = true
		s.judge()
	}
}
