package diskcache_test

import (
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func has[T any](s logstore.Store) bool {
	_, ok := s.(T)
	return ok
}

// Callers plan their requests by these methods, so an uncached store must have no more and no fewer.
func TestAnUncachedStoreKeepsTheOptionalMethods(t *testing.T) {
	type (
		store  = logstore.Store
		tails  = logstore.TailOpener
		create = logstore.Creator
		walk   = logstore.Walker
	)
	c := cached(t, &storetest.Mem{}, t.TempDir(), 0)
	defer c.Close()
	for _, s := range []store{
		c,
		struct{ store }{c},
		struct {
			store
			tails
		}{c, c},
		struct {
			store
			create
		}{c, c},
		struct {
			store
			walk
		}{c, c},
		struct {
			store
			tails
			create
		}{c, c, c},
		struct {
			store
			tails
			walk
		}{c, c, c},
		struct {
			store
			create
			walk
		}{c, c, c},
	} {
		u := caching.Uncached(s)
		if has[tails](u) != has[tails](s) || has[create](u) != has[create](s) || has[walk](u) != has[walk](s) {
			t.Errorf("a %T becomes a %T", s, u)
		}
		if hedge.Needless(u) != hedge.Needless(s) || !hedge.Needless(caching.Uncached(hedge.Store(s))) {
			t.Errorf("a %T would get another number of guards", s)
		}
		if caching.Serves(u) || caching.Limit(u) != caching.Limit(s) {
			t.Errorf("the cache in a %T serves reads, or can't be found", s)
		}
	}
}
