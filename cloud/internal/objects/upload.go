package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// Why this file exists: the uploaders of Amazon and Microsoft (transfermanager, UploadStream) send parts of one fixed
// size, so a stream of unknown length either wastes memory or ends at the limit on the number of parts. They take the
// condition before the first byte. Their memory can't be lowered while a file is written, and Amazon's allocates all of
// it at the second part, which a writer with a hundred open files can't afford. So the parts are cut here, and the
// vendors' libraries send, sign and checksum each of them. Google's writer gets the parts as a stream.

const (
	// PartBytes is the size of the first parts of a file. S3 accepts no smaller ones, except for the last one.
	PartBytes = 5 << 20
	// DefaultLimit is how many bytes an upload may hold. It keeps a line of 1 Gbit/s to a store 50 ms away busy.
	DefaultLimit = 64 << 20
)

// PartSize returns the size of the part with a number from 1. S3 accepts 10,000 parts, so after the first 2,000
// the size doubles with every thousand, and a file can have 2.2 TiB.
func PartSize(number int) int {
	doublings := min(max((number-1)/1000-1, 0), 8)
	return min(PartBytes<<doublings, 1<<30)
}

// TemporaryName returns a name beside key that readers of the table ignore, and that cleanups recognize.
func TemporaryName(key string) string {
	dir, base := path.Split(key)
	return fmt.Sprintf("%s.%s.%016x.tmp", dir, base, rand.Uint64())
}

// An upload implements [logstore.AbsentUpload] and [storekind.PartUpload]. Each full part is sent by a goroutine of its
// own while the caller fills the next one. The memory limit bounds how many parts are under way. A file that fits into
// one part is written by a single request.
type upload struct {
	ctx       context.Context
	cancel    context.CancelFunc
	folder    *Folder
	traits    Traits
	name      string
	plan      Plan
	limit     int64
	firstPart int // bytes

	begun    chan struct{} // closed when the store has answered the first request; nil before the first part is full
	parts    Parts         // set before begun is closed; nil if that request has failed, and after the end
	buffer   []byte        // the part that the caller fills
	flushed  int           // how many parts came before it
	previous chan struct{} // closed when the part before it has been sent; begun for the first part
	senders  sync.WaitGroup
	ended    bool

	mu       sync.Mutex
	sent     sync.Cond // signals a change of the fields below
	inFlight int64     // bytes of memory in the parts that are being sent
	err      error     // of the first part that has failed
}

// Create implements [logstore.Creator].
func (f *Folder) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if err := ready(ctx, name); err != nil {
		return nil, err
	}
	u := &upload{folder: f, traits: f.backend.Traits(), name: name, firstPart: PartBytes}
	u.Limit(DefaultLimit)
	u.plan = Plan{Key: f.prefix + name, ID: fmt.Sprintf("%016x", rand.Uint64())}
	u.ctx, u.cancel = context.WithCancel(ctx)
	u.sent.L = &u.mu
	return u, nil
}

// Held implements [storekind.PartUpload].
func (u *upload) Held() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return cap(u.buffer) + int(u.inFlight) + u.plan.ChunkBytes
}

// Limit implements [storekind.PartUpload].
func (u *upload) Limit(bytes int64) {
	u.limit = bytes
	if !u.traits.Chunks || u.begun != nil {
		return
	}
	// The library gets a chunk while the first part is still in memory, so each has half of the limit.
	half := int(min(max(bytes, 0)/2, DefaultLimit))
	chunk := max(half&^(1<<20-1), PartBytes) // Google wants multiples of 256 KiB
	// Package hedge writes once the file exceeds the first part, so the part must not grow after that.
	if len(u.buffer) == 0 || chunk < u.firstPart {
		u.firstPart = chunk
	}
}

// FirstPartBytes returns the size up to which a file is written by one request. Package hedge keeps such a file, so
// that it can retry the request. On Google, it is a whole chunk: the library never times out a file of only one.
func (u *upload) FirstPartBytes() int { return u.firstPart }

