package rowfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// An arrayReader turns a JSON array into JSON lines, one for each element. It holds one element at a time.
type arrayReader struct {
	in       *io.LimitedReader // keeps the decoder from buffering an element of any size
	decoder  *json.Decoder
	maxBytes int

	elements int // that were read
	element  json.RawMessage
	line     bytes.Buffer // the unread part of the last element
	err      error
}

func newArrayReader(in io.Reader, maxBytes int) *arrayReader {
	limited := &io.LimitedReader{R: in}
	return &arrayReader{in: limited, decoder: json.NewDecoder(limited), maxBytes: maxBytes}
}

// An arrayError is a fault of the array's text. It says where the fault is.
type arrayError struct{ error }

// Read implements [io.Reader].
func (r *arrayReader) Read(p []byte) (int, error) {
	if r.line.Len() == 0 && r.err == nil {
		r.err = r.next()
	}
	if r.err != nil {
		return 0, r.err
	}
	return r.line.Read(p)
}

// next puts the next element in r.line. It returns io.EOF after a complete array.
func (r *arrayReader) next() error {
	r.in.N = int64(r.maxBytes) + chunkBytes // with room for white space; the parser of lines has the exact limit
	if r.elements == 0 {
		if _, err := r.decoder.Token(); err != nil { // the opening bracket
			return r.explain(err)
		}
	}
	if !r.decoder.More() {
		return r.end()
	}
	if err := r.decoder.Decode(&r.element); err != nil {
		return r.explain(err)
	}
	if err := json.Compact(&r.line, r.element); err != nil {
		return r.explain(err)
	}
	r.elements++
	return r.line.WriteByte('\n')
}

// end reads the closing bracket, and returns io.EOF if only white space follows.
func (r *arrayReader) end() error {
	if _, err := r.decoder.Token(); err != nil {
		return r.explain(err)
	}
	_, err := r.decoder.Token()
	if _, isText := errors.AsType[*json.SyntaxError](err); isText || err == nil || r.in.N == 0 {
		return arrayError{errors.New("more text follows the JSON array: give each array in a file of its own")}
	}
	return err
}

// explain returns the error for a failure inside the array. It is never io.EOF.
func (r *arrayReader) explain(err error) error {
	switch _, isSyntax := errors.AsType[*json.SyntaxError](err); {
	case isSyntax:
		return arrayError{fmt.Errorf("element %d of the array is not valid JSON: %w", r.elements+1, err)}
	case r.in.N == 0:
		return arrayError{fmt.Errorf("element %d of the array exceeds the limit MaxLineBytes, %d: %s",
			r.elements+1, r.maxBytes, limitAdvice)}
	case err == io.EOF:
		return io.ErrUnexpectedEOF
	}
	return err
}
