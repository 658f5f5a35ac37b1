package rowfile

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"

	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// A Source is a file or a pipe with rows.
type Source struct {
	Name string // for messages
	// Open returns an [*os.File] for a regular file, and may then be called again. Any other result is read only once.
	// Its reads must not wait for a pipe after the context has ended.
	Open func(context.Context) (io.ReadCloser, error)
	// Format is the format that the source must have, unless the options give one.
	Format Format
	// Folders has the values that the folders above a file give to all its rows. The file's own columns come first.
	Folders []FolderValue
	// IsPart is set for a file that may be one part of an export. Name is then its path.
	IsPart bool
}

// An input is a source that a [Reader] reads.
type input struct {
	Source
	o     *Options
	spool *spool // has the bytes of a pipe; nil until it is needed
	rows  int64  // yielded by the last stream

	bytesRead atomic.Int64 // by the last call of read
}

// progress counts and reports bytes that were read.
func (in *input) progress(bytes int) {
	in.bytesRead.Add(int64(bytes))
	in.o.Progress(bytes)
}

// content has the bytes of an input.
type content struct {
	*bufio.Reader
	whole *io.SectionReader // the same bytes; nil for a pipe
}

// headBytes is how much of an input decides its format.
const headBytes = 512

// read opens the input, and calls use with its decoder. If keep is set, the input can be read again.
func (in *input) read(ctx context.Context, keep bool, use func(decoder) error) error {
	in.bytesRead.Store(0)
	outer := ctx
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if !keep { // otherwise a later pass may read the rest of a pipe
		outer = ctx
	}
	packed, done, err := in.open(outer, keep)
	if err != nil {
		return err
	}
	defer done()
	pass := reading{ctx, stop, packed.whole == nil && in.spool == nil}
	c, unpacked, err := packed.unpack()
	if err != nil {
		return err
	}
	defer unpacked()
	head, err := c.Peek(headBytes)
	switch {
	case err != nil && err != io.EOF:
		return cutOff(err)
	case len(head) == 0:
		return in.checkEmpty()
	}
	from := cmp.Or(in.o.Encoding, encoding.Nop)
	text, _ := io.ReadAll(rowbuild.ToUTF8(bytes.NewReader(head), from)) // the head may end inside a character
	text = bytes.TrimSpace(text)
	format := cmp.Or(in.o.Format, in.Format)
	if format == "" {
		if format, err = detect(head, text, in.Name); err != nil {
			return err
		}
	}
	if format != CSV && !reflect.ValueOf(in.o.CSV).IsZero() {
		in.o.Note("The flags for CSV have no effect on the values of input in the format " + string(format) + ".")
	}
	needsWhole := format == Parquet || format == Arrow && begins(head, arrowFileMagic) // their index is at the end
	if needsWhole && c.whole == nil {
		copied, progress := in.spool, in.progress
		if copied == nil || c.Reader != packed.Reader {
			if copied, err = newSpool(io.NopCloser(c)); err != nil {
				return err
			}
			defer copied.close()
			progress = func(int) {} // copying reports it
		}
		if err := copied.copyAll(); err != nil {
			return err
		}
		if c, err = fileContent(ctx, copied.file.File, progress); err != nil {
			return err
		}
	}
	if format == Arrow {
		return use(&arrowDecoder{c, needsWhole, in.o})
	}
	o := *in.o
	mem := &recycle.Allocator{Allocator: in.o.Allocator, MaxFreeBytes: batchBytes, Clear: format == Parquet}
	defer mem.Close()
	o.Allocator = mem
	if in.spool != nil { // a trial reads further ahead than inference, and an error must not wait for a slow pipe
		o.trial = nil
	}
	if format == Parquet {
		return use(&parquetDecoder{ctx, c.whole, &o})
	}
	if format == JSONL {
		d := &jsonDecoder{reading: pass, source: &in.Source, o: &o, isArray: begins(text, "[")}
		d.in = rowbuild.ToUTF8(c.Reader, from)
		if d.isArray {
			d.in = newArrayReader(d.in, o.MaxLineBytes)
		}
		return cutOff(use(d))
	}
	d := newCSVDecoder(pass, rowbuild.ToUTF8(c.Reader, from), in.Name, &o)
	if !pass.isPipe {
		d.readAgain = func(use func(*csvDecoder) error) error { return in.readCSVQuietly(ctx, use) }
	}
	return cutOff(use(d))
}

