package cloud

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/cloud/internal/locktable"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Store is the folder of a table in a bucket. It is safe for concurrent use.
type Store objects.Store

// A local folder by its URL needs no guard against slow requests.
func init() { hedge.Exempt(func(s *Store) bool { return hedge.Needless(s.Store) }) }

// adopt converts a store that a vendor's package has just opened. The types of this package are no aliases of the
// vendors' ones, because they were exported from here first, and tools that compare APIs take a move for a break.
func adopt(s *objects.Store, err error) (*Store, error) {
	if err != nil {
		return nil, err
	}
	if locked, ok := s.Store.(*locktable.Store); ok {
		locked.Outsider = func(name string) error { return &OutsiderError{Name: name} }
	}
	return (*Store)(s), nil
}

func (s *Store) inner() *objects.Store { return (*objects.Store)(s) }

// Unwrap implements [logstore.Wrapper].
func (s *Store) Unwrap() logstore.Store { return s.Store }

// OpenTail implements [logstore.TailOpener].
func (s *Store) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	return s.inner().OpenTail(ctx, name, n)
}

// Reopen implements [logstore.Reopener].
func (s *Store) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	return s.inner().Reopen(ctx, e)
}

// Walk implements [logstore.Walker].
func (s *Store) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	return s.inner().Walk(ctx, skip)
}

// Resolver implements [logstore.Linker].
func (s *Store) Resolver() func(name string) (string, error) { return s.inner().Resolver() }

// Create implements [logstore.Creator].
func (s *Store) Create(ctx context.Context, name string) (logstore.Upload, error) {
	return s.inner().Create(ctx, name)
}

// CreateEntry implements [logstore.EntryCreator].
func (s *Store) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	return s.inner().CreateEntry(ctx, name, data)
}

// Close releases the store's connections.
func (s *Store) Close() error { return s.inner().Close() }
