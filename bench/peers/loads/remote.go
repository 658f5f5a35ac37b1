package main

import (
	"math/rand/v2"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// A remote is a folder behind a simulated bucket, within the process. MinIO would take most of a small machine for the
// requests of a thousand callers.
type remote struct {
	*bucket.Connection
	bucket *bucket.Bucket
}

// A distance describes the line to a store.
type distance struct {
	Away       time.Duration // round trip
	Gigabits   float64       // in each direction; 0 means no limit
	Stragglers bool          // see [bucket.Line]
}

func newRemote(dir string, d distance) (*remote, error) {
	files, err := openFolder(dir)
	if err != nil {
		return nil, err
	}
	up := &harness.Line{Gigabits: d.Gigabits}
	down := &harness.Line{Gigabits: d.Gigabits}
	b := bucket.Over(files)
	line := bucket.Line{
		Trip: d.Away, Timing: bucket.Even, Stragglers: d.Stragglers, Seed: rand.Uint64(), Up: up.Pass, Down: down.Pass,
	}
	return &remote{b.Connect(line), b}, nil
}

// Traffic returns the counts so far.
func (r *remote) Traffic() harness.Traffic {
	puts, gets := r.bucket.Requests()
	written, read := r.bucket.Transferred()
	return harness.Traffic{Gets: float64(gets), Puts: float64(puts), Read: float64(read), Written: float64(written)}
}

// Close implements [io.Closer].
func (r *remote) Close() error { return nil }
