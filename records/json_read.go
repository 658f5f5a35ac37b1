package records

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/text/encoding"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// ReadJSON reads JSON lines: one object on each line, in UTF-8, or in UTF-16 with a byte order mark. [JSONBuilder] has
// the rules, and a nil schema is inferred. A batch is valid until the next iteration. Iteration stops at the first
// error, which is a [*LineError] for a bad line. Input without rows gives no batch.
//
// An iteration uses up the input. So another one fails, unless r has been given new lines after its end, or has been
// rewound by Seek.
func ReadJSON(r io.Reader, s *arrow.Schema, o JSONOptions) iter.Seq2[arrow.RecordBatch, error] {
	in := &jsonInput{r: r}
	return func(yield func(arrow.RecordBatch, error) bool) {
		b, err := NewJSONBuilder(s, o)
		if err == nil {
			err = in.read(b, func(batch arrow.RecordBatch) bool { return yield(batch, nil) })
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

var errUsedUp = errors.New("the JSON lines have been read before, so rows would be missing: " +
	"keep them in memory or in a file, and make a new reader and a new stream for each attempt")

// A jsonInput is the reader of a stream, with what earlier iterations have done to it.
type jsonInput struct {
	r        io.Reader
	hadRows  bool  // an iteration has yielded rows
	cutShort bool  // the last iteration has stopped early, and may have taken more lines than it has yielded
	start    int64 // the position at which that iteration began; -1 if it is unknown
}

// read is one iteration.
func (in *jsonInput) read(b *JSONBuilder, yield func(arrow.RecordBatch) bool) error {
	position := in.position()
	if in.cutShort && (position < 0 || position > in.start) {
		return errUsedUp
	}
	in.start = position
	in.cutShort = true
	hasRows := false
	goesOn := true
	err := b.read(in.r, func() bool {
		batch := b.NewBatch()
		defer batch.Release()
		hasRows = true
		in.hadRows = true
		goesOn = yield(batch)
		return goesOn
	})
	if err != nil || !goesOn {
		return err
	}
	in.cutShort = false
	if in.hadRows && !hasRows {
		return errUsedUp
	}
	return nil
}

// position returns the offset of the reader, or -1 if it can't tell.
func (in *jsonInput) position() int64 {
	if s, ok := in.r.(io.Seeker); ok {
		if offset, err := s.Seek(0, io.SeekCurrent); err == nil {
			return offset
		}
	}
	return -1
}

// InferJSON reads all lines. It returns the known columns and the new ones that AddColumns would add. known may be nil.
// [ReadJSON] decides a type by the first batch that has the column. InferJSON decides it by all lines.
func InferJSON(r io.Reader, known *arrow.Schema, o JSONOptions) (*arrow.Schema, error) {
	o.AddColumns = true
	b, err := NewJSONBuilder(known, o)
	if err != nil {
		return nil, err
	}
	if err := b.Infer(r); err != nil {
		return nil, err
	}
	return b.Schema(), nil
}

// Infer reads all lines for their types alone, and leaves the builder without rows. To find the columns of several
// files, call it for each, and then call Schema. Lines count from 1 in each call.
func (b *JSONBuilder) Infer(r io.Reader) error {
	b.lines = 0
	return b.read(r, func() bool {
		b.rows.Discard()
		b.input = 0
		return true
	})
}

// read adds all lines. It calls flush to empty the builder, and stops if flush returns false.
func (b *JSONBuilder) read(from io.Reader, flush func() bool) error {
	r := bufio.NewReaderSize(rowbuild.ToUTF8(from, encoding.Nop), 64<<10)
	var long []byte // a line that is longer than the buffer
	for end := false; !end; {
		line, err := r.ReadSlice('\n')
		if err == bufio.ErrBufferFull {
			long = append(long[:0], line...)
			for err == bufio.ErrBufferFull && (len(long) <= b.o.MaxLineBytes+1 || b.o.OnBadLine != nil) {
				line, err = r.ReadSlice('\n')
				if len(long) <= b.o.MaxLineBytes+1 {
					long = append(long, line...)
				}
			}
			line = long
		}
		end = err == io.EOF
		if err != nil && !end && err != bufio.ErrBufferFull {
			return fmt.Errorf("reading line %d: %w", b.lines+1, err)
		}
		line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
		if err = b.Add(line); err == ErrFull {
			if !flush() {
				return nil
			}
			err = b.Add(line)
		}
		if bad, ok := err.(*LineError); ok && b.o.OnBadLine != nil {
			err = b.o.OnBadLine(bad)
		}
		if err != nil {
			return err
		}
		full := b.Len() >= b.o.BatchRows || b.input >= batchBytes || b.Len()%64 == 0 && b.Size() >= batchBytes
		if (full || end) && b.Len() > 0 && !flush() {
			return nil
		}
	}
	return nil
}
