package hedge

import (
	"context"
	"fmt"
	"io/fs"
	"math/bits"
	"sync"

	"github.com/deltaskip/deltaskip/logstore"
)

// ReadAt implements [io.ReaderAt].
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	if f.near {
		return f.File.ReadAt(p, offset)
	}
	return f.readInto(f.ctx, ReadingAhead, p, func(ctx context.Context, p []byte) (int, error) {
		if inner, ok := f.File.(AheadReader); ok {
			return inner.ReadAheadContext(ctx, p, offset)
		}
		return f.File.ReadAt(p, offset)
	})
}

// ReadAtContext implements [logstore.ContextReaderAt].
func (r exactReader) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	inner := r.f.File.(logstore.ContextReaderAt)
	if r.f.near || guarded(ctx) {
		return inner.ReadAtContext(ctx, p, offset)
	}
	return r.f.readInto(ctx, Reading, p, func(ctx context.Context, p []byte) (int, error) {
		return inner.ReadAtContext(ctx, p, offset)
	})
}

// readInto fills p with the bytes of the first copy that returns.
func (f *file) readInto(
	ctx context.Context, kind Kind, p []byte, read func(context.Context, []byte) (int, error),
) (int, error) {
	size := len(p)
	got, err := f.read(ctx, kind, int64(size), func(a *attempt) (got filled, err error) {
		got.buffer = newBuffer(size)
		got.n, err = read(a, *got.buffer)
		return got, err
	})
	got.moveTo(p)
	return got.n, err
}

// ReadEarly implements [logstore.EarlyReader].
func (r earlyReader) ReadEarly(ctx context.Context, offset, n int64, memory func() ([]byte, error)) error {
	inner := r.f.File.(logstore.EarlyReader)
	if r.f.near || guarded(ctx) {
		return inner.ReadEarly(ctx, offset, n, memory)
	}
	caller := newGate()
	var p []byte
	got, err := r.f.read(ctx, Reading, n, func(a *attempt) (got filled, err error) {
		err = inner.ReadEarly(a, offset, n, func() (into []byte, err error) {
			// The copy waits for the caller's buffer before it takes its own, so the caller's limit holds it back.
			err = context.Canceled
			ask := func() {
				into, err = memory()
				p = into
			}
			a.pause(func() { caller.pass(ask) })
			if err != nil {
				return nil, err
			}
			if got.buffer == nil {
				got.buffer = newBuffer(len(into))
				got.n = len(into)
			}
			return *got.buffer, nil
		})
		return got, err
	})
	caller.close()
	got.moveTo(p)
	return err
}

// filled is the result of a read.
type filled struct {
	buffer *[]byte // nil if the copy has failed before it needed one
	n      int
}

// moveTo copies the bytes to the caller's buffer, and frees the guard's.
func (f filled) moveTo(p []byte) {
	if f.buffer != nil {
		copy(p, (*f.buffer)[:f.n])
		freeBuffer(f.buffer)
	}
}

// read sends the copies of a read. Each has a buffer of its own, because it may outlast the call.
func (f *file) read(ctx context.Context, kind Kind, bytes int64, send func(*attempt) (filled, error)) (filled, error) {
	r := Request{Kind: kind, Name: f.name, Bytes: bytes, Repeat: f.guard.slow}
	c := call[filled]{drop: func(got filled) { got.moveTo(nil) }}
	c.send = func(a *attempt) (filled, error) {
		if !f.use() {
			return filled{}, fmt.Errorf("%s: %w", r, fs.ErrClosed)
		}
		defer f.release() // the file is only read: nothing is lost when closing fails
		return send(a)
	}
	return c.do(ctx, &f.guard.sender, r)
}

// buffers has a pool for each power of two up to 16 MiB. Rounding up a larger buffer would waste too much.
var buffers [25]sync.Pool

func poolOf(size int) int { return bits.Len(uint(max(size, 1) - 1)) }

func newBuffer(size int) *[]byte {
	pool := poolOf(size)
	if pool >= len(buffers) {
		return new(make([]byte, size))
	}
	if p, ok := buffers[pool].Get().(*[]byte); ok {
		*p = (*p)[:size]
		return p
	}
	return new(make([]byte, size, 1<<pool))
}

func freeBuffer(p *[]byte) {
	if pool := poolOf(cap(*p)); pool < len(buffers) {
		buffers[pool].Put(p)
	}
}
