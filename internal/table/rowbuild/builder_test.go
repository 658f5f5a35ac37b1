package rowbuild

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
)

func TestALineTouchesOnlyItsOwnColumns(t *testing.T) {
	const columns = 4000
	p := NewBuilder(nil, Options{AddColumns: true, MaxColumns: columns})
	for i := range columns {
		if f := p.AddLine(fmt.Appendf(nil, `{"k%d":1}`, i)); f != nil {
			t.Fatal(f.Reason)
		}
	}
	if first := p.Root.Children[0]; first.Len != 1 || p.Root.Size() < 8*columns*columns {
		t.Errorf("the first column has %d values, and all have %d bytes", first.Len, p.Root.Size())
	}
}

// Invariant 2.
// Lines that leave out keys give the batch that they give with null, also between lines that are refused.
func TestMissingKeysAreNulls(t *testing.T) {
	row, err := schema.ParseType(
		"struct<n long, s string, v variant, o struct<b boolean, p struct<s string>>, " +
			"l array<struct<n int, s string>>>")
	if err != nil {
		t.Fatal(err)
	}
	var draw func(t *rapid.T, typ schema.Type) (sparse, dense string)
	draw = func(t *rapid.T, typ schema.Type) (string, string) {
		var sparse, dense []string
		switch typ.Kind {
		case schema.Struct:
			for _, f := range typ.Nested.Fields {
				value := "null"
				if rapid.Bool().Draw(t, f.Name) {
					var short string
					short, value = draw(t, f.Type)
					sparse = append(sparse, fmt.Sprintf("%q:%s", f.Name, short))
				} else if f.Type.Kind == schema.Variant { // null is a value of this type
					continue
				}
				dense = append(dense, fmt.Sprintf("%q:%s", f.Name, value))
			}
			return "{" + strings.Join(sparse, ",") + "}", "{" + strings.Join(dense, ",") + "}"
		case schema.Array:
			for range rapid.IntRange(0, 3).Draw(t, "elements") {
				short, whole := draw(t, typ.Nested.Elem)
				sparse = append(sparse, short)
				dense = append(dense, whole)
			}
			return "[" + strings.Join(sparse, ",") + "]", "[" + strings.Join(dense, ",") + "]"
		case schema.Boolean:
			return "true", "true"
		}
		text := fmt.Sprintf(`"%d"`, rapid.IntRange(1, 99).Draw(t, "value"))
		return text, text
	}
	mem := arrowtest.Allocator(t)
	rapid.Check(t, func(t *rapid.T) {
		got := NewBuilder(row.Nested.Fields, Options{})
		want := NewBuilder(row.Nested.Fields, Options{})
		for range 2 { // a builder is used again after a batch
			for range rapid.IntRange(1, 12).Draw(t, "lines") {
				sparse, dense := draw(t, row)
				if rapid.Bool().Draw(t, "cut off") {
					_ = got.AddLine([]byte(sparse[:rapid.IntRange(1, len(sparse)-1).Draw(t, "at")]))
				} else if got.AddLine([]byte(sparse)) != nil || want.AppendJSON(want.Root, []byte(dense)) != nil {
					t.Fatalf("%s is refused", sparse)
				}
			}
			a, b := got.Flush(mem), want.Flush(mem)
			defer a.Release()
			defer b.Release()
			if !array.RecordEqual(a, b) {
				t.Fatalf("got %v, want %v", a, b)
			}
		}
	})
}

func TestKeysAreReportedOnceForEachWatcher(t *testing.T) {
	row, _ := schema.ParseType("struct<a int, b struct<c int>, unused int>")
	p := NewBuilder(row.Nested.Fields, Options{IgnoreUnknown: true})
	for range 2 {
		var keys []string
		p.WatchKeys(func(key []byte) { keys = append(keys, string(key)) })
		for _, line := range []string{`{"B":{"c":1}}`, `{"\u0061":null, "b":{"d":1}}`, `{"a":1,"other":2}`} {
			if f := p.AddLine([]byte(line)); f != nil {
				t.Fatal(f.Reason)
			}
		}
		if got := strings.Join(keys, " "); got != "B a other" {
			t.Errorf("got %s", got)
		}
	}
}

func TestAVariantMayBeLargeOrDeep(t *testing.T) {
	fields := []*schema.Field{{Name: "v", Type: schema.Type{Kind: schema.Variant}, Nullable: true}}
	line := func(depth, bytes int) []byte {
		return fmt.Appendf(nil, `{"v":%s"%s"%s}`,
			strings.Repeat("[", depth), strings.Repeat("x", bytes), strings.Repeat("]", depth))
	}
	p := NewBuilder(fields, Options{MaxLineBytes: 16 << 20})
	if f := p.AddLine(line(990, 2<<20)); f == nil || !strings.Contains(f.Reason, "too large for its depth") {
		t.Errorf("both: %v", f)
	}
	if deep, large := p.AddLine(line(990, 1000)), p.AddLine(line(10, 2<<20)); deep != nil || large != nil {
		t.Errorf("deep: %v; large: %v", deep, large)
	}
}

func TestColumnsWithoutValuesShareTheirBuffers(t *testing.T) {
	const columns, rows = 1000, 1000
	var fields []*schema.Field
	for i := range columns {
		kind := []schema.Kind{schema.Long, schema.String, schema.Boolean, schema.Date}[i%4]
		fields = append(fields, &schema.Field{Name: fmt.Sprint("k", i), Type: schema.Type{Kind: kind}, Nullable: true})
	}
	p := NewBuilder(fields, Options{})
	for range rows {
		if f := p.AddLine([]byte(`{"k0":1}`)); f != nil {
			t.Fatal(f.Reason)
		}
	}
	mem := memory.NewCheckedAllocator(memory.NewGoAllocator())
	defer mem.AssertSize(t, 0)
	batch := p.Flush(mem)
	defer batch.Release()
	if bytes := mem.CurrentAlloc(); bytes > 32*rows {
		t.Errorf("the batch takes %d bytes", bytes)
	}
	for i, a := range batch.Columns()[1:] {
		if a.Len() != rows || a.NullN() != rows || a.IsValid(rows-1) {
			t.Errorf("column %d has %d values, and %d are NULL", i+1, a.Len(), a.NullN())
		}
	}
}
