// Package identity recognizes a value without keeping it alive.
package identity

import (
	"reflect"
	"runtime"
	"slices"
	"strings"
	"weak"
)

// An ID lists the types, numbers and strings of a value, and has a weak pointer for each of its pointers. A weak
// pointer never equals that of a later object at the same address.
type ID []any

// Of returns the ID of a value. It returns nil if Go can't compare the value, or if the value points to foreign memory.
func Of(value any) ID {
	var id ID
	if !id.add(reflect.ValueOf(&value).Elem()) {
		return nil
	}
	return id
}

// Equal reports whether the values of two IDs were equal. A nil ID equals none.
func (id ID) Equal(other ID) bool { return id != nil && slices.Equal(id, other) }

// add appends the parts of a value, and reports whether it could.
func (id *ID) add(v reflect.Value) bool {
	var part any
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		return id.addAll(v.NumField(), v.Field)
	case kind == reflect.Array:
		return id.addAll(v.Len(), v.Index)
	case kind == reflect.Interface:
		if !v.IsNil() {
			*id = append(*id, v.Elem().Type())
			return id.add(v.Elem())
		}
	case kind == reflect.Pointer, kind == reflect.Chan, kind == reflect.UnsafePointer:
		p := (*byte)(v.UnsafePointer())
		if p != nil && isForeign(p) {
			return false
		}
		part = weak.Make(p)
	case kind == reflect.String:
		part = strings.Clone(v.String()) // it may be a small part of a large text
	case kind == reflect.Bool:
		part = v.Bool()
	case v.CanInt():
		part = v.Int()
	case v.CanUint():
		part = v.Uint()
	case v.CanFloat():
		part = v.Float()
	default:
		return false
	}
	*id = append(*id, part)
	return true
}

func (id *ID) addAll(n int, element func(int) reflect.Value) bool {
	for i := range n {
		if !id.add(element(i)) {
			return false
		}
	}
	return true
}

// isForeign reports whether a pointer leads outside Go's memory, as those of C libraries do. weak.Make would end the
// process, whereas AddCleanup only panics.
func isForeign(p *byte) (foreign bool) {
	defer func() { foreign = recover() != nil }()
	runtime.AddCleanup(p, func(struct{}) {}, struct{}{}).Stop()
	return false
}
