package base

import (
	"bufio"
	"bytes"
	"cmp"
	"unsafe"
)

// A JSONEncoder spells values as [PrintJSON] does, in memory that it reuses. The zero value works.
type JSONEncoder struct{ text bytes.Buffer }

// Encode returns the JSON of v, without a line break. It is valid until the next call.
func (e *JSONEncoder) Encode(v any) ([]byte, error) {
	e.text.Reset()
	err := PrintJSON(&e.text, v)
	return bytes.TrimSuffix(e.text.Bytes(), []byte("\n")), err
}

// A JSONWriter writes a line of JSON piece by piece, so that its lists needn't fit in memory. It adds the commas. After
// the first error it writes nothing, so the brackets stay open, and the line can't pass for a complete one.
type JSONWriter struct {
	w       *bufio.Writer
	encoder JSONEncoder
	text    string // the argument of Text; a pointer to it saves an allocation
	follows bool   // the next element or key needs a comma
	err     error
}

// PrintObject writes an object as one line. members writes its members.
func PrintObject(w *bufio.Writer, members func(*JSONWriter)) error {
	j := &JSONWriter{w: w}
	j.Object(func() { members(j) })
	j.punctuate('\n')
	return j.err
}

// Err returns the first error.
func (j *JSONWriter) Err() error { return j.err }

// Fail ends the output, unless err is nil.
func (j *JSONWriter) Fail(err error) { j.err = cmp.Or(j.err, err) }

func (j *JSONWriter) punctuate(c byte) {
	if j.err == nil {
		j.err = j.w.WriteByte(c)
	}
}

func (j *JSONWriter) separate() {
	if j.follows {
		j.punctuate(',')
	}
}

// Raw writes a value that is JSON already.
func (j *JSONWriter) Raw(value []byte) {
	j.separate()
	if j.err == nil {
		_, j.err = j.w.Write(value)
	}
	j.follows = true
}

// Value writes any value.
func (j *JSONWriter) Value(v any) {
	text, err := j.encoder.Encode(v)
	j.Fail(err)
	j.Raw(text)
}

// Text writes bytes as a string.
func (j *JSONWriter) Text(text []byte) {
	j.text = unsafe.String(unsafe.SliceData(text), len(text))
	j.Value(&j.text)
	j.text = "" // the caller may change the bytes
}

// Key begins a member of an object. Its value must follow.
func (j *JSONWriter) Key(name []byte) {
	j.Text(name)
	j.punctuate(':')
	j.follows = false
}

// Member writes a member of an object.
func (j *JSONWriter) Member(name string, v any) {
	j.Key([]byte(name))
	j.Value(v)
}

// Array writes an array of the values that elements writes.
func (j *JSONWriter) Array(elements func()) { j.enclose('[', elements, ']') }

// Object writes an object of the members that members writes.
func (j *JSONWriter) Object(members func()) { j.enclose('{', members, '}') }

func (j *JSONWriter) enclose(opening byte, contents func(), closing byte) {
	j.separate()
	j.punctuate(opening)
	j.follows = false
	contents()
	j.punctuate(closing)
	j.follows = true
}
