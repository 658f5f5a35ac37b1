package ahead

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// A Partial is a file of which some ranges stay in memory. It is safe for concurrent use.
type Partial struct {
	// KeptBytes, unless it is nil, grows by the size of each range that is kept. Set it before the first use.
	KeptBytes *atomic.Int64
	// Downloaded likewise grows by each range that a [Window] requests, unless a local disk has it.
	Downloaded *atomic.Int64

	file  io.ReaderAt
	until func() context.Context // see Until; may be nil

	mu   sync.RWMutex
	kept []kept // sorted by offset. None contains another, so their ends ascend, too
}

type kept struct {
	offset int64
	data   []byte
}

func (k kept) end() int64 { return k.offset + int64(len(k.data)) }

// NewPartial returns a reader of a file of which nothing is in memory yet.
func NewPartial(file io.ReaderAt) *Partial { return &Partial{file: file} }

// Until returns a reader of a file whose ReadAt stops once a context is done. It asks for the context at each request.
func Until(file io.ReaderAt, ctx func() context.Context) *Partial {
	return &Partial{file: file, until: ctx}
}

// innermost returns the Partial that reads the file itself, or nil if a reader is no Partial.
func innermost(file io.ReaderAt) *Partial {
	p, _ := file.(*Partial)
	if p != nil {
		return cmp.Or(innermost(p.file), p)
	}
	return nil
}

// countDownload adds a range to the Downloaded of a file.
func countDownload(file io.ReaderAt, r Range) {
	if p := innermost(file); p != nil && p.Downloaded != nil {
		p.Downloaded.Add(r.Bytes)
	}
}

// Keep adds bytes of the file that have been read. The caller must not change them any more.
func (p *Partial) Keep(offset int64, data []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	added := kept{offset, data}
	if p.view(offset, len(data)) != nil {
		return
	}
	first := sort.Search(len(p.kept), func(i int) bool { return p.kept[i].offset >= offset })
	last, growth := first, len(data)
	for ; last < len(p.kept) && p.kept[last].end() <= added.end(); last++ {
		growth -= len(p.kept[last].data)
	}
	p.kept = slices.Replace(p.kept, first, last, added)
	if p.KeptBytes != nil {
		p.KeptBytes.Add(int64(growth))
	}
}

// view is View for the ranges of p itself. The caller holds mu.
func (p *Partial) view(offset int64, n int) []byte {
	i := sort.Search(len(p.kept), func(i int) bool { return p.kept[i].offset > offset }) - 1
	if i < 0 || offset+int64(n) > p.kept[i].end() {
		return nil
	}
	return p.kept[i].data[offset-p.kept[i].offset:][:n:n]
}

// Load reads a range and keeps it, unless it is in memory.
func (p *Partial) Load(ctx context.Context, r Range) error {
	if holds(p, r) || r.Bytes == 0 {
		return nil
	}
	return p.LoadInto(ctx, r.Offset, make([]byte, r.Bytes))
}

// LoadInParts is like LoadInto, with several requests at once if data is long.
func (p *Partial) LoadInParts(ctx context.Context, offset int64, data []byte) error {
	if len(data) <= RequestBytes {
		return p.LoadInto(ctx, offset, data)
	}
	requests, ctx := errgroup.WithContext(ctx)
	for from := 0; from < len(data); from += RequestBytes {
		part := data[from:min(from+RequestBytes, len(data))]
		requests.Go(func() error { return readFull(ctx, p.file, part, offset+int64(from)) })
	}
	if err := requests.Wait(); err != nil {
		return err
	}
	p.Keep(offset, data)
	return nil
}

// LoadInto fills data with the bytes at an offset, and keeps it.
func (p *Partial) LoadInto(ctx context.Context, offset int64, data []byte) error {
	if err := readFull(ctx, p.file, data, offset); err != nil {
		return err
	}
	p.Keep(offset, data)
	return nil
}

// View returns n bytes of the file without copying them, or nil if they aren't in memory.
func (p *Partial) View(offset int64, n int) ([]byte, error) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if v := p.view(offset, n); v != nil {
		return v, nil
	}
	if whole, ok := p.file.(*Partial); ok {
		return whole.View(offset, n)
	}
	return nil, nil
}

// ReadAt implements [io.ReaderAt].
func (p *Partial) ReadAt(b []byte, offset int64) (int, error) {
	if v, _ := p.View(offset, len(b)); v != nil {
		return copy(b, v), nil
	}
	if p.until == nil {
		return p.file.ReadAt(b, offset)
	}
	ctx := p.until()
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	return readUntil(ctx, p.file, b, offset)
}

// ReadAtContext is like ReadAt, but also fails once ctx is done if the file supports that.
func (p *Partial) ReadAtContext(ctx context.Context, b []byte, offset int64) (int, error) {
	if v, _ := p.View(offset, len(b)); v != nil {
		return copy(b, v), nil
	}
	return readAt(ctx, p.file, b, offset)
}
