// Package sink writes one file to a store: a checkpoint, or a data file.
package sink

import (
	"bytes"
	"context"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Sink is a file that is being written to a store. It is streamed if the store supports that, and buffered in memory
// otherwise.
type Sink struct {
	Size int64 // bytes written so far
	Err  error // the first error of the upload; once it is set, nothing more is written

	ctx    context.Context
	store  logstore.Store
	name   string
	upload logstore.Upload // nil if the store can't stream
	buffer bytes.Buffer
	absent bool // fail if the file exists
}

// Create begins a file. Commit replaces any file of that name.
func Create(ctx context.Context, store logstore.Store, name string) (*Sink, error) {
	s, err := begin(ctx, store, name)
	if u, ok := s.upload.(storekind.PartUpload); ok {
		u.Unconditional()
	}
	return s, err
}

// CreateIfAbsent begins a file. Commit fails with [logstore.ErrExists] if the file exists by then.
func CreateIfAbsent(ctx context.Context, store logstore.Store, name string) (*Sink, error) {
	s, err := begin(ctx, store, name)
	if _, can := s.upload.(logstore.AbsentUpload); s.upload != nil && !can {
		s.upload.Discard()
		s.upload = nil
	}
	s.absent = true
	return s, err
}

func begin(ctx context.Context, store logstore.Store, name string) (s *Sink, err error) {
	s = &Sink{ctx: ctx, store: store, name: name}
	if c, ok := store.(logstore.Creator); ok {
		s.upload, err = c.Create(ctx, name)
	}
	return s, err
}

// Limit sets how many bytes may wait in memory for a distant store. Write then waits instead of holding more. Stores
// that can't stream ignore the limit.
func (s *Sink) Limit(bytes int64) {
	if u, ok := s.upload.(storekind.PartUpload); ok {
		u.Limit(bytes)
	}
}

// Expect says how large the file will be at most, as far as that is known. If it has to be buffered, it then takes its
// size in memory. A buffer that grows by itself takes up to three times that.
func (s *Sink) Expect(bytes int64) {
	if s.upload == nil && bytes > 0 {
		s.buffer.Grow(int(min(bytes, maxExpected)))
	}
}

// maxExpected limits what a wrong estimate can waste.
const maxExpected = 1 << 30

// Write implements [io.Writer], but never returns an error: Arrow's writer would leak memory, and would wrap the
// store's error in words that explain nothing. Callers check Err after writing.
func (s *Sink) Write(p []byte) (int, error) {
	switch {
	case s.Err != nil:
	case s.upload != nil:
		_, s.Err = s.upload.Write(p)
	default:
		s.buffer.Write(p)
	}
	s.Size += int64(len(p))
	return len(p), nil
}

// Commit makes the file visible.
func (s *Sink) Commit() error {
	if s.Err != nil {
		return s.Err
	}
	switch {
	case s.upload != nil && s.absent:
		return s.upload.(logstore.AbsentUpload).CommitIfAbsent()
	case s.upload != nil:
		return s.upload.Commit()
	case s.absent:
		return s.store.PutIfAbsent(hedge.Frozen(s.ctx), s.name, s.buffer.Bytes())
	}
	return s.store.Put(hedge.Frozen(s.ctx), s.name, s.buffer.Bytes())
}

// Discard drops the file, unless it was committed.
func (s *Sink) Discard() {
	if s.upload != nil {
		s.upload.Discard()
	}
	s.buffer = bytes.Buffer{}
}

// Held returns how many bytes wait in memory.
func (s *Sink) Held() int {
	if u, ok := s.upload.(interface{ Held() int }); ok {
		return u.Held()
	}
	return s.buffer.Len()
}
