package jsonpath

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

var (
	errLenient   = errors.New("text that is not strict JSON, but that Spark may accept")
	errSurrogate = errors.New("JSON with half a surrogate pair")
	errLimit     = errors.New("JSON with very deep nesting, or with a very long name or number")
)

// These are limits of Spark's parser.
const (
	maxDepth  = jsonscan.MaxDepth - 1 // one more is needed below a wildcard
	maxName   = 50_000                // characters
	maxNumber = 1000                  // digits
)

// Get returns the selected part of a document. A string loses its quotes, unless a wildcard selected it. Other values
// are written without white space. found is false if the path selects nothing, or a member that is null.
func (p Path) Get(document []byte) (text []byte, found bool, err error) {
	value, err := firstValue(document)
	if err != nil {
		return nil, false, err
	}
	var w writer
	found = w.follow(p, value, bare)
	return w.text, found && w.err == nil, w.err
}

// firstValue returns the value with which a document begins. Spark never reads what follows it.
func firstValue(document []byte) ([]byte, error) {
	if !utf8.Valid(document) {
		return nil, errLenient
	}
	isLenient, isLarge := survey(document)
	start := jsonscan.Space(document, 0)
	end, err := jsonscan.Value(document, start)
	switch {
	case isLarge:
		return nil, errLimit
	case err != nil && isLenient:
		return nil, errLenient
	case err != nil:
		return nil, ErrInvalid
	}
	value := document[start:end]
	isClosed := value[0] == '{' || value[0] == '[' || value[0] == '"'
	if !isClosed && jsonscan.Space(document, end) < len(document) { // as in 1x, or 2026-01-31
		return nil, errLenient
	}
	return value, nil
}

// survey reports whether a text has what Spark's parser accepts beyond strict JSON: single quotes around a string, and
// control characters or \' inside one. It also reports whether the text may exceed a limit of that parser.
func survey(text []byte) (isLenient, isLarge bool) {
	depth := 0
	digits := 0 // since the last comma
	length := 0 // of the last string
	for i := 0; i < len(text); i++ {
		switch c := text[i]; c {
		case '"':
			start := i
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
					isLenient = isLenient || jsonscan.At(text, i) == '\''
				} else if text[i] < ' ' {
					isLenient = true
				}
			}
			length = i - start
		case '\'':
			isLenient = true
		case ':':
			isLarge = isLarge || length >= maxName
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case ',':
			digits = 0
		default:
			if '0' <= c && c <= '9' {
				digits++
			}
		}
		isLarge = isLarge || depth >= maxDepth || digits >= maxNumber
	}
	return isLenient, isLarge
}

// A style says how selected values are written.
type style uint8

const (
	bare     style = iota // a string has no quotes, and a wildcard with one result writes no array
	listed                // a wildcard always writes an array
	buffered              // below a wildcard that may write no array
)

// A writer writes the parts of valid JSON values.
type writer struct {
	text []byte
	err  error // the first one
}

// follow writes what a path selects in a value, and reports whether there is anything.
func (w *writer) follow(p Path, value []byte, s style) (found bool) {
	switch {
	case len(p) == 0 && value[0] == '"' && s == bare:
		w.text = append(w.text, w.unquote(value)...)
		return true
	case len(p) == 0:
		w.copy(value, s)
		return true
	case p[0].name != "":
		w.members(value, func(name, member []byte) {
			if !found && string(name) == p[0].name && member[0] != 'n' {
				found = w.follow(p[1:], member, s)
			}
		})
		return found
	case value[0] != '[':
		return false
	case p[0].index == all:
		return w.each(p[1:], value, s)
	}
	if len(p) > 1 && p[1].index == all {
		s = listed
	}
	position := 0
	w.elements(value, func(element []byte) {
		if position == p[0].index {
			found = w.follow(p[1:], element, s)
		}
		position++
	})
	return found
}

// each follows a path in all elements of an array.
func (w *writer) each(p Path, array []byte, s style) bool {
	inner := listed
	if s == bare {
		inner = buffered
	}
	var results [][]byte
	w.elements(array, func(element []byte) {
		one := writer{err: w.err}
		if one.follow(p, element, inner) {
			results = append(results, one.text)
		}
		w.err = one.err
	})
	switch {
	case s == bare && len(results) == 0:
	case s == bare && len(results) == 1:
		w.text = append(w.text, results[0]...)
	case len(results) == 0: // Spark leaves an empty array before the result of a duplicate member
		w.text = append(w.text, "[] "...)
	default:
		w.text = fmt.Appendf(w.text, "[%s]", bytes.Join(results, []byte(",")))
	}
	return len(results) > 0
}

// copy writes a value again, as Spark's generator does.
func (w *writer) copy(value []byte, s style) {
	separator := ""
	separate := func() {
		w.text = append(w.text, separator...)
		separator = ","
	}
	switch value[0] {
	case '{':
		w.text = append(w.text, '{')
		w.members(value, func(name, member []byte) {
			separate()
			w.quote(name, s)
			w.text = append(w.text, ':')
			w.copy(member, s)
		})
		w.text = append(w.text, '}')
	case '[':
		w.text = append(w.text, '[')
		w.elements(value, func(element []byte) {
			separate()
			w.copy(element, s)
		})
		w.text = append(w.text, ']')
	case '"':
		w.quote(w.unquote(value), s)
	case 't', 'f', 'n':
		w.text = append(w.text, value...)
	default:
		w.number(string(value))
	}
}

// number writes an integer with all its digits, and any other number as a double.
func (w *writer) number(text string) {
	switch {
	case text == "-0":
		text = "0"
	case strings.ContainsAny(text, ".eE"):
		f, err := strconv.ParseFloat(text, 64)
		text = javatext.Float(f, 64)
		if err != nil { // it is infinite
			text = strconv.Quote(text)
		}
	}
	w.text = append(w.text, text...)
}

func (w *writer) quote(text []byte, s style) {
	const controls, letters = "\"\\\b\t\n\f\r", `"\btnfr`
	w.text = append(w.text, '"')
	for _, r := range string(text) {
		switch short := strings.IndexRune(controls, r); {
		case short >= 0:
			w.text = append(w.text, '\\', letters[short])
		case r < ' ':
			w.text = fmt.Appendf(w.text, `\u%04X`, r)
		case utf16.RuneLen(r) > 1 && s != buffered:
			high, low := utf16.EncodeRune(r)
			w.text = fmt.Appendf(w.text, `\u%04X\u%04X`, high, low)
		default:
			w.text = utf8.AppendRune(w.text, r)
		}
	}
	w.text = append(w.text, '"')
}

func (w *writer) unquote(value []byte) []byte {
	text, err := jsonscan.Unquote(nil, value, 0, len(value))
	w.check(err)
	return text
}

// members does nothing unless the value is an object.
func (w *writer) members(value []byte, f func(name, member []byte)) {
	if value[0] != '{' {
		return
	}
	_, err := jsonscan.Object(value, 0, func(name []byte, start, end int) error {
		f(name, value[start:end])
		return nil
	})
	w.check(err)
}

func (w *writer) elements(array []byte, f func(element []byte)) {
	_, err := jsonscan.Array(array, 0, func(start, end int) error {
		f(array[start:end])
		return nil
	})
	w.check(err)
}

// check records an error of package jsonscan. In a valid value, that can only be half a surrogate pair.
func (w *writer) check(err error) {
	if err != nil {
		w.err = errSurrogate
	}
}
