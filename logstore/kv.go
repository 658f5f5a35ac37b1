package logstore

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"strings"
)

// KV is the minimum that a service must offer to hold a table's log. Key-value services and database tables with a
// unique key can implement it. [FromKV] turns a KV into a [Store]. Its methods must be safe for concurrent use.
type KV interface {
	// Scan yields the entries whose keys begin with prefix and are greater than after. Keys must compare byte by byte;
	// a database may need a binary collation for that. Each entry needs at least a name, a size and its time of
	// writing. Callers cache values and reuse them as long as the entry is unchanged.
	Scan(ctx context.Context, prefix, after string) iter.Seq2[Entry, error]
	// Get returns the value of a key, or an error that matches ErrNotFound. The caller doesn't modify the value.
	Get(ctx context.Context, key string) ([]byte, Entry, error)
	// Put stores a value atomically. With ifAbsent it fails with ErrExists if the key exists, and of any number of
	// concurrent calls exactly one takes effect. If Put can't determine whether it took effect, it fails with
	// ErrOutcomeUnknown.
	Put(ctx context.Context, key string, value []byte, ifAbsent bool) error
	// Delete removes a key. It fails with ErrNotFound if the key is missing, or may return nil if it can't determine
	// that.
	Delete(ctx context.Context, key string) error
}

// FromKV returns a store that keeps a table in kv. It reads values whole, so use it for logs, not for data files of
// several gigabytes.
func FromKV(kv KV) Store { return kvStore{kv} }

type kvStore struct{ kv KV }

// List implements [Store].
func (s kvStore) List(ctx context.Context, dir, startAfter string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		if err := allowed(ctx, dir); err != nil {
			yield(Entry{}, err)
			return
		}
		prefix := dir + "/"
		last := max(startAfter, prefix)
		for e, err := range s.kv.Scan(ctx, prefix, last) {
			if err == nil {
				err = ctx.Err()
			}
			if err == nil && (!strings.HasPrefix(e.Name, prefix) || e.Name <= last || e.ModTime.IsZero()) {
				err = fmt.Errorf(
					"scanning %q returned %q with time %v after %q, which breaks the contract of KV.Scan",
					prefix, e.Name, e.ModTime, last)
			}
			if err != nil {
				yield(Entry{}, err)
				return
			}
			last = e.Name
			if !strings.Contains(e.Name[len(prefix):], "/") && !yield(e, nil) {
				return
			}
		}
	}
}

// Get implements [Store].
func (s kvStore) Get(ctx context.Context, name string, limit int64) ([]byte, Entry, error) {
	if err := allowed(ctx, name); err != nil {
		return nil, Entry{}, err
	}
	data, e, err := s.kv.Get(ctx, name)
	if err == nil && int64(len(data)) > limit {
		return nil, e, fmt.Errorf("%s has %d bytes, more than %d: %w", name, len(data), limit, ErrTooLarge)
	}
	return data, e, err
}

// Open implements [Store].
func (s kvStore) Open(ctx context.Context, name string) (File, error) {
	if err := allowed(ctx, name); err != nil {
		return nil, err
	}
	data, e, err := s.kv.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	return NewFile(ctx, e, data), nil
}

// PutIfAbsent implements [Store].
func (s kvStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if err := allowed(ctx, name); err != nil {
		return err
	}
	return s.kv.Put(ctx, name, data, true)
}

// Put implements [Store].
func (s kvStore) Put(ctx context.Context, name string, data []byte) error {
	if err := allowed(ctx, name); err != nil {
		return err
	}
	return s.kv.Put(ctx, name, data, false)
}

// Delete implements [Store].
func (s kvStore) Delete(ctx context.Context, name string) error {
	if err := allowed(ctx, name); err != nil {
		return err
	}
	return s.kv.Delete(ctx, name)
}

func allowed(ctx context.Context, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	return ctx.Err()
}

// NewFile returns an open file with the contents data, for stores that read files whole. The file retains data, and its
// reads fail once ctx is done.
func NewFile(ctx context.Context, e Entry, data []byte) File {
	return &memoryFile{bytes.NewReader(data), ctx, e}
}

type memoryFile struct {
	*bytes.Reader
	ctx   context.Context
	entry Entry
}

// ReadAt implements [io.ReaderAt].
func (f *memoryFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return f.Reader.ReadAt(p, offset)
}

// KeptBytes returns the memory that the open file keeps alive. Caches that keep a file open count it.
func (f *memoryFile) KeptBytes() int64 { return f.Size() }

// Entry implements [File].
func (f *memoryFile) Entry() Entry { return f.entry }

// Close implements [File].
func (f *memoryFile) Close() error { return nil }
