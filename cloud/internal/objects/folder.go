package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Folder implements [logstore.Store] for the folder of a table.
type Folder struct {
	backend Backend
	prefix  string       // of the keys; empty, or ends with a slash
	keys    *Keys        // nil unless the credentials come from a catalog
	parts   hedge.Sender // looks after the requests that uploads send in the background

	listsWholeLog atomic.Bool
}

// NewFolder returns the folder with a path in a bucket. keys is nil unless the backend gets its credentials from them.
func NewFolder(b Backend, path string, keys *Keys) (*Folder, error) {
	if err := checkPath(path); err != nil {
		return nil, err
	}
	prefix := strings.TrimPrefix(strings.Trim(path, "/")+"/", "/")
	f := &Folder{backend: b, prefix: prefix, keys: keys}
	f.parts.Ping = hedge.PingOf(f)
	return f, nil
}

// Backend returns the backend that sends the folder's requests.
func (f *Folder) Backend() Backend { return f.backend }

// Prefix returns what the keys of the folder's files begin with.
func (f *Folder) Prefix() string { return f.prefix }

// relative makes an entry's name relative to the table's root, and converts its time to UTC so that entries are
// comparable.
func (f *Folder) relative(e logstore.Entry) logstore.Entry {
	e.Name = strings.TrimPrefix(e.Name, f.prefix)
	e.ModTime = e.ModTime.UTC()
	return e
}

// ready returns an error if a request for name must not be sent.
func ready(ctx context.Context, name string) error {
	if err := logstore.CheckName(name); err != nil {
		return err
	}
	return ctx.Err()
}

// PutIfAbsent implements [logstore.Store].
func (f *Folder) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	_, err := f.put(ctx, name, data, IfAbsent)
	return err
}

// Put implements [logstore.Store].
func (f *Folder) Put(ctx context.Context, name string, data []byte) error {
	_, err := f.put(ctx, name, data, Always)
	return err
}

// CreateEntry implements [logstore.EntryCreator].
func (f *Folder) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	etag, err := f.put(ctx, name, data, IfAbsent)
	if err != nil || etag == "" {
		return logstore.Entry{}, err
	}
	return logstore.Entry{Name: name, Size: int64(len(data)), ETag: etag}, nil
}

func (f *Folder) put(ctx context.Context, name string, data []byte, c Condition) (etag string, err error) {
	if err := ready(ctx, name); err != nil {
		return "", err
	}
	w := write{condition: c, send: func(ctx context.Context) (err error) {
		etag, err = f.backend.Put(ctx, f.prefix+name, data, c)
		return err
	}}
	if c == IfAbsent {
		w.landed = func(ctx context.Context) (bool, error) { return f.holds(ctx, name, data) }
	}
	if filename.MayBeCommit(name) { // invariant 1; sending a write once is always safe
		err = Contended.While(ctx, ErrBusy, func() error { return f.keys.authorize(ctx, w.send) })
	} else {
		err = f.persist(ctx, w)
	}
	if err != nil {
		return "", fmt.Errorf("cloud: writing %s: %w", name, err)
	}
	return etag, nil
}

// holds reports whether a file has the given contents.
func (f *Folder) holds(ctx context.Context, name string, data []byte) (bool, error) {
	found, _, err := f.Get(ctx, name, int64(len(data)))
	if errors.Is(err, logstore.ErrTooLarge) {
		return false, nil
	}
	return bytes.Equal(found, data), err
}

// Delete implements [logstore.Store].
func (f *Folder) Delete(ctx context.Context, name string) error {
	if err := ready(ctx, name); err != nil {
		return err
	}
	tries := 0
	err := f.again(ctx, Writes, func(ctx context.Context) error {
		tries++
		return f.backend.Delete(ctx, f.prefix+name)
	})
	if err == nil || tries > 1 && errors.Is(err, logstore.ErrNotFound) { // an earlier try may have deleted the file
		return nil
	}
	if errors.Is(err, ErrLater) { // the server may still be working on a try
		err = fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
	}
	return fmt.Errorf("cloud: deleting %s: %w", name, err)
}

// SparkOverwrites implements [logstore.Overwritable].
func (f *Folder) SparkOverwrites() bool { return f.backend.Traits().SparkOverwrites }

// Encryption implements [storekind.Encrypter].
func (f *Folder) Encryption(ctx context.Context, name string) (description string, err error) {
	if err := ready(ctx, name); err != nil {
		return "", err
	}
	err = f.again(ctx, Reads, func(ctx context.Context) (err error) {
		description, err = f.backend.Encryption(ctx, f.prefix+name)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("cloud: %s: %w", name, err)
	}
	return description, nil
}
