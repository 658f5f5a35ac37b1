package jsonscan

import (
	"fmt"
	"unicode/utf8"
)

// MaxDepth is the maximum nesting depth of arrays and objects. Jackson, which Spark uses, has the same limit.
const MaxDepth = 1000

// An Error locates the first invalid byte of a JSON text.
type Error struct {
	Offset int
	Reason string
}

func (e *Error) Error() string { return fmt.Sprintf("invalid JSON at byte %d: %s", e.Offset, e.Reason) }

// Unexpected says what is wrong at data[at], where a Skip function failed.
func Unexpected(data []byte, at int) string {
	if at >= len(data) {
		return "unexpected end"
	}
	c, _ := utf8.DecodeRune(data[at:])
	if c == utf8.RuneError {
		return "invalid UTF-8"
	}
	if (c == '[' || c == '{') && depthAfter(data[:at]) >= MaxDepth {
		return fmt.Sprintf("arrays and objects are nested deeper than the limit of %d", MaxDepth)
	}
	return fmt.Sprintf("unexpected %q", c)
}

// depthAfter returns how many arrays and objects are open after the start of a text.
func depthAfter(start []byte) (depth int) {
	inString := false
	for i := 0; i < len(start); i++ {
		switch c := start[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth
}

// checked turns the result of a Skip function into an offset and an error.
func checked(data []byte, end int) (int, error) {
	if end < 0 {
		return ^end, &Error{Offset: ^end, Reason: Unexpected(data, ^end)}
	}
	return end, nil
}

// Space returns the offset of the first byte that is not JSON white space, starting at data[at].
func Space(data []byte, at int) int { return SkipSpace(data, at, Plain) }

// Text checks that data is a single JSON value, optionally surrounded by white space, and returns the value.
func Text(data []byte) ([]byte, error) {
	start := Space(data, 0)
	end, err := Value(data, start)
	if err != nil {
		return nil, err
	}
	if rest := Space(data, end); rest < len(data) {
		return nil, &Error{Offset: rest, Reason: "more text after the value"}
	}
	return data[start:end], nil
}

// Value checks the JSON value that starts at data[at] and returns the offset just past it.
func Value(data []byte, at int) (end int, err error) {
	return checked(data, SkipValue(data, at, Plain, MaxDepth))
}

// Object calls member for each member of the object that starts at data[at], in order and including duplicates. It
// returns the offset just past the object. data[start:end] is the member's value, which is already checked. key has no
// escapes and is valid only during the call. If member returns an error, Object stops and returns it.
func Object(data []byte, at int, member func(key []byte, start, end int) error) (end int, err error) {
	return Members(data, at, func(key []byte, start int) (int, error) {
		end, err := Inner(data, start)
		if err != nil {
			return end, err
		}
		return end, member(key, start, end)
	})
}

// Member returns a member of the object that is all of data, or nil if it is missing. unique is false, and the value
// nil, if the name is a duplicate or data is not a JSON object.
func Member(data []byte, name string) (value []byte, unique bool) {
	times := 0
	end, err := Object(data, Space(data, 0), func(key []byte, start, end int) error {
		if string(key) == name {
			value = data[start:end]
			times++
		}
		return nil
	})
	if err != nil || times > 1 || Space(data, end) != len(data) {
		return nil, false
	}
	return value, true
}

// Inner is like [Value], for a member or an element of the outermost object or array.
func Inner(data []byte, at int) (end int, err error) {
	return checked(data, SkipValue(data, at, Plain, MaxDepth-1))
}

// Members is like [Object], for callers that parse the values anyway. member checks the value that starts at
// data[start], and returns the offset just past it.
func Members(data []byte, at int, member func(key []byte, start int) (end int, err error)) (end int, err error) {
	if At(data, at) != '{' {
		return at, &Error{Offset: at, Reason: "not an object"}
	}
	end = nested(data, at, Plain, MaxDepth, func(key []byte, plainKey bool, start int) (end int) {
		broken := false
		if !plainKey {
			key, broken = Unescape(nil, key)
		}
		if !broken {
			end, err = member(key, start)
		} else if _, err = Inner(data, start); err == nil {
			err = &Error{Offset: start, Reason: "half a surrogate pair in the name of this value"}
		}
		if err != nil {
			return ^start
		}
		return end
	})
	if err != nil {
		return ^end, err
	}
	return checked(data, end)
}

// Array calls element for each element of the array that starts at data[at]. It returns the offset just past the array.
// Otherwise it works like [Object].
func Array(data []byte, at int, element func(start, end int) error) (end int, err error) {
	if At(data, at) != '[' {
		return at, &Error{Offset: at, Reason: "not an array"}
	}
	end = nested(data, at, Plain, MaxDepth, func(_ []byte, _ bool, start int) (end int) {
		if end, err = Inner(data, start); err == nil {
			err = element(start, end)
		}
		if err != nil {
			return ^start
		}
		return end
	})
	if err != nil {
		return ^end, err
	}
	return checked(data, end)
}
