package ahead

import "io"

// A Stream reads a range of a file from front to back, ahead of its caller. It suits ranges that are too large to be
// held in memory. It isn't safe for concurrent use.
type Stream struct {
	window *Window
	file   io.ReaderAt
	end    int64 // of the range
	size   int64 // of a block
	depth  int   // blocks that are requested after the current one
	blocks []*block
}

// Stream returns a reader of a range, which stays about lead bytes ahead of its caller. Its memory doesn't count toward
// the window's size. It sends its first requests at once.
func (w *Window) Stream(file io.ReaderAt, r Range, lead int64) *Stream {
	size := min(max(lead, leastBlock), RequestBytes)
	s := &Stream{window: w, file: file, end: r.end(), size: size, depth: int(max(1, lead/size))}
	s.start(Range{Offset: r.Offset})
	return s
}

// leastBlock is the minimum size of a stream's block: below it, a request takes no less time.
const leastBlock = 64 << 10

// start sends the requests for a caller that reads a range next. One that exceeds the lead takes a single round trip.
func (s *Stream) start(next Range) {
	offset := next.Offset
	s.freeBefore(offset)
	if n := len(s.blocks); n > 0 {
		offset = s.blocks[n-1].end()
	}
	for ; (len(s.blocks) <= s.depth || offset < next.end()) && offset < s.end; offset += s.size {
		s.blocks = append(s.blocks, s.request(Range{offset, min(s.size, s.end-offset)}))
	}
}

// request starts reading a block.
func (s *Stream) request(r Range) *block {
	w := s.window
	b := newBlock(r)
	w.running.Go(func() {
		// Otherwise the window is closed, which the read reports.
		if w.streaming.Acquire(w.ctx, 1) == nil {
			defer w.streaming.Release(1)
		}
		b.finish(readPooled(w.ctx, s.file, r))
	})
	return b
}

// freeBefore frees the blocks that a caller at an offset has passed.
func (s *Stream) freeBefore(offset int64) {
	for len(s.blocks) > 0 && s.blocks[0].end() <= offset {
		s.blocks[0].free() // waits, because a caller that skips ahead must not pile up requests
		s.blocks[0] = nil
		s.blocks = s.blocks[1:]
	}
}

// ReadAt implements [io.ReaderAt]. It is fast if each call begins where an earlier one ended, or later.
func (s *Stream) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		if at >= s.end || len(s.blocks) > 0 && at < s.blocks[0].Offset {
			more, err := readAt(s.window.ctx, s.file, p[n:], at)
			return n + more, err
		}
		s.start(Range{at, int64(len(p) - n)})
		data, err := s.blocks[0].bytesFrom(at)
		if err != nil {
			return n, err
		}
		n += copy(p[n:], data)
		s.freeBefore(offset + int64(n))
	}
	return n, nil
}