// readCSVQuietly reads a file or a kept pipe during another pass over it, and reports no progress or notes.
func (in *input) readCSVQuietly(ctx context.Context, use func(*csvDecoder) error) error {
	o := *in.o
	o.Format = CSV
	o.Progress = func(int) {}
	o.Note = func(string) {}
	quiet := &input{Source: in.Source, o: &o, spool: in.spool}
	return quiet.read(ctx, false, func(d decoder) error { return use(d.(*csvDecoder)) })
}

var errEmpty = errors.New("it is empty: the program that wrote it may have failed")

// checkEmpty refuses an input without bytes, unless it is a part of a finished export. Spark writes the first part
// even if it has no rows. Parquet and Arrow would still have a schema.
func (in *input) checkEmpty() error {
	switch format := cmp.Or(in.o.Format, in.Format, ByExtension(in.Name)); {
	case in.IsPart && in.o.Format == "" && in.Format == Parquet && isFinished(filepath.Dir(in.Name)):
		return errors.New("it is empty, so it is not Parquet: for a directory of CSV or JSON lines, add --format")
	case !in.IsPart || format.Binary():
		return errEmpty
	case !isFinished(filepath.Dir(in.Name)):
		return fmt.Errorf("%w. If it only had no rows, remove the file", errEmpty)
	}
	return nil
}

// cutOff explains the errors for input that may end too early.
func cutOff(err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("it is cut off: the program that wrote it may have failed")
	case errors.Is(err, rowbuild.ErrEncoding):
		return fmt.Errorf("%w: get the file again, or check --encoding", rowbuild.ErrEncoding)
	}
	return err
}

// open returns the bytes of the input. The caller calls done.
func (in *input) open(ctx context.Context, keep bool) (c content, done func(), err error) {
	if in.spool != nil {
		at := &watched{ctx: ctx, ReaderAt: in.spool, progress: in.progress}
		return content{Reader: bufio.NewReader(io.NewSectionReader(at, 0, math.MaxInt64))}, func() {}, nil
	}
	source, err := in.Open(ctx)
	if err != nil {
		return c, nil, err
	}
	done = func() { _ = source.Close() } // it was only read
	if file, ok := source.(*os.File); ok {
		if c, err = fileContent(ctx, file, in.progress); err != nil {
			done()
		}
		return c, done, err
	}
	if !keep {
		pipe := &watched{ctx: ctx, Reader: source, progress: in.progress}
		return content{Reader: bufio.NewReaderSize(pipe, chunkBytes)}, done, nil
	}
	if in.spool, err = newSpool(source); err != nil {
		return c, nil, err
	}
	return in.open(ctx, keep)
}

func fileContent(ctx context.Context, f *os.File, progress func(int)) (content, error) {
	info, err := f.Stat()
	if err != nil {
		return content{}, err
	}
	at := &watched{ctx: ctx, ReaderAt: f, progress: progress}
	whole := io.NewSectionReader(at, 0, info.Size())
	return content{bufio.NewReader(whole), whole}, nil
}

// unpack decompresses gzip and zstd. The caller calls done.
func (c content) unpack() (_ content, done func(), err error) {
	var plain io.Reader
	done = func() {}
	switch head, err := c.Peek(zstdMagicBytes); {
	case err != nil && err != io.EOF:
		return c, nil, err
	case begins(head, gzipMagic):
		if plain, err = gzip.NewReader(c.Reader); err != nil {
			return c, nil, cutOff(err)
		}
	case isZstd(head):
		d, err := zstd.NewReader(c.Reader, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return c, nil, err
		}
		plain, done = d, d.Close
	default:
		return c, done, nil
	}
	return content{Reader: bufio.NewReader(plain)}, done, nil
}

const zstdMagicBytes = 4

// isZstd reports whether a magic number is that of a frame of zstd. pzstd begins with a skippable one.
func isZstd(magic []byte) bool {
	return len(magic) == zstdMagicBytes && !errors.Is(new(zstd.Header).Decode(magic), zstd.ErrMagicMismatch)
}

// watched reports the progress of reading, and stops it when its context ends. It has one of the two readers.
type watched struct {
	io.Reader
	io.ReaderAt
	ctx      context.Context
	progress func(int)
}

// Read implements [io.Reader].
func (w *watched) Read(p []byte) (int, error) { return w.count(w.Reader.Read(p)) }

// ReadAt implements [io.ReaderAt].
func (w *watched) ReadAt(p []byte, at int64) (int, error) { return w.count(w.ReaderAt.ReadAt(p, at)) }

func (w *watched) count(n int, err error) (int, error) {
	if w.ctx.Err() != nil {
		return 0, w.ctx.Err()
	}
	w.progress(n)
	return n, err
}
