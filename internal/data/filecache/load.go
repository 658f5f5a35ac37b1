package filecache

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// A flight is a value that one caller is making, and that others wait for.
type flight struct {
	done  chan struct{}
	value any // nil if it failed
}

type flightKey struct {
	file string
	key
}

// await waits until the flight's caller is done.
func (f *flight) await(ctx context.Context) error {
	defer holdup.Behind(ctx, nil).End()
	select {
	case <-f.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// load returns a value, and calls produce for it unless it is kept, or another caller is making it. Waiting callers get
// the value even if the cache has no room for it. They don't share an error, which may be that of the other caller's
// context, but try for themselves. If produce returns nil, nothing is kept.
func (c *Cache) load(ctx context.Context, file string, k key, produce func() (any, int64, error)) (any, error) {
	c.mu.Lock()
	if value := c.use(file, k); value != nil {
		c.mu.Unlock()
		return value, nil
	}
	id := flightKey{file, k}
	other := c.flights[id]
	own := &flight{done: make(chan struct{})}
	if other == nil {
		c.flights[id] = own
	}
	c.mu.Unlock()

	if other != nil {
		if err := other.await(ctx); err != nil {
			return nil, err
		}
		if other.value != nil {
			return other.value, nil
		}
	}
	var bytes int64
	defer func() { // also after a panic
		c.mu.Lock()
		defer c.mu.Unlock()
		if own.value != nil {
			c.insert(&entry{file: file, key: k, value: own.value, bytes: bytes + entryBytes})
		}
		if other == nil {
			delete(c.flights, id)
		}
		close(own.done)
	}()
	value, bytes, err := produce()
	if err != nil {
		return nil, err
	}
	own.value = value
	return value, nil
}
