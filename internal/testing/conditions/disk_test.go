package conditions

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// A gauge counts what is in use, and remembers the peak.
type gauge struct {
	mu        sync.Mutex
	now, most int
}

// hold counts one more, until release is first called.
func (g *gauge) hold() (release func()) {
	g.add(1)
	return sync.OnceFunc(func() { g.add(-1) })
}

func (g *gauge) add(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.now += n
	g.most = max(g.most, g.now)
}

// linger counts the caller for a moment. Simulated time passes only when no further caller can arrive.
func (g *gauge) linger() {
	defer g.hold()()
	time.Sleep(time.Millisecond)
}

// takePeak returns the peak since the last call.
func (g *gauge) takePeak() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	peak := g.most
	g.most = g.now
	return peak
}

// A disk is a local store that counts the descriptors of its open files and uploads.
type disk struct {
	logstore.Store
	descriptors      gauge
	onOpen, onCreate func() // may be nil
}

func newDisk(t *testing.T) *disk {
	local, err := logstore.OpenLocal(t.TempDir())
	must(t, err)
	t.Cleanup(func() { local.Close() })
	return &disk{Store: local}
}

func (d *disk) Unwrap() logstore.Store { return d.Store }

func (d *disk) Open(ctx context.Context, name string) (logstore.File, error) {
	if d.onOpen != nil {
		d.onOpen()
	}
	f, err := d.Store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return &diskFile{f, d.descriptors.hold()}, nil
}

func (d *disk) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if d.onCreate != nil {
		d.onCreate()
	}
	u, err := d.Store.(logstore.Creator).Create(ctx, name)
	if err != nil {
		return nil, err
	}
	return &diskUpload{u, d.descriptors.hold()}, nil
}

type diskFile struct {
	logstore.File
	release func()
}

func (f *diskFile) Near() bool { return true }

func (f *diskFile) Close() error {
	defer f.release()
	return f.File.Close()
}

type diskUpload struct {
	logstore.Upload
	release func()
}

func (u *diskUpload) Commit() error {
	defer u.release()
	return u.Upload.Commit()
}

func (u *diskUpload) Discard() {
	defer u.release()
	u.Upload.Discard()
}
