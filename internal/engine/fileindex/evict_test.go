package fileindex

import (
	"context"
	"testing"
)

func TestEvictedIndexIsRebuiltWithoutAWarning(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(10)
	h.checkpoint()
	o := newOwner(h, 0)
	o.scans.report = func(_ context.Context, r ScanReport) { t.Errorf("a selection has scanned: %+v", r) }
	for range 3 {
		o.requests(narrow)
		o.evict(1)
		h.grow(10)
		o.follow()
	}
}
