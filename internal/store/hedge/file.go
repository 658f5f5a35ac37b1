package hedge

import (
	"context"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// An AheadReader is a file whose plain reads can be canceled one by one, and can report their progress.
type AheadReader interface {
	// ReadAheadContext is ReadAt, but also fails once ctx is done.
	ReadAheadContext(ctx context.Context, p []byte, offset int64) (int, error)
}

// Open implements [logstore.Store].
func (g *guard) Open(ctx context.Context, name string) (logstore.File, error) {
	if guarded(ctx) {
		return g.inner.Open(ctx, name)
	}
	f, _, err := g.open(ctx, Request{Name: name}, g.opener(name))
	if err != nil {
		return nil, err
	}
	return f.public(), nil
}

// An opener opens a file of the inner store, and may return its tail.
type opener func(context.Context) (logstore.File, []byte, error)

func (g *guard) opener(name string) opener {
	return func(ctx context.Context) (logstore.File, []byte, error) {
		f, err := g.inner.Open(ctx, name)
		return f, nil, err
	}
}

// Reopen implements [logstore.Reopener].
func (g *guard) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	if guarded(ctx) {
		return logstore.Reopen(ctx, g.inner, e)
	}
	_, free := g.inner.(logstore.Reopener)
	r := Request{Name: e.Name, uncounted: free}
	newest := g.newestEntry(e)
	f, _, err := g.open(ctx, r, func(ctx context.Context) (logstore.File, []byte, error) {
		f, err := logstore.Reopen(ctx, g.inner, newest)
		return f, nil, err
	})
	if err != nil {
		return nil, err
	}
	if newest.ETag != e.ETag {
		f.entry = e // the contents are unchanged
	}
	return f.public(), nil
}

// OpenTail implements [logstore.TailOpener].
func (t tailOpener) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	open := func(ctx context.Context) (logstore.File, []byte, error) {
		return t.g.inner.(logstore.TailOpener).OpenTail(ctx, name, n)
	}
	if guarded(ctx) {
		return open(ctx)
	}
	f, tail, err := t.g.open(ctx, Request{Name: name, Bytes: n}, open)
	if err != nil {
		return nil, nil, err
	}
	return f.public(), tail, nil
}

func (g *guard) open(ctx context.Context, r Request, open opener) (*file, []byte, error) {
	type opened struct {
		file *file
		tail []byte
	}
	c := call[opened]{lasting: true}
	c.send = func(a *attempt) (opened, error) {
		inner, tail, err := open(a)
		if err != nil {
			a.cancel()
			return opened{}, err
		}
		f := &file{File: inner, guard: g, name: r.Name, ctx: ctx, innerCtx: a.Context, cancel: a.cancel}
		f.entry = inner.Entry()
		f.size = inner.Size()
		f.near = logstore.Near(inner)
		f.users.Store(1)
		return opened{f, tail}, nil
	}
	c.drop = func(o opened) {
		if o.file != nil {
			o.file.Close() // only opened: nothing is lost when closing fails
		}
	}
	r.Kind = Opening
	r.Repeat = g.slow
	o, err := c.do(ctx, &g.sender, r)
	return o.file, o.tail, err
}

// A file is an open file of a guarded store.
type file struct {
	logstore.File
	guard    *guard
	name     string
	ctx      context.Context    // of the caller of Open
	innerCtx context.Context    // of the inner file
	cancel   context.CancelFunc // ends innerCtx
	entry    logstore.Entry
	size     int64
	near     bool
	closed   atomic.Bool
	users    atomic.Int64 // running reads, and one until Close

	successor atomic.Pointer[file] // takes over the reads once the file has another ETag
}

// These types add optional methods.
type (
	exactReader struct{ f *file }
	earlyReader struct{ f *file }
)

// fileMethods says which optional methods a file has.
type fileMethods struct{ exact, early bool }

func (f *file) methods() (has fileMethods) {
	_, has.exact = f.File.(logstore.ContextReaderAt)
	_, has.early = f.File.(logstore.EarlyReader)
	return has
}

// public returns the file with the optional methods that the inner file has.
func (f *file) public() logstore.File {
	switch has := f.methods(); {
	case has.exact && has.early:
		return struct {
			*file
			exactReader
			earlyReader
		}{f, exactReader{f}, earlyReader{f}}
	case has.exact:
		return struct {
			*file
			exactReader
		}{f, exactReader{f}}
	case has.early:
		return struct {
			*file
			earlyReader
		}{f, earlyReader{f}}
	}
	return f
}

// Entry implements [logstore.File].
func (f *file) Entry() logstore.Entry { return f.entry }

// Size implements [logstore.File].
func (f *file) Size() int64 { return f.size }

// Near is for [logstore.Near].
func (f *file) Near() bool { return f.near }

// KeptBytes passes on how much memory the open file keeps alive.
func (f *file) KeptBytes() int64 { return KeptBytes(f.File) }

// KeptBytes returns the size of a file that its store has read whole, and 0 for other files.
func KeptBytes(f logstore.File) int64 {
	defer host.Recover(new(error)) // the size is only an estimate
	if whole, ok := f.(interface{ KeptBytes() int64 }); ok {
		return whole.KeptBytes()
	}
	return 0
}

// ReadNear fills p if that takes no request, and reports whether it did.
func (f *file) ReadNear(p []byte, offset int64) bool {
	defer host.Recover(new(error)) // the caller then makes its own read
	if cached, ok := f.File.(interface{ ReadNear([]byte, int64) bool }); ok {
		return cached.ReadNear(p, offset)
	}
	if !f.near {
		return false
	}
	n, _ := f.File.ReadAt(p, offset) // an error occurs again in the caller's own read
	return n == len(p)
}

// Close implements [logstore.File]. It cancels abandoned reads. If there are any, the last one closes the inner file.
func (f *file) Close() error {
	if f.closed.Swap(true) {
		return nil
	}
	defer f.cancel()
	return f.release()
}

// use keeps the inner file open until release, and reports whether it still is.
func (f *file) use() bool {
	for {
		n := f.users.Load()
		if n == 0 || f.users.CompareAndSwap(n, n+1) {
			return n > 0
		}
	}
}

func (f *file) release() (err error) {
	defer host.Recover(&err)
	if f.users.Add(-1) > 0 {
		return nil
	}
	if next := f.successor.Load(); next != nil {
		next.Close() // only read: nothing is lost when closing fails
	}
	return f.File.Close()
}
