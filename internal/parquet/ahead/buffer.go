package ahead

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sort"
)

const (
	// RequestBytes is the maximum size of a request. Its transfer takes about as long as the latency.
	RequestBytes = 2 << 20
	// gap is the maximum number of unneeded bytes between two ranges that share a request.
	gap = 128 << 10
	// Requests is the maximum number of requests at once. Small requests cost nothing but latency.
	Requests = 512
)

// A Range is a part of a file.
type Range struct{ Offset, Bytes int64 }

func (r Range) end() int64 { return r.Offset + r.Bytes }

func (r Range) overlaps(other Range) bool { return r.Offset < other.end() && other.Offset < r.end() }

// A holder is a reader that has parts of the file in memory: see [Partial].
type holder interface {
	View(offset int64, n int) ([]byte, error)
}

// holds reports whether a reader has a range in memory.
func holds(file io.ReaderAt, r Range) bool {
	h, ok := file.(holder)
	if !ok {
		return false
	}
	v, _ := h.View(r.Offset, int(r.Bytes))
	return v != nil
}

// Fetch starts reading ranges of a file. If too much is planned already, it waits until earlier buffers are released,
// or ctx is done. The requests outlast ctx. The caller releases the result.
//
// It doesn't request bytes that the blocks in known cover. These blocks must belong to this window, or have arrived.
func (w *Window) Fetch(ctx context.Context, file io.ReaderAt, ranges []Range, known ...Blocks) (*Buffer, error) {
	b := &Buffer{window: w, file: file, admitted: make(chan struct{})}
	isHeld := func(r Range) bool { return holds(file, r) }
	ranges = merge(slices.DeleteFunc(slices.Clone(ranges), isHeld), 0)
	shared, missing := slices.Concat(known...).cover(ranges)
	b.weight = min(Total(missing), w.size)
	if err := w.planned.Acquire(ctx, b.weight); err != nil {
		return nil, err
	}
	b.blocks = shared.Clone()
	b.ctx, b.cancel = context.WithCancel(w.ctx)
	w.enter(b)
	for _, r := range missing {
		for at := r.Offset; at < r.end(); at += RequestBytes {
			if err := w.requests.Acquire(ctx, 1); err != nil {
				b.Release()
				return nil, err
			}
			b.blocks = append(b.blocks, b.request(Range{at, min(RequestBytes, r.end()-at)}))
		}
	}
	slices.SortFunc(b.blocks, func(a, b *block) int { return cmp.Compare(a.end(), b.end()) })
	return b, nil
}

// request starts reading a block. The caller has acquired one of the window's requests for it.
func (b *Buffer) request(r Range) *block {
	w := b.window
	next := newBlock(r).retained()
	ctx, cancel := context.WithCancel(w.ctx) // a later buffer may need the block for longer than b does
	next.cancel = cancel
	w.running.Go(func() {
		defer w.requests.Release(1)
		next.finish(b.read(ctx, r))
	})
	return next
}

// Merge sorts ranges, and joins neighbors that lie close.
func Merge(ranges []Range) []Range { return merge(slices.Clone(ranges), gap) }

// merge is Merge in place, for neighbors that lie at most gap bytes apart.
func merge(ranges []Range, gap int64) []Range {
	slices.SortFunc(ranges, func(a, b Range) int { return int(min(1, max(-1, a.Offset-b.Offset))) })
	merged := ranges[:0]
	for _, r := range ranges {
		switch last := len(merged) - 1; {
		case r.Bytes <= 0:
		case last >= 0 && r.Offset <= merged[last].end()+gap:
			merged[last].Bytes = max(merged[last].end(), r.end()) - merged[last].Offset
		default:
			merged = append(merged, r)
		}
	}
	return merged
}

// A Buffer holds ranges of a file. Its reads wait until a range has arrived, which may require that earlier buffers are
// released. It is safe for concurrent use.
type Buffer struct {
	window *Window
	file   io.ReaderAt
	blocks Blocks // in the order of their ends
	weight int64  // of the blocks that it has requested itself

	ctx      context.Context // of reads that weren't planned
	cancel   context.CancelFunc
	admitted chan struct{} // closed when memory is reserved for the blocks
}

// blockAt returns the block that has a byte of the file, or nil.
func (b *Buffer) blockAt(offset int64) *block {
	i := sort.Search(len(b.blocks), func(i int) bool { return b.blocks[i].end() > offset })
	if i < len(b.blocks) && b.blocks[i].Offset <= offset {
		return b.blocks[i]
	}
	return nil
}

// View returns n bytes of the file, which stay valid until Release. It returns nil if they weren't planned, or if they
// span several requests. ReadAt joins those.
func (b *Buffer) View(offset int64, n int) ([]byte, error) {
	if first := b.blockAt(offset); first != nil && offset+int64(n) <= first.end() {
		data, err := first.bytesFrom(offset)
		if err != nil {
			return nil, err
		}
		return data[:n:n], nil
	}
	if h, ok := b.file.(holder); ok {
		return h.View(offset, n)
	}
	return nil, nil
}

// ReadAt implements [io.ReaderAt].
func (b *Buffer) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		next := b.blockAt(at)
		if next == nil {
			more, err := readUntil(b.ctx, b.file, p[n:], at)
			return n + more, err
		}
		data, err := next.bytesFrom(at)
		if errors.Is(err, io.EOF) { // the file has become shorter, and its reader can say at which byte
			return readUntil(b.ctx, b.file, p, offset)
		}
		if err != nil {
			return n, err
		}
		n += copy(p[n:], data)
	}
	return n, nil
}

// Release cancels the buffer's requests and frees its memory, except for blocks that have other users. Views
// become invalid. Release does nothing for a nil Buffer.
func (b *Buffer) Release() {
	if b == nil {
		return
	}
	b.cancel()
	b.blocks.Release()
	b.window.leave(b)
	b.blocks = nil
	b.weight = 0
}
