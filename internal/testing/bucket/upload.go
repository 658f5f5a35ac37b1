package bucket

import (
	"bytes"
	"context"

	"github.com/deltaskip/deltaskip/logstore"
)

// partBytes is the size of the parts of an upload. A smaller file takes a single request.
const partBytes = 5 << 20

// Create implements [logstore.Creator]. The result is a [logstore.AbsentUpload], whatever store is behind the bucket.
func (c *Connection) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if err := logstore.CheckName(name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	var stream logstore.Upload
	if creator, ok := c.files.(logstore.Creator); ok {
		var err error
		if stream, err = creator.Create(context.WithoutCancel(ctx), name); err != nil {
			return nil, err
		}
	}
	behind, ok := stream.(logstore.AbsentUpload)
	if !ok {
		behind = &buffer{ctx: context.WithoutCancel(ctx), files: c.files, name: name, stream: stream}
	}
	return &upload{behind: behind, c: c, ctx: ctx, name: name}, nil
}

// An upload is an object that is being written.
type upload struct {
	behind logstore.AbsentUpload
	c      *Connection
	ctx    context.Context
	name   string
	size   int64
}

var _ logstore.AbsentUpload = (*upload)(nil)

func (u *upload) Write(p []byte) (int, error) {
	u.size += int64(len(p))
	if err := carry(u.ctx, u.c.line.Up, int64(len(p))); err != nil {
		return 0, err
	}
	return u.behind.Write(p)
}

// Commit implements [logstore.Upload].
func (u *upload) Commit() error { return u.commit(Put, u.behind.Commit) }

// CommitIfAbsent implements [logstore.AbsentUpload].
func (u *upload) CommitIfAbsent() error { return u.commit(PutIfAbsent, u.behind.CommitIfAbsent) }

// commit makes the requests of the upload. Only the last request has the kind op, because parts have no condition.
func (u *upload) commit(op Op, publish func() error) error {
	defer u.Discard()
	if u.size > partBytes { // the start of the upload and its parts; only the last part isn't sent during Write
		for range (u.size + partBytes - 1) / partBytes {
			u.c.record(Put, u.name, 0)
		}
		if err := u.c.request(u.ctx, Put, u.name, 0, nothing); err != nil {
			return err
		}
	}
	return u.c.request(u.ctx, op, u.name, u.size, func(context.Context) error { return publish() })
}

// Discard implements [logstore.Upload].
func (u *upload) Discard() { u.behind.Discard() }

// A buffer is the upload to a store that needs the whole file for a conditional write.
type buffer struct {
	ctx    context.Context
	files  logstore.Store
	name   string
	data   bytes.Buffer
	stream logstore.Upload // the store's own upload, which serves Commit; nil if the store can't stream
}

func (b *buffer) Write(p []byte) (int, error) {
	b.data.Write(p)
	if b.stream != nil {
		return b.stream.Write(p)
	}
	return len(p), nil
}

// Commit implements [logstore.Upload].
func (b *buffer) Commit() error {
	if b.stream != nil {
		return b.stream.Commit()
	}
	return b.files.Put(b.ctx, b.name, b.data.Bytes())
}

// CommitIfAbsent implements [logstore.AbsentUpload].
func (b *buffer) CommitIfAbsent() error { return b.files.PutIfAbsent(b.ctx, b.name, b.data.Bytes()) }

// Discard implements [logstore.Upload].
func (b *buffer) Discard() {
	if b.stream != nil {
		b.stream.Discard()
	}
}
