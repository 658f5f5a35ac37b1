package variants

import (
	"bytes"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/variant"
)

// The ids of the keys in dictionary.
const letter, bracket, emoji = 0, 1, 2

func dictionary(t testing.TB) variant.Metadata {
	metadata, err := variant.NewMetadata([]byte("\x01\x03\x00\x01\x04\x08a（😀"))
	if err != nil {
		t.Fatal(err)
	}
	return metadata
}

// object encodes an object whose first key is true, and whose second key has a value.
func object(first, second byte, value ...byte) []byte {
	return append([]byte{2, 2, first, second, 0, 1, byte(1 + len(value)), 4}, value...)
}

func list(element []byte) []byte { return append([]byte{3, 1, 0, byte(len(element))}, element...) }

func TestOrdersOfKeys(t *testing.T) {
	for _, tt := range []struct {
		name  string
		value []byte
		want  string // empty if the value is invalid
	}{
		{"UTF-8", object(bracket, emoji, 0), `{"（":true,"😀":null}`},
		{"UTF-16", object(emoji, bracket, 0), `{"（":null,"😀":true}`},
		{"both", object(bracket, emoji, list(object(emoji, bracket, 0))...), `{"（":true,"😀":[{"（":null,"😀":true}]}`},
		{"neither", object(emoji, letter, 0), ""},
		{"duplicate key", object(emoji, emoji, 0), ""},
		{"truncated", object(emoji, bracket, 0)[:5], ""},
	} {
		var got []byte
		v, err := Parse(dictionary(t), tt.value)
		if err == nil {
			got, err = v.MarshalJSON()
		}
		if string(got) != tt.want {
			t.Errorf("%s: got %s, %v", tt.name, got, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(list(object(emoji, bracket, 0)))
	f.Add([]byte{0x7e, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, value []byte) {
		before := bytes.Clone(value)
		v, err := Parse(dictionary(t), value)
		if !bytes.Equal(value, before) {
			t.Error("the input has changed")
		}
		if err == nil && len(v.Bytes()) != len(value) {
			t.Errorf("%x became %x", value, v.Bytes())
		}
	})
}
