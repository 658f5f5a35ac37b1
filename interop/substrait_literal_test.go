package interop

import (
	"reflect"
	"testing"

	"github.com/substrait-io/substrait-protobuf/go/substraitpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// The literals are encoded by hand, because not all releases of substrait-protobuf have them.
func TestTimestampsWithoutAPrecision(t *testing.T) {
	varint := func(field protowire.Number, n int64) []byte {
		tag := protowire.AppendTag(nil, field, protowire.VarintType)
		return protowire.AppendVarint(tag, uint64(n))
	}
	for name, tt := range map[string]struct {
		encoded []byte
		want    predicate.Value
		ok      bool
	}{
		"local":            {varint(14, 7), predicate.IntOf(schema.TimestampNTZ, 7), true},
		"before 1970":      {varint(27, -7), predicate.IntOf(schema.Timestamp, -7), true},
		"zero":             {varint(27, 0), predicate.IntOf(schema.Timestamp, 0), true},
		"nullable":         {append(varint(27, 7), varint(50, 1)...), predicate.IntOf(schema.Timestamp, 7), true},
		"a type variation": {encoded: append(varint(27, 7), varint(51, 1)...)},
		"a time of day":    {encoded: varint(17, 7)},
		"another encoding": {encoded: protowire.AppendFixed64(protowire.AppendTag(nil, 27, protowire.Fixed64Type), 7)},
		"empty":            {},
	} {
		var literal substraitpb.Expression_Literal
		if err := proto.Unmarshal(tt.encoded, &literal); err != nil {
			t.Fatal(err)
		}
		if got, ok := value(&literal); ok != tt.ok || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %v, %t; want %v, %t", name, got, ok, tt.want, tt.ok)
		}
	}
}
