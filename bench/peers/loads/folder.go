package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// A folder holds the objects of a simulated bucket. Unlike [logstore.Local], it lists from memory and never waits for
// the disk, so that its own time doesn't show in the figures. Nothing else may change the folder meanwhile.
type folder struct {
	dir string

	mu      sync.RWMutex
	entries []logstore.Entry // sorted by name
	writes  int              // makes ETags
}

func openFolder(dir string) (*folder, error) {
	f := &folder{dir: dir}
	return f, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			f.record(logstore.Entry{Name: name, Size: info.Size(), ModTime: info.ModTime()})
		}
		return err
	})
}

// search returns the position of a name among the entries. The caller holds mu.
func (f *folder) search(name string) (i int, found bool) {
	return slices.BinarySearchFunc(f.entries, name, func(e logstore.Entry, name string) int {
		return strings.Compare(e.Name, name)
	})
}

// record adds or replaces an entry, and gives it an ETag. The caller holds mu.
func (f *folder) record(e logstore.Entry) logstore.Entry {
	f.writes++
	e.ETag = strconv.Itoa(f.writes)
	if i, found := f.search(e.Name); found {
		f.entries[i] = e
	} else {
		f.entries = slices.Insert(f.entries, i, e)
	}
	return e
}

func (f *folder) openObject(name string) (*os.File, logstore.Entry, error) {
	if err := logstore.CheckName(name); err != nil {
		return nil, logstore.Entry{}, err
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	i, found := f.search(name)
	if !found {
		return nil, logstore.Entry{}, fmt.Errorf("%s: %w", name, logstore.ErrNotFound)
	}
	file, err := os.Open(filepath.Join(f.dir, name))
	return file, f.entries[i], err
}

// Get implements [logstore.Store].
func (f *folder) Get(_ context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	file, e, err := f.openObject(name)
	if err != nil {
		return nil, e, err
	}
	defer file.Close()
	if e.Size > limit {
		return nil, e, fmt.Errorf("%s: %w", name, logstore.ErrTooLarge)
	}
	data := make([]byte, e.Size)
	_, err = io.ReadFull(file, data)
	return data, e, err
}

// Open implements [logstore.Store].
func (f *folder) Open(ctx context.Context, name string) (logstore.File, error) {
	file, e, err := f.openObject(name)
	if err != nil {
		return nil, err
	}
	return &object{ctx: ctx, folder: f, entry: e}, file.Close()
}

// Reopen implements [logstore.Reopener].
func (f *folder) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	return &object{ctx: ctx, folder: f, entry: e}, logstore.CheckName(e.Name)
}

// An object is an open file of a folder. As in a bucket, it can't be read once it is deleted or replaced.
type object struct {
	ctx    context.Context
	folder *folder
	entry  logstore.Entry
}

func (o *object) Size() int64           { return o.entry.Size }
func (o *object) Entry() logstore.Entry { return o.entry }
func (o *object) Close() error          { return nil }

func (o *object) ReadAt(p []byte, offset int64) (int, error) {
	if err := o.ctx.Err(); err != nil {
		return 0, err
	}
	file, e, err := o.folder.openObject(o.entry.Name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if o.entry.ETag != "" && o.entry.ETag != e.ETag {
		return 0, fmt.Errorf("%s: the object has changed", e.Name)
	}
	return file.ReadAt(p, offset)
}

// List implements [logstore.Store].
func (f *folder) List(_ context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	prefix := strings.TrimSuffix(dir, "/") + "/"
	if prefix == "/" || prefix == "./" {
		prefix = ""
	}
	return f.list(prefix, startAfter, func(name string) bool { return !strings.Contains(name[len(prefix):], "/") })
}

// Walk implements [logstore.Walker].
func (f *folder) Walk(_ context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	return f.list("", "", func(name string) bool {
		for i, c := range name {
			if c == '/' && skip(name[:i]) {
				return false
			}
		}
		return true
	})
}

// list yields the wanted objects with a prefix.
func (f *folder) list(prefix, after string, wanted func(name string) bool) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		f.mu.RLock()
		first, _ := f.search(max(prefix, after+"\x00"))
		end, _ := f.search(prefix + "\xff")
		entries := slices.Clone(f.entries[min(first, end):end])
		f.mu.RUnlock()
		for _, e := range entries {
			if wanted(e.Name) && !yield(e, nil) {
				return
			}
		}
	}
}

// Put implements [logstore.Store].
func (f *folder) Put(_ context.Context, name string, data []byte) error {
	_, err := f.put(name, data, true)
	return err
}

// PutIfAbsent implements [logstore.Store].
func (f *folder) PutIfAbsent(_ context.Context, name string, data []byte) error {
	_, err := f.put(name, data, false)
	return err
}

// CreateEntry implements [logstore.EntryCreator].
func (f *folder) CreateEntry(_ context.Context, name string, data []byte) (logstore.Entry, error) {
	return f.put(name, data, false)
}

func (f *folder) put(name string, data []byte, replace bool) (logstore.Entry, error) {
	u, err := f.begin(name)
	if err != nil {
		return logstore.Entry{}, err
	}
	defer u.Discard()
	if _, err := u.Write(data); err != nil {
		return logstore.Entry{}, err
	}
	return u.commit(replace)
}

// Delete implements [logstore.Store].
func (f *folder) Delete(_ context.Context, name string) error {
	if err := logstore.CheckName(name); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	i, found := f.search(name)
	if !found {
		return nil
	}
	f.entries = slices.Delete(f.entries, i, i+1)
	return os.Remove(filepath.Join(f.dir, name))
}

// Create implements [logstore.Creator].
func (f *folder) Create(_ context.Context, name string) (logstore.Upload, error) {
	u, err := f.begin(name)
	if err != nil {
		return nil, err
	}
	return u, nil
}

func (f *folder) begin(name string) (*upload, error) {
	if err := logstore.CheckName(name); err != nil {
		return nil, err
	}
	temp, err := os.CreateTemp(f.dir, ".upload-")
	if err != nil {
		return nil, err
	}
	return &upload{File: temp, folder: f, name: name}, nil
}

// An upload is an object that is being written. Its bytes wait in a hidden file.
type upload struct {
	*os.File
	folder *folder
	name   string
}

// Commit implements [logstore.Upload].
func (u *upload) Commit() error {
	defer u.Discard()
	_, err := u.commit(true)
	return err
}

func (u *upload) commit(replace bool) (logstore.Entry, error) {
	f := u.folder
	path := filepath.Join(f.dir, u.name)
	info, err := u.Stat()
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o777)); err != nil {
		return logstore.Entry{}, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, found := f.search(u.name); found && !replace {
		return logstore.Entry{}, fmt.Errorf("%s: %w", u.name, logstore.ErrExists)
	}
	if err := os.Rename(u.Name(), path); err != nil {
		return logstore.Entry{}, err
	}
	return f.record(logstore.Entry{Name: u.name, Size: info.Size(), ModTime: time.Now()}), nil
}

// Discard implements [logstore.Upload].
func (u *upload) Discard() {
	if u.Close() == nil { // only the first time
		os.Remove(u.Name()) // a commit has renamed it
	}
}
