package govalue

import (
	"database/sql/driver"
	"fmt"
	"reflect"
	"runtime/debug"
)

var valuerType = reflect.TypeFor[driver.Valuer]()

// describeValuer finds out whether a type with the method Value can be NULL, and what it holds.
//
// Go's types don't show that, and a new column needs a type before there is a value. So the method is called for two
// values: the zero value, and the one whose exported booleans are all true. For pgtype.Timestamptz these give nil and a
// time.Time. A wrong guess about the type loses nothing, because each value is still converted exactly or refused.
func (t *Type) describeValuer() {
	zero := reflect.New(t.Type).Elem()
	flagged := reflect.New(t.Type).Elem()
	hasExported := setBooleans(flagged)
	for _, sample := range []reflect.Value{zero, flagged} {
		held, err := DriverValue(sample)
		switch {
		case err != nil:
		case held == nil:
			t.Nullable = t.Kind() != reflect.Slice && t.Kind() != reflect.Map // nil is NULL for these anyway
		default:
			t.hold(reflect.TypeOf(held))
		}
	}
	if t.Kind() != reflect.Struct || t.IsTime() {
		return
	}
	t.optional = t.NumField() == 2 && t.Field(0).IsExported() && t.Field(1).Name == "Valid" &&
		t.Field(1).Type.Kind() == reflect.Bool
	if t.held == nil {
		t.hold(onlyContent(t.Type))
	}
	// Any other struct with exported fields has a column for each, even if it can also be stored as JSON.
	t.Wraps = !t.optional && (t.Nullable && t.held != nil || !hasExported && (t.Nullable || !t.HasText))
}

// hold notes the type of the values that t holds, if a column can have it.
func (t *Type) hold(held reflect.Type) {
	if held == nil || reflect.PointerTo(held).Implements(valuerType) { // so the held type never leads back to t
		return
	}
	if h := Of(held); h.IsScalar() || h.IsTime() {
		t.held = held
	}
}

// setBooleans sets the exported booleans of a struct, and reports whether it has any exported field.
func setBooleans(v reflect.Value) (hasExported bool) {
	if v.Kind() != reflect.Struct {
		return false
	}
	for f, field := range v.Fields() {
		if field.CanSet() && field.Kind() == reflect.Bool {
			field.SetBool(true)
		}
		if f.Anonymous && setBooleans(field) || f.IsExported() {
			hasExported = true
		}
	}
	return hasExported
}

// onlyContent returns the type of the one field of a struct that is no boolean, such as T for an Option[T] with private
// fields. It returns nil if there are several.
func onlyContent(t reflect.Type) reflect.Type {
	content := reflect.TypeFor[bool]()
	found := 0
	for f := range t.Fields() {
		if f.Type.Kind() != reflect.Bool {
			content = f.Type
			found++
		}
	}
	if found > 1 {
		return nil
	}
	if content.Kind() == reflect.Pointer {
		return content.Elem()
	}
	return content
}

// DriverValue returns the result of the method Value of an addressable value. A nil []byte is NULL, as in database/sql.
func DriverValue(v reflect.Value) (held any, err error) {
	defer func() {
		if cause := recover(); cause != nil { // the method may not expect the values that describeValuer makes
			err = fmt.Errorf("the method Value of %s panicked: %v\n\n%s", v.Type(), cause, debug.Stack())
		}
	}()
	held, err = v.Addr().Interface().(driver.Valuer).Value()
	if bytes, ok := held.([]byte); ok && bytes == nil {
		return nil, err
	}
	return held, err
}

// IsNull reports whether the method Value says that an addressable value is NULL. That counts in every form: the text
// of such a value is mostly empty, and would be stored as an empty string.
func (t *Type) IsNull(v reflect.Value) bool {
	if !t.Nullable {
		return false
	}
	held, err := DriverValue(v)
	return held == nil && err == nil
}
