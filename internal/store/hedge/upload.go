package hedge

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// uploadBuffer is how much of a file is passed to the store at a time. A smaller file is still in memory at its
	// commit, and is written by one request, which can be hedged.
	uploadBuffer = 1 << 20
	// firstPart is how much is collected at first for a store that uploads in parts, unless its upload has a method
	// FirstPartBytes. Such a store would keep that much in memory, too.
	firstPart = 5 << 20
	// mostUnsent is how much of an upload a store is assumed to hold while a Write waits for it.
	mostUnsent = 64 << 20
)

// Create implements [logstore.Creator].
func (c creator) Create(ctx context.Context, name string) (logstore.Upload, error) {
	inner := c.g.inner.(logstore.Creator)
	if guarded(ctx) {
		return inner.Create(ctx, name)
	}
	begin := call[*upload]{lasting: true}
	begin.send = func(a *attempt) (*upload, error) {
		begun, err := inner.Create(a, name)
		if err != nil {
			a.cancel()
			return nil, err
		}
		return &upload{inner: begun, guard: c.g, name: name, ctx: ctx, cancel: a.cancel}, nil
	}
	begin.drop = func(u *upload) {
		if u != nil {
			u.inner.Discard()
		}
	}
	u, err := begin.do(ctx, &c.g.sender, Request{Kind: Uploading, Name: name, Repeat: IfSilent, uncounted: true})
	if err != nil {
		return nil, err
	}
	return u.public(), nil
}

// An upload is a file that is being written to a guarded store. The store gets only the upload's own buffer.
type upload struct {
	guard  *guard
	name   string
	ctx    context.Context
	cancel context.CancelFunc // ends the context that inner has

	buffer []byte
	sent   int64
	err    error // ends the upload
	ended  bool  // it is committed or discarded

	inner logstore.Upload
	// lost is nil unless a copy that uses inner was abandoned. An upload isn't safe for concurrent use, so nothing may
	// touch inner until that copy closes the channel.
	lost chan struct{}
}

var errEnded = errors.New("the upload has ended")

// These types add optional methods.
type (
	absentUpload struct{ u *upload }
	partUpload   struct{ u *upload }
)

// public returns the upload with the optional methods that the inner one has.
func (u *upload) public() logstore.Upload {
	_, absent := u.inner.(logstore.AbsentUpload)
	_, parts := u.inner.(storekind.PartUpload)
	switch {
	case absent && parts:
		return struct {
			*upload
			absentUpload
			partUpload
		}{u, absentUpload{u}, partUpload{u}}
	case absent:
		return struct {
			*upload
			absentUpload
		}{u, absentUpload{u}}
	case parts:
		return struct {
			*upload
			partUpload
		}{u, partUpload{u}}
	}
	return u
}

func (u *upload) Write(p []byte) (written int, err error) {
	for {
		size := u.bufferSize()
		if err := u.failure(); err != nil {
			return written, err
		}
		n := min(len(p)-written, size-len(u.buffer))
		if needed := len(u.buffer) + n; needed > cap(u.buffer) { // append would copy a large buffer many times
			u.buffer = append(make([]byte, 0, min(2*needed, size)), u.buffer...)
		}
		u.buffer = append(u.buffer, p[written:written+n]...)
		written += n
		if written == len(p) {
			return written, nil
		}
		u.flush()
	}
}

// bufferSize returns the size at which the buffer is full.
func (u *upload) bufferSize() int {
	if _, parts := u.inner.(storekind.PartUpload); !parts || u.sent > 0 {
		return uploadBuffer
	}
	if inner, ok := u.inner.(interface{ FirstPartBytes() int }); ok {
		var part int
		u.direct(func() { part = inner.FirstPartBytes() })
		return max(part, len(u.buffer)) // a lower limit may have made the part smaller
	}
	return firstPart
}

func (u *upload) failure() error {
	switch {
	case u.err != nil:
		return u.err
	case u.ended:
		return fmt.Errorf("writing %s: %w", u.name, errEnded)
	case u.ctx.Err() != nil:
		return fmt.Errorf("writing %s: %w", u.name, u.ctx.Err())
	}
	return nil
}

