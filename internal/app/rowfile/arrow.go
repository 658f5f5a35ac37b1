package rowfile

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// An arrowDecoder reads an Arrow IPC stream or file.
type arrowDecoder struct {
	content
	isFile bool
	o      *Options
}

// An ipcReader returns batches that are valid until its next call, and then io.EOF.
type ipcReader interface {
	Schema() *arrow.Schema
	Read() (arrow.RecordBatch, error)
}

// open reads the schema. The caller calls done.
func (d *arrowDecoder) open() (_ ipcReader, done func(), _ error) {
	mem := boundedAllocator{d.o.Allocator, d.o.MaxBatchBytes}
	options := []ipc.Option{ipc.WithAllocator(mem), ipc.WithBodySizeLimit(d.o.MaxBatchBytes)}
	if !d.isFile {
		stream, err := checkStream(mustGoOn{d.Reader}, d.o.MaxBatchBytes)
		if err != nil {
			return nil, nil, d.explain(err)
		}
		r, err := ipc.NewReader(stream, options...)
		if err != nil {
			return nil, nil, d.explain(err)
		}
		return r, r.Release, nil
	}
	var r *ipc.FileReader
	err := leaf.Guard(func() (err error) {
		if err = checkFile(d.whole, d.o.MaxBatchBytes); err == nil {
			r, err = ipc.NewFileReader(d.whole, options...)
		}
		return err
	})
	if large, ok := errors.AsType[largeBatchError](err); ok {
		return nil, nil, large
	}
	if err != nil {
		return nil, nil, fmt.Errorf("it is cut off or damaged: %w", err)
	}
	return r, func() { _ = r.Close() }, nil // Close only releases memory
}

// mustGoOn turns the end of the input into an error. A complete stream ends with a marker before that. Arrow's own
// reader accepts a stream that stops between two batches, as that of a killed process does.
type mustGoOn struct{ io.Reader }

// Read implements [io.Reader].
func (r mustGoOn) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (d *arrowDecoder) explain(err error) error {
	switch text := err.Error(); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the Arrow stream has no end marker: it is cut off, or its writer was not closed")
	case errors.Is(err, errBatch):
		return errBatch
	case errors.As(err, new(largeBatchError)),
		strings.Contains(text, "body length") && strings.Contains(text, "exceeds limit"): // it has no type
		return largeBatchError(d.o.MaxBatchBytes)
	}
	return err
}

func (d *arrowDecoder) describe(c *columns) error {
	r, done, err := d.open()
	if err != nil {
		return err
	}
	defer done()
	if err := d.o.checkColumnCount(countLeaves(r.Schema().Fields()), c.known); err != nil {
		return err
	}
	return c.addAll(r.Schema().Fields())
}

func (d *arrowDecoder) decode(s *arrow.Schema, emit func(arrow.RecordBatch) error) error {
	r, done, err := d.open()
	if err != nil {
		return err
	}
	defer done()
	known := namesOf(s)
	if err := d.o.checkColumnCount(countLeaves(r.Schema().Fields()), known); err != nil {
		return err
	}
	for {
		var batch arrow.RecordBatch
		err := leaf.Guard(func() (err error) {
			if batch, err = r.Read(); err == nil {
				err = validate(batch, d.o.MaxBatchBytes)
			}
			return err
		})
		if err == io.EOF {
			break
		}
		if err != nil {
			return d.explain(err)
		}
		if err := known.emitKnown(batch, d.o, emit); err != nil {
			return err
		}
	}
	if d.isFile {
		return nil
	}
	switch _, err := d.Peek(1); err {
	case io.EOF:
		return nil
	case nil:
		return errors.New("more bytes follow the end of the Arrow stream: give each stream as a file of its own")
	default:
		return cutOff(err)
	}
}

// An ArrowWriter writes record batches in one of Arrow's IPC formats. Close writes the end, by which readers know that
// the output is complete, so don't call it after an error.
type ArrowWriter interface {
	Write(arrow.RecordBatch) error
	Close() error
}

// NewArrowWriter returns a writer of an IPC file, or else of an IPC stream.
func NewArrowWriter(w io.Writer, s *arrow.Schema, asFile bool) (ArrowWriter, error) {
	if asFile {
		return ipc.NewFileWriter(w, ipc.WithSchema(s))
	}
	return ipc.NewWriter(w, ipc.WithSchema(s)), nil
}

func writeArrow(w io.Writer, s *arrow.Schema, rows Stream, asFile bool) error {
	out, err := NewArrowWriter(w, s, asFile)
	if err != nil {
		return err
	}
	if err := each(rows, out.Write); err != nil {
		return err
	}
	return out.Close()
}
