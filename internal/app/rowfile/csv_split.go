package rowfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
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
	maxFields int // more than a header may have; 0 means no limit
	delimiter byte

	// fields are those of the current record, up to maxFields. A field takes 24 times the memory of its delimiter.
	fields  []field
	count   int  // of all its fields
	dropped bool // a field beyond maxFields has a value
	line    int  // on which the current record begins, from 1
	lines   int  // number of lines that have been split
	unended bool // the current record has no line end
}

const limitAdvice = "raise the limit with --limit MaxLineBytes=N"

// fill reads more text. It at least doubles the text, so that a long record is scanned only a few times.
func (s *splitter) fill() error {
	size := len(s.text) + max(chunkBytes, len(s.text))
	if cap(s.buffer) < size {
		s.buffer = make([]byte, size+size/8)
	}
	n := copy(s.buffer, s.text)
	for n < size && s.in != nil {
		read, err := s.in.Read(s.buffer[n:size])
		n += read
		if err == io.EOF {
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
			return false, fmt.Errorf("line %d: a row exceeds the limit MaxLineBytes, %d: a quote may be open. "+
				"If not, %s", s.line, s.maxBytes, limitAdvice)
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
	s.count = 0
	s.dropped = false
	for i := 0; ; i++ {
		var f field
		if f, i = cutField(text, i, delimiter); i < 0 && s.in == nil {
			return 0, errors.New("a quote is not closed: the input may be cut off")
		} else if i < 0 {
			return 0, nil
		}
		if s.count < s.maxFields || s.maxFields == 0 {
			s.fields = append(s.fields, f)
		} else if !f.blank() {
			s.dropped = true
		}
		s.count++
		s.unended = i == len(text)
		switch {
		case i+1 >= len(text) && s.in != nil: // the next byte may be a second quote, or the rest of a line end
			return 0, nil
		case s.unended:
			return i, nil
		case text[i] == delimiter:
		case text[i] == '\n' || text[i] == '\r':
			if strings.HasPrefix(text[i:], "\r\n") {
				i++
			}
			return i + 1, nil
		case strings.ContainsAny(f.text, "\r\n") && !strings.HasSuffix(f.text, `\`):
			return 0, fmt.Errorf(`the quote of field %d ends in a later line, and text follows it: add the closing `+
				`quote if it is missing, and write a quote in a value as ""`, s.count)
		default:
			return 0, fmt.Errorf(`text follows the closing quote of field %d: write a quote in it as "", not as \"`,
				s.count)
		}
	}
}

// cutField returns the field that begins at start, and the position after it; -1 if its quote isn't closed.
func cutField(text string, start int, delimiter byte) (f field, end int) {
	f, end, doubled := cutRawField(text, start, delimiter)
	if doubled {
		f.text = strings.ReplaceAll(f.text, `""`, `"`)
	}
	return f, end
}

// cutRawField is like cutField, but only reports whether the field has doubled quotes.
func cutRawField(text string, start int, delimiter byte) (f field, end int, doubled bool) {
	i := skipSpaces(text, start)
	if i < len(text) && text[i] == '"' {
		n, doubled := quotedLength(text[i:])
		if n == 0 {
			return f, -1, false
		}
		return field{text[i+1 : i+n-1], true}, skipSpaces(text, i+n), doubled
	}
	for i < len(text) && text[i] != delimiter && text[i] != '\n' && text[i] != '\r' {
		i++
	}
	return field{text: text[start:i]}, i, false
}

func skipSpaces(text string, i int) int {
	for i < len(text) && text[i] == ' ' {
		i++
	}
	return i
}

// quotedLength returns the length of the value in quotes at the start of a text; 0 if the quote isn't closed. doubled
// reports whether the value contains quotes.
func quotedLength(text string) (n int, doubled bool) {
	for n = 1; ; n, doubled = n+1, true {
		quote := strings.IndexByte(text[n:], '"')
		if quote < 0 {
			return 0, false
		}
		n += quote + 1
		if n == len(text) || text[n] != '"' {
			return n, doubled
		}
	}
}

// measure is [cutter.measure] for CSV. It agrees with next up to the first error, but looks only at quotes and line
// ends.
func (s *splitter) measure(text string, most int) (records, bytes, lines int) {
	// The positions of the next line feed, carriage return and quote.
	lf := -1
	cr := -1
	quote := -1
	for i, feeds := 0, 0; records < most; {
		lf = seek(text, '\n', i, lf)
		cr = seek(text, '\r', i, cr)
		quote = seek(text, '"', i, quote)
		end := min(lf, cr)
		if quote < end {
			i = quote + 1
			if s.beginsField(text[bytes:quote]) {
				n, _ := quotedLength(text[quote:])
				if n == 0 {
					break
				}
				i = quote + n
				if lf < i {
					feeds += strings.Count(text[quote:i], "\n")
				}
			}
			continue
		}
		if end == cr && end+1 >= len(text) { // there is no line end, or a line feed may follow
			break
		}
		if end == lf || end+1 == lf {
			end, feeds = lf, feeds+1
		}
		i = end + 1
		records = records + 1
		bytes = i
		lines = lines + max(1, feeds)
		feeds = 0
	}
	return records, bytes, lines
}

// seek returns the position of the first c from i on, or the length of the text. last is its result for a smaller i.
func seek(text string, c byte, i, last int) int {
	if last >= i {
		return last
	}
	return i + int(min(uint(strings.IndexByte(text[i:], c)), uint(len(text)-i)))
}

// beginsField reports whether a quote after the given start of a record is the first character of a field.
func (s *splitter) beginsField(before string) bool {
	i := len(before) - 1
	for i >= 0 && before[i] == ' ' && s.delimiter != ' ' {
		i--
	}
	return i < 0 || before[i] == s.delimiter
}

// blank reports whether the field has only spaces.
func (f field) blank() bool { return !f.quoted && trimSpace(f.text) == "" }

// trimSpace is [strings.TrimSpace], but faster for text that it doesn't change.
func trimSpace(text string) string {
	if text == "" || text[0]-'!' < '~'-' ' && text[len(text)-1]-'!' < '~'-' ' {
		return text
	}
	return strings.TrimSpace(text)
}

// empty reports whether the current record has only spaces and delimiters.
func (s *splitter) empty() bool {
	return !s.dropped && !slices.ContainsFunc(s.fields, func(f field) bool { return !f.blank() })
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
			return fmt.Errorf("line %d is longer than the limit MaxLineBytes, %d: %s",
				s.lines+1, s.maxBytes, limitAdvice)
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
	return &splitter{text: s.text, maxBytes: s.maxBytes, maxFields: s.maxFields, delimiter: s.delimiter, lines: s.lines}
}