// flush passes the buffer to the store.
func (u *upload) flush() {
	data := u.buffer
	u.sent += int64(len(data))
	r := Request{Kind: Uploading, Name: u.name, Bytes: min(u.sent, mostUnsent), uncounted: true}
	u.err = u.use(r, func() error {
		_, err := u.inner.Write(data)
		return err
	})
	u.buffer = data[:0]
	if u.err != nil || len(data) > uploadBuffer { // after an error, the store may still be reading it
		u.buffer = nil
	}
}

// use sends a request that calls the inner upload. It can't be sent again.
func (u *upload) use(r Request, send func() error) error {
	returned := make(chan struct{})
	c := call[struct{}]{send: func(*attempt) (struct{}, error) {
		defer close(returned)
		return struct{}{}, send()
	}}
	defer func() {
		select {
		case <-returned:
		default:
			u.lost = returned
			u.cancel()
		}
	}()
	_, err := c.await(u.ctx, c.start(u.ctx, &u.guard.sender, r))
	return err
}

// Commit implements [logstore.Upload].
func (u *upload) Commit() error { return u.commit(u.guard.Put, u.inner.Commit) }

// CommitIfAbsent implements [logstore.AbsentUpload].
func (a absentUpload) CommitIfAbsent() error {
	return a.u.commit(a.u.guard.PutIfAbsent, a.u.inner.(logstore.AbsentUpload).CommitIfAbsent)
}

// commit ends the upload: by put if the buffer has the whole file, and otherwise by the inner upload's commit.
func (u *upload) commit(put func(context.Context, string, []byte) error, commit func() error) error {
	defer u.Discard()
	if err := u.failure(); err != nil {
		return err
	}
	data := u.buffer
	if u.sent == 0 {
		u.Discard() // first, because the inner upload may hold a connection that put needs
		return put(Frozen(u.ctx), u.name, data)
	}
	r := Request{Kind: Writing, Name: u.name, Bytes: int64(len(data)) + u.unsent()}
	if u.err != nil { // unsent has called the store
		return u.err
	}
	return u.use(r, func() error {
		if _, err := u.inner.Write(data); err != nil {
			return err
		}
		return commit()
	})
}

// unsent returns how much of what it has got the store may still have to send.
func (u *upload) unsent() int64 {
	if _, parts := u.inner.(storekind.PartUpload); parts {
		return min(u.sent, int64(u.heldByStore()))
	}
	return u.sent
}

// Discard implements [logstore.Upload].
func (u *upload) Discard() {
	_ = u.end(func() error {
		u.inner.Discard()
		return nil
	})
}

// end calls abort, unless the upload has ended. If the inner upload is still in use, end doesn't wait for it.
func (u *upload) end(abort func() error) error {
	u.buffer = nil
	if u.ended {
		return nil
	}
	u.ended = true
	cleanUp := func() error {
		defer u.cancel()
		return abort()
	}
	if u.lost != nil {
		u.guard.sender.orphans.start(func() {
			<-u.lost
			_ = cleanUp()
		})
		return fmt.Errorf("deleting the parts of %s: %w", u.name, ErrSilent)
	}
	return u.guard.cleanUp(u.ctx, Request{Kind: Uploading, Name: u.name}, cleanUp)
}

// direct calls a method of the inner upload that makes no request, unless the upload has ended or is still in use.
// Such a method returns no error, so its panic fails the upload.
func (u *upload) direct(call func()) {
	if u.lost != nil || u.ended {
		return
	}
	if panicked := host.Try(call); panicked != nil {
		u.err = fmt.Errorf("writing %s: %w", u.name, panicked)
	}
}

// Held returns how many bytes wait in memory.
func (u *upload) Held() int { return cap(u.buffer) + u.heldByStore() }

func (u *upload) heldByStore() (bytes int) {
	if inner, ok := u.inner.(interface{ Held() int }); ok {
		u.direct(func() { bytes = inner.Held() })
	}
	return bytes
}

// Limit implements [storekind.PartUpload].
func (p partUpload) Limit(bytes int64) {
	p.u.direct(func() { p.u.inner.(storekind.PartUpload).Limit(bytes - uploadBuffer) })
}

// Unconditional implements [storekind.PartUpload].
func (p partUpload) Unconditional() {
	p.u.direct(p.u.inner.(storekind.PartUpload).Unconditional)
}

// Abort implements [storekind.PartUpload].
func (p partUpload) Abort() error { return p.u.end(p.u.inner.(storekind.PartUpload).Abort) }
