package filecache

import (
	"context"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// The largest files whose contents are kept.
const (
	maxDataFile   = leaf.SmallCachedFile
	maxVectorFile = 4 << 20
)

// maxSize returns up to which size the contents of a file are kept; 0 means never.
func (s store) maxSize(name string) int64 {
	most := int64(maxDataFile)
	switch {
	case s.local: // the operating system keeps them
		return 0
	case strings.HasPrefix(name, "_change_data/"), strings.HasPrefix(name, "_delta_log/"), !filename.Unique(name):
		return 0
	case isVectorFile(name):
		most = maxVectorFile
	}
	return min(most, s.cache.memory.Limit()/contentShare/2)
}

func isVectorFile(name string) bool { return strings.HasSuffix(name, ".bin") }

// Store returns the store through which a table reads and writes data files and deletion vectors.
func (c *Cache) Store(s logstore.Store) logstore.Store {
	cached := store{Store: s, cache: c, local: logstore.IsLocal(s), downloads: newDownloads(s, c.Work())}
	if creator, ok := s.(logstore.Creator); ok {
		return streamingStore{cached, creator}
	}
	return cached
}

// Of returns the cache of a store that [Cache.Store] has returned, or nil for any other store.
func Of(s logstore.Store) *Cache { return storeOf(s).cache }

// storeOf returns a store that [Cache.Store] has returned, or the zero store for any other.
func storeOf(s logstore.Store) store {
	switch s := s.(type) {
	case store:
		return s
	case streamingStore:
		return s.store
	}
	return store{}
}

type store struct {
	logstore.Store
	cache     *Cache
	local     bool
	downloads *downloads
}

// Unwrap implements [logstore.Wrapper].
func (s store) Unwrap() logstore.Store { return s.Store }

// Behind implements hedge.Front.
func (s store) Behind() logstore.Store { return s.Store }

// Open implements [logstore.Store].
func (s store) Open(ctx context.Context, name string) (logstore.File, error) {
	switch {
	case strings.HasPrefix(name, "_delta_log/"):
		return s.Store.Open(ctx, name)
	case isVectorFile(name):
		return s.openVectors(ctx, name)
	}
	return s.openData(ctx, name)
}

// openVectors opens a file of deletion vectors, and keeps it if it is small.
func (s store) openVectors(ctx context.Context, name string) (logstore.File, error) {
	most := s.maxSize(name)
	if most == 0 {
		return s.Store.Open(ctx, name)
	}
	keptAs := s.cache.NameFor(ctx, name)
	if e, ok := s.cache.get(keptAs, entryKey).(logstore.Entry); ok && e.Size > most {
		return logstore.Reopen(ctx, s.Store, e) // the caller reads only its own vector
	}
	// One file has the deletion vectors of many data files, which are searched at the same time. So it is loaded once.
	var large logstore.File
	value, err := s.cache.load(ctx, keptAs, contentsKey, func() (any, int64, error) {
		f, data, err := s.readTail(ctx, name, most)
		if err != nil {
			return nil, 0, err
		}
		if int64(len(data)) < f.Size() {
			s.cache.put(keptAs, entryKey, f.Entry(), 0)
			large = f
			return nil, 0, nil
		}
		f.Close() // only read: nothing is lost when closing fails
		return data, int64(cap(data)), nil
	})
	if err != nil {
		return nil, err
	}
	if data, ok := value.([]byte); ok {
		return fileOf(ctx, name, data), nil
	}
	return large, nil
}

func fileOf(ctx context.Context, name string, data []byte) logstore.File {
	return logstore.NewFile(ctx, logstore.Entry{Name: name, Size: int64(len(data))}, data)
}

// Put implements [logstore.Store].
func (s store) Put(ctx context.Context, name string, data []byte) error {
	return s.keep(name, data, s.Store.Put(ctx, name, data))
}

// PutIfAbsent implements [logstore.Store].
func (s store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.keep(name, data, s.Store.PutIfAbsent(ctx, name, data))
}

// keep keeps a file unless writing it failed, and returns the error of writing it.
func (s store) keep(name string, data []byte, err error) error {
	s.cache.Forget(name) // the name may have had other contents, and even a failed write may have replaced them
	if err == nil && len(data) > 0 && int64(len(data)) <= s.maxSize(name) {
		s.cache.put(name, contentsKey, slices.Clone(data), len(data))
	}
	return err
}

// Delete implements [logstore.Store].
func (s store) Delete(ctx context.Context, name string) error {
	s.cache.Forget(name)
	return s.Store.Delete(ctx, name)
}

// A streamingStore is a store that also takes files piecemeal.
type streamingStore struct {
	store
	creator logstore.Creator
}

// Create implements [logstore.Creator].
func (s streamingStore) Create(ctx context.Context, name string) (logstore.Upload, error) {
	s.cache.Forget(name)
	u, err := s.creator.Create(ctx, name)
	if err != nil || s.local {
		return u, err
	}
	return &upload{Upload: u, store: s.store, name: name, room: s.maxSize(name)}, nil
}

// An upload keeps a copy of a file for as long as the file is small.
type upload struct {
	logstore.Upload
	store store
	name  string
	data  []byte
	room  int64 // negative once the file is too large
}

func (u *upload) Write(p []byte) (int, error) {
	if u.room -= int64(len(p)); u.room >= 0 {
		u.data = append(u.data, p...)
	} else {
		u.data = nil
	}
	return u.Upload.Write(p)
}

// Commit implements [logstore.Upload].
func (u *upload) Commit() error { return u.store.keep(u.name, u.data, u.Upload.Commit()) }

var _ storekind.PartUpload = (*upload)(nil)

// Held returns how many bytes wait in memory.
func (u *upload) Held() int {
	if inner, ok := u.Upload.(interface{ Held() int }); ok {
		return len(u.data) + inner.Held()
	}
	return len(u.data)
}

// Limit implements [storekind.PartUpload].
func (u *upload) Limit(bytes int64) {
	if inner, ok := u.Upload.(storekind.PartUpload); ok {
		inner.Limit(bytes)
	}
}

// Unconditional implements [storekind.PartUpload].
func (u *upload) Unconditional() {
	if inner, ok := u.Upload.(storekind.PartUpload); ok {
		inner.Unconditional()
	}
}

// Abort implements [storekind.PartUpload].
func (u *upload) Abort() error {
	if inner, ok := u.Upload.(storekind.PartUpload); ok {
		return inner.Abort()
	}
	u.Discard()
	return nil
}
