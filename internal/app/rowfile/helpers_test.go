package rowfile

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

func schemaOf(t testing.TB, ddl string) *arrow.Schema {
	t.Helper()
	typ, err := schema.ParseType("struct<" + ddl + ">")
	if err != nil {
		t.Fatal(err)
	}
	var fields []arrow.Field
	for _, f := range typ.Nested.Fields {
		field, err := datacolumn.ArrowField(datacolumn.StorageField(f))
		if err != nil {
			t.Fatal(err)
		}
		fields = append(fields, field)
	}
	return arrow.NewSchema(fields, nil)
}

// ddlOf is the inverse of schemaOf.
func ddlOf(t testing.TB, s *arrow.Schema) string {
	t.Helper()
	fields, err := schema.FromArrow(s)
	if err != nil {
		t.Fatal(err)
	}
	var columns []string
	for _, f := range fields {
		columns = append(columns, f.Name+" "+f.Type.String())
	}
	return strings.Join(columns, ", ")
}

// pipes returns a reader of inputs that arrive through pipes, in small reads. Its notes are added to notes.
func pipes(t testing.TB, o Options, notes *string, inputs ...string) *Reader {
	var sources []Source
	for _, text := range inputs {
		sources = append(sources, Source{Name: "in", Open: func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(iotest.HalfReader(strings.NewReader(text))), nil
		}})
	}
	if o.Allocator == nil {
		o.Allocator = arrowtest.Allocator(t)
	}
	if notes != nil {
		o.Note = func(note string) { *notes += note + "\n" }
	}
	r := NewReader(sources, o)
	t.Cleanup(r.Close)
	return r
}

// asJSON returns rows as JSON lines.
func asJSON(rows Stream) (string, error) {
	var b strings.Builder
	err := records.WriteJSON(&b, rows)
	return b.String(), err
}

// written returns JSON lines in another format, in batches of two rows.
func written(t testing.TB, f Format, s *arrow.Schema, lines string, o WriteOptions) string {
	t.Helper()
	var b bytes.Buffer
	rows := records.ReadJSON(strings.NewReader(lines), s, records.JSONOptions{BatchRows: 2})
	if err := Write(&b, f, s, rows, o); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
