package filecache

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore"
)

// Some stores download a file to open it, as those from [logstore.FromKV] do. A reader that wants only a footer or some
// pages then holds the whole file, and no lease counts that memory. So such readers wait for each other.

// downloads limits the bytes of the files that such readers have open in one store.
type downloads struct {
	// likely is set if the last open was a download. Before the first one, it is set unless the store is a TailOpener.
	likely   atomic.Bool
	memory   *semaphore.Weighted
	heaviest int64 // the most that one file counts as, in bytes
}

func newDownloads(s logstore.Store, work *budget.Work) *downloads {
	d := &downloads{memory: semaphore.NewWeighted(work.Spare()), heaviest: work.Spare() / budget.LeastFiles}
	_, opensTails := s.(logstore.TailOpener)
	d.likely.Store(!opensTails && !logstore.IsLocal(s))
	return d
}

// openWithTail is [logstore.OpenTail] for the inner store. It notes whether that has downloaded the file.
func (s store) openWithTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	f, end, err := logstore.OpenTail(ctx, s.Store, name, n)
	if err == nil {
		s.downloads.likely.Store(end == nil && logstore.Near(f))
	}
	return f, end, err
}

// AwaitOpen waits until there is memory for opening a data file of some size, of which the caller reads only parts.
// Stores that read ranges need none. Unless AwaitOpen fails, the caller calls leave after it has closed the file. It
// must not call code of the program before that.
func AwaitOpen(ctx context.Context, s logstore.Store, size int64) (leave func(), _ error) {
	d := storeOf(s).downloads
	if d == nil || !d.likely.Load() {
		return func() {}, nil
	}
	bytes := min(max(size, 0), d.heaviest)
	if err := d.memory.Acquire(ctx, bytes); err != nil {
		return nil, err
	}
	if !d.likely.Load() { // an open has shown that meanwhile, so the callers behind this one need not wait
		d.memory.Release(bytes)
		return func() {}, nil
	}
	return func() { d.memory.Release(bytes) }, nil
}
