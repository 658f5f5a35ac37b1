package bucket

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/logstore"
)

// readAhead is the least number of bytes that ReadAt asks for.
const readAhead = 512 << 10

// A file is an open object. ReadAt reads ahead, and the other methods read exact ranges.
type file struct {
	logstore.File
	c   *Connection
	ctx context.Context

	mu   sync.Mutex
	read [][2]int64 // begin and end of each range that ReadAt has asked for
}

var (
	_ logstore.ContextReaderAt = (*file)(nil)
	_ logstore.EarlyReader     = (*file)(nil)
)

// fileOf returns the file for one that the store behind the bucket has opened, unless there is an error.
func (c *Connection) fileOf(ctx context.Context, f logstore.File, err error) (logstore.File, error) {
	if f, err = closeAfter(f, err); err != nil {
		return nil, err
	}
	return &file{File: f, c: c, ctx: ctx}, nil
}

// ReadAt implements [io.ReaderAt].
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	end := min(offset+int64(len(p)), f.Size())
	f.mu.Lock()
	known := slices.ContainsFunc(f.read, func(r [2]int64) bool { return r[0] <= offset && end <= r[1] })
	f.mu.Unlock()
	if !known && offset < end {
		last := min(max(end, offset+readAhead), f.Size())
		first := max(min(offset, last-readAhead), 0) // the footer is read backwards
		if err := f.c.request(f.ctx, ReadAt, f.Entry().Name, last-first, nothing); err != nil {
			return 0, err
		}
		if err := carry(f.ctx, f.c.line.Down, last-first); err != nil {
			return 0, err
		}
		f.mu.Lock()
		f.read = append(f.read, [2]int64{first, last})
		f.mu.Unlock()
	}
	n, err := f.File.ReadAt(p, offset)
	if err != nil && err != io.EOF {
		return 0, err
	}
	return n, err
}

// ReadAtContext implements [logstore.ContextReaderAt].
func (f *file) ReadAtContext(ctx context.Context, p []byte, offset int64) (n int, err error) {
	bytes := max(min(int64(len(p)), f.Size()-offset), 0)
	err = f.c.request(ctx, ReadAt, f.Entry().Name, bytes, func(context.Context) (err error) {
		n, err = f.File.ReadAt(p, offset)
		return err
	})
	if err := carry(ctx, f.c.line.Down, int64(n)); err != nil {
		return 0, err
	}
	return n, err
}

// ReadEarly implements [logstore.EarlyReader].
func (f *file) ReadEarly(ctx context.Context, offset, n int64, memory func() ([]byte, error)) error {
	err := f.c.request(ctx, ReadAt, f.Entry().Name, n, func(context.Context) error {
		p, err := memory()
		if err == nil {
			_, err = io.ReadFull(io.NewSectionReader(f.File, offset, n), p)
		}
		return err
	})
	if err != nil {
		return err
	}
	return carry(ctx, f.c.line.Down, n)
}

// A staleFile was reopened with an ETag that a later write has replaced. Real stores reject its reads.
type staleFile struct {
	logstore.File
	entry logstore.Entry
}

// Entry implements [logstore.File].
func (f staleFile) Entry() logstore.Entry { return f.entry }

// ReadAt implements [io.ReaderAt].
func (f staleFile) ReadAt([]byte, int64) (int, error) {
	return 0, fmt.Errorf("%s: precondition failed: the ETag is no longer %s", f.entry.Name, f.entry.ETag)
}
