package action

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
)

// ErrCorrupt matches every error about bytes that are not valid actions.
var ErrCorrupt = errors.New("corrupt action")

// A CorruptError gives the place where the text of an action is invalid. It matches [ErrCorrupt].
type CorruptError struct {
	Line   int    // line number from 1; 0 if a single text was parsed on its own
	Offset int    // bytes from the start of the line, or of the text if it was parsed on its own
	Field  string // such as "add.size"; empty if the JSON itself is invalid
	Reason string
}

func (e *CorruptError) Error() string {
	s := "action: "
	if e.Line > 0 {
		s += fmt.Sprintf("line %d, ", e.Line)
	}
	s += fmt.Sprintf("byte %d: ", e.Offset)
	if e.Field != "" {
		s += e.Field + ": "
	}
	return s + e.Reason
}

// Is reports whether target is [ErrCorrupt].
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }

// ErrEmpty is what [Parse] returns for an object without an action, such as {} or {"add":null}. Such an object doesn't
// affect the table, so readers skip it.
var ErrEmpty = errors.New("no action")

// Parse reads one action, usually one line of a commit file. The result does not share memory with text.
//
// Every error except [ErrEmpty] is a [CorruptError].
func Parse(text []byte) (Action, error) {
	start := jsonscan.Space(text, 0)
	d := decoder{text: text}
	var known Action
	var at int
	var beside []Field
	end, err := jsonscan.Object(text, start, func(key []byte, from, to int) error {
		if d.null(from) {
			return nil
		}
		a := blank(string(key))
		switch {
		case a == nil:
			beside = append(beside, Field{Name: string(key), Value: oneLine(text[from:to])})
			return nil
		case known != nil:
			return &CorruptError{
				Offset: from, Reason: fmt.Sprintf("two actions in one text: %s and %s", known.Name(), a.Name()),
			}
		}
		known, at = a, from
		return nil
	})
	if err == nil && jsonscan.Space(text, end) < len(text) {
		err = &jsonscan.Error{Offset: jsonscan.Space(text, end), Reason: "more text after the action"}
	}
	if err != nil {
		return nil, corrupt(err)
	}
	switch {
	case known == nil && len(beside) == 0:
		return nil, ErrEmpty
	case known == nil:
		return &Unknown{Key: beside[0].Name, Text: beside[0].Value, Rest: Rest{Siblings: beside[1:]}}, nil
	}
	d.path = append(d.names[:0], known.Name())
	d.at = at
	if text[at] != '{' {
		d.fail("not an object")
	} else {
		known.decode(&d)
		known.rest().Siblings = beside
	}
	if d.err != nil {
		return nil, d.err
	}
	return known, nil
}

// corrupt converts an error of jsonscan to a [CorruptError].
func corrupt(err error) error {
	if syntax, ok := errors.AsType[*jsonscan.Error](err); ok {
		return &CorruptError{Offset: syntax.Offset, Reason: "invalid JSON: " + syntax.Reason}
	}
	return err
}

// oneLine copies a valid JSON value without its line breaks. In valid JSON, line breaks are only white space.
func oneLine(value []byte) []byte { return appendOneLine(make([]byte, 0, len(value)), value) }

// appendOneLine is like oneLine, but appends to dst.
func appendOneLine(dst, value []byte) []byte {
	if bytes.IndexByte(value, '\n') < 0 && bytes.IndexByte(value, '\r') < 0 {
		return append(dst, value...)
	}
	for _, c := range value {
		if c != '\n' && c != '\r' {
			dst = append(dst, c)
		}
	}
	return dst
}

// A decoder reads the members of JSON objects whose syntax was checked before. It keeps the first error.
type decoder struct {
	text    []byte
	at, end int       // the current value is text[at:end]
	path    []string  // names that lead to the current value, for errors
	names   [4]string // memory for path
	err     error
}

func (d *decoder) null(at int) bool { return d.text[at] == 'n' }

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = &CorruptError{Offset: d.at, Field: strings.Join(d.path, "."), Reason: fmt.Sprintf(format, args...)}
	}
}

