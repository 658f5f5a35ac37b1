package rowfile

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	pq "github.com/apache/arrow-go/v18/parquet/schema"
)

// parquetWithLevels returns a file with one column, each of whose leaves has the numbers 1 and 2 in the first row, and
// nothing in the second. depth is the number of repeated nodes.
func parquetWithLevels(t *testing.T, column pq.Node, depth int16) string {
	t.Helper()
	var data bytes.Buffer
	root := pq.MustGroup(pq.NewGroupNode("schema", parquet.Repetitions.Required, pq.FieldList{column}, -1))
	w := file.NewParquetWriter(&data, root)
	group, err := w.AppendRowGroupChecked()
	if err != nil {
		t.Fatal(err)
	}
	for range w.NumColumns() {
		c, err := group.NextColumn()
		if err != nil {
			t.Fatal(err)
		}
		def, rep := []int16{depth, depth, 0}, []int16{0, depth, 0}
		if _, err := c.(*file.Int32ColumnChunkWriter).WriteBatch([]int32{1, 2}, def, rep); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return data.String()
}

// inferred returns the columns that a reader finds, and its rows as JSON lines.
func inferred(t *testing.T, r *Reader) (ddl, rows string) {
	t.Helper()
	s, err := r.Columns(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if rows, err = asJSON(r.Rows(t.Context(), s)); err != nil {
		t.Fatal(err)
	}
	return ddlOf(t, s), rows
}

func TestOldListsAndMapsGetTheirTypes(t *testing.T) {
	required, repeated := parquet.Repetitions.Required, parquet.Repetitions.Repeated
	types := pq.ConvertedTypes
	number := func(r parquet.Repetition, name string) pq.Node { return pq.NewInt32Node(name, r, -1) }
	group := func(r parquet.Repetition, name string, t pq.ConvertedType, fields ...pq.Node) pq.Node {
		return pq.Must(pq.NewGroupNodeConverted(name, r, fields, t, -1))
	}
	for _, tt := range []struct {
		name          string
		column        pq.Node
		depth         int16
		typ, firstRow string
	}{
		{"bare numbers", number(repeated, "c"), 1, "array<int>", `[1,2]`},
		{"bare structs", group(repeated, "c", types.None, number(required, "x")),
			1, "array<struct<x:int not null>>", `[{"x":1},{"x":2}]`},
		{"bare in a struct", group(required, "c", types.None, number(repeated, "x")),
			1, "struct<x:array<int> not null>", `{"x":[1,2]}`},
		{"bare, twice", group(repeated, "c", types.None, number(repeated, "x")),
			2, "array<struct<x:array<int> not null>>", `[{"x":[1,2]}]`},
		{"two levels", group(required, "c", types.List, number(repeated, "array")), 1, "array<int>", `[1,2]`},
		{"two levels, twice",
			group(required, "c", types.List, group(repeated, "array", types.List, number(repeated, "array"))),
			2, "array<array<int>>", `[[1,2]]`},
		{"MAP_KEY_VALUE alone", group(required, "c", types.None,
			group(repeated, "map", types.MapKeyValue, number(required, "k"), number(required, "v"))),
			1, "map<int,int>", `{"1":1,"2":2}`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ddl, rows := inferred(t, pipes(t, Options{}, nil, parquetWithLevels(t, tt.column, tt.depth)))
			if ddl != "c "+tt.typ || !strings.HasPrefix(rows, `{"c":`+tt.firstRow+"}\n") {
				t.Errorf("%s: %s", ddl, rows)
			}
		})
	}
	t.Run("keys only", func(t *testing.T) {
		column := group(required, "c", types.Map, group(repeated, "key_value", types.None, number(required, "key")))
		r := pipes(t, Options{}, nil, parquetWithLevels(t, column, 1))
		s, err := r.Columns(t.Context(), nil)
		if err != nil || ddlOf(t, s) != "c map<int,string>" {
			t.Fatal(s, err)
		}
		if err := each(r.Rows(t.Context(), s), func(arrow.RecordBatch) error { return nil }); err != nil {
			t.Error(err)
		}
	})
}

func TestTypesOfFoldersChangeNoValue(t *testing.T) {
	for _, tt := range []struct{ folders, typ string }{
		{"1 2 2", "bigint"},
		{"1.5 1.5 2", "double"},
		{"2026-01-05 2026-01-06", "date"},
		{"1.1 1.10 1.2", "string"},
		{"1000 1e3", "string"},
		{"2026.1.5 2026.1.6", "string"},
		{"01-02-2026", "string"},
		{"1 NA", "string"},
		{"1 1,000", "string"},
	} {
		t.Run(tt.folders, func(t *testing.T) {
			open := func(context.Context) (io.ReadCloser, error) {
				return io.NopCloser(strings.NewReader(`{"id":1}`)), nil
			}
			var sources []Source
			for text := range strings.FieldsSeq(tt.folders) {
				sources = append(sources, Source{Name: text, Open: open, Folders: FolderValues("p=" + text)})
			}
			r := NewReader(sources, Options{})
			defer r.Close()
			if ddl, rows := inferred(t, r); ddl != "id bigint, p "+tt.typ {
				t.Errorf("%s: %s", ddl, rows)
			}
		})
	}
}

func TestALaterSourceGivesNestedNullsTheirType(t *testing.T) {
	stream := func(typ arrow.DataType) string {
		var b bytes.Buffer
		s := arrow.NewSchema([]arrow.Field{{Name: "c", Type: typ, Nullable: true}}, nil)
		if err := ipc.NewWriter(&b, ipc.WithSchema(s)).Close(); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	for want, around := range map[string]func(arrow.DataType) arrow.DataType{
		"c array<int>":      func(t arrow.DataType) arrow.DataType { return arrow.LargeListOf(t) },
		"c map<string,int>": func(t arrow.DataType) arrow.DataType { return arrow.MapOf(arrow.BinaryTypes.String, t) },
		"c struct<x:array<int>>": func(t arrow.DataType) arrow.DataType {
			return arrow.StructOf(arrow.Field{Name: "x", Type: arrow.ListOf(t), Nullable: true})
		},
	} {
		nulls, numbers := stream(around(arrow.Null)), stream(around(arrow.PrimitiveTypes.Int32))
		if ddl, _ := inferred(t, pipes(t, Options{}, nil, nulls, numbers, nulls)); ddl != want {
			t.Errorf("%s, want %s", ddl, want)
		}
	}
}
