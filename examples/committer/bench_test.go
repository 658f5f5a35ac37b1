package main

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

var capacity = flag.Bool("capacity", false, "TestCapacity simulates all arriving loads, and prints their figures")

var tableRows = flag.Int64("rows", 3_000_000, "the size of the table for BenchmarkRoutes and TestCapacity")

var waitingLoads = []load{
	{replicas: 1, callers: 32},
	{replicas: 1, callers: 32, hot: true},
	{replicas: 1, callers: 400},
	{replicas: 2, callers: 32},
	{replicas: 2, callers: 32, hot: true},
	{replicas: 2, callers: 400},
	{replicas: 4, callers: 32},
}

var arrivingLoads = []load{
	{replicas: 1, rate: 200, zipf: true},
	{replicas: 3, rate: 200, zipf: true},
	{replicas: 4, rate: 200, zipf: true},
	{replicas: 3, rate: 50, zipf: true},
	{replicas: 1, rate: 200},
	{replicas: 3, rate: 200},
	{replicas: 1, rate: 1000},
	{replicas: 3, rate: 1000},
}

// BenchmarkRoutes compares the service with a deltaskip.Table that does the same MERGEs, in real time. The table has
// 3 million rows, and its store is 50 ms away. The processor time includes maintenance and the simulated store.
// All replicas run in this process, so they share its cores. TestCapacity has no such limit.
//
//	go test ./examples/committer -run '^$' -bench Routes -benchtime 1x -timeout 0
func BenchmarkRoutes(b *testing.B) {
	deployments := append(waitingDeployments(), arrivingDeployments()...)
	if testing.Short() {
		deployments = tinyDeployments(load{replicas: 1, callers: 2}, load{replicas: 1, rate: 20, zipf: true})
	}
	for _, d := range deployments {
		d.timing = bucket.Exact
		b.Run(d.String(), func(b *testing.B) {
			for b.Loop() {
				for _, f := range d.figures(d.measure(b)) {
					b.ReportMetric(f.value, f.unit)
				}
			}
		})
	}
}

// TestCapacity runs the arriving loads of BenchmarkRoutes in simulated time, as if each replica had all the cores that
// it needs. The store's delays vary. Without the flag, it only checks that a tiny load works.
//
//	go test ./examples/committer -run Capacity -capacity -v -timeout 0
func TestCapacity(t *testing.T) {
	deployments := tinyDeployments(load{replicas: 2, rate: 20})
	if *capacity {
		deployments = arrivingDeployments()
	}
	for _, d := range deployments {
		t.Run(d.String(), func(t *testing.T) {
			line := fmt.Sprintf("%-52v", d)
			for _, f := range d.figures(d.simulate(t)) {
				line += fmt.Sprintf(" %7.2f %s", f.value, f.unit)
			}
			t.Log(line)
		})
	}
}

func waitingDeployments() []deployment {
	d := deployment{rows: *tableRows, settling: 5 * time.Second, length: 15 * time.Second}
	return onEachRoute(d, waitingLoads)
}

// arrivingDeployments settle for longer, because the replicas must first work off the backlog of their start.
func arrivingDeployments() []deployment {
	d := deployment{rows: *tableRows, settling: 15 * time.Second, length: 30 * time.Second}
	return onEachRoute(d, arrivingLoads)
}

func tinyDeployments(loads ...load) []deployment {
	return onEachRoute(deployment{rows: 100, length: time.Second / 2}, loads)
}

func onEachRoute(d deployment, loads []load) (all []deployment) {
	d.seed = allcases.Seed()
	for _, d.load = range loads {
		for _, d.route = range []route{statement, tableOwn, tableShared, engineShared} {
			all = append(all, d)
		}
	}
	return all
}

type figure struct {
	value float64
	unit  string
}

func (d deployment) figures(m measurement) []figure {
	p := m.period(0, d.length)
	merges := max(p.served, 1)
	return []figure{
		{p.served / d.length.Seconds(), "merges/s"},
		{float64(p.rejected) / d.length.Seconds(), "rejected/s"},
		{p.percentile(50), "p50-s"},
		{p.percentile(99), "p99-s"},
		{m.longest().Seconds(), "longest-s"},
		{m.processor.Seconds() * 1000 / merges, "cpu-ms/merge"},
		{float64(m.requests) / merges, "requests/merge"},
	}
}
