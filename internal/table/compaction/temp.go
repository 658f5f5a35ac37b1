package compaction

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/deltaskip/deltaskip/internal/store/tempfile"
	"github.com/deltaskip/deltaskip/logstore"
)

var errNoTemp = errors.New("the rows are too many to sort in memory, and need a temporary directory with free space: " +
	"set the variable TMPDIR (TMP on Windows) to one, or call Compact with the option TempDir")

func tempError(err error) error { return fmt.Errorf("%w: %w", errNoTemp, err) }

// extentBytes is the unit in which a tempStore hands out its file.
const extentBytes = 256 << 10

// A tempStore keeps the files of spilled runs in one temporary file, so a sort needs one descriptor for any number of
// runs. New files reuse the extents of deleted ones. It is safe for concurrent use.
type tempStore struct {
	logstore.Store // nil: writers and readers of data files only call the methods below
	file           *tempfile.File

	mu    sync.Mutex
	files map[string]*spilledFile
	free  []int64 // offsets of extents
	size  int64   // of all extents
}

func newTempStore(folder string) (*tempStore, error) {
	file, err := tempfile.Create(folder)
	if err != nil {
		return nil, err
	}
	return &tempStore{file: file, files: map[string]*spilledFile{}}, nil
}

// Behind implements hedge.Front.
func (*tempStore) Behind() logstore.Store { return nil }

// Create implements [logstore.Creator].
func (s *tempStore) Create(_ context.Context, name string) (logstore.Upload, error) {
	return &spilledFile{store: s, entry: logstore.Entry{Name: name}}, nil
}

// Open implements [logstore.Store].
func (s *tempStore) Open(_ context.Context, name string) (logstore.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil {
		return f, nil
	}
	return nil, fmt.Errorf("the temporary file %s: %w", name, logstore.ErrNotFound)
}

// Delete implements [logstore.Store]. The file must not be read any more.
func (s *tempStore) Delete(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil {
		s.free = append(s.free, f.extents...)
		delete(s.files, name)
	}
	return nil
}

// allocate returns the offset of an unused extent.
func (s *tempStore) allocate() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.free); n > 0 {
		offset := s.free[n-1]
		s.free = s.free[:n-1]
		return offset
	}
	s.size += extentBytes
	return s.size - extentBytes
}

// A spilledFile is a file of a tempStore. It is a [logstore.Upload] until Commit, and then a [logstore.File].
type spilledFile struct {
	store   *tempStore
	entry   logstore.Entry
	extents []int64 // offsets
}

// Write implements [io.Writer].
func (f *spilledFile) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		if f.entry.Size == int64(len(f.extents))*extentBytes {
			f.extents = append(f.extents, f.store.allocate())
		}
		var written int
		written, err = f.store.file.WriteAt(f.locate(p[n:], f.entry.Size))
		f.entry.Size += int64(written)
		n += written
	}
	return n, err
}

// ReadAt implements [io.ReaderAt].
func (f *spilledFile) ReadAt(p []byte, offset int64) (n int, err error) {
	if offset < 0 {
		return 0, fmt.Errorf("the temporary file %s: negative offset %d", f.entry.Name, offset)
	}
	want := int(max(min(int64(len(p)), f.entry.Size-offset), 0))
	for n < want && err == nil {
		var read int
		read, err = f.store.file.ReadAt(f.locate(p[n:want], offset+int64(n)))
		n += read
	}
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

// locate returns the beginning of p that lies in the extent of an offset, and where that is in the store's file.
func (f *spilledFile) locate(p []byte, offset int64) ([]byte, int64) {
	within := offset % extentBytes
	return p[:min(len(p), int(extentBytes-within))], f.extents[offset/extentBytes] + within
}

// Commit implements [logstore.Upload].
func (f *spilledFile) Commit() error {
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	f.store.files[f.entry.Name] = f
	return nil
}

// Discard implements [logstore.Upload]. It frees nothing: only a failed sort discards a file, and it closes the store.
func (f *spilledFile) Discard() {}

// Size implements [logstore.File].
func (f *spilledFile) Size() int64 { return f.entry.Size }

// Entry implements [logstore.File].
func (f *spilledFile) Entry() logstore.Entry { return f.entry }

// Near is for [logstore.Near].
func (f *spilledFile) Near() bool { return true }

// Close implements [logstore.File].
func (f *spilledFile) Close() error { return nil }