// Unconditional implements [storekind.PartUpload].
func (u *upload) Unconditional() { u.plan.Unconditional = true }

// partSize returns the size at which the buffer is full.
func (u *upload) partSize() int {
	switch {
	case u.flushed == 0:
		return u.firstPart
	case u.traits.Streams, u.traits.EqualParts:
		return PartBytes
	}
	return PartSize(u.flushed + 1)
}

func (u *upload) Write(p []byte) (written int, err error) {
	if err := u.failure(); err != nil {
		return 0, err
	}
	for written < len(p) {
		size := u.partSize()
		if len(u.buffer) >= size {
			if err := u.flush(); err != nil {
				return written, err
			}
			u.awaitRoom(u.partSize())
			continue
		}
		n := min(len(p)-written, size-len(u.buffer))
		if needed := len(u.buffer) + n; needed > cap(u.buffer) {
			if u.flushed == 0 { // most files are small
				size = min(2*needed, size)
			}
			u.buffer = append(make([]byte, 0, size), u.buffer...)
		}
		u.buffer = append(u.buffer, p[written:written+n]...)
		written += n
	}
	return written, nil
}

// awaitRoom waits until the limit allows another part of the given size, or until only two parts would be held.
func (u *upload) awaitRoom(size int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	others := int64(u.plan.ChunkBytes)
	for u.inFlight > 0 && u.inFlight+others+int64(size) > max(u.limit, 2*int64(size)) {
		u.sent.Wait()
	}
}

// failure returns the error that has ended the upload, or nil.
func (u *upload) failure() error {
	if u.ended {
		return fmt.Errorf("cloud: writing %s: %w", u.name, ErrSpent)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if err := cmp.Or(u.err, u.ctx.Err()); err != nil {
		return fmt.Errorf("cloud: writing %s: %w", u.name, NotWritten(err))
	}
	return nil
}

// flush begins to send the buffer.
func (u *upload) flush() error {
	if u.begun == nil {
		u.begin()
	}
	if err := u.failure(); err != nil {
		return err
	}
	u.flushed++
	data := u.buffer
	number := u.flushed
	previous := u.previous
	done := make(chan struct{})
	u.buffer = nil
	u.previous = done
	u.account(cap(data), nil)
	u.senders.Go(func() {
		defer close(done)
		u.account(-cap(data), u.send(number, data, previous))
	})
	return nil
}

// begin asks the store for an upload in parts. The caller goes on writing meanwhile.
func (u *upload) begin() {
	if u.traits.Chunks {
		u.plan.ChunkBytes = u.firstPart
	}
	u.begun = make(chan struct{})
	u.previous = u.begun
	plan := u.plan
	u.senders.Go(func() {
		defer close(u.begun)
		u.account(0, u.folder.again(u.ctx, Writes, func(ctx context.Context) (err error) {
			u.parts, err = u.requestParts(ctx, plan)
			plan.Repeated = true
			return err
		}))
	})
}

// requestParts makes one try to begin the upload.
func (u *upload) requestParts(ctx context.Context, plan Plan) (Parts, error) {
	if u.traits.Streams { // the stream needs ctx until its end
		return u.folder.backend.Begin(ctx, plan)
	}
	var sent atomic.Bool
	r := hedge.Request{Kind: hedge.Uploading, Name: u.name, Repeat: hedge.IfSilent}
	return hedge.Do(ctx, &u.folder.parts, r, func(ctx context.Context) (Parts, error) {
		plan := plan
		plan.Repeated = sent.Swap(true) || plan.Repeated
		return u.folder.backend.Begin(ctx, plan)
	})
}

// send sends a part. previous is closed when the part before it has been sent.
func (u *upload) send(number int, data []byte, previous <-chan struct{}) error {
	<-u.begun
	if u.traits.Streams {
		<-previous
	}
	if err := u.ctx.Err(); err != nil {
		return err
	}
	parts := u.parts
	if u.traits.Streams {
		return parts.Send(u.ctx, number, data)
	}
	// A part isn't hedged: under some kinds of encryption, a late copy would change its ETag.
	r := hedge.Request{Kind: hedge.Uploading, Name: u.name, Bytes: int64(len(data)), Repeat: hedge.IfSilent}
	return u.folder.again(u.ctx, Writes, func(ctx context.Context) error {
		_, err := hedge.Do(ctx, &u.folder.parts, r, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, parts.Send(ctx, number, data)
		})
		return err
	})
}

