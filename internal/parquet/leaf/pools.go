package leaf

import (
	"math/bits"
	"sync"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

// Each size of pages has its own pool. Otherwise all states would grow to the size of the largest column's pages.
var (
	smallStates = sync.Pool{New: func() any { return new(state) }}
	largeStates [64]freelist.Pool[state] // by the logarithm of the size
)

// maxPooledBytes is the maximum size of buffers that are reused, except by chunks with huge pages.
const maxPooledBytes = 8 << 20

func (c *Chunk) huge() bool { return c.PageBytes() > maxPooledBytes*3/4 } // buffers have some room to spare

func (c *Chunk) small() bool { return c.Bytes <= readAhead/2 && !c.huge() }

func (c *Chunk) largePool() *freelist.Pool[state] {
	return &largeStates[bits.Len64(uint64(c.PageBytes())/(2*usualPageBytes))]
}

// getState returns buffers for reading the chunk.
func (c *Chunk) getState() *state {
	if c.small() {
		return smallStates.Get().(*state)
	}
	return c.largePool().Get()
}

// putState makes the result of getState available to other columns, unless it has outgrown its pool.
func (c *Chunk) putState(s *state) {
	switch {
	case !c.huge() && cap(s.pages.window)+cap(s.pages.body)+cap(s.dict.data) > maxPooledBytes:
		*s = state{} // the pool still refers to it
	case c.small():
		smallStates.Put(s)
	default:
		c.largePool().Put(s)
	}
}
