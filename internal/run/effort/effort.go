// Package effort counts expensive steps of a check, so that tests notice if a step is repeated.
package effort

import "sync/atomic"

// These counters cover the whole process.
var (
	Bindings     atomic.Int64 // expressions whose names and types were resolved
	Compilations atomic.Int64 // compilers created for read predicates
)

// Tests counts how often a file was tested against a box, a leaf of a plan or a function of its partition.
var Tests Meter

// A Meter counts only while it measures, because a shared counter would slow down loops that run on all processors.
type Meter struct {
	on    atomic.Bool
	count atomic.Int64
}

// Add counts n steps.
func (m *Meter) Add(n int) {
	if m.on.Load() {
		m.count.Add(int64(n))
	}
}

// Measure returns the steps of the whole process while f runs.
func (m *Meter) Measure(f func()) int64 {
	m.count.Store(0)
	m.on.Store(true)
	defer m.on.Store(false)
	f()
	return m.count.Load()
}
