package deltaskip

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/internal/base/memstore"
)

// InMemory creates a table that touches no disk and no network, for tests of your program. It behaves like any other
// table. To play a second writer, pass its [Table.Store] to [Open].
func InMemory(ctx context.Context, s *arrow.Schema, d Definition) (*Table, error) {
	return Create(ctx, memstore.New(), s, d, Options{})
}

// Store returns the store that holds the table.
func (t *Table) Store() Store { return hedge.Bare(t.log.Store()) }
