package lookup

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/keys"
)

// NullN writes to an array whose count is unknown. If two callers had that array, they would race.
func TestCallsForOneKeyShareNoUncountedArray(t *testing.T) {
	mem := memory.NewGoAllocator()
	numbers, _, err := array.FromJSON(mem, arrow.PrimitiveTypes.Int64, strings.NewReader("[1, null]"))
	if err != nil {
		t.Fatal(err)
	}
	offsets := memory.NewBufferBytes(arrow.Int32Traits.CastToBytes([]int32{0, 1, 2}))
	elements := array.NewSliceData(numbers.Data(), 0, 2) // a slice doesn't know its count
	listType := arrow.ListOf(numbers.DataType())
	lists := array.NewData(listType, 2, []*memory.Buffer{nil, offsets}, []arrow.ArrayData{elements}, 0, 0)
	fields := []arrow.Field{{Name: "number", Type: numbers.DataType(), Nullable: true}, {Name: "list", Type: listType}}
	batch := array.NewRecordBatch(arrow.NewSchema(fields, nil), []arrow.Array{numbers, array.MakeFromData(lists)}, 2)

	first, second := &Call{}, &Call{}
	g := &group{askers: [][]*Call{{first}, {first, second}}}
	matches := []keys.Match{{Row: 5, Key: 0}, {Row: 9, Key: 1}}
	g.handOut([]Placed{{batch, "file", 10, matches}})
	if len(first.found.Rows) != 2 || len(second.found.Rows) != 1 {
		t.Fatalf("the calls have %d and %d rows, want 2 and 1", len(first.found.Rows), len(second.found.Rows))
	}
	var check func(a, b arrow.ArrayData)
	check = func(a, b arrow.ArrayData) {
		if a == b && a.NullN() == array.UnknownNullCount {
			t.Errorf("the calls share an array of type %s whose NULLs aren't counted", a.DataType())
		}
		for i, child := range a.Children() {
			check(child, b.Children()[i])
		}
	}
	for c := range fields {
		check(first.found.Rows[1].Column(c).Data(), second.found.Rows[0].Column(c).Data())
	}
	if !second.found.Rows[0].Column(0).IsNull(0) {
		t.Errorf("the second call has the row %v", second.found.Rows[0])
	}
}
