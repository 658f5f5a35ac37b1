package leaf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/parquet"
)

// A fieldEditor copies Thrift, and replaces some fields.
type fieldEditor struct {
	wire
	// edits has the new type and value of fields by their paths of numbers, such as ".4.3". An empty one drops them.
	edits  map[string]string
	edited int
}

func (e *fieldEditor) appendValue(out []byte, t ThriftType, path string) []byte {
	from := e.pos
	switch {
	case t == ThriftStruct:
		e.structField(t, func(id int16, t ThriftType) { out = e.appendField(out, id, t, path) })
		return append(out, byte(ThriftStop))
	case t == ThriftList && ThriftType(e.buf[from]&0x0f) == ThriftStruct:
		n, _ := e.list()
		out = append(out, e.buf[from:e.pos]...)
		for range n {
			out = e.appendValue(out, ThriftStruct, path)
		}
		return out
	}
	e.skip(t, 0)
	return append(out, e.buf[from:e.pos]...)
}

// appendField writes the field's whole number, so that no field depends on the one before it.
func (e *fieldEditor) appendField(out []byte, id int16, t ThriftType, parent string) []byte {
	path := fmt.Sprintf("%s.%d", parent, id)
	edit, ok := e.edits[path]
	if !ok {
		return e.appendValue(binary.AppendVarint(append(out, byte(t)), int64(id)), t, path)
	}
	e.edited++
	e.skip(t, 0)
	if edit == "" {
		return out
	}
	return append(binary.AppendVarint(append(out, edit[0]), int64(id)), edit[1:]...)
}

// editedStruct returns the struct with which b begins.
func editedStruct(t *testing.T, b []byte, edits map[string]string) []byte {
	t.Helper()
	e := &fieldEditor{buf: b, edits: edits}
	out := e.appendValue(nil, ThriftStruct, "")
	if e.err != nil || e.edited < len(edits) {
		t.Fatalf("%q: %d fields were edited, %v", edits, e.edited, e.err)
	}
	return out
}

func openEdited(t *testing.T, data []byte, edits map[string]string) (*File, error) {
	t.Helper()
	start := int64(len(data)) - FooterBytes(data)
	data = footered(data[len(Magic):start], editedStruct(t, data[start:], edits))
	return Open(bytes.NewReader(data), int64(len(data)), Limits{})
}

// Fields for a fieldEditor.
const (
	dropped     = ""
	aDouble     = "\x07" + "\x00\x00\x00\x00\x00\x00\x00\x00"
	theNumber0  = "\x06\x00"
	theNumber3  = "\x06\x06"
	noStructs   = "\x09\x0c"
	aNumberList = "\x09\x15\x00"
)

// Invariant 2.
func TestFootersWithoutRequiredFields(t *testing.T) {
	data := mixedFile(t)
	chunksOf := func(edits map[string]string) error {
		f, err := openEdited(t, data, edits)
		if err == nil {
			_, err = f.Chunks(0, f.Leaves...)
		}
		return err
	}
	if err := chunksOf(map[string]string{".1": dropped, ".4.2": dropped, ".4.1.2": dropped}); err != nil {
		t.Errorf("fields that are never read: %v", err)
	}
	for _, path := range []string{
		".2", ".3", ".4",
		".2.1", ".2.2", ".2.3", ".2.4", ".2.5",
		".2.10.5.1", ".2.10.5.2", ".2.10.8.1", ".2.10.8.2",
		".4.1", ".4.3", ".4.1.3",
		".4.1.3.1", ".4.1.3.4", ".4.1.3.5", ".4.1.3.7", ".4.1.3.9",
		".4.1.3.13.1", ".4.1.3.13.2", ".4.1.3.13.3",
	} {
		for _, edit := range []string{dropped, aDouble} {
			if err := chunksOf(map[string]string{path: edit}); !errors.Is(err, ErrCorrupt) {
				t.Errorf("field %s as %q: %v", path, edit, err)
			}
		}
	}
}

// Readers ask for no chunk of these files, so Open has to refuse them. Invariant 2.
func TestFootersThatHideRows(t *testing.T) {
	data := mixedFile(t)
	for name, edits := range map[string]map[string]string{
		"no count and no groups":           {".3": dropped, ".4": dropped},
		"no count and an empty list":       {".3": dropped, ".4": noStructs},
		"a count and an empty list":        {".4": noStructs},
		"numbers instead of groups":        {".3": theNumber0, ".4": aNumberList},
		"no counts":                        {".3": theNumber0, ".4.3": dropped},
		"counts of zero, but values":       {".3": theNumber0, ".4.3": theNumber0},
		"a group without columns":          {".4.1": noStructs},
		"a schema without columns":         {".2": "\x09\x1c\x48\x01r\x00"},
		"a repetition that does not exist": {".2.3": theNumber3},
	} {
		if _, err := openEdited(t, data, edits); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, list := range []string{noStructs, "\x09\x00"} { // fastparquet gives an empty list no type
		if f, err := openEdited(t, data, map[string]string{".3": theNumber0, ".4": list}); err != nil || f.Rows != 0 {
			t.Errorf("an empty file with the groups %q: %v", list, err)
		}
	}
}

func TestDecimalsThatAreTooNarrow(t *testing.T) {
	for width, digits := range map[int]int{0: 0, 1: 2, 4: 9, 8: 18, 9: 21, 16: 38, 32: 76} {
		for precision := 1; precision <= 77; precision++ {
			elements := []schemaElement{{children: 1}, {
				typed: true,
				node:  Node{Logical: Decimal, Physical: FixedLenByteArray, Width: width, Precision: precision},
			}}
			_, leaves, err := buildSchema(elements)
			if err != nil || (leaves[0].Logical == Decimal) != (precision <= digits) {
				t.Errorf("%d digits in %d bytes: %v", precision, width, err)
			}
		}
	}
}

// Invariant 2.
func TestPageHeadersWithoutRequiredFields(t *testing.T) {
	withDictionary := stringsFile(t, slices.Repeat([]parquet.ByteArray{[]byte("text")}, 99))
	plain := parquet.WithDictionaryDefault(false)
	version2 := parquet.WithDataPageVersion(parquet.DataPageV2)
	for _, tt := range []struct {
		data  []byte
		paths []string
	}{
		{withDictionary, []string{".1", ".2", ".3", ".7", ".7.1", ".7.2"}},
		{mixedFile(t, plain), []string{".1", ".2", ".3", ".5", ".5.1", ".5.2"}},
		{mixedFile(t, plain, version2), []string{".8", ".8.1", ".8.4", ".8.5", ".8.6"}},
	} {
		for _, path := range tt.paths {
			for _, edit := range []string{dropped, aDouble} {
				w := wire{buf: editedStruct(t, tt.data[len(Magic):], map[string]string{path: edit})}
				if h := w.pageHeader(); !errors.Is(w.err, ErrCorrupt) {
					t.Errorf("field %s as %q: %+v, %v", path, edit, h, w.err)
				}
			}
		}
	}
}
