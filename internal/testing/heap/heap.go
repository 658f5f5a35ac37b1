// Package heap measures the memory that a test holds.
package heap

import "runtime"

// Live returns the bytes that are reachable. Tests that call it must not run in parallel.
func Live() int64 {
	dropStoppedTimers()
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its contents for one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// dropStoppedTimers makes the runtime forget the timers that were stopped.
//
// A stopped timer stays in the queue of the processor that started it, until that processor runs again. Meanwhile, its
// function keeps alive what it refers to, such as the closed table of an earlier test. With many processors, that can
// last for seconds, and the memory would then vanish between two measurements.
func dropStoppedTimers() {
	processors := runtime.GOMAXPROCS(1) // only the running timers of the other processors are moved
	runtime.Gosched()                   // the remaining processor looks at its queue
	runtime.GOMAXPROCS(processors)
}
