package hedge

import (
	"context"
	"fmt"
	"io/fs"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// ReadAt implements [io.ReaderAt].
func (f *file) ReadAt(p []byte, offset int64) (n int, err error) {
	if f.near {
		defer host.Recover(&err)
		return f.File.ReadAt(p, offset)
	}
	return f.readAt(f.ctx, p, offset)
}

// ReadAtUntil is like ReadAt, but also fails once ctx is done, even if the inner file can't cancel the read.
// The request has the values of ctx.
func (f *file) ReadAtUntil(ctx context.Context, p []byte, offset int64) (n int, err error) {
	if f.near {
		defer host.Recover(&err)
		return f.File.ReadAt(p, offset)
	}
	both := host.WithValuesOf(f.ctx, host.OrValuesOf(ctx, f.ctx))
	both, takeBack := LendDeadline(both, ctx)
	defer takeBack()
	both, cancel := context.WithCancel(both)
	defer cancel()
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	n, err = f.readAt(both, p, offset)
	if err != nil && ctx.Err() != nil { // it may be a deadline, which both reports as a cancellation
		err = fmt.Errorf("reading %s: %w", f.name, ctx.Err())
	}
	return n, err
}

func (f *file) readAt(ctx context.Context, p []byte, offset int64) (int, error) {
	got, err := f.read(ctx, func(f *file) (filled, error) { return f.readAhead(ctx, offset, len(p)) })
	got.moveTo(p)
	return got.n, err
}

func (f *file) readAhead(ctx context.Context, offset int64, size int) (filled, error) {
	inner, cancelable := f.File.(AheadReader)
	c := f.reading(func(a *attempt) (got filled, err error) {
		got.buffer = freelist.GetBytes(int64(size))
		if cancelable {
			got.n, err = inner.ReadAheadContext(a, *got.buffer, offset)
		} else {
			got.n, err = f.File.ReadAt(*got.buffer, offset)
		}
		return got, err
	})
	c.noContext = !cancelable
	return c.do(ctx, &f.guard.sender, f.request(ReadingAhead, int64(size)))
}

// ReadAtContext implements [logstore.ContextReaderAt].
func (r exactReader) ReadAtContext(ctx context.Context, p []byte, offset int64) (n int, err error) {
	if r.f.near || guarded(ctx) {
		defer host.Recover(&err)
		return r.f.File.(logstore.ContextReaderAt).ReadAtContext(host.OrValuesOf(ctx, r.f.ctx), p, offset)
	}
	buffer, n, err := r.ReadPooled(ctx, offset, len(p))
	filled{buffer, n}.moveTo(p)
	return n, err
}

// ReadPooled is like ReadAtContext, but hands over the buffer of the copy that has won. So a request in flight needs
// no buffer of the caller. The caller passes the result to [freelist.PutBytes]. It is for readers of remote files, so
// it guards every call.
func (r exactReader) ReadPooled(ctx context.Context, offset int64, size int) (buffer *[]byte, n int, err error) {
	got, err := r.f.read(ctx, func(f *file) (filled, error) { return f.readExactly(ctx, offset, size) })
	return got.buffer, got.n, err
}

func (f *file) readExactly(ctx context.Context, offset int64, size int) (filled, error) {
	c := f.reading(func(a *attempt) (got filled, err error) {
		got.buffer = freelist.GetBytes(int64(size))
		got.n, err = f.File.(logstore.ContextReaderAt).ReadAtContext(a, *got.buffer, offset)
		return got, err
	})
	return c.do(host.OrValuesOf(ctx, f.ctx), &f.guard.sender, f.request(Reading, int64(size)))
}

// ReadEarly implements [logstore.EarlyReader].
func (r earlyReader) ReadEarly(ctx context.Context, offset, n int64, memory func() ([]byte, error)) (err error) {
	if r.f.near || guarded(ctx) {
		defer host.Recover(&err)
		return r.f.File.(logstore.EarlyReader).ReadEarly(host.OrValuesOf(ctx, r.f.ctx), offset, n, memory)
	}
	var p []byte
	buffer, err := r.ReadEarlyPooled(ctx, offset, n, func() (err error) {
		p, err = memory()
		return err
	})
	filled{buffer, int(n)}.moveTo(p)
	return err
}

// ReadEarlyPooled is like ReadEarly, but hands over its buffer like ReadPooled. It calls admit instead of memory.
func (r earlyReader) ReadEarlyPooled(ctx context.Context, offset, n int64, admit func() error) (*[]byte, error) {
	caller := newGate()
	defer caller.close()
	admitCopy := func() error {
		err := context.Canceled
		caller.pass(func() { err = admit() })
		if err != nil {
			return callerError{err}
		}
		return nil
	}
	got, err := r.f.read(ctx, func(f *file) (filled, error) { return f.readEarly(ctx, offset, n, admitCopy) })
	return got.buffer, err
}

// A callerError comes from a function of the caller, and says nothing about the file.
type callerError struct{ error }

func (e callerError) Unwrap() error { return e.error }

// readEarly makes each copy wait for admit before it takes a buffer, so the caller's limit holds it back.
func (f *file) readEarly(ctx context.Context, offset, n int64, admit func() error) (filled, error) {
	c := f.reading(func(a *attempt) (got filled, err error) {
		err = f.File.(logstore.EarlyReader).ReadEarly(a, offset, n, func() (_ []byte, err error) {
			a.pause(func() { err = admit() })
			if err != nil {
				return nil, err
			}
			if got.buffer == nil {
				got.buffer = freelist.GetBytes(n)
			}
			return *got.buffer, nil
		})
		return got, err
	})
	return c.do(host.OrValuesOf(ctx, f.ctx), &f.guard.sender, f.request(Reading, n))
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
		freelist.PutBytes(f.buffer)
	}
}

func (f *file) request(kind Kind, bytes int64) Request {
	return Request{Kind: kind, Name: f.name, Bytes: bytes, Repeat: f.guard.slow}
}

// reading returns the call of a read. Each copy needs a buffer of its own, because it may outlast the call.
func (f *file) reading(send func(*attempt) (filled, error)) *call[filled] {
	c := &call[filled]{drop: func(got filled) { got.moveTo(nil) }}
	c.send = func(a *attempt) (filled, error) {
		if !f.use() {
			return filled{}, fmt.Errorf("reading %s: %w", f.name, fs.ErrClosed)
		}
		defer f.release() // the file is only read: nothing is lost when closing fails
		return send(a)
	}
	return c
}
