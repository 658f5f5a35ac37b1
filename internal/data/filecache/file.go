package filecache

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
)

// TailBytes is how much of a data file is requested together with opening it. Most footers and page indexes fit.
const TailBytes = 128 << 10

var (
	tailKey  = key{class: contents, variant: "tail"}
	entryKey = key{class: directories, variant: "entry"} // outlasts the tail, which a kept footer makes needless
)

// A file is an open data file. All readers of the file share its footer, its page indexes and its popular pages.
type file struct {
	logstore.File
	ctx   context.Context
	cache *Cache
	name  string                 // in the cache
	draft bool                   // the name is private: see [Draft]
	state string                 // tells apart the files that have had the name
	small bool                   // ReadAt gets all of it
	end   atomic.Pointer[[]byte] // the last bytes of the file; may have none, or all

	failed atomic.Bool // a request has failed: see [Doubt]

	openDisk sync.Once
	onDisk   logstore.File // may be nil
}

// openData opens a data file.
func (s store) openData(ctx context.Context, name string) (logstore.File, error) {
	keptAs := s.cache.NameFor(ctx, name)
	inner, end, err := s.openTail(ctx, name, keptAs)
	if err != nil {
		return nil, err
	}
	e := inner.Entry()
	if end != nil && int64(len(end)) == inner.Size() {
		inner.Close() // only read: nothing is lost when closing fails
		inner = logstore.NewFile(ctx, e, end)
	}
	f := &file{File: inner, ctx: ctx, cache: s.cache, name: keptAs, draft: keptAs != name}
	f.small = !s.local && inner.Size() <= leaf.SmallCachedFile
	f.end.Store(&end)
	switch {
	case filename.Unique(name) && !s.local:
	case identifies(e): // the name may have been used for other contents
		f.state = fmt.Sprintf("%q %d %d", e.ETag, e.ModTime.UnixNano(), e.Size)
	default: // nothing proves that another reader has seen the same contents
		f.state = fmt.Sprint(s.cache.unidentified.Add(1))
	}
	return f, nil
}

func identifies(e logstore.Entry) bool { return e.ETag != "" || !e.ModTime.IsZero() }

// A tail is the end of a file.
type tail struct {
	entry logstore.Entry
	data  []byte
}

// openTail opens a data file. The first time, it reads the end of a distant file in the same request, and keeps it.
func (s store) openTail(ctx context.Context, name, keptAs string) (f logstore.File, end []byte, err error) {
	if s.local {
		f, err = s.Store.Open(ctx, name)
		return f, nil, err
	}
	if data, ok := s.cache.get(keptAs, contentsKey).([]byte); ok {
		return fileOf(ctx, name, data), nil, nil
	}
	if s.maxSize(name) == 0 {
		return s.openWithTail(ctx, name, TailBytes)
	}
	e, ok := s.cache.get(keptAs, entryKey).(logstore.Entry)
	if ok && s.cache.get(keptAs, tailKey) == nil { // the tail was read once, and has been dropped
		f, err = logstore.Reopen(ctx, s.Store, e)
		return f, nil, err
	}
	return s.shareTail(ctx, name, keptAs)
}

// shareTail opens a data file whose tail is to be kept. Concurrent readers share the request for the tail.
func (s store) shareTail(ctx context.Context, name, keptAs string) (logstore.File, []byte, error) {
	var opened logstore.File // by that request, if this reader has made it. Only the tail can be shared
	request := func() (any, int64, error) {
		f, end, err := s.readTail(ctx, name, TailBytes)
		opened = f
		if err != nil || end == nil {
			return nil, 0, err
		}
		if int64(len(end)) < f.Size() {
			s.cache.put(keptAs, entryKey, f.Entry(), 0)
		}
		return tail{f.Entry(), end}, int64(cap(end)), nil
	}
	value, err := s.cache.load(ctx, keptAs, tailKey, request)
	if err != nil {
		return nil, nil, err
	}
	t, _ := value.(tail) // empty if this reader's request has brought none
	if opened != nil {
		return opened, t.data, nil
	}
	return s.reopen(ctx, t)
}

