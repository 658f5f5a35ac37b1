package rowfile

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

const (
	blockBytes = 4 << 20  // of text, after which a block ends even if it has few records
	batchBytes = 16 << 20 // of values, after which a batch ends; NULLs can take far more memory than their text
	aheadBytes = 16 << 20 // of text in the blocks that are being parsed or consumed, unless there is only one
	maxWorkers = 8        // more would only wait for the goroutines that cut the text and that take the batches
)

// A block has consecutive records of a text. It can be parsed without the text before it.
type block struct {
	text  string
	lines int // before the block
	// err is io.EOF for the last block of a complete input. After another error, the last record may be incomplete.
	err    error
	buffer []byte // has the text, unless the cutter had all of it; it is reused for a later block
	share  int64  // of aheadBytes, which the block has until its batches are consumed
}

// errLongRecord ends a block whose last record exceeds the limit. The parser refuses that record.
var errLongRecord = errors.New("a row exceeds the limit MaxLineBytes")

// A cutter cuts a text into blocks.
type cutter struct {
	text  string    // read, but not cut yet
	in    io.Reader // the rest; nil if there is none
	lines int       // before the text
	rows  int       // most records in a block
	once  bool      // inBlocks stops after the first block
	// measure finds up to most complete records at the start of a text. It returns their bytes and their lines.
	measure func(text string, most int) (records, bytes, lines int)

	o       *Options
	buffers sync.Pool // of *block
}

// next returns the next block. Its text is valid until it is put in c.buffers.
func (c *cutter) next() *block {
	b, _ := c.buffers.Get().(*block)
	if b == nil {
		b = &block{}
	}
	b.text = c.text
	b.buffer = b.buffer[:0]
	b.lines = c.lines
	b.err = nil
	for records, end, paused := 0, 0, false; b.err == nil; {
		more, bytes, lines := c.measure(b.text[end:], c.rows-records)
		records = records + more
		end = end + bytes
		c.lines = c.lines + lines
		switch rest := len(b.text) - end; {
		case records == c.rows || end >= blockBytes || paused && records > 0:
			b.text, c.text = b.text[:end], b.text[end:]
			if len(b.buffer) > 0 {
				c.text = strings.Clone(c.text)
			}
			return b
		case c.in == nil:
			b.err = io.EOF
		case rest-len("\r\n") > c.o.MaxLineBytes:
			b.err = errLongRecord
		default: // the incomplete record at least doubles, so that it is scanned only a few times
			err := c.read(b, max(cmp.Or(c.o.readBytes, chunkBytes), rest))
			paused = err == errPause
			if !paused {
				b.err = err
			}
		}
	}
	return b
}

// read adds n bytes to the text of a block, or as many as the input has.
func (c *cutter) read(b *block, n int) (err error) {
	b.buffer = slices.Grow(append(b.buffer, b.text[len(b.buffer):]...), n)
	for size := len(b.buffer) + n; len(b.buffer) < size && err == nil; {
		n, err = c.in.Read(b.buffer[len(b.buffer):size])
		b.buffer = b.buffer[:len(b.buffer)+n]
	}
	b.text = unsafe.String(unsafe.SliceData(b.buffer), len(b.buffer))
	if err == io.EOF {
		c.in, err = nil, nil
	}
	return err
}

// A part is the result of parsing a block, or the start of one.
type part struct {
	batch arrow.RecordBatch // may be nil
	// settle is called in the order of the input, and in the caller's goroutine. Its error ends the input.
	settle func() error
	rest   func() part // parses more of the block; nil at its end
}

func (p part) release() {
	if p.batch != nil {
		p.batch.Release()
	}
}

// A reading is one pass over a source.
type reading struct {
	ctx    context.Context
	stop   func() // ends ctx, and with it a read that waits for a pipe
	isPipe bool
}

// inBlocks parses the blocks of a text on several cores, and passes their batches to emit in the order of the text.
func (r reading) inBlocks(c *cutter, parse func(*block) part, emit func(arrow.RecordBatch) error) error {
	type parsed struct {
		*block
		part
	}
	if r.isPipe { // its writer may pause for long, and the rows so far or their error must not wait for it
		pipe := &impatient{in: c.in, ticks: time.Tick(patience), buffer: make([]byte, chunkBytes)}
		defer pipe.wait()
		defer r.stop()
		c.in = pipe
	}
	ahead := semaphore.NewWeighted(aheadBytes)
	blocks := func(ctx context.Context) iter.Seq2[*block, error] {
		return func(yield func(*block, error) bool) {
			defer context.AfterFunc(ctx, r.stop)() // a loop over the results that ends early waits for this goroutine
			for {
				var b *block
				err := leaf.Guard(func() error { b = c.next(); return nil })
				if err == nil {
					b.share = int64(min(len(b.text), aheadBytes))
					err = ahead.Acquire(ctx, b.share)
				}
				if last := err != nil || b.err != nil || c.once; !yield(b, err) || last {
					return
				}
			}
		}
	}
	work := func(_ context.Context, b *block) (p parsed, err error) {
		err = leaf.Guard(func() error { p = parsed{b, parse(b)}; return nil })
		return p, err
	}
	use := func(p part) error {
		defer p.release()
		if err := p.settle(); err != nil || p.batch == nil {
			return err
		}
		return emit(p.batch)
	}
	workers := cmp.Or(c.o.workers, min(runtime.GOMAXPROCS(0), maxWorkers))
	for p, err := range ordered.Map(r.ctx, workers, blocks, work, parsed.release) {
		if err == nil {
			for err = use(p.part); err == nil && p.rest != nil; err = use(p.part) {
				p.part = p.rest()
			}
		}
		if err != nil {
			return err
		}
		ahead.Release(p.share)
		c.buffers.Put(p.block)
	}
	return nil
}
