package diskcache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/logstore"
)

// A file reads blocks from the folder, and missing ones from the distant file.
type file struct {
	store *Store
	ctx   context.Context
	entry logstore.Entry
	key   string

	mu     sync.Mutex // protects the next two fields
	recent segment    // that the last read has left open
	// keepsOpen is for data files until Close. An index keeps thousands of sidecars for hours. Their segments would
	// take as many descriptors, and would never count as used again.
	keepsOpen bool

	opening *semaphore.Weighted // protects distant. It is held during a request, so readers must be able to give up
	distant logstore.File       // nil until a block is missing
	cancel  context.CancelFunc  // ends the context of distant, if open has made one
}

func (s *Store) file(ctx context.Context, e logstore.Entry, distant logstore.File) *file {
	return &file{
		store: s, ctx: ctx, entry: e, key: s.key(e), keepsOpen: s.isData(e.Name),
		opening: semaphore.NewWeighted(1), distant: distant,
	}
}

// Size implements [logstore.File].
func (f *file) Size() int64 { return f.entry.Size }

// Entry implements [logstore.File].
func (f *file) Entry() logstore.Entry { return f.entry }

// Close implements [logstore.File].
func (f *file) Close() error {
	f.mu.Lock()
	f.recent.close()
	f.keepsOpen = false
	f.mu.Unlock()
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

// errReplaced is the error of reading a file that has become another one.
var errReplaced = errors.New("the file was replaced while it was being read")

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
	if !inTime || !sameFile(d.Entry(), f.entry) {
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
	return f.load(p, offset).isEmpty()
}

// load is [folder.load]. It holds no lock during the read, because a slow disk serves many reads at once.
func (f *file) load(p []byte, offset int64) (missing span) {
	f.mu.Lock()
	open := f.recent
	f.recent = segment{shortFirst: open.shortFirst}
	f.mu.Unlock()

	missing = f.store.folder.load(&open, f.key, f.entry.Size, p, offset)

	f.mu.Lock()
	f.recent.shortFirst = open.shortFirst
	if f.keepsOpen {
		f.recent, open = open, f.recent
	}
	f.mu.Unlock()
	open.close()
	return missing
}

// fetch fills p. If the disk lacks some of it, fetch requests and saves the missing blocks with their neighbors.
func (f *file) fetch(ctx context.Context, p []byte, offset int64, read readFunc) error {
	missing := f.load(p, offset)
	if missing.isEmpty() {
		return nil
	}
	d, err := f.open(ctx)
	if err != nil {
		return err
	}
	missing = missing.widened(f.store.fetchUnit(f.entry.Name), f.entry.Size)
	buffer := freelist.GetBytes(missing.to - missing.from)
	defer freelist.PutBytes(buffer)
	blocks := *buffer
	if n, err := read(d, blocks, missing.from); n < len(blocks) {
		if err == nil || err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return err
	}
	f.store.folder.save(f.key, missing.from, blocks)
	copyOverlap(p, offset, blocks, missing.from)
	return nil
}
