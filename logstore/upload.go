package logstore

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"os"
	"path"
)

// Create implements [Creator].
func (l *Local) Create(ctx context.Context, name string) (Upload, error) {
	if err := errors.Join(CheckName(name), ctx.Err()); err != nil {
		return nil, l.wrap(name, err)
	}
	u := &localUpload{ctx: ctx, l: l, name: name}
	err := l.inDirOf(name, func() (err error) {
		if u.file, u.temp, err = l.createTemp(path.Dir(name), path.Base(name)); err != nil {
			return l.wrap(name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	u.buffer = bufio.NewWriterSize(u.file, 256<<10)
	return u, nil
}

type localUpload struct {
	ctx        context.Context
	l          *Local
	name, temp string
	file       *os.File // nil after Commit or Discard
	buffer     *bufio.Writer
	dirty      int        // bytes written since the last sync began
	syncing    chan error // gets the result of that sync; nil if it has been taken
	syncErr    error      // the first failure of a sync, which the system reports only once
}

// syncBytes is how much of a file is synced in the background at least, so that Commit only waits for the rest.
const syncBytes = 4 << 20

func (u *localUpload) Write(p []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, u.l.wrap(u.name, err)
	}
	n, err := u.buffer.Write(p)
	if u.dirty += n; u.dirty >= syncBytes && u.file != nil && (u.syncing == nil || len(u.syncing) > 0) {
		f, syncing := u.file, make(chan error, 1)
		u.awaitSync()
		u.dirty, u.syncing = 0, syncing
		go func() { syncing <- u.l.sync(f) }()
	}
	if err = cmp.Or(err, u.syncErr); err != nil {
		err = u.l.wrap(u.name, err)
	}
	return n, err
}

func (u *localUpload) awaitSync() {
	if u.syncing != nil {
		u.syncErr, u.syncing = cmp.Or(u.syncErr, <-u.syncing), nil
	}
}

func (u *localUpload) Commit() error { return u.commit(replacing, u.l.root.Rename) }

// CommitIfAbsent implements [AbsentUpload].
func (u *localUpload) CommitIfAbsent() error { return u.commit(ifAbsent, u.l.link) }

// commit calls publish (link or rename) to give the temporary file its final name.
func (u *localUpload) commit(mode writeMode, publish func(temp, name string) error) error {
	defer u.l.root.Remove(u.temp) // after a rename it no longer exists
	f := u.file
	u.file = nil
	err := errors.Join(u.buffer.Flush(), f.Sync())
	u.awaitSync()
	if err := errors.Join(err, u.syncErr, f.Close(), u.ctx.Err()); err != nil {
		return u.l.wrap(u.name, err)
	}
	return u.l.named(u.name, mode, func() error { return published(publish(u.temp, u.name)) })
}

func (u *localUpload) Discard() {
	if u.file != nil {
		u.awaitSync()
		u.file.Close()
		u.l.root.Remove(u.temp)
		u.file = nil
	}
}
