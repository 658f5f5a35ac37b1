// Package sink keeps its names for the module cloud of release a0081c8.
//
// Deprecated: Use internal/store/sink.
package sink

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
)

// InMemory is [sink.InMemory].
func InMemory(ctx context.Context, store logstore.Store, name string) (logstore.Upload, error) {
	return sink.InMemory(ctx, store, name)
}
