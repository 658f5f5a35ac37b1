package bucket

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"sync"

	"github.com/deltaskip/deltaskip/logstore"
)

// A Connection is the bucket as one process sees it. It has the optional methods that the stores of module cloud have.
type Connection struct {
	bucket *Bucket
	files  logstore.Store
	line   Line

	mu     sync.Mutex
	random *rand.Rand
}

var (
	_ logstore.TailOpener   = (*Connection)(nil)
	_ logstore.Reopener     = (*Connection)(nil)
	_ logstore.EntryCreator = (*Connection)(nil)
	_ logstore.Creator      = (*Connection)(nil)
	_ logstore.Walker       = (*Connection)(nil)
)

// Connect returns a connection over a line.
func (b *Bucket) Connect(l Line) *Connection {
	return &Connection{bucket: b, files: b.store(), line: l, random: rand.New(rand.NewPCG(l.Seed, 0))}
}

// Store returns a connection that has only the methods of [logstore.Store], and reads a file whole when it is opened,
// like a store from [logstore.FromKV].
func (b *Bucket) Store(l Line) logstore.Store {
	c := b.Connect(l)
	return &plain{c, c}
}

type plain struct {
	logstore.Store
	c *Connection
}

// Open implements [logstore.Store].
func (p *plain) Open(ctx context.Context, name string) (logstore.File, error) {
	var f logstore.File
	err := p.c.fetch(ctx, Open, name, func(context.Context) (_ int64, err error) {
		if f, err = p.c.files.Open(ctx, name); err != nil {
			return 0, err
		}
		return f.Size(), nil
	})
	return closeAfter(f, err)
}

// closeAfter returns f, unless there is an error. f may be nil then.
func closeAfter(f logstore.File, err error) (logstore.File, error) {
	if err == nil {
		return f, nil
	}
	if f != nil {
		f.Close()
	}
	return nil, err
}

func (c *Connection) record(op Op, name string, bytes int64) {
	c.bucket.count(op, bytes)
	if c.line.Sent != nil {
		c.line.Sent(op, name, bytes)
	}
}

// request makes a request whose bytes are known when it is sent. The caller carries them.
func (c *Connection) request(
	ctx context.Context, op Op, name string, bytes int64, serve func(context.Context) error,
) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c.record(op, name, bytes)
	t := c.newTrip(ctx, op, false)
	if err := t.arrive(); err != nil {
		return err
	}
	err := serve(t.serving())
	return cmp.Or(t.answer(), err)
}

// fetch makes a request that reads as many bytes as serve returns.
func (c *Connection) fetch(ctx context.Context, op Op, name string, serve func(context.Context) (int64, error)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	t := c.newTrip(ctx, op, true)
	if err := t.arrive(); err != nil {
		c.record(op, name, 0)
		return err
	}
	bytes, err := serve(t.serving())
	c.record(op, name, bytes)
	err = cmp.Or(t.answer(), err)
	return cmp.Or(err, carry(ctx, c.line.Down, bytes))
}

func nothing(context.Context) error { return nil }

// List implements [logstore.Store].
func (c *Connection) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return c.list(ctx, dir, func() iter.Seq2[logstore.Entry, error] { return c.files.List(ctx, dir, startAfter) })
}

// Walk implements [logstore.Walker].
func (c *Connection) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	return c.list(ctx, "", func() iter.Seq2[logstore.Entry, error] { return walk(ctx, c.files, skip) })
}

func walk(ctx context.Context, s logstore.Store, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	if w, ok := s.(logstore.Walker); ok {
		return w.Walk(ctx, skip)
	}
	return func(yield func(logstore.Entry, error) bool) { yield(logstore.Entry{}, errors.ErrUnsupported) }
}

// list yields the entries that exist when its first request arrives.
func (c *Connection) list(
	ctx context.Context, dir string, entries func() iter.Seq2[logstore.Entry, error],
) iter.Seq2[logstore.Entry, error] {
	const pageSize = 1000
	return func(yield func(logstore.Entry, error) bool) {
		c.record(List, dir, 0)
		first := c.newTrip(ctx, List, false)
		if err := first.arrive(); err != nil {
			yield(logstore.Entry{}, err)
			return
		}
		n := 0
		for e, err := range entries() {
			if n == 0 {
				err = cmp.Or(first.answer(), err)
			} else if n%pageSize == 0 && err == nil {
				err = c.request(ctx, List, dir, 0, nothing)
			}
			n++
			if !yield(e, err) || err != nil {
				return
			}
		}
		if n > 0 {
			return
		}
		if err := first.answer(); err != nil {
			yield(logstore.Entry{}, err)
		}
	}
}

// Get implements [logstore.Store].
func (c *Connection) Get(ctx context.Context, name string, limit int64) (data []byte, e logstore.Entry, err error) {
	err = c.fetch(ctx, Get, name, func(ctx context.Context) (_ int64, err error) {
		data, e, err = c.files.Get(ctx, name, limit)
		return int64(len(data)), err
	})
	if err != nil {
		return nil, e, err
	}
	return data, e, nil
}

// Open implements [logstore.Store].
func (c *Connection) Open(ctx context.Context, name string) (logstore.File, error) {
	var f logstore.File
	err := c.request(ctx, Open, name, 0, func(context.Context) (err error) {
		f, err = c.files.Open(ctx, name)
		return err
	})
	return c.fileOf(ctx, f, err)
}

// OpenTail implements [logstore.TailOpener].
func (c *Connection) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	var f logstore.File
	var tail []byte
	err := c.fetch(ctx, Open, name, func(context.Context) (_ int64, err error) {
		if f, err = c.files.Open(ctx, name); err != nil {
			return 0, err
		}
		tail = make([]byte, min(n, f.Size()))
		_, err = io.ReadFull(io.NewSectionReader(f, f.Size()-int64(len(tail)), int64(len(tail))), tail)
		return int64(len(tail)), err
	})
	if f, err = c.fileOf(ctx, f, err); err != nil {
		return nil, nil, err
	}
	return f, tail, nil
}

// Reopen implements [logstore.Reopener].
func (c *Connection) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	f, err := logstore.Reopen(ctx, c.files, e)
	if err == nil && e.ETag != "" && e.ETag != f.Entry().ETag {
		f = staleFile{f, e}
	}
	return c.fileOf(ctx, f, err)
}

// PutIfAbsent implements [logstore.Store].
func (c *Connection) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return c.put(ctx, PutIfAbsent, name, data, c.files.PutIfAbsent)
}

// CreateEntry implements [logstore.EntryCreator].
func (c *Connection) CreateEntry(ctx context.Context, name string, data []byte) (e logstore.Entry, err error) {
	err = c.put(ctx, PutIfAbsent, name, data, func(ctx context.Context, name string, data []byte) (err error) {
		e, err = logstore.CreateEntry(ctx, c.files, name, data)
		return err
	})
	return e, err
}

// Put implements [logstore.Store].
func (c *Connection) Put(ctx context.Context, name string, data []byte) error {
	return c.put(ctx, Put, name, data, c.files.Put)
}

func (c *Connection) put(
	ctx context.Context, op Op, name string, data []byte, write func(context.Context, string, []byte) error,
) error {
	if err := carry(ctx, c.line.Up, int64(len(data))); err != nil {
		return err
	}
	return c.request(ctx, op, name, int64(len(data)), func(ctx context.Context) error { return write(ctx, name, data) })
}

// Delete implements [logstore.Store].
func (c *Connection) Delete(ctx context.Context, name string) error {
	return c.request(ctx, Delete, name, 0, func(ctx context.Context) error { return c.files.Delete(ctx, name) })
}
