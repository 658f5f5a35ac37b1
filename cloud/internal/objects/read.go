package objects

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// Get implements [logstore.Store].
func (f *Folder) Get(ctx context.Context, name string, limit int64) (data []byte, e logstore.Entry, err error) {
	if err := ready(ctx, name); err != nil {
		return nil, e, err
	}
	err = f.readFull(ctx, f.prefix+name, 0, -1, "", func(object logstore.Entry) ([]byte, error) {
		e = f.relative(object)
		if e.Size > limit {
			return nil, fmt.Errorf("%d bytes exceed the limit of %d: %w", e.Size, limit, logstore.ErrTooLarge)
		}
		data = make([]byte, e.Size)
		return data, nil
	})
	switch {
	case errors.Is(err, logstore.ErrTooLarge):
		return nil, e, fmt.Errorf("cloud: %s: %w", name, err)
	case err != nil:
		return nil, logstore.Entry{}, fmt.Errorf("cloud: %s: %w", name, err)
	}
	return data, e, nil
}

// readFull reads n bytes of an object starting at offset, or everything from offset on if n is negative. buffer
// returns the memory for them. readFull repeats the request if the response breaks off, because the vendors' clients
// don't. Reading a log of a thousand commits nearly always meets such a failure. If etag is set, the next request only
// asks for the missing bytes.
func (f *Folder) readFull(
	ctx context.Context, key string, offset, n int64, etag string, buffer func(logstore.Entry) ([]byte, error),
) error {
	have := int64(0)
	moved := hedge.Progress(ctx)
	return f.again(ctx, Reads, func(ctx context.Context) error {
		if etag == "" {
			have = 0
		}
		rest := n
		if n >= 0 {
			rest -= have
		}
		body, e, err := f.backend.Read(ctx, key, offset+have, rest, etag)
		if err != nil {
			return err
		}
		defer body.Close()
		moved()
		dst, err := buffer(e)
		if err != nil {
			return err
		}
		for have < int64(len(dst)) {
			got, err := body.Read(dst[have:])
			have += int64(got)
			moved()
			if err != nil && have < int64(len(dst)) {
				return fmt.Errorf("%w: %w", ErrLater, unexpected(err))
			}
		}
		return nil
	})
}

// unexpected returns the error for a response that ends early.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// ReadTail reads a response with the last n bytes of the object e.
func ReadTail(body io.Reader, e logstore.Entry, n int64) ([]byte, logstore.Entry, error) {
	tail := make([]byte, min(n, e.Size))
	if _, err := io.ReadFull(body, tail); err != nil {
		return nil, e, fmt.Errorf("%w: %w", ErrLater, unexpected(err))
	}
	return tail, e, nil
}

// Open implements [logstore.Store].
func (f *Folder) Open(ctx context.Context, name string) (logstore.File, error) {
	if err := ready(ctx, name); err != nil {
		return nil, err
	}
	var e logstore.Entry
	err := f.again(ctx, Reads, func(ctx context.Context) (err error) {
		e, err = f.backend.Stat(ctx, f.prefix+name)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cloud: %s: %w", name, err)
	}
	opened := &file{ctx: ctx, folder: f, entry: f.relative(e)}
	return opened.public(), nil
}

// Reopen implements [logstore.Reopener].
func (f *Folder) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	if err := ready(ctx, e.Name); err != nil {
		return nil, err
	}
	return (&file{ctx: ctx, folder: f, entry: e}).public(), nil
}

// OpenTail implements [logstore.TailOpener].
func (f *Folder) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	if err := ready(ctx, name); err != nil {
		return nil, nil, err
	}
	var tail []byte
	var e logstore.Entry
	err := f.again(ctx, Reads, func(ctx context.Context) (err error) {
		tail, e, err = f.backend.Tail(ctx, f.prefix+name, n)
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("cloud: %s: %w", name, err)
	}
	opened := &file{ctx: ctx, folder: f, entry: f.relative(e)}
	if missing := min(n, e.Size) - int64(len(tail)); missing > 0 {
		tail = make([]byte, missing)
		if _, err := opened.ReadAtContext(ctx, tail, e.Size-missing); err != nil {
			return nil, nil, err
		}
	}
	return opened.public(), tail, nil
}
