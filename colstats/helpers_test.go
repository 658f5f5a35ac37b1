package colstats

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
)

// newLayout makes a layout with a demand for every leaf of a schema. The schema is written like "x long, s.a string, p
// date". The columns named in partition are partition columns.
func newLayout(t testing.TB, fields string, partition ...string) *Layout {
	t.Helper()
	var schemaFields []string
	for f := range strings.SplitSeq(fields, ", ") {
		name, typ, _ := strings.Cut(f, " ")
		path := strings.Split(name, ".")
		field := fmt.Sprintf("%q", typ)
		for i, p := range slices.Backward(path) {
			field = fmt.Sprintf(`{"name":%q,"type":%s,"nullable":true,"metadata":{}}`, p, field)
			if i > 0 {
				field = `{"type":"struct","fields":[` + field + `]}`
			}
		}
		schemaFields = append(schemaFields, field)
	}
	return layoutOf(t, `{"type":"struct","fields":[`+strings.Join(schemaFields, ",")+`]}`, partition...)
}

// layoutOf makes a layout with a demand for every leaf of a schema.
func layoutOf(t testing.TB, schemaString string, partition ...string) *Layout {
	t.Helper()
	table, err := schema.Parse(schemaString, partition, nil)
	if err != nil {
		t.Fatal(err)
	}
	layout := &Layout{Table: table}
	var add func(fields []*schema.Field, path []string)
	add = func(fields []*schema.Field, path []string) {
		for _, f := range fields {
			path := append(slices.Clone(path), f.Name)
			if f.Type.Kind == schema.Struct {
				add(f.Type.Nested.Fields, path)
				continue
			}
			c, err := table.Lookup(path...)
			if err != nil {
				t.Fatal(err)
			}
			layout.Demands = append(layout.Demands, Demand{Column: c, Bounds: true, Nulls: true})
		}
	}
	add(table.Fields, nil)
	return layout
}

// describe returns the facts of a row as text: "[1, 2]", "no NULL", "all NULL", "NaN?", in this order, or "nothing".
func describe(f *Facts, row int) string {
	var known []string
	if IsSet(f.Bounded, row) && f.Lower != nil {
		known = append(known, "["+boundString(f.Lower, row)+", "+boundString(f.Upper, row)+"]")
	}
	for _, bit := range []struct {
		bitmap []uint64
		name   string
	}{{f.NoNull, "no NULL"}, {f.AllNull, "all NULL"}} {
		if IsSet(bit.bitmap, row) {
			known = append(known, bit.name)
		}
	}
	if IsSet(f.MayNaN, row) && IsSet(f.Bounded, row) {
		known = append(known, "NaN?")
	}
	if len(known) == 0 {
		return "nothing"
	}
	return strings.Join(known, ", ")
}

func boundString(a arrow.Array, row int) string {
	return strings.ReplaceAll(a.ValueStr(row), MaxString, `\xff`)
}

// describeFile returns the facts about a layout's columns in one file as text.
func describeFile(t testing.TB, layout *Layout, f *File, o Options) []string {
	t.Helper()
	o.Allocator = arrowtest.Allocator(t)
	b := NewBuilder(layout, o)
	defer b.Close()
	if err := b.Append(f); err != nil {
		t.Fatal(err)
	}
	return describeBatch(b.Flush(), 0)
}

// describeBatch returns the facts in one row of a batch as text, and releases the batch.
func describeBatch(b *Batch, row int) []string {
	defer b.Release()
	facts := make([]string, len(b.facts))
	for i := range facts {
		facts[i] = describe(b.Facts(i), row)
	}
	return facts
}

// quoted returns s as a JSON string.
func quoted(s string) string {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err)
	}
	return string(b)
}
