package bucket

import (
	"bytes"
	"context"

	"github.com/deltaskip/deltaskip/logstore"
)

// partBytes is the size of the parts of an upload. A smaller file takes a single request.
const partBytes = 5 << 20

// Create implements [logstore.Creator].
func (c *Connection) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if err := logstore.CheckName(name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	u := &upload{c: c, ctx: ctx, name: name}
	creator, ok := c.files.(logstore.Creator)
	if !ok {
		u.Upload = &buffer{files: c.files, name: name}
		return u, nil
	}
	var err error
	if u.Upload, err = creator.Create(context.WithoutCancel(ctx), name); err != nil {
		return nil, err
	}
	return u, nil
}

// An upload is an object that is being written.
type upload struct {
	logstore.Upload
	c    *Connection
	ctx  context.Context
	name string
	size int64
}

func (u *upload) Write(p []byte) (int, error) {
	u.size += int64(len(p))
	if err := carry(u.ctx, u.c.line.Up, int64(len(p))); err != nil {
		return 0, err
	}
	return u.Upload.Write(p)
}

// Commit implements [logstore.Upload].
func (u *upload) Commit() error {
	defer u.Discard()
	if u.size > partBytes { // the start of the upload and its parts; only the last part isn't sent during Write
		for range (u.size + partBytes - 1) / partBytes {
			u.c.record(Put, u.name, 0)
		}
		if err := u.c.request(u.ctx, Put, u.name, 0, nothing); err != nil {
			return err
		}
	}
	return u.c.request(u.ctx, Put, u.name, u.size, func(context.Context) error { return u.Upload.Commit() })
}

// A buffer is the upload to a store that only takes whole files.
type buffer struct {
	bytes.Buffer
	files logstore.Store
	name  string
}

// Commit implements [logstore.Upload].
func (b *buffer) Commit() error { return b.files.Put(context.Background(), b.name, b.Bytes()) }

// Discard implements [logstore.Upload].
func (b *buffer) Discard() {}
