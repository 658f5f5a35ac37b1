package base

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"
)

// CollectForScan sets the garbage collector for one pass over a log or a table, unless the user has set it. The first
// collection comes at 24 MiB, which many scans never reach. For a distant log, most of the heap is what was read ahead.
// That has no pointers, so collecting often is cheap, and keeps it from doubling.
func CollectForScan(distantLog bool) (restore func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	before := debug.SetGCPercent(600) // of the runtime's least heap, 4 MiB
	later := before
	if distantLog {
		later = 20
	}
	afterFirst := sync.OnceFunc(func() { debug.SetGCPercent(later) })
	runtime.AddCleanup(new(*byte), func(f func()) { f() }, afterFirst)
	return func() {
		afterFirst() // so that it can't happen later
		debug.SetGCPercent(before)
	}
}
