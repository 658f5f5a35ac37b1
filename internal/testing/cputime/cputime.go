// Package cputime lets a benchmark report its processor time, which other programs disturb less than elapsed time.
// tools/ratios compares that metric.
package cputime

import (
	"testing"
	"time"
)

// Report adds the metric cpu-ns/op: the processor time of all threads, from now to the end of the benchmark. Call it
// right before the loop. It does nothing on systems other than Unix.
func Report(b *testing.B) {
	before := used()
	b.Cleanup(func() {
		if took := used() - before; took > 0 && b.N > 0 {
			b.ReportMetric(float64(took.Nanoseconds())/float64(b.N), "cpu-ns/op")
		}
	})
}

// Used returns the processor time of the process so far, or 0 on systems other than Unix.
func Used() time.Duration { return used() }
