package clauses_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

func TestOnlyRowsThatWereReadConflict(t *testing.T) {
	type row struct {
		A, B, N int64
		Tenant  string
	}
	var rows, diagonal []row
	for a := range int64(100) {
		diagonal = append(diagonal, row{A: a, B: a, Tenant: "x"})
		rows = append(rows, row{A: a, B: a, Tenant: "y"}, row{A: a, B: (a + 1) % 100, Tenant: "x"})
	}
	rows = append(rows, diagonal...)
	const (
		byKeys   = "t.a = s.a AND t.b = s.b"
		updating = " WHEN MATCHED THEN UPDATE SET n = t.n + 1"
		bySource = " WHEN NOT MATCHED BY SOURCE AND t.n = 10 AND t.a = 5 THEN DELETE"
		spelled  = "(t.a = s.a OR t.a IS NULL AND s.a IS NULL) AND equal_null(t.b, s.b)"
	)
	for _, tt := range []struct {
		on, others string
		conflicts  int
	}{
		{byKeys + updating, "a = 1 AND b = 2", 0},
		{byKeys + updating, "a = 1 AND b = 1", 1},
		{byKeys + " AND t.tenant = 'x'" + updating, "a = 1 AND tenant = 'y'", 0},
		{byKeys + " AND t.tenant = 'x'" + updating, "a = 1 AND b = 2", 0},
		{byKeys + " AND t.tenant = 'x'" + updating, "a = 1 AND tenant = 'x'", 1},
		{byKeys + updating + bySource, "a = 1 AND b = 2", 0},
		{byKeys + updating + bySource, "a = 1 AND b = 1", 1},
		{byKeys + updating + bySource, "a = 5 AND b = 6", 1},
		{spelled + updating, "a = 1 AND b = 2", 0},
		{spelled + updating, "a = 1 AND b = 1", 1},
	} {
		ctx := t.Context()
		store := memstore.New()
		d := deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}
		table := must(deltaskip.CreateFor[row](ctx, store, d, inUTC))
		defer table.Close()
		must(deltaskip.AppendRows(ctx, table, rows))
		rival := must(deltaskip.Open(ctx, store, inUTC))
		defer rival.Close()
		race := sync.OnceFunc(func() { must(rival.UpdateExpr(ctx, tt.others, deltaskip.Assignments{SQL: "n = 10"})) })
		o := deltaskip.ChangeOptions{Progress: func(p deltaskip.ChangeProgress) {
			if p.FilesDone > 0 {
				race()
			}
		}}
		result := must(table.MergeRowsWith(ctx, "MERGE INTO t USING s ON "+tt.on, diagonal, o))
		if got := len(result.Change.Conflicts); got != tt.conflicts {
			t.Errorf("ON %s, beside a change of %s: %d conflicts, want %d", tt.on, tt.others, got, tt.conflicts)
		}
	}
}

// A limitedAllocator fails the test if one buffer is large.
type limitedAllocator struct {
	memory.Allocator
	t *testing.T
}

func (a limitedAllocator) check(size int) {
	if size > 32<<20 {
		a.t.Errorf("a buffer has %d MiB", size>>20)
	}
}

func (a limitedAllocator) Allocate(size int) []byte {
	a.check(size)
	return a.Allocator.Allocate(size)
}

func (a limitedAllocator) Reallocate(size int, b []byte) []byte {
	a.check(size)
	return a.Allocator.Reallocate(size, b)
}

// Invariant 5: a long value isn't copied for all its pairs at once.
func TestLongValuesMakeShortBlocks(t *testing.T) {
	type row struct {
		ID   int64
		Text string
	}
	one := []row{{Text: strings.Repeat("x", 50_000)}}
	many := make([]row, 2000)
	o := deltaskip.ChangeOptions{}
	o.Files.Allocator = limitedAllocator{memory.DefaultAllocator, t}
	for _, tt := range []struct {
		rest           string
		target, source []row
	}{
		{"ON startswith(t.text, s.text) WHEN MATCHED THEN DELETE", one, many},
		{"ON t.id = s.id WHEN MATCHED AND startswith(s.text, t.text) THEN DELETE", many, one},
	} {
		result := must(tableOf(t, tt.target).MergeRowsWith(t.Context(), "MERGE INTO t USING s "+tt.rest, tt.source, o))
		if result.RowsDeleted != int64(len(tt.target)) {
			t.Errorf("%s: %d rows were deleted", tt.rest, result.RowsDeleted)
		}
	}
}
