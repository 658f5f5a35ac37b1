package hedge

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// uploadBuffer is how much of a file is passed to the store at a time. A smaller file is still in memory at its
	// commit, which can therefore be repeated.
	uploadBuffer = 1 << 20
	// firstPart is how much is collected at first for a store that uploads in parts. Such a store would keep that much
	// in memory, too.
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
	_, parts := u.inner.(logstore.PartUpload)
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
		if err := u.failure(); err != nil {
			return written, err
		}
		size := u.bufferSize()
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
	if _, parts := u.inner.(logstore.PartUpload); parts && u.sent == 0 {
		return firstPart
	}
	return uploadBuffer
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
	u.err = u.use(r, nil, func() error {
		_, err := u.inner.Write(data)
		return err
	})
	u.buffer = data[:0]
	if u.err != nil || len(data) > uploadBuffer { // after an error, the store may still be reading it
		u.buffer = nil
	}
}

// use sends a request whose first copy calls the inner upload. Further copies call again.
func (u *upload) use(r Request, again func(context.Context) error, first func() error) error {
	returned := make(chan struct{})
	c := call[struct{}]{send: func(a *attempt) (none struct{}, err error) {
		if !a.first {
			return none, again(a)
		}
		defer close(returned)
		return none, first()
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
func (u *upload) Commit() error {
	data := u.buffer
	put := func(ctx context.Context) error { return u.guard.inner.Put(ctx, u.name, data) }
	return u.commit(u.guard.replacing(u.ctx, Writing, u.name, len(data)), put, u.inner.Commit)
}

// CommitIfAbsent implements [logstore.AbsentUpload].
func (a absentUpload) CommitIfAbsent() error {
	u := a.u
	data := u.buffer
	put := func(ctx context.Context) error { return u.guard.inner.PutIfAbsent(ctx, u.name, data) }
	err := u.commit(u.guard.creating(u.name, len(data)), put, u.inner.(logstore.AbsentUpload).CommitIfAbsent)
	return u.guard.whose(u.ctx, u.name, data, err)
}

// commit ends the upload. If the buffer has the whole file, put can write it a second time.
func (u *upload) commit(r Request, put func(context.Context) error, commit func() error) error {
	defer u.Discard()
	if err := u.failure(); err != nil {
		return err
	}
	if u.sent > 0 {
		r.Repeat = Never
		r.Bytes += u.unsent()
	}
	data := u.buffer
	return u.use(r, put, func() error {
		if _, err := u.inner.Write(data); err != nil {
			return err
		}
		return commit()
	})
}

// unsent returns how much of what it has got the store may still have to send. Parts that the server has count little:
// they are at most joined or copied there.
func (u *upload) unsent() int64 {
	const serverIsFaster = 64 // times the slowest line
	if inner, ok := u.inner.(logstore.PartUpload); ok {
		return min(u.sent, int64(inner.Held())+u.sent/serverIsFaster)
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

// usable reports whether the caller's goroutine may call the inner upload.
func (u *upload) usable() bool { return u.lost == nil && !u.ended }

// Held returns how many bytes wait in memory.
func (u *upload) Held() int {
	if inner, ok := u.inner.(interface{ Held() int }); ok && u.usable() {
		return cap(u.buffer) + inner.Held()
	}
	return cap(u.buffer)
}

// Limit implements [logstore.PartUpload].
func (p partUpload) Limit(bytes int64) {
	if p.u.usable() {
		p.u.inner.(logstore.PartUpload).Limit(bytes - uploadBuffer)
	}
}

// Unconditional implements [logstore.PartUpload].
func (p partUpload) Unconditional() {
	if p.u.usable() {
		p.u.inner.(logstore.PartUpload).Unconditional()
	}
}

// Abort implements [logstore.PartUpload].
func (p partUpload) Abort() error { return p.u.end(p.u.inner.(logstore.PartUpload).Abort) }
