package hedge

import (
	"context"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/logstore"
)

// An AheadReader is a file whose plain reads can be canceled one by one, and can report their progress.
type AheadReader interface {
	// ReadAheadContext is ReadAt, but also fails once ctx is done.
	ReadAheadContext(ctx context.Context, p []byte, offset int64) (int, error)
}

// Open implements [logstore.Store].
func (g *guard) Open(ctx context.Context, name string) (logstore.File, error) {
	f, _, err := g.open(ctx, Request{Name: name}, func(ctx context.Context) (logstore.File, []byte, error) {
		f, err := g.inner.Open(ctx, name)
		return f, nil, err
	})
	return f, err
}

// Reopen implements [logstore.Reopener].
func (g *guard) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	_, free := g.inner.(logstore.Reopener)
	r := Request{Name: e.Name, uncounted: free}
	f, _, err := g.open(ctx, r, func(ctx context.Context) (logstore.File, []byte, error) {
		f, err := logstore.Reopen(ctx, g.inner, e)
		return f, nil, err
	})
	return f, err
}

// OpenTail implements [logstore.TailOpener].
func (t tailOpener) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	return t.g.open(ctx, Request{Name: name, Bytes: n}, func(ctx context.Context) (logstore.File, []byte, error) {
		return t.g.inner.(logstore.TailOpener).OpenTail(ctx, name, n)
	})
}

func (g *guard) open(
	ctx context.Context, r Request, open func(context.Context) (logstore.File, []byte, error),
) (logstore.File, []byte, error) {
	if guarded(ctx) {
		return open(ctx)
	}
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
		f := &file{File: inner, guard: g, name: r.Name, ctx: ctx, cancel: a.cancel, near: logstore.Near(inner)}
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
	if err != nil {
		return nil, nil, err
	}
	return o.file.public(), o.tail, nil
}

// A file is an open file of a guarded store.
type file struct {
	logstore.File
	guard  *guard
	name   string
	ctx    context.Context    // of the caller of Open
	cancel context.CancelFunc // ends the context that the inner file has
	near   bool
	closed atomic.Bool
	users  atomic.Int64 // running reads, and one until Close
}

// These types add optional methods.
type (
	exactReader struct{ f *file }
	earlyReader struct{ f *file }
)

// public returns the file with the optional methods that the inner file has.
func (f *file) public() logstore.File {
	_, exact := f.File.(logstore.ContextReaderAt)
	_, early := f.File.(logstore.EarlyReader)
	switch {
	case exact && early:
		return struct {
			*file
			exactReader
			earlyReader
		}{f, exactReader{f}, earlyReader{f}}
	case exact:
		return struct {
			*file
			exactReader
		}{f, exactReader{f}}
	case early:
		return struct {
			*file
			earlyReader
		}{f, earlyReader{f}}
	}
	return f
}

// Near is for [logstore.Near].
func (f *file) Near() bool { return f.near }

// ReadNear fills p if that takes no request, and reports whether it did.
func (f *file) ReadNear(p []byte, offset int64) bool {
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

func (f *file) release() error {
	if f.users.Add(-1) > 0 {
		return nil
	}
	return f.File.Close()
}
