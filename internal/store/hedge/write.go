package hedge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

type frozenKey struct{ host.Private }

// Frozen returns a context for a write whose data will never be changed, not even after the write has returned. Other
// data is copied, because an abandoned request may still read it.
func Frozen(ctx context.Context) context.Context { return context.WithValue(ctx, frozenKey{}, true) }

func freeze(ctx context.Context, data []byte) []byte {
	if ctx.Value(frozenKey{}) != nil {
		return data
	}
	return bytes.Clone(data)
}

type harmlessKey struct{ host.Private }

// Harmless returns a context for writes and deletions that do no harm if they take effect again later. They are
// retried if they get no response.
func Harmless(ctx context.Context) context.Context {
	return context.WithValue(ctx, harmlessKey{}, true)
}

// writtenOnce reports whether a name is that of a data file, a sidecar or deletion vectors, which never get other
// contents. A late copy of a write then undoes nothing. At worst it brings back a file that no commit names.
func writtenOnce(name string) bool {
	ending := path.Ext(name)
	return (ending == ".parquet" || ending == ".bin") && filename.Unique(name)
}

// replacing returns the request that replaces or deletes a file.
func (g *guard) replacing(ctx context.Context, kind Kind, name string, bytes int) Request {
	r := Request{Kind: kind, Name: name, Bytes: int64(bytes)}
	switch {
	case writtenOnce(name) && (kind == Deleting || g.local):
		r.Repeat = g.slow
	case ctx.Value(harmlessKey{}) != nil:
		r.Repeat = IfSilent
	case kind == Deleting && path.Ext(name) == ".tmp": // it has a random name, as that of logstore.Probe
		r.Repeat = IfSilent
	}
	return r
}

// creating returns the request that creates a file if it is absent. A late copy replaces nothing. But it may bring back
// a lease that was deleted, so such files aren't hedged.
func (g *guard) creating(name string, bytes int) Request {
	r := Request{Kind: Writing, Name: name, Bytes: int64(bytes), Repeat: IfSilent, syncs: g.local}
	switch {
	case filename.MayBeCommit(name):
		r.Kind = Committing
		r.Repeat = g.commits
	case writtenOnce(name):
		r.Repeat = g.slow
	}
	return r
}

// act sends a request that has no result.
func (g *guard) act(ctx context.Context, r Request, send func(*attempt) error) error {
	c := call[struct{}]{send: func(a *attempt) (struct{}, error) { return struct{}{}, send(a) }}
	_, err := c.do(ctx, &g.sender, r)
	return err
}

// Put implements [logstore.Store].
func (g *guard) Put(ctx context.Context, name string, data []byte) error {
	if guarded(ctx) {
		return g.inner.Put(ctx, name, data)
	}
	data = freeze(ctx, data)
	if writtenOnce(name) && !g.local {
		// A late copy must not replace the file: that would change the ETag which its readers demand.
		if err := g.PutIfAbsent(Frozen(ctx), name, data); !errors.Is(err, logstore.ErrExists) {
			return err
		}
		if found, _, err := g.Get(ctx, name, int64(len(data))); err == nil && bytes.Equal(found, data) {
			return nil // an earlier try of the caller, or of the store's library, has landed
		}
	}
	return g.act(ctx, g.replacing(ctx, Writing, name, len(data)), func(a *attempt) error {
		return g.inner.Put(a, name, data)
	})
}

// Delete implements [logstore.Store].
func (g *guard) Delete(ctx context.Context, name string) error {
	if guarded(ctx) {
		return g.inner.Delete(ctx, name)
	}
	return g.act(ctx, g.replacing(ctx, Deleting, name, 0), func(a *attempt) error { return g.inner.Delete(a, name) })
}

// PutIfAbsent implements [logstore.Store].
func (g *guard) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	_, err := g.create(ctx, name, data, func(ctx context.Context, data []byte) (logstore.Entry, error) {
		return logstore.Entry{}, g.inner.PutIfAbsent(ctx, name, data)
	})
	return err
}

// CreateEntry implements [logstore.EntryCreator].
func (g *guard) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	return g.create(ctx, name, data, func(ctx context.Context, data []byte) (logstore.Entry, error) {
		return logstore.CreateEntry(ctx, g.inner, name, data)
	})
}

func (g *guard) create(
	ctx context.Context, name string, data []byte, send func(context.Context, []byte) (logstore.Entry, error),
) (logstore.Entry, error) {
	if guarded(ctx) {
		return send(ctx, data)
	}
	data = freeze(ctx, data)
	c := call[logstore.Entry]{send: func(a *attempt) (logstore.Entry, error) { return send(a, data) }}
	e, err := c.do(ctx, &g.sender, g.creating(name, len(data)))
	return e, g.whose(ctx, name, data, err)
}

// whose finds out who has created a file, if one copy of a create has met it while another was open. It returns other
// errors as they are. A commit is left to its committer: two writers may send the same bytes, and only one may win.
func (g *guard) whose(ctx context.Context, name string, data []byte, err error) error {
	if !errors.Is(err, errTwin) || filename.MayBeCommit(name) {
		return err
	}
	found, _, lookErr := g.Get(ctx, name, int64(len(data)))
	switch {
	case lookErr == nil && bytes.Equal(found, data):
		return nil
	case lookErr == nil, errors.Is(lookErr, logstore.ErrTooLarge):
		return fmt.Errorf("writing %s: %w", name, logstore.ErrExists) // the open copy will meet that file, too
	}
	return err
}
