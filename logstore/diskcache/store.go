package diskcache

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"maps"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// DefaultBytes is the default of Options.Bytes.
const DefaultBytes = 2 << 30

// Options control a [Store].
type Options struct {
	// Table identifies the table, for instance by its URL. Stores with the same Table and folder share what is kept.
	Table string
	// Bytes is about how much the folder may hold, for all tables; 0 means DefaultBytes. Each file in it counts as
	// 128 KiB or more. What was not used for the longest time is deleted first, and small files an hour earlier.
	Bytes int64
	// DataFiles also keeps what is read of data files, except by Get.
	DataFiles bool
}

// A Store reads a distant table, and keeps parts of its log on a local disk. It is safe for concurrent use, also by
// several processes with the same folder. The folder can be deleted at any time, and is then made again.
type Store struct {
	logstore.Store
	folder *folder
	table  string
	data   bool // Options.DataFiles

	mu     sync.Mutex
	listed map[string]listed
}

// A listed entry stands for the file for as long as it is fresh.
type listed struct {
	entry logstore.Entry
	at    time.Time
}

// fresh is how long the entry of a listing is used instead of a request. Readers open files right after they have
// listed them.
const fresh = 10 * time.Second

// New returns a store that reads s and keeps parts of its log in a folder. It creates the folder if it is missing. Only
// its owner may read what is kept. The caller closes the result, and then s.
func New(s logstore.Store, dir string, o Options) (*Store, error) {
	if o.Bytes < 0 {
		return nil, fmt.Errorf("diskcache: a size of %d bytes: give a positive number, or 0 for the default", o.Bytes)
	}
	if o.Bytes == 0 {
		o.Bytes = DefaultBytes
	}
	absolute, err := filepath.Abs(dir) // the program may change its directory before the folder is made again
	if err != nil {
		return nil, fmt.Errorf("diskcache: %w", err)
	}
	if dir == "" {
		return nil, errors.New("diskcache: the directory has no name")
	}
	f := &folder{path: absolute, limit: o.Bytes}
	if err := f.open(nil); err != nil {
		return nil, fmt.Errorf("diskcache: %w", err)
	}
	return &Store{Store: s, folder: f, table: o.Table, data: o.DataFiles, listed: map[string]listed{}}, nil
}

// The cache adds only a local disk to the store below.
func init() { hedge.Exempt(func(s *Store) bool { return hedge.Needless(s.Store) }) }

// Close closes the folder, but not the store below. If the store is deleting old files from the folder, Close waits.
func (s *Store) Close() error { return s.folder.close() }

// Unwrap implements [logstore.Wrapper].
func (s *Store) Unwrap() logstore.Store { return s.Store }

// Resolver implements [logstore.Linker].
func (s *Store) Resolver() func(name string) (string, error) { return logstore.ResolverOf(s.Store) }

// Walk implements [logstore.Walker].
func (s *Store) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	if w, ok := s.Store.(logstore.Walker); ok {
		return w.Walk(ctx, skip)
	}
	return func(yield func(logstore.Entry, error) bool) {
		yield(logstore.Entry{}, fmt.Errorf("diskcache: a %T can't list the files in subdirectories", s.Store))
	}
}

const (
	logDir     = "_delta_log/"
	sidecarDir = logDir + "_sidecars/"
)

// neverChanges reports whether a file is part of the log, and is never replaced by another one.
func neverChanges(name string) bool {
	dir, base := path.Split(name)
	if dir != logDir {
		return dir == sidecarDir
	}
	version, _, dotted := strings.Cut(base, ".")
	return dotted && len(version) == 20 && strings.Trim(version, "0123456789") == ""
}

// isData reports whether a file is a data file whose blocks are kept.
func (s *Store) isData(name string) bool {
	return s.data && strings.HasSuffix(name, ".parquet") && !strings.HasPrefix(name, logDir)
}

// identifies reports whether an entry differs from those of other files with its name. Without that, nothing is kept.
func identifies(e logstore.Entry) bool { return e.ETag != "" || !e.ModTime.IsZero() }

// Reopen implements [logstore.Reopener].
func (s *Store) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	switch {
	case neverChanges(e.Name):
		return s.Open(ctx, e.Name)
	case s.isData(e.Name) && identifies(e):
		return s.file(ctx, e, nil), nil
	}
	return logstore.Reopen(ctx, s.Store, e)
}

// layout names the form of segments. Those of other releases have other keys, and are deleted when room is needed.
const layout = "2"

// key returns the name under which a file's blocks are kept.
func (s *Store) key(e logstore.Entry) string {
	state := e.ETag
	if state == "" {
		state = e.ModTime.UTC().Format(time.RFC3339Nano)
	}
	key := s.hash(e.Name, state, strconv.FormatInt(e.Size, 10), layout)
	if e.Size <= segmentBlocks*blockBytes {
		return smallPrefix + key
	}
	return key
}

