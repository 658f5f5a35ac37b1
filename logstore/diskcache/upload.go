package diskcache

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// PutIfAbsent implements [logstore.Store].
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.keepWritten(ctx, name, data, s.Store.PutIfAbsent(ctx, name, data))
}

// CreateEntry implements [logstore.EntryCreator].
func (s *Store) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	e, err := logstore.CreateEntry(ctx, s.Store, name, data)
	return e, s.keepWritten(ctx, name, data, err)
}

// Put implements [logstore.Store].
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.keepWritten(ctx, name, data, s.Store.Put(ctx, name, data))
}

// keepWritten keeps a checkpoint's file, unless the write has failed. It returns the error of the write.
func (s *Store) keepWritten(ctx context.Context, name string, data []byte, err error) error {
	if err == nil && isCheckpoint(name) {
		copied := s.newSpool(ctx, name)
		copied.write(data)
		copied.keep()
	}
	return err
}

// Create implements [logstore.Creator]. The file is streamed if the store below can stream.
func (s *Store) Create(ctx context.Context, name string) (logstore.Upload, error) {
	c, ok := s.Store.(logstore.Creator)
	if !ok {
		return sink.InMemory(ctx, s, name)
	}
	below, err := c.Create(ctx, name)
	if err != nil || !isCheckpoint(name) {
		return below, err
	}
	u := upload{below, s.newSpool(ctx, name)}
	return u.public(), nil
}

// An upload writes a checkpoint's file to the store, and to the folder.
type upload struct {
	below logstore.Upload
	spool *spool
}

// These types add optional methods.
type (
	absentUpload struct{ u upload }
	partUpload   interface {
		Held() int
		Limit(bytes int64)
		Unconditional()
	}
	abortingUpload struct {
		partUpload
		u upload
	}
)

// public returns the upload with the optional methods that the one below has.
func (u upload) public() logstore.Upload {
	_, absent := u.below.(logstore.AbsentUpload)
	parts, inParts := u.below.(storekind.PartUpload)
	switch {
	case absent && inParts:
		return struct {
			upload
			absentUpload
			abortingUpload
		}{u, absentUpload{u}, abortingUpload{parts, u}}
	case absent:
		return struct {
			upload
			absentUpload
		}{u, absentUpload{u}}
	case inParts:
		return struct {
			upload
			abortingUpload
		}{u, abortingUpload{parts, u}}
	}
	return u
}

// Write implements [logstore.Upload].
func (u upload) Write(p []byte) (int, error) {
	n, err := u.below.Write(p)
	u.spool.write(p[:n])
	return n, err
}

// Commit implements [logstore.Upload].
func (u upload) Commit() error { return u.end(u.below.Commit()) }

// CommitIfAbsent implements [logstore.AbsentUpload].
func (a absentUpload) CommitIfAbsent() error {
	return a.u.end(a.u.below.(logstore.AbsentUpload).CommitIfAbsent())
}

// end keeps the file, unless its commit has failed. It returns the error of the commit.
func (u upload) end(err error) error {
	if err == nil {
		u.spool.keep()
	}
	u.spool.discard()
	return err
}

// Discard implements [logstore.Upload].
func (u upload) Discard() {
	u.below.Discard()
	u.spool.discard()
}

// Abort implements [storekind.PartUpload].
func (a abortingUpload) Abort() error {
	defer a.u.spool.discard()
	return a.u.below.(storekind.PartUpload).Abort()
}
