package filecache

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

func TestBusyTablesDoNotRebuildEachOthersIndexes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := budget.NewShared(16<<20, 0)
		first := New(shared.Table(0, 0).Rows)
		second := New(shared.Table(0, 0).Rows)
		builds := 0
		search := func(c *Cache) any {
			defer time.Sleep(time.Second)
			return c.BuildIndex(t.Context(), "file", "id", 10<<20, 0, func() any {
				builds++
				return builds
			})
		}
		for range 10 {
			search(first)
			search(second)
		}
		if builds != 1 {
			t.Errorf("%d indexes were built", builds)
		}
		time.Sleep(idleTime)
		if search(second) == nil || first.memory.Used() != 0 {
			t.Error("the idle table has kept the memory")
		}
	})
}
