package govalue

import (
	"bytes"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"sync"
	"unicode/utf8"
)

var errNotUTF8 = errors.New("a string in the value is not valid UTF-8")

// JSON is like [json.Marshal], but fails where that would replace invalid UTF-8 by U+FFFD. It can't see a string
// that exists only while a MarshalJSON method runs, or that such a method reads under a lock.
func JSON(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil || !mayHaveReplacement(text) {
		return text, err
	}
	// U+FFFD is a valid character, too. Only the input shows whether it was there before.
	search := invalidSearch{seen: map[reference]bool{}}
	if search.finds(reflect.ValueOf(value)) {
		return nil, errNotUTF8
	}
	return text, nil
}

// mayHaveReplacement is true if package json may have replaced bytes. Go 1.26 writes U+FFFD as an escape, and Go 1.27
// as a character. The escape also counts after a backslash, because the tag option "string" quotes a text twice.
func mayHaveReplacement(text []byte) bool {
	return bytes.Contains(text, []byte(`\ufffd`)) || bytes.Contains(text, []byte("\uFFFD"))
}

// An invalidSearch looks for invalid UTF-8 in the parts of a value that package json writes.
type invalidSearch struct {
	// ownJSON is the JSON of the enclosing value, if a method has written it. A method may write any field, and may
	// write bytes as text.
	ownJSON []byte
	seen    map[reference]bool // parts that aren't written may have cycles
}

// A reference identifies a pointer, a map or a slice.
type reference struct {
	typ     reflect.Type
	address uintptr
	length  int
}

func (s invalidSearch) finds(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Invalid: // the target of a nil pointer or interface
		return false
	case reflect.Interface:
		return s.finds(v.Elem())
	case reflect.Pointer:
		return s.firstVisit(v, 0) && s.finds(v.Elem())
	}
	if s.ownJSON != nil || !v.CanInterface() {
		return s.findsInParts(v)
	}
	receiver := v
	if v.CanAddr() {
		receiver = v.Addr()
	}
	if !marshalsItself(receiver) {
		return s.findsInParts(v)
	}
	return findsInMarshaler(receiver)
}

// marshalsItself includes the methods that package json calls only from Go 1.27 on.
func marshalsItself(v reflect.Value) bool {
	switch v.Interface().(type) {
	case json.Marshaler, encoding.TextMarshaler, encoding.TextAppender:
		return true
	}
	return v.MethodByName("MarshalJSONTo").IsValid()
}

func findsInMarshaler(v reflect.Value) bool {
	value := v.Interface()
	_, writesJSON := value.(json.Marshaler)
	if marshaler, ok := value.(encoding.TextMarshaler); ok && !writesJSON {
		text, _ := marshaler.MarshalText() // if it fails, it wasn't written
		return !utf8.Valid(text)
	}
	// Most of these methods call json.Marshal, so the bytes have been replaced when they return.
	text, _ := json.Marshal(value) // if it fails, it wasn't written
	within := invalidSearch{ownJSON: text, seen: map[reference]bool{}}
	return mayHaveReplacement(text) && within.finds(v)
}

func (s invalidSearch) findsInParts(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.String:
		return !utf8.ValidString(v.String())
	case reflect.Struct:
		return s.findsInFields(v)
	case reflect.Map:
		return s.firstVisit(v, 0) && s.findsInEntries(v)
	case reflect.Array:
		return s.findsInElements(v)
	case reflect.Slice:
		if v.Type().Elem() == reflect.TypeFor[byte]() {
			return s.findsInBytes(v.Bytes())
		}
		return s.firstVisit(v, v.Len()) && s.findsInElements(v)
	}
	return false
}

// findsInBytes ignores bytes that were written in Base64. Only a method can write them in another way.
func (s invalidSearch) findsInBytes(b []byte) bool {
	if s.ownJSON == nil || utf8.Valid(b) {
		return false
	}
	return !bytes.Contains(s.ownJSON, base64.StdEncoding.AppendEncode(nil, b))
}

func (s invalidSearch) findsInFields(v reflect.Value) bool {
	if s.ownJSON != nil && hasLock(v.Type()) {
		return false // other goroutines may be changing the fields, so only the method can read them
	}
	for field, value := range v.Fields() {
		tag := field.Tag.Get("json")
		omitted := tag == "-" || strings.Contains(tag, ",omitzero") && value.IsZero()
		written := (field.IsExported() || field.Anonymous) && !omitted
		if (written || s.ownJSON != nil) && s.finds(value) {
			return true
		}
	}
	return false
}

func hasLock(structure reflect.Type) bool {
	locker := reflect.TypeFor[sync.Locker]()
	for field := range structure.Fields() {
		if field.Type.Implements(locker) || reflect.PointerTo(field.Type).Implements(locker) {
			return true
		}
	}
	return false
}

func (s invalidSearch) findsInEntries(v reflect.Value) bool {
	for key, value := range v.Seq2() {
		findsInKey := s.finds
		if key.Kind() == reflect.String { // package json ignores the methods of such a key
			findsInKey = s.findsInParts
		}
		if findsInKey(key) || s.finds(value) {
			return true
		}
	}
	return false
}

func (s invalidSearch) findsInElements(v reflect.Value) bool {
	for i := range v.Len() {
		if s.finds(v.Index(i)) {
			return true
		}
	}
	return false
}

func (s invalidSearch) firstVisit(v reflect.Value, length int) bool {
	r := reference{v.Type(), v.Pointer(), length}
	first := !s.seen[r]
	s.seen[r] = true
	return first
}
