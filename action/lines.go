package action

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
)

// defaultMaxBytes is the default limit for the length of one line: 64 MiB.
const defaultMaxBytes = 64 << 20

// A Text is a line of a file of actions.
type Text struct {
	Data []byte // without surrounding white space; valid only until the next iteration
	Line int    // line number, from 1
}

// Texts splits a commit file, or any other file of actions, into lines. It skips blank lines. The protocol requires one
// action per line, so an action that spans several lines does not parse.
//
// maxBytes limits the length of a line; 0 means 64 MiB. A longer line is a [LimitError]. All other errors
// come from r, or from a second iteration: r can be read only once.
func Texts(r io.Reader, maxBytes int) iter.Seq2[Text, error] {
	if maxBytes <= 0 {
		maxBytes = defaultMaxBytes
	}
	begun := false
	return func(yield func(Text, error) bool) {
		if begun {
			yield(Text{}, errReadAgain)
			return
		}
		begun = true
		lines := bufio.NewReaderSize(r, 64<<10)
		var long []byte // a line that doesn't fit the buffer of the reader
		for n := 1; ; n++ {
			data, err := lines.ReadSlice('\n')
			if errors.Is(err, bufio.ErrBufferFull) {
				long = long[:0]
				for errors.Is(err, bufio.ErrBufferFull) && len(long)+len(data) <= maxBytes {
					long = append(long, data...)
					data, err = lines.ReadSlice('\n')
				}
				long = append(long, data...)
				data = long
			}
			if err := CheckLength(data, maxBytes); err != nil {
				yield(Text{Line: n}, err) // the Text carries the line number of the error
				return
			}
			if err != nil && err != io.EOF { // the error of a closed connection may wrap io.EOF
				yield(Text{Line: n}, err)
				return
			}
			if text := bytes.TrimSpace(data); len(text) > 0 && !yield(Text{Data: text, Line: n}, nil) {
				return
			}
			if err != nil {
				return
			}
		}
	}
}

var errReadAgain = errors.New("the actions have been read before: open the file again, and make a new iterator")

// CheckLength returns a [LimitError] if a line is longer than maxBytes; 0 means 64 MiB.
func CheckLength(line []byte, maxBytes int) error {
	if maxBytes <= 0 {
		maxBytes = defaultMaxBytes
	}
	if len(line) <= maxBytes {
		return nil
	}
	return &LimitError{What: "an action", Size: -1, Unit: "bytes", Max: int64(maxBytes), Option: "MaxActionBytes"}
}

// All reads all actions of a file, using [Texts] and [Parse]. It skips objects without an action. Iteration stops at
// the first error. A second iteration fails.
func All(r io.Reader, maxBytes int) iter.Seq2[Action, error] {
	texts := Texts(r, maxBytes)
	return func(yield func(Action, error) bool) {
		for text, err := range texts {
			var a Action
			if err == nil {
				a, err = text.Parse()
			} else if errors.Is(err, ErrLimit) {
				err = fmt.Errorf("line %d: %w", text.Line, err)
			}
			if errors.Is(err, ErrEmpty) {
				continue
			}
			if !yield(a, err) || err != nil {
				return
			}
		}
	}
}

// Parse is like the function [Parse], but errors include the line number.
func (t Text) Parse() (Action, error) {
	a, err := Parse(t.Data)
	if c, ok := errors.AsType[*CorruptError](err); ok {
		c.Line = t.Line
	}
	return a, err
}
