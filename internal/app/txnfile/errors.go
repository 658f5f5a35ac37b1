package txnfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
)

// Explain rewords an error of package json for the author of a file, who knows no Go types.
func Explain(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the file is empty")
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the text ends too early: a closing quote, bracket or brace is missing")
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	return fmt.Errorf("expected %s, found a JSON %s", inWords(wrong.Type), wrong.Value)
}

// inWords describes the JSON values that a type takes.
func inWords(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int64:
		return "a whole number"
	case reflect.String:
		return "a text in double quotes"
	case reflect.Slice:
		return "a list in brackets"
	}
	return "an object in braces"
}

// A source is the text of a file. Its methods make errors that name a line.
type source []byte

// undecodable returns the error for a text that package json has rejected.
func (s source) undecodable(err error) error {
	if _, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return s.wrongType(err)
	}
	offset := int64(len(bytes.TrimRight(s, whiteSpace)))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = syntax.Offset - 1
	}
	err = Explain(err)
	if places := s.places(); len(places) > 0 {
		err = fmt.Errorf("in or after %.100q: %w", places[len(places)-1].name, err)
	}
	return s.errorAt(offset, err)
}

// wrongType returns the error for the first member whose value has a wrong type. It decodes each member alone, because
// releases of Go differ in whether and how their errors name the field.
func (s source) wrongType(err error) error {
	for _, p := range s.places() {
		i := slices.IndexFunc(members, func(name string) bool { return strings.EqualFold(name, p.name) })
		if i < 0 {
			continue
		}
		var value json.RawMessage
		_ = json.NewDecoder(bytes.NewReader(s[s.nextValue(p.offset):])).Decode(&value) // the syntax is right
		alone := fmt.Appendf(nil, `{"%s":%s}`, members[i], value)
		if err := json.Unmarshal(alone, new(file)); err != nil {
			return s.errorAt(p.offset, fmt.Errorf("%s: %w", members[i], Explain(err)))
		}
	}
	return s.errorAt(s.nextValue(0), Explain(err)) // the text is not an object
}

// errorIn returns an error at the place with a name, or else at the start of the object.
func (s source) errorIn(name string, err error) error {
	for _, p := range s.places() {
		if strings.EqualFold(p.name, name) {
			return s.errorAt(p.offset, err)
		}
	}
	return s.errorAt(s.nextValue(0), err)
}

func (s source) errorAt(offset int64, err error) error {
	before := s[:min(max(offset, 0), int64(len(s)))]
	line := 1 + bytes.Count(before, []byte("\n"))
	return fmt.Errorf("%w: line %d: %w", ErrFormat, line, err)
}

const whiteSpace = " \t\r\n"

// nextValue returns the first offset, from a given one on, that has neither white space nor a separator.
func (s source) nextValue(offset int64) int64 {
	return int64(len(s) - len(bytes.TrimLeft(s[offset:], whiteSpace+",:")))
}

// A place is a member of the file's object, such as "actions", or an element of one, such as "actions[2]".
type place struct {
	name   string
	offset int64
}

// places returns the places of the text in their order, up to its first syntax error.
func (s source) places() (places []place) {
	dec := json.NewDecoder(bytes.NewReader(s))
	if first, _ := dec.Token(); first != json.Delim('{') {
		return nil
	}
	var skipped json.RawMessage
	for {
		key, _ := dec.Token() // nil after an error
		name, ok := key.(string)
		if !ok {
			return places
		}
		start := s.nextValue(dec.InputOffset())
		places = append(places, place{name, dec.InputOffset()})
		places = append(places, s.elements(name, start)...)
		if dec.Decode(&skipped) != nil {
			return places
		}
	}
}

// elements returns the places within the member actions, whose value begins at an offset. Other members have none.
func (s source) elements(member string, start int64) (places []place) {
	if !strings.EqualFold(member, "actions") {
		return nil
	}
	dec := json.NewDecoder(bytes.NewReader(s[start:]))
	if first, _ := dec.Token(); first != json.Delim('[') {
		return nil
	}
	var skipped json.RawMessage
	for dec.More() {
		places = append(places, place{actionName(len(places)), s.nextValue(start + dec.InputOffset())})
		if dec.Decode(&skipped) != nil {
			break
		}
	}
	return places
}

func actionName(i int) string { return fmt.Sprintf("actions[%d]", i) }
