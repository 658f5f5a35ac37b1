package action

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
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
	s := ""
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
func Parse(text []byte) (Action, error) { return new(decoder).parse(text) }

// decoders holds decoders for reuse. Otherwise each remove of a commit would allocate one.
var decoders = sync.Pool{New: func() any { return new(decoder) }}

// ParseLikeScanner returns the result of [Parse] if the scanner logline.Line would accept the text, too. It returns
// nil after an error, and if in doubt. The scanner refuses only two things that Parse accepts: a long path, and a null
// for a member that identifies a file, beside a duplicate that has a value.
func ParseLikeScanner(text []byte) Action {
	if len(text) > logpath.MaxBytes {
		return nil
	}
	d := decoders.Get().(*decoder)
	a, err := d.parse(text)
	if err != nil || d.nullIdentity {
		a = nil
	}
	*d = decoder{}
	decoders.Put(d)
	return a
}

// parse implements [Parse], with an empty decoder.
func (d *decoder) parse(text []byte) (Action, error) {
	d.text = text
	var known Action
	var beside []Field
	end, err := jsonscan.Members(text, jsonscan.Space(text, 0), func(key []byte, from int) (int, error) {
		var a Action
		if !d.null(from) {
			a = blank(string(key))
		}
		if a != nil && known == nil {
			known = a
			return d.action(a, from)
		}
		to, err := jsonscan.Inner(text, from)
		switch {
		case err != nil || d.null(from):
		case a != nil:
			err = &CorruptError{
				Offset: from, Reason: fmt.Sprintf("two actions in one text: %s and %s", known.Name(), a.Name()),
			}
		default:
			beside = append(beside, Field{Name: string(key), Value: oneLine(text[from:to])})
		}
		return to, err
	})
	if err == nil && jsonscan.Space(text, end) < len(text) {
		err = &jsonscan.Error{Offset: jsonscan.Space(text, end), Reason: "more text after the action"}
	}
	switch {
	case err != nil:
		return nil, corrupt(err)
	case d.err != nil:
		return nil, d.err
	case known == nil && len(beside) == 0:
		return nil, ErrEmpty
	case known == nil:
		return &Unknown{Key: beside[0].Name, Text: beside[0].Value, Siblings: beside[1:]}, nil
	}
	known.rest().Siblings = beside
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

// A decoder checks the syntax of an action, and reads its members in the same pass. It keeps the first error.
type decoder struct {
	text    []byte
	at, end int       // the current value is text[at:end]; end is 0 until the value has been read
	path    []string  // names that lead to the current value, one for each object around it
	names   [4]string // memory for path
	err     error

	nullIdentity bool // a member that identifies a file was null
}

// action reads the action that starts at text[at], and returns its end. The returned error reports invalid JSON.
// An invalid member sets d.err.
func (d *decoder) action(a Action, at int) (end int, err error) {
	d.path = append(d.names[:0], a.Name())
	d.at = at
	a.decode(d)
	if d.err != nil { // invalid JSON takes precedence, also if it comes later
		return jsonscan.Inner(d.text, at)
	}
	return d.end, nil
}

func (d *decoder) null(at int) bool { return jsonscan.At(d.text, at) == 'n' }

// begins reports whether the current value begins with c.
func (d *decoder) begins(c byte) bool { return jsonscan.At(d.text, d.at) == c }

// value returns the text of the current value. It fails and returns nil if that is invalid JSON.
func (d *decoder) value() []byte {
	if d.end == 0 {
		d.end = jsonscan.SkipValue(d.text, d.at, jsonscan.Plain, jsonscan.MaxDepth-len(d.path))
	}
	if d.end < 0 {
		d.fail("invalid JSON") // [decoder.action] finds out why
		return nil
	}
	return d.text[d.at:d.end]
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = &CorruptError{Offset: d.at, Field: strings.Join(d.path, "."), Reason: fmt.Sprintf(format, args...)}
	}
}

// members makes the value of each member of an object the current one, and calls read. It skips the value if read
// doesn't. key is valid only during the call.
func (d *decoder) members(read func(key []byte)) {
	if !d.begins('{') {
		d.fail("not an object")
		return
	}
	start, path := d.at, d.path
	end, err := jsonscan.Members(d.text, start, func(key []byte, from int) (int, error) {
		d.at, d.end = from, 0
		d.path = append(path, asString(key))
		read(key)
		d.value()
		return d.end, d.err
	})
	if d.err == nil && err != nil {
		d.err = corrupt(err)
	}
	d.at, d.end, d.path = start, end, path
}

// object calls member for each member that is not null. The callback reads the value, or returns false to add it to
// unknown. name is valid only during the call.
func (d *decoder) object(unknown *[]Field, member func(name string) bool) {
	d.members(func(key []byte) {
		name := asString(key)
		if d.null(d.at) {
			d.nullIdentity = d.nullIdentity || name == "path" || name == "storageType" || name == "pathOrInlineDv"
		} else if !member(name) && unknown != nil {
			*unknown = append(*unknown, Field{Name: string(key), Value: oneLine(d.value())})
		}
	})
}

func (d *decoder) string(to *string) {
	if !d.begins('"') {
		d.fail("not a string")
		return
	}
	plainText := false
	if d.end == 0 {
		d.end, plainText = jsonscan.SkipString(d.text, d.at, jsonscan.Plain)
	}
	if d.value() == nil {
		return
	}
	text := d.text[d.at+1 : d.end-1]
	if plainText {
		*to = string(text)
		return
	}
	text, broken := jsonscan.Unescape(make([]byte, 0, len(text)), text)
	if broken {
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
	v, err := strconv.ParseInt(asString(d.value()), 10, bits)
	if err != nil {
		d.fail("%s is not a %d-bit integer", excerpt(d.value()), bits)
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
	switch string(d.value()) {
	case "true":
		*to = true
	case "false":
		*to = false
	default:
		d.fail("not a boolean")
	}
}

func (d *decoder) strings(to *[]string) {
	if !d.begins('[') {
		d.fail("not an array")
		return
	}
	*to = []string{}
	start := d.at
	end, err := jsonscan.Array(d.text, start, func(from, end int) error {
		d.at, d.end = from, end
		var s string
		d.string(&s)
		*to = append(*to, s)
		return d.err
	})
	if d.err == nil && err != nil {
		d.err = corrupt(err)
	}
	d.at, d.end = start, end
}

// stringMap reads a map of strings. It keeps entries whose value is null.
func (d *decoder) stringMap(to *map[string]*string) {
	// A line has room for millions of entries. Counting them costs far less than growing the map.
	n := 0
	_, _ = jsonscan.Object(d.text, d.at, func([]byte, int, int) error { n++; return nil }) // the next call fails, too
	m, values := make(map[string]*string, n), make([]string, n)
	d.members(func(key []byte) {
		if d.null(d.at) {
			m[string(key)] = nil
			return
		}
		var value string
		if d.string(&value); d.err == nil { // values has room, because the first pass counted each valid entry
			values[0] = value
			m[string(key)] = &values[0]
			values = values[1:]
		}
	})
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
