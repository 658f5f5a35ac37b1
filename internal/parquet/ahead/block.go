package ahead

import (
	"context"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

// A block is a range that one request reads. It takes over the memory into which the response was read, so a request in
// flight has only one buffer.
type block struct {
	Range
	done chan struct{} // closed when the fields below are set
	data *[]byte       // of freelist; may be nil with an error
	err  error

	// Only the blocks of buffers have these.
	users  atomic.Int32
	cancel context.CancelFunc // of the request
}

func newBlock(r Range) *block { return &block{Range: r, done: make(chan struct{})} }

// finish records the result of the request.
func (b *block) finish(data *[]byte, err error) {
	b.data = data
	b.err = err
	close(b.done)
}

// bytesFrom waits for the response, and returns the block's bytes from an offset of the file on.
func (b *block) bytesFrom(offset int64) ([]byte, error) {
	<-b.done
	if b.err != nil {
		return nil, b.err
	}
	return (*b.data)[offset-b.Offset:], nil
}

// free waits for the end of the request, and frees the block's memory.
func (b *block) free() {
	<-b.done
	freelist.PutBytesWeak(b.data)
	b.data = nil
}

func (b *block) retained() *block {
	b.users.Add(1)
	return b
}
