package hedge

import (
	"context"
	"errors"
	"io"

	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/logstore"
)

// A file with a unique name never gets other contents, but it can get another ETag: a late copy of any writer's request
// replaces it, or the bucket is encrypted with a new key. The store then rejects each read that demands the old ETag,
// which tables keep in their caches. Stores differ in the error that they return, so any failed read is a reason to
// open the file again.

// read calls send with the newest generation of the file that is known, and once more if there is a newer one.
func (f *file) read(ctx context.Context, send func(*file) (filled, error)) (filled, error) {
	for f.successor.Load() != nil {
		f = f.successor.Load()
	}
	got, err := send(f)
	if !mayBeRejection(err) || !filename.Unique(f.name) || !f.reopen(ctx) {
		return got, err
	}
	got.moveTo(nil)
	return send(f.successor.Load())
}

func mayBeRejection(err error) bool {
	_, ofCaller := errors.AsType[callerError](err)
	return err != nil && err != io.EOF && !ofCaller && !errors.Is(err, ErrSilent)
}

// reopen reports whether the file has been written again. It then has a successor.
func (f *file) reopen(ctx context.Context) bool {
	if f.successor.Load() != nil {
		return true
	}
	var old logstore.Entry
	quietly(func() { old = f.File.Entry() })
	if old.ETag == "" || ctx.Err() != nil || !f.use() {
		return false
	}
	defer f.release() // only read: nothing is lost when closing fails

	// The successor serves later reads, so this read's context ends only the request that opens it.
	lasting, cancel := context.WithCancel(f.innerCtx)
	stop := context.AfterFunc(ctx, cancel)
	next, _, err := f.guard.open(lasting, Request{Name: f.name}, f.guard.opener(f.name))
	if err != nil {
		stop()
		cancel()
		return false
	}
	e := next.Entry()
	rewritten := stop() && e.ETag != old.ETag && e.Size == old.Size && next.methods() == f.methods()
	if !rewritten || !f.successor.CompareAndSwap(nil, next) {
		next.Close() // only opened: nothing is lost when closing fails
		cancel()
		return rewritten
	}
	f.guard.rewritten.Store(f.name, e)
	return true
}

// newestEntry returns the entry by which to reopen a file, so that only one read meets the rejection.
func (g *guard) newestEntry(e logstore.Entry) logstore.Entry {
	if newest, ok := g.rewritten.Load(e.Name); ok && newest.(logstore.Entry).Size == e.Size {
		return newest.(logstore.Entry)
	}
	return e
}
