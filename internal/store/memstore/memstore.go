// Package memstore is a store in memory.
package memstore

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// A Store keeps files in memory. The zero value is empty and ready to use. For reproducible tests, its clock starts at
// 2024-01-01 and advances one second with every write.
type Store struct {
	realTime bool

	mu     sync.Mutex
	files  map[string]memFile  // data is never modified in place
	names  map[string][]string // sorted, by folder
	writes int64
}

// New returns an empty store whose files get the machine's time.
func New() *Store { return &Store{realTime: true} }

type memFile struct {
	entry logstore.Entry
	data  []byte
}

// List implements [logstore.Store]. It lists the files that exist when iteration begins.
func (m *Store) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	err := check(ctx, dir)
	if dir == "." {
		err = ctx.Err()
	}
	if err != nil {
		return func(yield func(logstore.Entry, error) bool) { yield(logstore.Entry{}, err) }
	}
	return m.list(ctx, dir, startAfter)
}

func (m *Store) list(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		m.mu.Lock()
		names := m.names[dir]
		from, found := slices.BinarySearch(names, startAfter)
		if found {
			from++
		}
		entries := make([]logstore.Entry, len(names)-from)
		for i, name := range names[from:] {
			entries[i] = m.files[name].entry
		}
		m.mu.Unlock()
		for _, e := range entries {
			if err := ctx.Err(); err != nil {
				yield(logstore.Entry{}, err)
				return
			}
			if !yield(e, nil) {
				return
			}
		}
	}
}

// Walk implements [logstore.Walker]. It yields the files that exist when iteration begins.
func (m *Store) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		m.mu.Lock()
		dirs := slices.Sorted(maps.Keys(m.names))
		m.mu.Unlock()
		skipped := map[string]bool{".": false}
		var isSkipped func(dir string) bool
		isSkipped = func(dir string) bool {
			if known, ok := skipped[dir]; ok {
				return known
			}
			skipped[dir] = isSkipped(path.Dir(dir)) || skip(dir)
			return skipped[dir]
		}
		for _, dir := range dirs {
			if isSkipped(dir) {
				continue
			}
			for e, err := range m.list(ctx, dir, "") {
				if !yield(e, err) || err != nil {
					return
				}
			}
		}
	}
}

// Get implements [logstore.Store].
func (m *Store) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	f, err := m.find(ctx, name)
	if err != nil {
		return nil, logstore.Entry{}, err
	}
	if f.entry.Size > limit {
		return nil, f.entry, fmt.Errorf("memory store: %s has %d bytes, more than %d: %w",
			name, f.entry.Size, limit, logstore.ErrTooLarge)
	}
	return bytes.Clone(f.data), f.entry, nil
}

// Open implements [logstore.Store].
func (m *Store) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := m.find(ctx, name)
	if err != nil {
		return nil, err
	}
	return openFile{logstore.NewFile(ctx, f.entry, f.data)}, nil
}

// An openFile hides the method KeptBytes. Its contents belong to the store, so closing it frees nothing.
type openFile struct{ logstore.File }

// Near is for [logstore.Near].
func (openFile) Near() bool { return true }

func (m *Store) find(ctx context.Context, name string) (memFile, error) {
	if err := check(ctx, name); err != nil {
		return memFile{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f, ok := m.files[name]
	if !ok {
		return memFile{}, fmt.Errorf("memory store: %s: %w", name, logstore.ErrNotFound)
	}
	return f, nil
}

// PutIfAbsent implements [logstore.Store].
func (m *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return m.write(ctx, name, data, logstore.ErrExists)
}

// Put implements [logstore.Store].
func (m *Store) Put(ctx context.Context, name string, data []byte) error {
	return m.write(ctx, name, data, nil)
}

// write stores a file. If the file exists, write fails with ifExists, or replaces it if that is nil.
func (m *Store) write(ctx context.Context, name string, data []byte, ifExists error) error {
	if err := check(ctx, name); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	_, exists := m.files[name]
	if exists && ifExists != nil {
		return fmt.Errorf("memory store: %s: %w", name, ifExists)
	}
	m.writes++
	if m.files == nil {
		m.files, m.names = map[string]memFile{}, map[string][]string{}
	}
	if !exists {
		dir := path.Dir(name)
		at, _ := slices.BinarySearch(m.names[dir], name)
		m.names[dir] = slices.Insert(m.names[dir], at, name)
	}
	modified := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(m.writes) * time.Second)
	if m.realTime {
		modified = time.Now()
	}
	m.files[name] = memFile{data: bytes.Clone(data), entry: logstore.Entry{
		Name:    name,
		Size:    int64(len(data)),
		ModTime: modified,
		ETag:    strconv.FormatInt(m.writes, 10),
	}}
	return nil
}

// SetModTime changes the modification time of an existing file.
func (m *Store) SetModTime(name string, t time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.files[name]
	f.entry.ModTime = t
	m.files[name] = f
}

// Delete implements [logstore.Store].
func (m *Store) Delete(ctx context.Context, name string) error {
	if _, err := m.find(ctx, name); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	dir := path.Dir(name)
	names := m.names[dir]
	// Move the shorter side. A clean-up deletes the first names of a long log, and would otherwise take quadratic time.
	if at, found := slices.BinarySearch(names, name); found && at < len(names)/2 {
		copy(names[1:], names[:at])
		names[0] = ""
		m.names[dir] = names[1:]
	} else if found {
		m.names[dir] = slices.Delete(names, at, at+1)
	}
	delete(m.files, name)
	return nil
}

func check(ctx context.Context, name string) error {
	if err := logstore.CheckName(name); err != nil {
		return err
	}
	return ctx.Err()
}