// reopen opens a data file whose tail is known. It returns no tail if the file is in memory as a whole.
func (s store) reopen(ctx context.Context, t tail) (logstore.File, []byte, error) {
	if int64(len(t.data)) == t.entry.Size {
		return logstore.NewFile(ctx, t.entry, t.data), nil, nil
	}
	f, err := logstore.Reopen(ctx, s.Store, t.entry)
	return f, t.data, err
}

// readTail is like [logstore.OpenTail]. Some stores download a file to open it, and so return no tail. Opening it
// again would take another request, so readTail returns all of such a file if it is small enough to be kept.
func (s store) readTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	f, end, err := s.openWithTail(ctx, name, n)
	if err != nil || end != nil || f.Size() > s.maxSize(name) {
		return f, end, err
	}
	end = make([]byte, f.Size())
	if _, err := io.ReadFull(logstore.NewReader(f), end); err != nil {
		f.Close() // only read: nothing is lost when closing fails
		return nil, nil, err
	}
	return f, end, nil
}

// Near is for [logstore.Near].
func (f *file) Near() bool { return logstore.Near(f.File) }

// Work returns the budget from which readers reserve their memory.
func (f *file) Work() *budget.Work { return f.cache.Work() }

// Public reports whether a program may be the reader.
func (f *file) Public() bool { return f.cache.Public }

// Close implements [logstore.File].
func (f *file) Close() error {
	if f.onDisk != nil {
		f.onDisk.Close() // only read: nothing is lost when closing fails
	}
	return f.File.Close()
}

// ReadAt implements [io.ReaderAt]. Its caller has no plan, and will be back for more. So it reads a small file whole.
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	if f.readKept(p, offset) {
		return len(p), nil
	}
	if !f.small || f.Near() {
		return f.noted(f.File.ReadAt(p, offset))
	}
	value, err := f.cache.load(f.ctx, f.name, key{class: contents, state: f.state}, f.readAll)
	if err != nil {
		return 0, err
	}
	data := value.([]byte)
	f.end.Store(&data)
	return bytes.NewReader(data).ReadAt(p, offset)
}

// readAll returns the contents of the file, and their size.
func (f *file) readAll() (any, int64, error) {
	end := *f.end.Load()
	data := make([]byte, f.Size())
	missing := len(data) - len(end)
	copy(data[missing:], end)
	_, err := io.ReadFull(io.NewSectionReader(f.PageReader(), 0, f.Size()), data[:missing])
	return data, f.Size(), err
}

// ReadAtContext implements [logstore.ContextReaderAt].
func (f *file) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	if f.readKept(p, offset) {
		return len(p), nil
	}
	// The last column usually reaches into the tail, which is most of a small file.
	head := f.Size() - int64(len(*f.end.Load())) - offset
	if head <= 0 || head >= int64(len(p)) || !f.readKept(p[head:], offset+head) {
		return f.noted(readExactly(ctx, f.File, p, offset))
	}
	if n, err := readExactly(ctx, f.File, p[:head], offset); int64(n) < head {
		return f.noted(n, err)
	}
	return len(p), nil
}

// readKept fills p if the bytes are in memory.
func (f *file) readKept(p []byte, offset int64) bool {
	end := *f.end.Load()
	from := offset - (f.Size() - int64(len(end)))
	if from < 0 || from > int64(len(end)-len(p)) {
		return false
	}
	copy(p, end[from:])
	return true
}

// readExactly reads no more than the given range. The plain reads of distant files read far ahead.
func readExactly(ctx context.Context, f logstore.File, p []byte, offset int64) (int, error) {
	if exact, ok := f.(logstore.ContextReaderAt); ok {
		return exact.ReadAtContext(ctx, p, offset)
	}
	return f.ReadAt(p, offset)
}
