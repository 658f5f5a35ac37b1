package colstats

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// Invariant 1.
func TestZeroNullsNeedABound(t *testing.T) {
	for typ, bound := range map[string]string{
		"byte": "1", "short": "1", "integer": "1", "long": "1",
		"boolean": "true", "binary": `"a"`, "float": "1", "double": `"NaN"`, "decimal(12,2)": "1",
		"string": `""`, "date": `"2024-01-01"`,
		"timestamp": `"2024-01-01T00:00:00Z"`, "timestamp_ntz": `"2024-01-01T00:00:00"`,
	} {
		for _, demanded := range []bool{false, true} {
			layout := newLayout(t, "c "+typ)
			layout.Demands[0].Bounds = demanded
			for text, want := range map[string]bool{
				stats("", ""):         false,
				stats("null", "null"): false,
				stats(bound, ""):      true,
				stats("", bound):      true,
			} {
				got := describeFile(t, layout, &File{Stats: text}, Options{})[0]
				if strings.Contains(got, "no NULL") != want {
					t.Errorf("%s, bounds demanded %t: %s proves %s", typ, demanded, text, got)
				}
			}
		}
	}
}

func TestZeroNullsWithoutBoundsByWriter(t *testing.T) {
	for _, tt := range []struct {
		typ   string
		trust Trust
		want  string
	}{
		{"long", FullTrust, "no NULL"},
		{"boolean", FullTrust, "no NULL"},
		{"binary", 0, "nothing"},
		{"boolean", 0, "nothing"},
		{"variant", 0, "nothing"},
		{"boolean", TrustOf("delta-rs:py-1.8.0", "WRITE"), "nothing"},
	} {
		got := describeFile(t, newLayout(t, "c "+tt.typ), &File{Stats: stats("", "")}, Options{Trust: tt.trust})[0]
		if got != tt.want {
			t.Errorf("%s with the trust %d: got %s, want %s", tt.typ, tt.trust, got, tt.want)
		}
	}
}

func TestZeroNullsInARecord(t *testing.T) {
	m := newArrayMaker(t)
	layout := newLayout(t, "c long")
	layout.Demands[0].Bounds = false
	for _, tt := range []struct {
		name   string
		bounds namedArray
		want   string
		gaps   int
	}{
		{"a bound", m.group("minValues", m.longs("c", "[1]")), "no NULL", 0},
		{"a null bound", m.group("minValues", m.longs("c", "[null]")), "nothing", 0},
		{"a bound without a type", m.group("minValues", namedArray{"c", array.NewNull(1)}), "nothing", 2},
		{"bounds of another column", m.group("maxValues", m.longs("d", "[1]")), "nothing", 2},
		{"only what is demanded", m.longs("size", "[1]"), "no NULL", 0},
	} {
		record := m.record(m.longs("numRecords", "[3]"), m.group("nullCount", m.longs("c", "[0]")), tt.bounds)
		for b, err := range BatchesFromRecord(layout, record, Options{Allocator: m.mem}) {
			if err != nil {
				t.Fatal(err)
			}
			if got := describe(b.Facts(0), 0); got != tt.want {
				t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
			}
		}
		if gaps := Gaps(layout, record.Schema(), Options{}); len(gaps) != tt.gaps {
			t.Errorf("%s: got the gaps %v, want %d", tt.name, gaps, tt.gaps)
		}
	}
}

// Invariants 1 and 3.
func TestDecimalMinimumNeedsItsMaximum(t *testing.T) {
	m := newArrayMaker(t)
	layout := newLayout(t, "c decimal(6,2)")
	for _, tt := range []struct{ least, greatest, want string }{
		{"1999", "null", "no NULL"},
		{"null", "25", "[-9999.99, 25], no NULL"},
		{"19", "25", "[19, 25], no NULL"},
	} {
		if got := describeFile(t, layout, &File{Stats: stats(tt.least, tt.greatest)}, Options{})[0]; got != tt.want {
			t.Errorf("as text: got %s, want %s", got, tt.want)
		}
		for _, typ := range []arrow.DataType{
			&arrow.Decimal64Type{Precision: 6, Scale: 2},
			&arrow.Decimal128Type{Precision: 6, Scale: 2},
		} {
			raw := rawOfBounds(arrayOf(t, m.mem, typ, "["+tt.least+"]"), arrayOf(t, m.mem, typ, "["+tt.greatest+"]"))
			if got := describeRaw(t, layout, raw, Options{Allocator: m.mem})[0]; got != tt.want {
				t.Errorf("as %s: got %s, want %s", typ, got, tt.want)
			}
		}
	}
}
