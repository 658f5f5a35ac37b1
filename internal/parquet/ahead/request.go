package ahead

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

// A contextReader is a file whose reads can be canceled: see logstore.ContextReaderAt.
type contextReader interface {
	ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error)
}

// A guardedReader is a file whose plain reads can be abandoned: see package hedge.
type guardedReader interface {
	ReadAtUntil(ctx context.Context, p []byte, offset int64) (int, error)
}

// An earlyReader is a file that needs no memory until a response arrives: see logstore.EarlyReader.
type earlyReader interface {
	ReadEarly(ctx context.Context, offset, n int64, memory func() ([]byte, error)) error
}

// A nearReader is a file that may have some parts on a local disk: see package diskcache.
type nearReader interface {
	ReadNear(p []byte, offset int64) bool
}

// ReadNear fills p if that takes no request, and reports whether it did.
func ReadNear(file io.ReaderAt, p []byte, offset int64) bool {
	near, ok := origin(file).(nearReader)
	return ok && near.ReadNear(p, offset)
}

// These are files that have to read into buffers of their own, and can hand them over: see package hedge.
type (
	pooledReader interface {
		ReadPooled(ctx context.Context, offset int64, size int) (buffer *[]byte, n int, err error)
	}
	pooledEarlyReader interface {
		ReadEarlyPooled(ctx context.Context, offset, n int64, admit func() error) (*[]byte, error)
	}
)

// stallTimeout is how long a response waits for memory while its window makes no progress. Servers close idle
// connections, and an older request may need the connection.
const stallTimeout = 2 * time.Second

var errNoMemory = errors.New("no memory for a response")

// read is like [readPooled], but waits until the buffer has memory. If possible, it sends the request before that.
func (b *Buffer) read(ctx context.Context, r Range) (*[]byte, error) {
	w := b.window
	if early, ok := origin(b.file).(earlyReader); ok && !w.slow.Load() && ctx.Err() == nil {
		countDownload(b.file, r)
		waitedLong := false
		data, err := readEarly(ctx, early, r, func() error {
			for {
				before := w.progress.Load()
				err := b.awaitMemory(ctx, time.After(stallTimeout))
				if !errors.Is(err, errNoMemory) {
					return err
				}
				waitedLong = true
				w.slow.Store(true)               // early requests don't help a slow caller or network
				if w.progress.Load() == before { // giving up sooner would waste what the connection has buffered
					return err
				}
			}
		})
		if err == nil || !waitedLong {
			w.progress.Add(1)
			return data, err
		}
		freelist.PutBytesWeak(data)
	}
	if err := b.awaitMemory(ctx, nil); err != nil {
		return nil, err
	}
	return readPooled(ctx, b.file, r)
}

// awaitMemory waits until the window has admitted the buffer. timeout may be nil.
func (b *Buffer) awaitMemory(ctx context.Context, timeout <-chan time.Time) error {
	select {
	case <-b.admitted:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-timeout:
		return errNoMemory
	}
}

// readEarly is like [readPooled]. It calls admit when the response begins to arrive, and takes no memory before that.
func readEarly(ctx context.Context, file earlyReader, r Range, admit func() error) (data *[]byte, err error) {
	if pooled, ok := file.(pooledEarlyReader); ok {
		return pooled.ReadEarlyPooled(ctx, r.Offset, r.Bytes, admit)
	}
	err = file.ReadEarly(ctx, r.Offset, r.Bytes, func() ([]byte, error) {
		if err := admit(); err != nil {
			return nil, err
		}
		if data == nil {
			data = freelist.GetBytes(r.Bytes)
		}
		return *data, nil
	})
	return data, err
}

// origin returns the file that a reader sends its requests to.
func origin(file io.ReaderAt) io.ReaderAt {
	if p := innermost(file); p != nil {
		return p.file
	}
	return file
}

// readPooled reads a range into a buffer of [freelist]. With an error, the buffer may be nil.
func readPooled(ctx context.Context, file io.ReaderAt, r Range) (*[]byte, error) {
	buffer := freelist.GetBytes(r.Bytes)
	if holds(file, r) || ctx.Err() != nil {
		return buffer, readFull(ctx, file, *buffer, r.Offset)
	}
	if ReadNear(file, *buffer, r.Offset) { // that needs no guard, whose timers and goroutine would cost as much
		return buffer, nil
	}
	countDownload(file, r)
	pooled, ok := origin(file).(pooledReader)
	if !ok {
		return buffer, readFull(ctx, file, *buffer, r.Offset)
	}
	freelist.PutBytesWeak(buffer)
	buffer, n, err := pooled.ReadPooled(ctx, r.Offset, int(r.Bytes))
	return buffer, checkFull(n, int(r.Bytes), err)
}

// readFull fills p, or fails.
func readFull(ctx context.Context, file io.ReaderAt, p []byte, offset int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	n, err := readAt(ctx, file, p, offset)
	return checkFull(n, len(p), err)
}

// checkFull returns an error unless a read has returned all bytes.
func checkFull(n, want int, err error) error {
	switch {
	case n == want:
		return nil
	case err == nil:
		return io.ErrNoProgress
	default:
		return err
	}
}

// readAt reads a range of a file, and stops once ctx is done if the file supports that.
func readAt(ctx context.Context, file io.ReaderAt, p []byte, offset int64) (int, error) {
	if c, ok := file.(contextReader); ok {
		return c.ReadAtContext(ctx, p, offset)
	}
	return readUntil(ctx, file, p, offset)
}

// readUntil is the file's ReadAt, which may read ahead. It stops once ctx is done if the file is guarded.
func readUntil(ctx context.Context, file io.ReaderAt, p []byte, offset int64) (int, error) {
	if partial, ok := file.(*Partial); ok && !holds(file, Range{offset, int64(len(p))}) {
		return readUntil(ctx, partial.file, p, offset)
	}
	if guarded, ok := file.(guardedReader); ok {
		return guarded.ReadAtUntil(ctx, p, offset)
	}
	return file.ReadAt(p, offset)
}
