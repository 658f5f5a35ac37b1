package live

import (
	"math"
	"sync"
	"time"
)

// NoVersion is the version of a call that reads none.
const NoVersion = math.MaxInt64

// Readers has what the calls of this process need: the versions that they read, and the files that they have written.
// The process deletes none of that, however long a call takes.
type Readers struct {
	mu     sync.Mutex
	active map[*Reading]bool
}

// A Reading is one scan, one iteration over changes, or one call that may commit.
type Reading struct {
	readers *Readers
	version int64
	writes  time.Time // since when; zero if it only reads
}

// Begin notes that a version, or later ones, are about to be read.
func (r *Readers) Begin(version int64) *Reading { return r.add(&Reading{readers: r, version: version}) }

// BeginCall is like Begin for a call that may also write files.
func (r *Readers) BeginCall(version int64) *Reading {
	return r.add(&Reading{readers: r, version: version, writes: time.Now()})
}

func (r *Readers) add(reading *Reading) *Reading {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.active == nil {
		r.active = map[*Reading]bool{}
	}
	r.active[reading] = true
	return reading
}

// Oldest returns the oldest version that is being read, or false if there is none.
func (r *Readers) Oldest() (version int64, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	version = NoVersion
	for reading := range r.active {
		version = min(version, max(reading.version, 0))
	}
	return version, version != NoVersion
}

// Writing returns when the oldest call began that may write files, or false if there is none.
func (r *Readers) Writing() (since time.Time, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for reading := range r.active {
		if !reading.writes.IsZero() && (!ok || reading.writes.Before(since)) {
			since, ok = reading.writes, true
		}
	}
	return since, ok
}

// Advance notes that the versions before this one are no longer needed.
func (r *Reading) Advance(version int64) {
	r.readers.mu.Lock()
	defer r.readers.mu.Unlock()
	r.version = version
}

// End ends the reading. It may be called several times.
func (r *Reading) End() {
	r.readers.mu.Lock()
	defer r.readers.mu.Unlock()
	delete(r.readers.active, r)
}
