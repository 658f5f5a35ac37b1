package diskcache

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"path/filepath"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// defaultBytes is the default of Options.Bytes.
const defaultBytes = 2 << 30

// Options control a [Store].
type Options struct {
	// Table identifies the table, for instance by its URL. Stores with the same Table and folder share what is kept.
	Table string
	// Bytes is about how much the folder may hold, for all tables; 0 means 2 GiB. A committer needs 2.5 times
	// the size of its checkpoint. Each file in the folder counts as 128 KiB or more. What was not used for the longest
	// time is deleted first. Small files count as an hour older.
	Bytes int64
	// DataFiles also keeps what is read of data files, except by Get. The log then yields to the pages that are in use.
	DataFiles bool
	// Logger gets one warning if the volume is full, or if the folder can't be written; nil means [slog.Default].
	Logger *slog.Logger
}

// A Store reads a distant table, and keeps parts of its log on a local disk. It is safe for concurrent use, also by
// several processes with the same folder. The folder can be deleted at any time, and is then made again.
type Store struct {
	logstore.Store
	handle
	folder *folder
	table  string
	data   bool // Options.DataFiles

	logFetches atomic.Int64 // counted by fetchUnit
	// near says whether the last file of the store below was [logstore.Near]. Readers of such files never use the
	// folder, and opening one may download all of it. So uploads aren't kept then.
	near atomic.Bool
}

type handle = caching.Handle

// New returns a store that reads s and keeps parts of its log in a folder. It creates the folder if it is missing. Only
// its owner may read what is kept. The caller closes the result, and then s.
func New(s logstore.Store, dir string, o Options) (*Store, error) {
	if o.Bytes < 0 {
		return nil, fmt.Errorf("diskcache: a size of %d bytes: give a positive number, or 0 for the default", o.Bytes)
	}
	if o.Bytes == 0 {
		o.Bytes = defaultBytes
	}
	absolute, err := filepath.Abs(dir) // the program may change its directory before the folder is made again
	if err != nil {
		return nil, fmt.Errorf("diskcache: %w", err)
	}
	if dir == "" {
		return nil, errors.New("diskcache: the directory has no name")
	}
	f := &folder{path: absolute, limit: o.Bytes, logger: o.Logger}
	if err := f.open(nil); err != nil {
		return nil, fmt.Errorf("diskcache: %w", err)
	}
	cache := &Store{Store: s, folder: f, table: o.Table, data: o.DataFiles}
	cache.handle = caching.NewHandle(o.Bytes, cache.forget)
	return cache, nil
}

// The cache adds only a local disk to the store below.
func init() { hedge.Exempt(func(s *Store) bool { return hedge.Needless(s.Store) }) }

// Close closes the folder, but not the store below. If the store is deleting old files from the folder, Close waits.
func (s *Store) Close() error { return s.folder.close() }

// Unwrap implements [logstore.Wrapper].
func (s *Store) Unwrap() logstore.Store { return s.Store }

// Resolver implements [logstore.Linker].
func (s *Store) Resolver() func(name string) (string, error) { return storekind.ResolverOf(s.Store) }

// List implements [logstore.Store].
func (s *Store) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return s.Store.List(ctx, dir, startAfter)
}

// Walk implements [logstore.Walker].
func (s *Store) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	if w, ok := s.Store.(logstore.Walker); ok {
		return w.Walk(ctx, skip)
	}
	return func(yield func(logstore.Entry, error) bool) {
		yield(logstore.Entry{}, fmt.Errorf("diskcache: a %T can't list the files in subdirectories", s.Store))
	}
}

// Delete implements [logstore.Store].
func (s *Store) Delete(ctx context.Context, name string) error { return s.Store.Delete(ctx, name) }

// caches reports whether a read of a file goes through the folder.
func (s *Store) caches(ctx context.Context, name string) bool {
	return (neverChanges(name) || s.isData(name)) && !caching.Bypassed(ctx)
}

// fewFetches is more than the requests for parts of the log that one call makes.
const fewFetches = 256

// fetchUnit returns the unit of the next request for a file. A cache of data files also serves processes that make a
// single call. They would download a third more of the log for neighbors that they never use.
func (s *Store) fetchUnit(name string) int64 {
	if s.data && !s.isData(name) && s.logFetches.Add(1) <= fewFetches {
		return blockBytes
	}
	return fetchBytes
}

// listed returns the entry that the caller has for a file, if that identifies it.
func listed(ctx context.Context, name string) (logstore.Entry, bool) {
	e, ok := caching.ListedEntry(ctx, name)
	return e, ok && identifies(e) && ctx.Err() == nil
}

