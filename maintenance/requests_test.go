package maintenance_test

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

func TestRequestsForAHealthyTable(t *testing.T) {
	type limits = map[string]int64 // deletions are free
	for script, limits := range map[string]limits{
		"copy commit | commit copy commit":                    {"checkpoint": 9, "log": 18, "tidy": 58, "vacuum": 19},
		"sum commit sum | commit sum":                         {"checkpoint": 12, "log": 13, "tidy": 38, "vacuum": 23},
		"sum copy commit sum | commit sum copy commit sum":    {"checkpoint": 10, "log": 14, "tidy": 56, "vacuum": 21},
		"sum commit copy commit sum | commit copy commit sum": {"checkpoint": 12, "log": 23, "tidy": 73, "vacuum": 25},
		"sum copy | restate commit commit commit commit sum":  {"checkpoint": 14, "log": 18, "tidy": 72, "vacuum": 27},
	} {
		for step, limit := range limits {
			table, _ := partlyExpired(t, script)
			for version := 2; version < len(table.versions); version++ {
				table.put(fmt.Sprint("f", version))
			}
			counted := bucket.Over(table.store)
			table.log = deltalog.Open(counted.Connect(bucket.Line{}), deltalog.Options{})
			table.doSteps(step)
			if writes, reads := counted.Requests(); writes+reads > limit {
				t.Errorf("%s, %s: %d requests, want at most %d", script, step, writes+reads, limit)
			}
		}
	}
}
