package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// BenchmarkRoutes compares the service with a deltaskip.Table that does the same MERGEs, in real time. The table has
// 3 million rows, and its store is 50 ms away. The processor time includes maintenance and the simulated store.
// All replicas run in this process, so they share its cores.
//
//	go test ./examples/committer -run '^$' -bench Routes -benchtime 1x -timeout 0
func BenchmarkRoutes(b *testing.B) {
	loads := []load{
		{callers: 32, replicas: 1},
		{callers: 32, replicas: 1, hot: true},
		{callers: 400, replicas: 1},
		{callers: 32, replicas: 2},
		{callers: 32, replicas: 2, hot: true},
		{callers: 400, replicas: 2},
		{callers: 32, replicas: 4},
	}
	d := deployment{rows: 3e6, settling: 5 * time.Second, length: 15 * time.Second, timing: bucket.Exact}
	if testing.Short() {
		loads = []load{{callers: 2, replicas: 1}}
		d = deployment{rows: 100, length: time.Second / 2}
	}
	for _, d.load = range loads {
		for _, r := range []struct {
			name   string
			open   route
			shared bool
		}{
			{"table", tableRoute, false},
			{"table-shared", tableRoute, true},
			{"engine", engineRoute, true},
		} {
			d.open = r.open
			d.shared = r.shared
			b.Run(fmt.Sprintf("replicas=%d/callers=%d/hot=%t/route=%s", d.replicas, d.callers, d.hot, r.name), d.report)
		}
	}
}

func (d deployment) report(b *testing.B) {
	for b.Loop() {
		m := d.measure(b)
		b.ReportMetric(m.merges/d.length.Seconds(), "merges/s")
		b.ReportMetric(m.longest.Seconds(), "longest-s")
		b.ReportMetric(m.processor.Seconds()*1000/m.merges, "cpu-ms/merge")
		b.ReportMetric(m.requests/m.merges, "requests/merge")
	}
}
