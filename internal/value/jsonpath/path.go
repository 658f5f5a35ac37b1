// Package jsonpath extracts a part of a JSON text, as Spark's get_json_object does.
//
// Spark's parsers accept more than strict JSON and plain paths, such as single quotes. For such input, functions return
// an error other than [ErrInvalid]. So a result is always Spark's.
package jsonpath

import (
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// ErrInvalid means that Spark can't parse a path or a document either. Its result is then NULL.
var ErrInvalid = errors.New("invalid JSON or path")

var errPath = errors.New("a JSON path with other steps than .name, ['name'], [0] and one [*]")

// A Path has the steps after the $.
type Path []step

// A step selects a member of an object, an element of an array, or all elements.
type step struct {
	name  string // of the member; empty for an array
	index int    // of the element, or all
}

const all = -1

// stepSyntax captures a name after a point, a name in brackets, or a subscript. Spark skips white space before a name,
// and takes a star there for a wildcard.
var stepSyntax = lazy.Regexp(`^(?:\.([^.\[*\s\v][^.\[]*)|\['([^'?*\s\v][^'?]*)'\]|\[(\*|[0-9]{1,9})\])`)

// Parse parses a path such as $.items[0]['unit price'].
func Parse(text string) (Path, error) {
	rest, ok := strings.CutPrefix(text, "$")
	if !ok {
		return nil, ErrInvalid
	}
	var path Path
	hasWildcard := false
	for rest != "" {
		m := stepSyntax().FindStringSubmatch(rest)
		if m == nil || m[3] == "*" && hasWildcard || !utf8.ValidString(m[0]) {
			return nil, errPath
		}
		s := step{name: m[1] + m[2]}
		s.index, _ = strconv.Atoi(m[3]) // 0 unless it is a number
		if m[3] == "*" {
			s.index = all
			hasWildcard = true
		}
		path = append(path, s)
		rest = rest[len(m[0]):]
	}
	return path, nil
}
