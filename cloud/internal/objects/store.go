package objects

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Store is the folder of a table in a bucket. It is safe for concurrent use.
type Store struct {
	logstore.Store
	close func() error
}

// Open returns the store of a folder in a bucket. release frees the backend's connections, and may be nil. If Open
// fails, it calls release. See [NewFolder] for keys.
func Open(b Backend, path string, keys *Keys, release func() error) (*Store, error) {
	s := Wrap(nil, release)
	folder, err := NewFolder(b, path, keys)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.Store = folder
	return s, nil
}

// Wrap returns a Store whose method Close calls release, unless that is nil.
func Wrap(s logstore.Store, release func() error) *Store { return &Store{Store: s, close: release} }

// Unwrap implements [logstore.Wrapper].
func (s *Store) Unwrap() logstore.Store { return s.Store }

// OpenTail implements [logstore.TailOpener].
func (s *Store) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	return logstore.OpenTail(ctx, s.Store, name, n)
}

// Reopen implements [logstore.Reopener].
func (s *Store) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	return logstore.Reopen(ctx, s.Store, e)
}

// Walk implements [logstore.Walker].
func (s *Store) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	if w, ok := s.Store.(logstore.Walker); ok {
		return w.Walk(ctx, skip)
	}
	return func(yield func(logstore.Entry, error) bool) {
		yield(logstore.Entry{}, fmt.Errorf("cloud: a %T can't list the files in subdirectories", s.Store))
	}
}

// Resolver implements [logstore.Linker].
func (s *Store) Resolver() func(name string) (string, error) {
	if l, ok := s.Store.(logstore.Linker); ok {
		return l.Resolver()
	}
	return nil
}

// Create implements [logstore.Creator].
func (s *Store) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if c, ok := s.Store.(logstore.Creator); ok {
		return c.Create(ctx, name)
	}
	return sink.InMemory(ctx, s.Store, name)
}

// CreateEntry implements [logstore.EntryCreator].
func (s *Store) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	return logstore.CreateEntry(ctx, s.Store, name, data)
}

// Close releases the store's connections. It leaves a client open that the caller has passed in.
func (s *Store) Close() error {
	if s.close == nil {
		return nil
	}
	return s.close()
}
