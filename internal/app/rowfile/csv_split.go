package rowfile

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// A field is one value of a CSV record, without its quotes.
type field struct {
	text   string
	quoted bool
}

// chunkBytes is how much text is read at once.
const chunkBytes = 256 << 10

// A splitter splits CSV into records, as RFC 4180 describes. It also accepts any line ends, spaces around quotes, and
// quotes inside a field that doesn't begin with one. Package encoding/csv isn't used, because it doesn't report whether
// a field was quoted, which keeps NULL and the empty string apart.
type splitter struct {
	in        io.Reader // nil after its end
	text      string    // read, but not split yet
	buffer    []byte
	maxBytes  int
	delimiter byte

	fields  []field // of the current record
	line    int     // on which the current record begins, from 1
	lines   int     // number of lines that have been split
	unended bool    // the current record has no line end
}

// fill reads more text. It at least doubles the text, so that a long record is scanned only a few times.
func (s *splitter) fill() error {
	size := len(s.text) + max(chunkBytes, len(s.text))
	if cap(s.buffer) < size {
		s.buffer = make([]byte, size+size/8)
	}
	n := copy(s.buffer, s.text)
	for n < size && s.in != nil {
		read, err := s.in.Read(s.buffer[n:size])
		if n += read; err == io.EOF {
			s.in = nil
		} else if err != nil {
			return err
		}
	}
	s.text = string(s.buffer[:n])
	return nil
}

// next moves to the next record, and reports whether there is one.
func (s *splitter) next() (bool, error) {
	for s.line = s.lines + 1; s.text != "" || s.in != nil; {
		n, err := s.split()
		switch {
		case err != nil:
			return false, fmt.Errorf("line %d: %w", s.line, err)
		case n > s.maxBytes || n == 0 && len(s.text) > s.maxBytes:
			return false, fmt.Errorf("line %d: a row exceeds the limit MaxLineBytes, %d: a quote may be open",
				s.line, s.maxBytes)
		case n > 0:
			s.lines += max(1, strings.Count(s.text[:n], "\n"))
			s.text = s.text[n:]
			return true, nil
		}
		if err := s.fill(); err != nil {
			return false, err
		}
	}
	return false, nil
}

// split splits the record at the start of the text, and returns its length. The length is 0 if more text is needed.
func (s *splitter) split() (int, error) {
	text, delimiter := s.text, s.delimiter
	s.fields = s.fields[:0]
	for i := 0; ; i++ {
		start := i
		if i = skipSpaces(text, i); i < len(text) && text[i] == '"' {
			value, n := unquote(text[i:])
			if n == 0 && s.in == nil {
				return 0, errors.New("a quote is not closed: the input may be cut off")
			} else if n == 0 {
				return 0, nil
			}
			i, s.fields = skipSpaces(text, i+n), append(s.fields, field{value, true})
		} else {
			for i < len(text) && text[i] != delimiter && text[i] != '\n' && text[i] != '\r' {
				i++
			}
			s.fields = append(s.fields, field{text: text[start:i]})
		}
		switch s.unended = i == len(text); {
		case i+1 >= len(text) && s.in != nil: // the next byte may be a second quote, or the rest of a line end
			return 0, nil
		case s.unended:
			return i, nil
		case text[i] == delimiter:
		case strings.HasPrefix(text[i:], "\r\n"):
			return i + 2, nil
		case text[i] == '\n' || text[i] == '\r':
			return i + 1, nil
		default:
			return 0, fmt.Errorf(`text follows the closing quote of field %d: write a quote in it as "", not as \"`,
				len(s.fields))
		}
	}
}

func skipSpaces(text string, i int) int {
	for i < len(text) && text[i] == ' ' {
		i++
	}
	return i
}

// unquote returns the value in quotes at the start of a text, and its length there; 0 if the quote isn't closed.
func unquote(text string) (value string, n int) {
	for n, doubled := 1, false; ; n, doubled = n+1, true {
		quote := strings.IndexByte(text[n:], '"')
		if quote < 0 {
			return "", 0
		}
		if n += quote + 1; n < len(text) && text[n] == '"' {
			continue
		}
		if value = text[1 : n-1]; doubled {
			value = strings.ReplaceAll(value, `""`, `"`)
		}
		return value, n
	}
}

// empty reports whether the current record has only spaces and delimiters.
func (s *splitter) empty() bool {
	for _, f := range s.fields {
		if f.quoted || strings.TrimSpace(f.text) != "" {
			return false
		}
	}
	return true
}

// firstLine returns the first line of the remaining text, without its end.
func (s *splitter) firstLine() string {
	if i := strings.IndexAny(s.text, "\r\n"); i >= 0 {
		return s.text[:i]
	}
	return s.text
}

// skipLine skips a line, whatever quotes it has.
func (s *splitter) skipLine() error {
	for s.in != nil && len(s.firstLine())+1 >= len(s.text) {
		if len(s.text) > s.maxBytes {
			return fmt.Errorf("line %d is longer than the limit MaxLineBytes, %d", s.lines+1, s.maxBytes)
		}
		if err := s.fill(); err != nil {
			return err
		}
	}
	s.text = strings.TrimPrefix(strings.TrimPrefix(s.text[len(s.firstLine()):], "\r"), "\n")
	s.lines++
	return nil
}

// preview returns a splitter of the text that has been read. Using it leaves s as it is.
func (s *splitter) preview() *splitter {
	return &splitter{text: s.text, maxBytes: s.maxBytes, delimiter: s.delimiter, lines: s.lines}
}
