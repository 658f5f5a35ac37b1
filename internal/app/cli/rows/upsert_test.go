package rows

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/rowfile"
)

func TestTheDefaultLimitOfAnUpsert(t *testing.T) {
	for name, tt := range map[string]struct {
		rows, valueBytes int64
		admitted         bool
	}{
		"30 million changes of two numbers": {30e6, 30e6 * 16, true},
		"1 GiB of rows with 60 bytes":       {1 << 30 / 60, 1 << 30, true},
		"1 GiB of single numbers":           {1 << 30 / 8, 1 << 30, false},
		"more text than an array can hold":  {1, math.MaxInt32, false},
	} {
		if admitted := rowfile.UpsertBytes(tt.rows, tt.valueBytes) <= defaultUpsertBytes; admitted != tt.admitted {
			t.Errorf("%s: admitted is %v", name, admitted)
		}
	}
}

func TestTheHeapGrowsByItsPartWithPointers(t *testing.T) {
	for _, tt := range []struct {
		live, withPointers uint64
		want               int
	}{
		{0, 0, usualGCPercent},
		{leastGarbage, 0, usualGCPercent},
		{2 * leastGarbage, 0, 50},
		{1 << 30, 1 << 28, 25},
		{1 << 30, 1 << 30, usualGCPercent},
		{1 << 30, 0, leastGCPercent},
	} {
		if got := gcPercent(tt.live, tt.withPointers); got != tt.want {
			t.Errorf("%+v: got %d", tt, got)
		}
	}
}

func TestTheCollectorIsAsUsualAfterAnUpsert(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualGCPercent))
	values := make([]byte, 4*leastGarbage)
	runtime.GC()
	tuner := &garbageTuner{}
	tuner.tune()
	if percent := heapMetric("/gc/gogc:percent"); percent >= usualGCPercent {
		t.Errorf("beside the rows, the heap may grow by %d%%", percent)
	}
	tuner.stop()
	tuner.tune() // after a late collection
	if percent := heapMetric("/gc/gogc:percent"); percent != usualGCPercent {
		t.Errorf("afterwards, the heap may grow by %d%%", percent)
	}
	runtime.KeepAlive(values)
}
