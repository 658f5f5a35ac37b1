package action

import (
	"maps"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// Append appends a to dst as one line of a commit file, without the line break, and returns the extended buffer.
// Strings that the caller set in a must be valid UTF-8. See [Validate] for what else may be wrong with a.
func Append(dst []byte, a Action) []byte {
	e := encoder{dst: append(dst, '{'), first: true}
	r := a.rest()
	if u, ok := a.(*Unknown); ok {
		e.fields([]Field{{Name: u.Key, Value: u.Text}})
	} else {
		e.key(a.Name())
		e.members(func() {
			a.encode(&e)
			e.fields(r.Fields)
		})
	}
	e.fields(r.Siblings)
	return append(e.dst, '}')
}

// An encoder writes the members of JSON objects.
type encoder struct {
	dst   []byte
	first bool // the current object has no members yet
}

// name begins a member that the protocol defines, whose name needs no escapes.
func (e *encoder) name(name string) {
	e.separate()
	e.dst = append(append(append(e.dst, '"'), name...), '"', ':')
}

// key begins a member with any name.
func (e *encoder) key(key string) {
	e.separate()
	e.dst = append(jsonscan.Quote(e.dst, key), ':')
}

func (e *encoder) separate() {
	if !e.first {
		e.dst = append(e.dst, ',')
	}
	e.first = false
}

func (e *encoder) object(name string, members func()) {
	e.name(name)
	e.members(members)
}

// members writes an object as the value of the current member.
func (e *encoder) members(write func()) {
	e.dst = append(e.dst, '{')
	e.first = true
	write()
	e.dst = append(e.dst, '}')
	e.first = false
}

func (e *encoder) fields(fields []Field) {
	for _, f := range fields {
		e.key(f.Name)
		e.dst = appendOneLine(e.dst, f.Value)
	}
}

func (e *encoder) string(name, s string) {
	e.name(name)
	e.dst = jsonscan.Quote(e.dst, s)
}

func (e *encoder) optionalString(name string, s *string) {
	if s != nil {
		e.string(name, *s)
	}
}

func (e *encoder) int64(name string, v int64) {
	e.name(name)
	e.dst = strconv.AppendInt(e.dst, v, 10)
}

func (e *encoder) optionalInt64(name string, v *int64) {
	if v != nil {
		e.int64(name, *v)
	}
}

func (e *encoder) bool(name string, v bool) {
	e.name(name)
	e.dst = strconv.AppendBool(e.dst, v)
}

func (e *encoder) strings(name string, list []string) {
	e.name(name)
	e.dst = append(e.dst, '[')
	for i, s := range list {
		if i > 0 {
			e.dst = append(e.dst, ',')
		}
		e.dst = jsonscan.Quote(e.dst, s)
	}
	e.dst = append(e.dst, ']')
}

func (e *encoder) stringMap(name string, m map[string]*string) {
	e.object(name, func() {
		const usualKeys = 8 // so many stay on the stack
		keys := make([]string, 0, usualKeys)
		for key := range m {
			keys = append(keys, key)
		}
		slices.Sort(keys)
		for _, key := range keys {
			e.key(key)
			if v := m[key]; v != nil {
				e.dst = jsonscan.Quote(e.dst, *v)
			} else {
				e.dst = append(e.dst, "null"...)
			}
		}
	})
}

func (e *encoder) optionalMap(name string, m map[string]*string) {
	if m != nil {
		e.stringMap(name, m)
	}
}

func (e *encoder) settings(name string, m map[string]string) {
	e.object(name, func() {
		for _, key := range slices.Sorted(maps.Keys(m)) {
			e.key(key)
			e.dst = jsonscan.Quote(e.dst, m[key])
		}
	})
}
