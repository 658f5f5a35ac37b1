package rewrite

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

func typeOf(t testing.TB, sql string) schema.Type {
	typ, err := schema.ParseType(sql)
	if err != nil {
		t.Fatal(err)
	}
	return typ
}

// tableOf returns a table whose columns are written as in SQL.
func tableOf(t testing.TB, columns string) (*action.Metadata, *datafile.Table) {
	text, err := schema.Format(typeOf(t, "struct<"+columns+">").Nested.Fields)
	if err != nil {
		t.Fatal(err)
	}
	m := &action.Metadata{SchemaString: text}
	table, err := datafile.NewStored(&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, m)
	if err != nil {
		t.Fatal(err)
	}
	return m, table
}

// batchOf returns rows that are written as JSON.
func batchOf(t testing.TB, table *datafile.Table, rows string) arrow.RecordBatch {
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, table.ArrowSchema(), strings.NewReader(rows))
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

func TestAValueThatDoesNotFitNamesItsRowAndLeavesNoBuffer(t *testing.T) {
	mem := arrowtest.Allocator(t)
	metadata, before := tableOf(t, "l:array<bigint>")
	_, after := tableOf(t, "l:array<tinyint>")
	c, err := newColumn(Change{Path: []string{"l", "element"}}, metadata, before, after, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	old, _, err := array.RecordFromJSON(mem, before.ArrowSchema(), strings.NewReader(`[{"l":[1,null]},{"l":[2,300]}]`))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Release()
	const first = 10
	_, err = c.apply(old, first, mem)
	if bad, ok := errors.AsType[*datafile.RowError](err); !ok || bad.Row != first+1 || bad.Column != "l.element" {
		t.Errorf("got %v", err)
	}

	fitting := old.NewSlice(0, 1)
	defer fitting.Release()
	changed, err := c.apply(fitting, first, mem)
	if err != nil {
		t.Fatal(err)
	}
	defer changed.Release()
	if got := changed.Column(0).String(); got != "[[1 (null)]]" || !changed.Schema().Equal(after.ArrowSchema()) {
		t.Errorf("got %s, of the type %s", got, changed.Column(0).DataType())
	}
}

func TestChangesOfSlicedRows(t *testing.T) {
	const columns = "n:bigint,s:struct<a:bigint,t:struct<b:bigint,l:array<struct<c:int>>>>"
	const full = `{"n": 1, "s": {"a": 2, "t": {"b": 3, "l": [{"c": 4}, null]}}}`
	const others = `{"n": 5}, {"s": {"a": 6}}`
	tests := []struct {
		name     string
		change   Change
		old, new string // a part of the columns, and its replacement
		want     string
	}{
		{name: "a field gets another type", change: Change{Path: []string{"s", "t", "b"}},
			old: "b:bigint", new: "b:string", want: strings.Replace(full, "3", `"3"`, 1) + "," + others},
		{name: "a field gets an expression", change: Change{Path: []string{"s", "a"}, Using: "s.t.b + n"},
			old: "a:bigint", new: "a:int", want: strings.Replace(full, "2", "4", 1) + `, {"n": 5}, {"s": {}}`},
		{name: "a NULL struct gets no new field", change: Change{Path: []string{"s", "x"}, Using: "7", IsNew: true},
			old: "a:bigint", new: "x:bigint,a:bigint",
			want: strings.Replace(full, `"a"`, `"x": 7, "a"`, 1) + `, {"n": 5}, {"s": {"x": 7, "a": 6}}`},
		{name: "each element gets a new field",
			change: Change{Path: []string{"s", "t", "l", "element", "x"}, Using: "n", IsNew: true},
			old:    "c:int", new: "c:int,x:int", want: strings.Replace(full, `"c"`, `"x": 1, "c"`, 1) + "," + others},
	}
	metadata, before := tableOf(t, columns)
	old := batchOf(t, before, "[{},"+full+","+others+"]").NewSlice(1, 4)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			mem := arrowtest.Allocator(t)
			_, after := tableOf(t, strings.Replace(columns, tt.old, tt.new, 1))
			c, err := newColumn(tt.change, metadata, before, after, predicate.Env{})
			if err != nil {
				t.Fatal(err)
			}
			changed, err := c.apply(old, 0, mem)
			if err != nil {
				t.Fatal(err)
			}
			defer changed.Release()
			got, err := after.Conform(changed, mem)
			if err != nil {
				t.Fatal(err)
			}
			defer got.Release()
			if want := batchOf(t, after, "["+tt.want+"]"); !array.RecordEqual(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

// edgeValues returns values at which casts lose something, in all types that can hold them.
func edgeValues(types []schema.Type, env *predicate.Env) (values []predicate.Value) {
	texts := []string{
		"0", "-0.0", "1", "01", "-1", "0.1", "1.5", "127", "128", "16777217", "9007199254740993", "1e30", "NaN",
		"Infinity", "true", "", "x", "2026-01-31", "2026-01-31 12:00:00.000001",
	}
	for _, n := range []int64{math.MinInt32, math.MaxInt32 - 1, math.MaxInt32, math.MinInt64, math.MaxInt64} {
		texts = append(texts, fmt.Sprint(n))
	}
	for _, t := range types {
		values = append(values, predicate.NullOf(t))
		for _, text := range texts {
			if v, err := predicate.CastValue(predicate.StringOf(text), t, env); err == nil {
				values = append(values, v)
			}
		}
	}
	return values
}

// TestColumnsConvertLikeSingleValues compares apply with exactly. Invariant 1.
func TestColumnsConvertLikeSingleValues(t *testing.T) {
	env := predicate.Env{Zone: time.UTC}
	var types []schema.Type
	for sql := range strings.FieldsSeq("boolean tinyint int bigint float double decimal(5,1) decimal(38,0) string " +
		"binary date timestamp timestamp_ntz") {
		types = append(types, typeOf(t, sql))
	}
	mem := arrowtest.Allocator(t)
	const nulls = 70 // precede the value
	for _, v := range edgeValues(types, &env) {
		metadata, before := tableOf(t, "c:"+v.Type.String())
		b := array.NewRecordBuilder(memory.DefaultAllocator, before.ArrowSchema())
		b.Field(0).AppendNulls(nulls)
		cell.Append(b.Field(0), v)
		old := b.NewRecordBatch()
		for _, to := range types {
			_, after := tableOf(t, "c:"+to.String())
			c, err := newColumn(Change{Path: []string{"c"}, Using: "c"}, metadata, before, after, env)
			if err != nil {
				t.Fatal(err)
			}
			want, refusal := exactly(v, to, &env)
			changed, err := c.apply(old, 0, mem)
			if err != nil {
				bad, ok := errors.AsType[*datafile.RowError](err)
				if !ok || bad.Row != nulls || bad.Err.Error() != fmt.Sprint(refusal) {
					t.Errorf("%s to %s: got %v, want %v", v.SQL(), to, err, refusal)
				}
				continue
			}
			got := cell.OrNull(changed.Column(0), to, nulls)
			if refusal != nil || got.SQL() != want.SQL() || math.Signbit(got.F) != math.Signbit(want.F) {
				t.Errorf("%s to %s: got %s, want %s, %v", v.SQL(), to, got.SQL(), want.SQL(), refusal)
			}
			changed.Release()
		}
	}
}

// BenchmarkApply measures computing the new values of a batch.
func BenchmarkApply(b *testing.B) {
	const rows = 1 << 13
	const row = `{"n": 1234, "s": {"a": 5678, "b": "unchanged"}}`
	metadata, before := tableOf(b, "n:bigint,s:struct<a:bigint,b:string>")
	old := batchOf(b, before, "["+strings.Repeat(row+",", rows-1)+row+"]")
	changes := []struct {
		name, columns string
		change        Change
	}{
		{"type", "n:int", Change{Path: []string{"n"}}},
		{"using", "n:double", Change{Path: []string{"n"}, Using: "n * 100 + s.a"}},
		{"field", "s:struct<a:int,b:string>", Change{Path: []string{"s", "a"}, Using: "s.a + n"}},
	}
	for _, tt := range changes {
		b.Run("change="+tt.name, func(b *testing.B) {
			_, after := tableOf(b, tt.columns)
			c, err := newColumn(tt.change, metadata, before, after, predicate.Env{})
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				changed, err := c.apply(old, 0, memory.DefaultAllocator)
				if err != nil {
					b.Fatal(err)
				}
				changed.Release()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
		})
	}
}