// Get implements [logstore.Store].
func (s *Store) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	if !s.caches(ctx, name) || s.isData(name) {
		return s.Store.Get(ctx, name, limit)
	}
	if e, ok := listed(ctx, name); ok && e.Size <= limit {
		if data, ok := s.kept(e, span{0, e.Size}); ok {
			return data, e, nil
		}
	}
	data, e, err := s.Store.Get(ctx, name, limit)
	if err == nil && int64(len(data)) == e.Size && identifies(e) {
		s.folder.save(s.key(e), 0, data)
	}
	return data, e, err
}

// kept returns a part of a file, if the folder has all of that part. It never has an empty one.
func (s *Store) kept(e logstore.Entry, part span) ([]byte, bool) {
	if part.isEmpty() {
		return nil, false
	}
	return s.folder.read(s.key(e), e.Size, part)
}

// Open implements [logstore.Store].
func (s *Store) Open(ctx context.Context, name string) (logstore.File, error) {
	if !s.caches(ctx, name) {
		return s.Store.Open(ctx, name)
	}
	// Some stores list other ETags than their responses have, so the listed entry counts only if it has a kept block.
	// Readers open a checkpoint by its tail. They call Open only to see whether it has changed.
	e, isListed := listed(ctx, name)
	if isListed && !isCheckpoint(name) {
		if _, ok := s.kept(e, span{0, min(1, e.Size)}); ok {
			return s.file(ctx, e, nil), nil
		}
	}
	f, err := s.Store.Open(ctx, name)
	if err != nil || !identifies(f.Entry()) {
		return f, err
	}
	if isListed && !sameFile(e, f.Entry()) && !isCheckpoint(name) { // after damage, the caller couldn't name its blocks
		return f, nil
	}
	return s.file(ctx, f.Entry(), f), nil
}

// Reopen implements [logstore.Reopener].
func (s *Store) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	switch {
	case !s.caches(ctx, e.Name):
	case !s.isData(e.Name):
		return s.Open(ctx, e.Name)
	case identifies(e):
		return s.file(ctx, e, nil), nil
	}
	return logstore.Reopen(ctx, s.Store, e)
}

// OpenTail implements [logstore.TailOpener].
func (s *Store) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	if !s.caches(ctx, name) {
		return logstore.OpenTail(ctx, s.Store, name, n)
	}
	if e, ok := listed(ctx, name); ok {
		if tail, ok := s.kept(e, lastBytes(e, n)); ok {
			return s.file(ctx, e, nil), tail, nil
		}
	}
	before, ok := s.note(name)
	if !ok {
		return s.downloadTail(ctx, name, n)
	}
	tail, ok := s.kept(before.Entry, lastBytes(before.Entry, n))
	if !ok {
		return s.downloadTail(ctx, name, n)
	}
	f, err := s.Store.Open(ctx, name) // transfers no contents
	if err != nil {
		return nil, nil, err
	}
	if !sameFile(f.Entry(), before.Entry) {
		f.Close() // only opened: nothing is lost when closing fails
		return s.downloadTail(ctx, name, n)
	}
	return s.file(ctx, f.Entry(), f), tail, nil
}

// downloadTail is OpenTail for a file whose tail the folder may lack.
func (s *Store) downloadTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	// So that the block in which the last n bytes begin is complete.
	f, tail, err := s.openDistant(ctx, name, n+blockBytes)
	if err != nil || logstore.Near(f) || !identifies(f.Entry()) {
		return f, last(tail, n), err
	}
	e := f.Entry()
	if s.isData(name) && e.Size <= n { // opening a data file always takes a request, and that brings all of this one
		return f, tail, nil
	}
	s.noteOpened(e)
	cached := s.file(ctx, e, f)
	first := roundUp(e.Size-int64(len(tail)), blockBytes)
	if first < e.Size {
		s.folder.save(cached.key, first, last(tail, e.Size-first))
	}
	return cached, last(tail, n), nil
}

// openDistant is OpenTail of the store below.
func (s *Store) openDistant(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	f, tail, err := logstore.OpenTail(ctx, s.Store, name, n)
	if err == nil {
		s.near.Store(logstore.Near(f))
	}
	return f, tail, err
}

// lastBytes returns where the last n bytes of a file are, or all if there are fewer.
func lastBytes(e logstore.Entry, n int64) span { return span{max(0, e.Size-n), e.Size} }

// last returns the last n bytes of b, or all if there are fewer.
func last(b []byte, n int64) []byte { return b[max(0, int64(len(b))-n):] }

// forget drops the blocks of a file in which a reader has found damage.
func (s *Store) forget(e logstore.Entry) {
	if neverChanges(e.Name) || s.isData(e.Name) {
		s.folder.drop(s.key(e), e.Size)
	}
	if n, ok := s.note(e.Name); ok && !sameFile(n.Entry, e) { // a listing may have another ETag than the response had
		s.folder.drop(s.key(n.Entry), n.Size)
	}
}