// object calls member for each member that is not null. The callback reads the value, or returns false to add it to
// unknown. name is valid only during the call.
func (d *decoder) object(unknown *[]Field, member func(name string) bool) {
	if d.err != nil {
		return
	}
	if d.text[d.at] != '{' {
		d.fail("not an object")
		return
	}
	start, path := d.at, d.path
	_, err := jsonscan.Object(d.text, start, func(key []byte, from, to int) error {
		if d.null(from) {
			return nil
		}
		d.at, d.end = from, to
		name := asString(key)
		d.path = append(path, name)
		if !member(name) && unknown != nil {
			*unknown = append(*unknown, Field{Name: string(key), Value: oneLine(d.text[from:to])})
		}
		return d.err
	})
	if d.err == nil && err != nil { // a name with half a surrogate pair; all other syntax was checked before
		d.err = corrupt(err)
	}
	d.at, d.path = start, path
}

func (d *decoder) string(to *string) {
	if d.text[d.at] != '"' {
		d.fail("not a string")
		return
	}
	text, err := jsonscan.Unquote(nil, d.text, d.at, d.end)
	if err != nil {
		d.fail("half a surrogate pair")
		return
	}
	*to = asString(text) // nothing else refers to it
}

// asString converts bytes without copying them. They must not change while the string is in use.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func (d *decoder) optionalString(to **string) {
	var s string
	d.string(&s)
	if d.err == nil {
		*to = &s
	}
}

func (d *decoder) int64(to *int64) { d.integer(to, 64) }

func (d *decoder) integer(to *int64, bits int) {
	v, err := strconv.ParseInt(string(d.text[d.at:d.end]), 10, bits)
	if err != nil {
		d.fail("%s is not a %d-bit integer", excerpt(d.text[d.at:d.end]), bits)
		return
	}
	*to = v
}

func (d *decoder) int(to *int) {
	var v int64
	d.integer(&v, 32)
	if d.err == nil {
		*to = int(v)
	}
}

func (d *decoder) int32(to *int32) {
	var v int64
	d.integer(&v, 32)
	if d.err == nil && v <= math.MaxInt32 {
		*to = int32(v)
	}
}

func (d *decoder) optionalInt64(to **int64) {
	var v int64
	d.int64(&v)
	if d.err == nil {
		*to = &v
	}
}

func (d *decoder) bool(to *bool) {
	switch string(d.text[d.at:d.end]) {
	case "true":
		*to = true
	case "false":
		*to = false
	default:
		d.fail("not a boolean")
	}
}

func (d *decoder) strings(to *[]string) {
	if d.text[d.at] != '[' {
		d.fail("not an array")
		return
	}
	*to = []string{}
	_, err := jsonscan.Array(d.text, d.at, func(from, end int) error {
		d.at, d.end = from, end
		var s string
		d.string(&s)
		*to = append(*to, s)
		return d.err
	})
	if d.err == nil && err != nil {
		d.err = corrupt(err)
	}
}

// stringMap reads a map of strings. It keeps entries whose value is null.
func (d *decoder) stringMap(to *map[string]*string) {
	if d.text[d.at] != '{' {
		d.fail("not an object")
		return
	}
	// A line has room for millions of entries. Counting them costs far less than growing the map.
	n := 0
	_, _ = jsonscan.Object(d.text, d.at, func([]byte, int, int) error { n++; return nil }) // the next call fails, too
	m, values := make(map[string]*string, n), make([]string, n)
	_, err := jsonscan.Object(d.text, d.at, func(key []byte, from, end int) error {
		if d.null(from) {
			m[string(key)] = nil
			return nil
		}
		d.at, d.end = from, end
		d.string(&values[0])
		if bad, ok := d.err.(*CorruptError); ok {
			bad.Field += "." + string(key)
		}
		m[string(key)] = &values[0]
		values = values[1:]
		return d.err
	})
	if d.err == nil && err != nil {
		d.err = corrupt(err)
	}
	*to = m
}

// settings reads a map of strings. It drops entries whose value is null.
func (d *decoder) settings(to *map[string]string) {
	m := map[string]string{}
	d.object(nil, func(name string) bool {
		var s string
		d.string(&s)
		m[strings.Clone(name)] = s
		return true
	})
	*to = m
}

// excerpt shortens text from a table for an error message.
func excerpt(text []byte) string {
	if len(text) > 40 {
		return string(text[:40]) + "…"
	}
	return string(text)
}
