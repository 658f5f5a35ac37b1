package logstore

import (
	"context"
	"io"
)

// The interfaces below are optional. Stores whose files are a network away implement them, mostly to be faster.

// A TailOpener is a Store that can open a file and read its end in a single request. Parquet files are read from their
// end.
type TailOpener interface {
	// OpenTail is like Open, and also returns the last n bytes of the file, or all bytes of a smaller file.
	OpenTail(ctx context.Context, name string, n int64) (File, []byte, error)
}

// A Reopener is a Store that needs no request to open a file whose entry is known.
type Reopener interface {
	// Reopen is like Open for a file that had this entry when it was last opened. If the file is gone or has changed,
	// reads fail. An entry may have only a name and a size; changes may then go unnoticed.
	Reopen(ctx context.Context, e Entry) (File, error)
}

// Reopen opens a file of any store that never changes, and had this entry when it was last opened.
func Reopen(ctx context.Context, s Store, e Entry) (File, error) {
	if s, ok := s.(Reopener); ok {
		return s.Reopen(ctx, e)
	}
	return s.Open(ctx, e.Name)
}

// A ContextReaderAt is a [File] whose reads can be canceled one by one. Readers that read ahead cancel what they no
// longer need.
type ContextReaderAt interface {
	// ReadAtContext is like ReadAt, but also fails once ctx is done. It reads exactly the given range.
	ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error)
}

// An EarlyReader is a [File] that can send a request before there is memory for the response. Readers that read ahead
// then keep a distant store busy with little memory.
type EarlyReader interface {
	// ReadEarly reads n bytes of the file. When they begin to arrive, it calls memory for a slice of that length.
	// Repeated calls must return the same slice. memory may block for a few seconds. If it fails, the result matches
	// its error.
	ReadEarly(ctx context.Context, offset, n int64, memory func() ([]byte, error)) error
}

// Near reports whether reading f costs no round trip, because it is a local file or in memory. A file that wraps
// another can answer by a method Near() bool.
func Near(f File) bool {
	switch f := f.(type) {
	case *localFile, *memoryFile:
		return true
	case interface{ Near() bool }:
		return f.Near()
	}
	return false
}

// OpenTail opens a file of any store. Unless the file is [Near], it also returns the file's last n bytes, or all bytes
// of a smaller file.
func OpenTail(ctx context.Context, s Store, name string, n int64) (File, []byte, error) {
	if s, ok := s.(TailOpener); ok {
		return s.OpenTail(ctx, name, n)
	}
	f, err := s.Open(ctx, name)
	if err != nil || Near(f) {
		return f, nil, err
	}
	tail := make([]byte, min(n, f.Size()))
	if got, err := f.ReadAt(tail, f.Size()-int64(len(tail))); got < len(tail) {
		if err == nil {
			err = io.ErrUnexpectedEOF
		}
		f.Close()
		return nil, nil, err
	}
	return f, tail, nil
}