// account adds to the bytes in flight. An error stops all other parts.
func (u *upload) account(bytes int, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.inFlight += int64(bytes)
	if err != nil && u.err == nil {
		u.err = err
		u.cancel()
	}
	u.sent.Signal()
}

// Commit implements [logstore.Upload].
func (u *upload) Commit() error { return u.commit(Always) }

// CommitIfAbsent implements [logstore.AbsentUpload].
func (u *upload) CommitIfAbsent() error { return u.commit(IfAbsent) }

func (u *upload) commit(c Condition) error {
	defer u.Discard()
	if err := u.failure(); err != nil {
		return err
	}
	if c == IfAbsent && u.plan.Unconditional {
		return fmt.Errorf("cloud: writing %s: CommitIfAbsent was called after Unconditional", u.name)
	}
	if u.begun == nil {
		_, err := u.folder.put(u.ctx, u.name, u.buffer, c)
		return err
	}
	if err := u.flush(); err != nil {
		return err
	}
	// The server decides below, but some look-alikes of S3 only check the condition of a single request.
	taken := c == IfAbsent && u.exists()
	u.senders.Wait()
	if err := u.failure(); err != nil {
		return err
	}
	err := logstore.ErrExists
	if !taken {
		finish := func(ctx context.Context) error { return u.finish(ctx, c) }
		err = u.folder.persist(u.ctx, write{condition: c, send: finish, landed: u.parts.Landed})
	}
	if err != nil {
		return fmt.Errorf("cloud: writing %s: %w", u.name, err)
	}
	return nil
}

// These limit a try to join the parts. The server may go on after that, and the next try finds out.
const (
	finishPatience  = time.Minute
	patiencePerPart = 100 * time.Millisecond
)

// finish makes one try to create the object.
func (u *upload) finish(ctx context.Context, c Condition) error {
	if u.traits.Streams { // the end of a stream has bytes to send, and can't be repeated
		return u.parts.Finish(ctx, c)
	}
	ctx, cancel := context.WithTimeout(ctx, finishPatience+time.Duration(u.flushed)*patiencePerPart)
	defer cancel()
	return u.parts.Finish(ctx, c)
}

// exists reports whether the file is known to exist.
func (u *upload) exists() bool {
	f, err := u.folder.Open(u.ctx, u.name)
	return err == nil && f.Close() == nil
}

// Discard implements [logstore.Upload].
func (u *upload) Discard() {
	_ = u.Abort() // a lifecycle rule of the bucket, or a cleanup of the table, removes what is left
}

// Abort implements [storekind.PartUpload].
func (u *upload) Abort() error {
	if u.begun != nil { // without the answer, the store would keep an upload whose id is lost
		select {
		case <-u.begun:
		case <-time.After(CleanupPatience):
		}
	}
	u.cancel()
	u.senders.Wait()
	parts := u.parts
	u.ended = true
	u.parts = nil
	u.buffer = nil
	u.plan.ChunkBytes = 0
	if parts == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), CleanupPatience)
	defer cancel()
	if err := u.folder.again(ctx, Writes, parts.Release); err != nil && !errors.Is(err, logstore.ErrNotFound) {
		return fmt.Errorf("cloud: deleting the parts of %s: %w", u.name, err)
	}
	return nil
}
