package interop

import (
	"slices"
	"testing"

	"github.com/substrait-io/substrait-protobuf/go/substraitpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Another extension's "lt" may mean anything. The message is encoded by hand, because current releases have no URIs.
func TestAFunctionBelongsToTheURIThatItNames(t *testing.T) {
	const (
		standard = "https://github.com/substrait-io/substrait/blob/main/extensions/functions_comparison.yaml"
		uris     = 1 // the field extension_uris
		future   = 99
	)
	varint := func(field protowire.Number, n uint64) []byte {
		return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), n)
	}
	nested := func(field protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), slices.Concat(parts...))
	}
	uri := func(field protowire.Number, anchor uint64, text string) []byte {
		return nested(field, varint(1, anchor), nested(2, []byte(text)))
	}
	less := func(anchor uint64) []byte { // the function has the same anchor as its URI
		return nested(2, nested(3, varint(1, anchor), varint(2, anchor), nested(3, []byte("lt"))))
	}
	encoded := slices.Concat(
		uri(uris, 0, standard), less(0),
		uri(uris, 1, "other.yaml"), less(1),
		uri(future, 2, standard), less(2),
	)
	var m substraitpb.ExtendedExpression
	if err := proto.Unmarshal(encoded, &m); err != nil {
		t.Fatal(err)
	}
	names, err := functions(&m)
	if err != nil || names[0] != "lt" || names[1] == "lt" || names[2] == "lt" {
		t.Errorf("got %v, %v", names, err)
	}
}
