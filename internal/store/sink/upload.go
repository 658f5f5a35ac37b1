package sink

import (
	"bytes"
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// InMemory returns an upload that collects a file in memory, and writes it by Put or PutIfAbsent. Stores that wrap
// another one use it for the files that they can't stream.
func InMemory(ctx context.Context, store logstore.Store, name string) (logstore.Upload, error) {
	if err := errors.Join(logstore.CheckName(name), ctx.Err()); err != nil {
		return nil, err
	}
	return &inMemory{ctx: ctx, store: store, name: name}, nil
}

type inMemory struct {
	ctx    context.Context
	store  logstore.Store
	name   string
	buffer bytes.Buffer
}

func (u *inMemory) Write(p []byte) (int, error) { return u.buffer.Write(p) }

// Commit implements [logstore.Upload].
func (u *inMemory) Commit() error { return u.store.Put(hedge.Frozen(u.ctx), u.name, u.buffer.Bytes()) }

// CommitIfAbsent implements [logstore.AbsentUpload].
func (u *inMemory) CommitIfAbsent() error {
	return u.store.PutIfAbsent(hedge.Frozen(u.ctx), u.name, u.buffer.Bytes())
}

// Discard implements [logstore.Upload].
func (u *inMemory) Discard() { u.buffer = bytes.Buffer{} }

// Held returns how many bytes wait in memory.
func (u *inMemory) Held() int { return u.buffer.Len() }
