package rowfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
)

// An arrayReader turns a JSON array of objects into JSON lines. It holds one object at a time. It only finds their
// ends, and leaves their syntax to the parser of lines. So both forms take the same objects, also those with NaN.
type arrayReader struct {
	in       *bufio.Reader
	maxBytes int

	elements int          // that were read
	line     bytes.Buffer // the unread part of the last element
	err      error
}

func newArrayReader(in io.Reader, maxBytes int) *arrayReader {
	return &arrayReader{in: bufio.NewReader(in), maxBytes: maxBytes}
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
	separator := byte(',')
	if r.elements == 0 {
		separator = '['
	}
	switch c, err := r.pastSpace(); {
	case err != nil:
		return err
	case c == ']' && r.elements > 0:
		return r.end()
	case c != separator:
		return r.faultf("is not valid JSON: expected %q before it, but found %q", separator, c)
	}
	switch c, err := r.pastSpace(); {
	case err != nil:
		return err
	case c == ']' && r.elements == 0:
		return r.end()
	case c != '{':
		return r.faultf("is not a JSON object: it begins with %q", c)
	}
	if err := r.copyObject(); err != nil {
		return err
	}
	r.elements++
	return r.line.WriteByte('\n')
}

// copyObject copies an object whose opening brace has been read, without its indentation.
func (r *arrayReader) copyObject() error {
	r.line.WriteByte('{')
	last := byte('{')
	spaced := false
	for depth := 1; depth > 0; {
		c, err := r.readByte()
		if err != nil {
			return err
		}
		if isJSONSpace(c) {
			spaced = true
			continue
		}
		if spaced && !isJSONMark(last) && !isJSONMark(c) {
			r.line.WriteByte(' ') // 1 2 must not become 12
		}
		r.line.WriteByte(c)
		last = c
		spaced = false
		switch c {
		case '{':
			depth++
		case '}':
			depth--
		case '"':
			if err := r.copyString(); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyString copies a string whose opening quote has been copied.
func (r *arrayReader) copyString() error {
	for escaped := false; ; {
		c, err := r.readByte()
		if err != nil {
			return err
		}
		if c == '\n' {
			return r.faultf("is not valid JSON: a string doesn't end on its line")
		}
		r.line.WriteByte(c)
		if c == '"' && !escaped {
			return nil
		}
		escaped = c == '\\' && !escaped
	}
}

// end returns io.EOF if only white space follows the array.
func (r *arrayReader) end() error {
	for {
		c, err := r.in.ReadByte()
		if err != nil {
			return err
		}
		if !isJSONSpace(c) {
			return arrayError{errors.New("more text follows the JSON array: give each array in a file of its own")}
		}
	}
}

// pastSpace returns the next byte of the array that isn't white space.
func (r *arrayReader) pastSpace() (byte, error) {
	for {
		c, err := r.readByte()
		if err != nil || !isJSONSpace(c) {
			return c, err
		}
	}
}

// readByte returns the next byte of the array. Its error is never io.EOF.
func (r *arrayReader) readByte() (byte, error) {
	if r.line.Len() > r.maxBytes {
		return 0, r.faultf("exceeds the limit MaxLineBytes, %d: %s", r.maxBytes, limitAdvice)
	}
	c, err := r.in.ReadByte()
	if err == io.EOF {
		return 0, io.ErrUnexpectedEOF
	}
	return c, err
}

// faultf returns an error about the next element.
func (r *arrayReader) faultf(format string, args ...any) error {
	return arrayError{fmt.Errorf("element %d of the array %s", r.elements+1, fmt.Sprintf(format, args...))}
}

func isJSONSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\r' || c == '\t' }

func isJSONMark(c byte) bool { return strings.IndexByte("{}[]:,", c) >= 0 }
