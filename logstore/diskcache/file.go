package diskcache

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/logstore"
)

// A file reads blocks from the folder, and missing ones from the distant file.
type file struct {
	store *Store
	ctx   context.Context
	entry logstore.Entry
	key   string

	near    sync.Mutex // protects segment
	segment segment    // of ReadNear

	opening *semaphore.Weighted // protects distant. It is held during a request, so readers must be able to give up
	distant logstore.File       // nil until a block is missing
	cancel  context.CancelFunc  // ends the context of distant, if open has made one
}

func (s *Store) file(ctx context.Context, e logstore.Entry, distant logstore.File) *file {
	return &file{store: s, ctx: ctx, entry: e, key: s.key(e), opening: semaphore.NewWeighted(1), distant: distant}
}

// Size implements [logstore.File].
func (f *file) Size() int64 { return f.entry.Size }

// Entry implements [logstore.File].
func (f *file) Entry() logstore.Entry { return f.entry }

// Close implements [logstore.File].
func (f *file) Close() error {
	f.near.Lock()
	f.segment.close()
	f.near.Unlock()
	_ = f.opening.Acquire(context.Background(), 1) // fails only if the context ends
	defer f.opening.Release(1)
	if f.distant == nil {
		return nil
	}
	if f.cancel != nil {
		defer f.cancel()
	}
	return f.distant.Close()
}

// open opens the distant file.
func (f *file) open(ctx context.Context) (logstore.File, error) {
	if err := f.opening.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer f.opening.Release(1)
	if f.distant != nil {
		return f.distant, nil
	}
	// The file serves later reads, so this read's context ends only the request that opens it.
	lasting, cancel := context.WithCancel(f.ctx)
	stop := context.AfterFunc(ctx, cancel)
	d, err := f.reopen(lasting)
	inTime := stop()
	if err != nil {
		cancel()
		return nil, cmp.Or(ctx.Err(), err)
	}
	if !inTime || f.store.key(d.Entry()) != f.key {
		d.Close()
		cancel()
		return nil, fmt.Errorf("diskcache: %s: %w", f.entry.Name, cmp.Or(ctx.Err(), errReplaced))
	}
	f.distant = d
	f.cancel = cancel
	return d, nil
}

// reopen opens a data file without a request, if the store can. Its reads then fail if the file has changed.
func (f *file) reopen(ctx context.Context) (logstore.File, error) {
	if f.store.isData(f.entry.Name) {
		return logstore.Reopen(ctx, f.store.Store, f.entry)
	}
	return f.store.Store.Open(ctx, f.entry.Name)
}

// ReadAt implements [io.ReaderAt].
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	return f.readAt(f.ctx, p, offset, func(d logstore.File, p []byte, offset int64) (int, error) {
		return d.ReadAt(p, offset)
	})
}

// ReadAtContext implements [logstore.ContextReaderAt].
func (f *file) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	return f.readAt(ctx, p, offset, func(d logstore.File, p []byte, offset int64) (int, error) {
		if d, ok := d.(logstore.ContextReaderAt); ok {
			return d.ReadAtContext(ctx, p, offset)
		}
		if d, ok := d.(guardedReader); ok {
			return d.ReadAtUntil(ctx, p, offset)
		}
		return d.ReadAt(p, offset)
	})
}

// A guardedReader is a file whose plain reads can be abandoned: see package hedge.
type guardedReader interface {
	ReadAtUntil(ctx context.Context, p []byte, offset int64) (int, error)
}

// A readFunc reads the distant file.
type readFunc func(d logstore.File, p []byte, offset int64) (int, error)

func (f *file) readAt(ctx context.Context, p []byte, offset int64, read readFunc) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if offset < 0 {
		return 0, fmt.Errorf("diskcache: %s: negative offset %d", f.entry.Name, offset)
	}
	want := min(int64(len(p)), f.entry.Size-offset)
	if want <= 0 {
		if len(p) == 0 {
			return 0, nil
		}
		return 0, io.EOF
	}
	if err := f.fetch(ctx, p[:want], offset, read); err != nil {
		return 0, err
	}
	if want < int64(len(p)) {
		return int(want), io.EOF
	}
	return int(want), nil
}

// ReadNear fills p from the local disk alone, and reports whether that had all of it.
func (f *file) ReadNear(p []byte, offset int64) bool {
	if offset < 0 || int64(len(p)) > f.entry.Size-offset || f.ctx.Err() != nil {
		return false
	}
	begin, blocks := f.around(p, offset, blockBytes)
	defer buffers.put(blocks)
	f.near.Lock()
	defer f.near.Unlock()
	if from, to := f.store.folder.loadWith(&f.segment, f.key, begin/blockBytes, blocks); from < to {
		return false
	}
	copy(p, blocks[offset-begin:])
	return true
}

// fetch fills p. If the disk lacks some of it, fetch requests and saves the blocks around it that are missing.
func (f *file) fetch(ctx context.Context, p []byte, offset int64, read readFunc) error {
	begin, blocks := f.around(p, offset, fetchBytes)
	defer buffers.put(blocks)
	from, to := f.store.folder.load(f.key, begin/blockBytes, blocks)
	if skip := int(offset - begin); from < skip+len(p) && to > skip {
		d, err := f.open(ctx)
		if err != nil {
			return err
		}
		if n, err := read(d, blocks[from:to], begin+int64(from)); n < to-from {
			if err == nil || err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		f.store.folder.save(f.key, (begin+int64(from))/blockBytes, blocks[from:to])
	}
	copy(p, blocks[offset-begin:])
	return nil
}

// around returns where the whole units begin that cover a read, and a buffer for them. The caller puts it back.
func (f *file) around(p []byte, offset, unit int64) (begin int64, blocks []byte) {
	begin = offset / unit * unit
	end := min((offset+int64(len(p))+unit-1)/unit*unit, f.entry.Size)
	return begin, buffers.get(int(end - begin))
}

// buffers holds memory for blocks of which only a part is asked for.
var buffers bufferPool

type bufferPool struct{ sync.Pool }

func (b *bufferPool) get(n int) []byte {
	if free, _ := b.Get().(*[]byte); free != nil && cap(*free) >= n {
		return (*free)[:n]
	}
	return make([]byte, n)
}

func (b *bufferPool) put(free []byte) { b.Put(&free) }
