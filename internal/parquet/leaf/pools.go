package leaf

import (
	"sync"

	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
)

// Each size of chunks has its own pool, so that only as many states grow as large chunks are read at once.
var (
	smallStates             = sync.Pool{New: func() any { return new(state) }}
	largeStates, hugeStates recycle.Pool[state]
)

// maxPooledBytes is the maximum size of buffers that are reused, except by chunks with huge pages.
const maxPooledBytes = 8 << 20

func (c *Chunk) huge() bool { return c.PageBytes() > maxPooledBytes*3/4 } // buffers have some room to spare

func (c *Chunk) small() bool { return c.Bytes <= readAhead/2 }

// getState returns buffers for reading the chunk.
func (c *Chunk) getState() *state {
	switch {
	case c.huge():
		return hugeStates.Get()
	case c.small():
		return smallStates.Get().(*state)
	}
	return largeStates.Get()
}

// putState makes the result of getState available to other columns, unless it has outgrown its pool.
func (c *Chunk) putState(s *state) {
	switch {
	case c.huge():
		hugeStates.Put(s)
	case cap(s.pages.window)+cap(s.pages.body)+cap(s.fixed)+cap(s.data) > maxPooledBytes:
		*s = state{} // the pool still refers to it
	case c.small():
		smallStates.Put(s)
	default:
		largeStates.Put(s)
	}
}
