package deltaskip

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A query may come late, when a server shuts down. Nobody would free what the table kept for it.
func TestClosedTableKeepsNoFiles(t *testing.T) {
	mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
	store := newStore(t)
	var o Options
	o.Commit.Memory = mem
	table, other := open(t, store, o), open(t, store, Options{})
	mustAppend(t, table, 0)
	table.Close()
	for i := range 3 {
		mustAppend(t, other, 10*(i+1))
		if n, err := table.Count(t.Context(), Query{Where: "id >= 10"}); err != nil || n != int64(10*(i+1)) {
			t.Errorf("%d rows after %d appends: %v", n, i+1, err)
		}
		mem.AssertSize(t, 0)
	}
}