func (s *Store) hash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(append(parts, s.table), "\x00")))
	return hex.EncodeToString(sum[:16])
}

// entry returns the entry of a file that never changes, if it is known without a request.
func (s *Store) entry(name string) (logstore.Entry, bool) {
	s.mu.Lock()
	l, ok := s.listed[name]
	if !strings.Contains(name, ".checkpoint.") { // writers read a commit again to see whether it is still the same
		delete(s.listed, name)
	}
	s.mu.Unlock()
	if ok && time.Since(l.at) < fresh {
		return l.entry, true
	}
	if strings.HasPrefix(name, sidecarDir) {
		return s.folder.loadEntry(s.hash(name))
	}
	return logstore.Entry{}, false
}

// found remembers the entry of a file that was opened.
func (s *Store) found(e logstore.Entry) {
	if strings.HasPrefix(e.Name, sidecarDir) {
		s.folder.saveEntry(s.hash(e.Name), e)
	}
}

// List implements [logstore.Store].
func (s *Store) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		now := time.Now()
		s.mu.Lock()
		maps.DeleteFunc(s.listed, func(_ string, l listed) bool { return now.Sub(l.at) >= fresh })
		s.mu.Unlock()
		for e, err := range s.Store.List(ctx, dir, startAfter) {
			if err == nil && neverChanges(e.Name) {
				s.mu.Lock()
				s.listed[e.Name] = listed{e, now}
				s.mu.Unlock()
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

// Get implements [logstore.Store].
func (s *Store) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	if !neverChanges(name) {
		return s.Store.Get(ctx, name, limit)
	}
	if e, ok := s.entry(name); ok && e.Size <= limit && ctx.Err() == nil {
		data := make([]byte, e.Size)
		if from, to := s.folder.load(s.key(e), 0, data); from >= to {
			return data, e, nil
		}
	}
	data, e, err := s.Store.Get(ctx, name, limit)
	if err == nil && int64(len(data)) == e.Size {
		s.folder.save(s.key(e), 0, data)
	}
	return data, e, err
}

// Open implements [logstore.Store].
func (s *Store) Open(ctx context.Context, name string) (logstore.File, error) {
	if !neverChanges(name) && !s.isData(name) {
		return s.Store.Open(ctx, name)
	}
	if e, ok := s.entry(name); ok {
		return s.file(ctx, e, nil), nil
	}
	f, err := s.Store.Open(ctx, name)
	if err != nil || s.isData(name) && !identifies(f.Entry()) {
		return f, err
	}
	s.found(f.Entry())
	return s.file(ctx, f.Entry(), f), nil
}

// OpenTail implements [logstore.TailOpener].
func (s *Store) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	if !neverChanges(name) && !s.isData(name) {
		return logstore.OpenTail(ctx, s.Store, name, n)
	}
	if e, ok := s.entry(name); ok {
		first := max(0, e.Size-n) / blockBytes
		tail := make([]byte, e.Size-first*blockBytes)
		if from, to := s.folder.load(s.key(e), first, tail); from >= to {
			return s.file(ctx, e, nil), last(tail, n), nil
		}
	}
	// So that the block in which the last n bytes begin is complete.
	f, tail, err := logstore.OpenTail(ctx, s.Store, name, n+blockBytes)
	if err != nil || logstore.Near(f) || s.isData(name) && !identifies(f.Entry()) {
		return f, last(tail, n), err
	}
	e := f.Entry()
	if s.isData(name) && e.Size <= n { // opening a data file always takes a request, and that brings all of this one
		return f, tail, nil
	}
	s.found(e)
	begin := e.Size - int64(len(tail))
	first := (begin + blockBytes - 1) / blockBytes
	if skip := first*blockBytes - begin; skip < int64(len(tail)) {
		s.folder.save(s.key(e), first, tail[skip:])
	}
	return s.file(ctx, e, f), last(tail, n), nil
}

// last returns the last n bytes of b, or all if there are fewer.
func last(b []byte, n int64) []byte { return b[max(0, int64(len(b))-n):] }

// forget is called for files that this program changes.
func (s *Store) forget(name string) {
	s.mu.Lock()
	delete(s.listed, name)
	s.mu.Unlock()
}

// PutIfAbsent implements [logstore.Store].
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	defer s.forget(name)
	return s.Store.PutIfAbsent(ctx, name, data)
}

// CreateEntry implements [logstore.EntryCreator].
func (s *Store) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	defer s.forget(name)
	return logstore.CreateEntry(ctx, s.Store, name, data)
}

// Put implements [logstore.Store].
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	defer s.forget(name)
	return s.Store.Put(ctx, name, data)
}

// Delete implements [logstore.Store].
func (s *Store) Delete(ctx context.Context, name string) error {
	defer s.forget(name)
	return s.Store.Delete(ctx, name)
}

// errReplaced is the error of reading a file that has become another one.
var errReplaced = errors.New("the file was replaced while it was being read")
