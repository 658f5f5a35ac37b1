package logstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/sentinel"
)

// Errors that callers can handle. An error of a store wraps at most one of them and names the file.
// ErrNotFound, ErrExists and ErrDenied also match [fs.ErrNotExist], [fs.ErrExist] and [fs.ErrPermission].
var (
	ErrNotFound       = sentinel.New("no such file", fs.ErrNotExist)
	ErrExists         = sentinel.New("the file already exists", fs.ErrExist)
	ErrOutcomeUnknown = errors.New("the write may or may not have taken effect, or may still do so later")
	ErrTooLarge       = errors.New("the file is larger than allowed")
	ErrInvalidName    = errors.New("not a name inside the table")
	ErrOutside        = errors.New("a symbolic link leads out of the table")
	// ErrNotWritten is the error of a write that had no effect, and may succeed later: the service is overloaded, for
	// example.
	ErrNotWritten = errors.New("nothing was written: try again later")
	// ErrDenied and ErrGone are lasting: trying again doesn't help.
	ErrDenied  = sentinel.New("access denied", fs.ErrPermission)
	ErrGone    = errors.New("the table is gone, or another one has its name: open it again")
	ErrNoLinks = errors.New(
		"the file system does not support hard links, which are needed to create files atomically: move the table to " +
			"one that does")
)

// ErrNotDurable is the [ErrOutcomeUnknown] of a write that other readers may already see but that a power failure may
// undo. Reading the file back doesn't show whether it is durable.
var ErrNotDurable = fmt.Errorf("the file is visible, but may not survive a power failure: %w", ErrOutcomeUnknown)

// A Store holds the files of one table. Its methods must be safe for concurrent use.
type Store interface {
	// List yields the files directly in folder dir whose names are greater than startAfter, in ascending order. It
	// omits subfolders. A missing folder counts as empty. startAfter is a full name or empty.
	// The table's own folder is ".". A store may refuse to list it, which only slows down commits of many old files.
	//
	// If the service sends the earlier names, too, give the store a method ListsWholeLog() bool. Where it returns true,
	// a reader that follows the log asks for the next commits by their names.
	List(ctx context.Context, dir, startAfter string) iter.Seq2[Entry, error]
	// Get reads a whole file of at most limit bytes, and returns the entry of the contents that it read. A larger file
	// is ErrTooLarge.
	Get(ctx context.Context, name string, limit int64) ([]byte, Entry, error)
	// Open opens a file for reading at any offset. Reads of the file fail, too, once ctx is done.
	Open(ctx context.Context, name string) (File, error)
	// PutIfAbsent creates a file, or fails with ErrExists. After ErrOutcomeUnknown, the caller must read name to find
	// out whether the write took effect. After ErrNotDurable, reading doesn't help.
	PutIfAbsent(ctx context.Context, name string, data []byte) error
	// Put atomically creates a file or replaces its contents.
	Put(ctx context.Context, name string, data []byte) error
	// Delete removes a file. A missing file is ErrNotFound, but a store that can't detect this may return nil.
	Delete(ctx context.Context, name string) error
}

// A Creator is a Store that can also write a file piecemeal, for files too large to hold in memory.
type Creator interface {
	// Create begins writing a file. The file becomes visible only on Commit. The caller must end the upload with Commit
	// or Discard.
	Create(ctx context.Context, name string) (Upload, error)
}

// An Upload is a file being written. It is not safe for concurrent use.
type Upload interface {
	io.Writer
	// Commit atomically creates the file or replaces its contents. Don't call it after a failed Write.
	Commit() error
	// Discard drops the written data. It does nothing after Commit.
	Discard()
}

// A Walker is a Store that can also list the files in all subfolders.
type Walker interface {
	// Walk yields the files of the table's folder and of its subfolders, in any order. It asks skip about each
	// subfolder, and leaves out those for which it returns true. It doesn't follow symbolic links.
	// If access to a subfolder is denied, it should yield all other files before that error.
	Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[Entry, error]
}

// An AbsentUpload is an Upload that can leave an existing file alone, as [Store].PutIfAbsent does.
type AbsentUpload interface {
	Upload
	// CommitIfAbsent creates the file, or fails with ErrExists.
	CommitIfAbsent() error
}

// An Entry describes a file. Equal entries describe the same contents, as far as the store can tell.
type Entry struct {
	Name    string // relative to the table's root
	Size    int64  // bytes
	ModTime time.Time
	ETag    string // identifies the contents; assigned by the store, or empty
	// Conditional means that the store has shown Delta's proof of a conditional write, which replaces no file. On S3,
	// that is the object's metadata delta-log-store-write-id. Listings and caches don't show it, so false proves
	// nothing.
	Conditional bool `json:",omitempty"`
}

// A File is a file open for reading. ReadAt is safe for concurrent use.
type File interface {
	io.ReaderAt
	io.Closer
	Size() int64 // bytes
	Entry() Entry
}

// NewReader returns a reader of f that starts at offset 0 and can seek. If f ends before its size, the reader fails
// with [io.ErrUnexpectedEOF], because a commit that is cut after a line looks complete.
func NewReader(f File) *io.SectionReader { return io.NewSectionReader(withinSize{f}, 0, f.Size()) }

// withinSize turns an io.EOF before the file's size into an error.
type withinSize struct{ file File }

func (r withinSize) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.file.ReadAt(p, offset)
	if err == io.EOF && offset+int64(n) < r.file.Size() {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// CheckName returns an error that matches [ErrInvalidName] unless name lies inside the table: it must be relative, use
// slashes, and contain no empty, "." or ".." element.
func CheckName(name string) error {
	if name == "." || !fs.ValidPath(name) {
		return fmt.Errorf("%q: %w", name, ErrInvalidName)
	}
	return nil
}
