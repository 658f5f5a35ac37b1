package cloud

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/logstore"
)

// partSize is the size of the parts in which large files are written, except for the last one. S3 accepts 10,000 parts of at
// least 5 MiB. An upload holds two parts.
const partSize = 5 << 20

// parts is an object that is being written in parts, one after the other. It appears in the bucket as a whole.
type parts interface {
	// send writes the next part. data is valid until it returns. An error ends the upload.
	send(ctx context.Context, data []byte) error
	// finish creates the object. Its errors are those of put.
	finish(ctx context.Context, ifAbsent bool) error
	// abort deletes what was sent.
	abort()
}

// An upload implements [logstore.AbsentUpload]. It sends one part while the caller writes the next one. Files that fit into
// one part are written by a single request.
type upload struct {
	ctx   context.Context
	store logstore.Store
	name  string
	begin func(ctx context.Context) (parts, error) // nil if the store can't write in parts

	parts  parts
	buffer []byte     // the part that the caller fills
	spare  []byte     // memory of the part before, if it isn't being sent
	sent   chan error // receives the result of the part that is being sent; nil if there is none
	err    error
	ended  bool
}

// Create implements [logstore.Creator].
func (s *Store) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if c, ok := s.Store.(logstore.Creator); ok {
		return c.Create(ctx, name)
	}
	if err := ready(ctx, name); err != nil {
		return nil, err
	}
	return &upload{ctx: ctx, store: s.Store, name: name}, nil
}

// Create implements [logstore.Creator].
func (s *objects) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if err := ready(ctx, name); err != nil {
		return nil, err
	}
	begin := func(ctx context.Context) (parts, error) { return s.begin(ctx, s.prefix+name) }
	return &upload{ctx: ctx, store: s, name: name, begin: begin}, nil
}

// Held returns how many bytes of the file are in memory.
func (u *upload) Held() int { return cap(u.buffer) + cap(u.spare) }

func (u *upload) Write(p []byte) (int, error) {
	written := 0
	for u.err == nil && written < len(p) {
		n := len(p) - written
		if u.begin != nil {
			if len(u.buffer) == partSize {
				u.flush()
				continue
			}
			n = min(n, partSize-len(u.buffer))
		}
		if size := len(u.buffer) + n; u.begin != nil && size > cap(u.buffer) { // append would grow beyond a part
			u.buffer = append(make([]byte, 0, min(2*size, partSize)), u.buffer...)
		}
		u.buffer = append(u.buffer, p[written:written+n]...)
		written += n
	}
	return written, u.err
}

// flush begins to send the buffer, once the part before has been sent.
func (u *upload) flush() {
	if u.parts == nil {
		if u.parts, u.err = u.begin(u.ctx); u.err != nil {
			u.err = fmt.Errorf("cloud: writing %s: %w", u.name, u.err)
			return
		}
	}
	if u.wait(); u.err != nil {
		return
	}
	data, sent := u.buffer, make(chan error, 1)
	u.buffer, u.spare, u.sent = u.spare[:0], data, sent
	go func() { sent <- u.parts.send(u.ctx, data) }()
}

// wait waits until the part that is being sent has arrived.
func (u *upload) wait() {
	if u.sent == nil {
		return
	}
	if err := <-u.sent; err != nil && u.err == nil {
		u.err = fmt.Errorf("cloud: writing %s: %w", u.name, final(err))
	}
	u.sent = nil
}

// Commit implements [logstore.Upload].
func (u *upload) Commit() error { return u.commit(false) }

// CommitIfAbsent implements [logstore.AbsentUpload].
func (u *upload) CommitIfAbsent() error { return u.commit(true) }

func (u *upload) commit(ifAbsent bool) error {
	defer u.Discard()
	if u.parts == nil && u.err == nil {
		u.ended = true
		if ifAbsent {
			return u.store.PutIfAbsent(u.ctx, u.name, u.buffer)
		}
		return u.store.Put(u.ctx, u.name, u.buffer)
	}
	if u.flush(); u.err == nil {
		u.wait()
	}
	if err := errors.Join(u.err, u.ctx.Err()); err != nil {
		return err
	}
	if ifAbsent { // the server decides below, but some look-alikes only check the condition of files written by a single request
		if f, err := u.store.Open(u.ctx, u.name); err == nil {
			return errors.Join(fmt.Errorf("cloud: writing %s: %w", u.name, logstore.ErrExists), f.Close())
		}
	}
	err := u.parts.finish(u.ctx, ifAbsent)
	if err == nil || errors.Is(err, logstore.ErrOutcomeUnknown) {
		u.ended = true
	}
	if err != nil {
		return fmt.Errorf("cloud: writing %s: %w", u.name, err)
	}
	return nil
}

// Discard implements [logstore.Upload].
func (u *upload) Discard() {
	u.wait()
	if u.parts != nil && !u.ended {
		u.parts.abort()
	}
	u.ended, u.buffer, u.spare = true, nil, nil
}
