package govalue

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"reflect"
	"unicode/utf8"
)

var errNotUTF8 = errors.New("a string in the value is not valid UTF-8")

// JSON is like [json.Marshal], but fails where that would replace invalid UTF-8 by U+FFFD.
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

// mayHaveReplacement is true if JSON has U+FFFD in any of the spellings that JSON allows.
func mayHaveReplacement(text []byte) bool {
	return bytes.Contains(text, []byte("\uFFFD")) ||
		bytes.Contains(text, []byte(`\uf`)) ||
		bytes.Contains(text, []byte(`\uF`))
}

// An invalidSearch looks for invalid UTF-8 in the parts of a value that package json writes.
type invalidSearch struct {
	// everywhere is set within a value that writes its own JSON. It may write any field, and may write bytes as text.
	everywhere bool
	seen       map[reference]bool // parts that aren't written may have cycles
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
	if s.everywhere || !v.CanInterface() {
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
	within := invalidSearch{everywhere: true, seen: map[reference]bool{}}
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
		if v.Type().Elem() == reflect.TypeFor[byte]() { // package json writes them in Base64
			return s.everywhere && !utf8.Valid(v.Bytes())
		}
		return s.firstVisit(v, v.Len()) && s.findsInElements(v)
	}
	return false
}

func (s invalidSearch) findsInFields(v reflect.Value) bool {
	for field, value := range v.Fields() {
		written := (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-"
		if (written || s.everywhere) && s.finds(value) {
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
