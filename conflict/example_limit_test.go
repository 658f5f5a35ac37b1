package conflict_test

import (
	"fmt"

	"github.com/deltaskip/deltaskip/conflict"
)

func ExampleSharedLimit_Usage() {
	limit := conflict.NewSharedLimit(256<<20, 4) // for GroupOptions.SharedLimit of all tables

	usage := limit.Usage() // whenever your metrics are collected
	fmt.Println("cache_bytes", usage.Bytes)
	fmt.Println("evictions_total", usage.Evictions)
	fmt.Println("index_evictions_total", usage.IndexEvictions)
	fmt.Println("queued_jobs", usage.QueuedJobs)
	// Output:
	// cache_bytes 0
	// evictions_total 0
	// index_evictions_total 0
	// queued_jobs 0
}
