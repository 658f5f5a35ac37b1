package rowfile

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/records"
)

const (
	allColumns = "b boolean, i8 tinyint, i16 smallint, i int, l bigint, f float, d double, n decimal(38,2), " +
		"s string, bin binary, day date, at timestamp, local timestamp_ntz, list array<int>, m map<string,double>, " +
		"st struct<a:string,b:array<string>>"
	allRows = `{"b":true,"i8":-128,"i16":32767,"i":-1,"l":-9223372036854775808,"f":0.1,"d":"NaN",` +
		`"n":-123456789012345678901234567890123456.78,"s":"=a,\"b\"\n","bin":"+/8A","day":"0001-01-01",` +
		`"at":"2026-01-02T03:04:05.000006Z","local":"1969-12-31T23:59:59.999999","list":[1,null],"m":{"k":1e300},` +
		`"st":{"a":"","b":["x"]}}
{}
{"d":-0.0,"s":"","bin":"","list":[],"m":{},"st":{},"at":"1800-01-01T00:00:00Z","day":"+10000-01-01"}
`
)

var readable = []Format{JSONL, CSV, Arrow, Parquet}

// Invariant 3.
func TestRoundTrip(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for columns, rows := range map[string]string{
		allColumns:           allRows,
		"s string":           `{}` + "\n" + `{"s":""}` + "\n" + `{"s":" "}` + "\n{}\n",
		"i int":              "{}\n" + `{"i":1}` + "\n{}\n",
		"a string, b string": "{}\n" + `{"a":"Total"}` + "\n",
		"`=a, b` int, `2026` string, `{c` string": `{"2026":"x"}`,
		"empty date": "",
	} {
		s := schemaOf(t, columns)
		want := written(t, JSONL, s, rows, WriteOptions{})
		for _, f := range readable {
			text := written(t, f, s, rows, WriteOptions{Zone: berlin})
			if text == "" { // JSON lines without a row
				continue
			}
			if got, err := asJSON(pipes(t, Options{}, nil, text).Rows(t.Context(), s)); got != want || err != nil {
				t.Errorf("%s of %.20s: got %s%v, want %s", f, columns, got, err, want)
			}
			if found, err := pipes(t, Options{}, nil, text).Columns(t.Context(), nil); f.Binary() &&
				(err != nil || ddlOf(t, found) != ddlOf(t, s)) {
				t.Errorf("%s: got the columns %v, %v", f, found, err)
			}
		}
	}
}

// containers returns the same rows in every format that shows where it ends.
func containers(t testing.TB) (s *arrow.Schema, rows string, files map[string]string) {
	s, rows = schemaOf(t, orderColumns), cleanRows+cleanRows
	var arrowFile, gzipped, zstandard bytes.Buffer
	w, err := ipc.NewFileWriter(&arrowFile, ipc.WithSchema(s))
	if err == nil {
		err = errors.Join(each(records.ReadJSON(strings.NewReader(rows), s, records.JSONOptions{}), w.Write), w.Close())
	}
	z, other := zstd.NewWriter(&zstandard)
	if err != nil || other != nil {
		t.Fatal(err, other)
	}
	for w, text := range map[io.WriteCloser]string{gzip.NewWriter(&gzipped): written(t, CSV, s, rows,
		WriteOptions{}), z: rows} {
		if _, err := io.WriteString(w, text); errors.Join(err, w.Close()) != nil {
			t.Fatal(err)
		}
	}
	return s, rows, map[string]string{
		"Arrow stream": written(t, Arrow, s, rows, WriteOptions{}), "Arrow file": arrowFile.String(),
		"Parquet": written(t, Parquet, s, rows, WriteOptions{}), "gzip": gzipped.String(), "zstd": zstandard.String(),
	}
}

// Invariant 2.
func TestEveryCutIsAnError(t *testing.T) {
	s, want, files := containers(t)
	for name, file := range files {
		for n := range len(file) + 1 {
			if n < len(file) && !allcases.Includes(5, len(file)-n) {
				continue
			}
			// Arrow's reader keeps some buffers of a file that it refuses.
			r := pipes(t, Options{Allocator: memory.DefaultAllocator}, nil, file[:n])
			if got, err := asJSON(r.Rows(t.Context(), s)); n < len(file) && err == nil {
				t.Errorf("%s: %d of %d bytes are read as %q", name, n, len(file), got)
			} else if n == len(file) && (err != nil || got != want) {
				t.Errorf("%s: got %s%v", name, got, err)
			}
		}
	}
	for text, want := range map[string]string{
		cleanCSV + "3,x":                         "the input is cut off",
		cleanCSV + `3,"x`:                        "a quote is not closed",
		cleanRows + `{"id":3`:                    "line 3",
		strings.Repeat(files["Arrow stream"], 2): "more bytes follow",
	} {
		if _, err := asJSON(pipes(t, Options{}, nil, text).Rows(t.Context(), s)); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// Invariant 2.
func TestFailedOutputHasNoEnd(t *testing.T) {
	s, failure := schemaOf(t, orderColumns), errors.New("the store failed")
	for _, f := range []Format{Arrow, Parquet} {
		var b bytes.Buffer
		err := Write(&b, f, s, func(yield func(arrow.RecordBatch, error) bool) {
			records.ReadJSON(strings.NewReader(cleanRows), s, records.JSONOptions{})(yield)
			yield(nil, failure)
		}, WriteOptions{})
		if _, again := asJSON(pipes(t, Options{}, nil, b.String()).Rows(t.Context(), s)); err != failure ||
			again == nil {
			t.Errorf("%s: writing gave %v, and reading %v", f, err, again)
		}
	}
}

// endless repeats a line, and counts the bytes that were read.
type endless struct {
	line string
	read int
}

func (e *endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = e.line[(e.read+i)%len(e.line)]
	}
	e.read += len(p)
	return len(p), nil
}

// Invariant 5.
func TestPipesStream(t *testing.T) { synctest.Test(t, testPipesStream) } // no tick ends a block early

func testPipesStream(t *testing.T) {
	for header, line := range map[string]string{"id,name\n": "1,a\n", "": `{"id":1}` + "\n"} {
		in := &endless{line: line}
		r := NewReader([]Source{{Name: "in", Open: func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(io.MultiReader(strings.NewReader(header), in)), nil
		}}}, Options{workers: 2})
		for _, err := range r.Rows(t.Context(), schemaOf(t, orderColumns)) {
			if err != nil {
				t.Fatal(err)
			}
			break
		}
		if r.Count() != batchRows || in.read > 1<<20 {
			t.Errorf("the first batch has %d rows, after %d bytes", r.Count(), in.read)
		}
	}
}

func TestSeveralSources(t *testing.T) {
	s, _, files := containers(t)
	r := pipes(t, Options{}, nil, files["Parquet"], "DAY,Id,amount,name\n2026-05-06,7,1,x\n", cleanRows)
	batch, err := r.Whole(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	defer batch.Release()
	if got := batch.Column(0).String(); got != "[1 2 1 2 7 1 2]" || r.Place(6) != "in: row 2" {
		t.Errorf("got %s, and the last row at %s", got, r.Place(6))
	}

	// A column that a source lacks is missing in its rows.
	uneven, err := pipes(t, Options{}, nil, "id\n1\n", cleanCSV).Whole(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	defer uneven.Release()
	if uneven.NumCols() != 4 || uneven.NumRows() != 3 {
		t.Fatalf("got %v, want 4 columns and 3 rows", uneven)
	}
	for c, column := range uneven.Columns() {
		var want []int
		if uneven.ColumnName(c) != "id" {
			want = []int{0}
		}
		if got := slices.Collect(bitset.Each(datacolumn.Missing(column))); !slices.Equal(got, want) {
			t.Errorf("column %s is missing in the rows %v, want %v", uneven.ColumnName(c), got, want)
		}
	}

	for want, r := range map[string]*Reader{
		"MaxUpsertBytes, 500":            pipes(t, Options{}, nil, files["Parquet"], files["Parquet"]),
		"the limit MaxBatchBytes, 8":     pipes(t, Options{MaxBatchBytes: 8}, nil, files["Arrow stream"]),
		"--add-columns, or skip it with": pipes(t, Options{}, nil, `{"other":1}`),
	} {
		r.o.MaxUpsertBytes = 500
		if _, err := r.Whole(t.Context(), s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestColumnsOfJSON(t *testing.T) {
	const text = "\ufeff" + `{"ID":1,"a":{"name":null,"x":1},"none":null}` + "\n\n" + `{"id":2,"n\u00e9u":"}"}`
	r := pipes(t, Options{}, nil, text, `{"late":true}`)
	s, err := r.Columns(t.Context(), schemaOf(t, "name string, id int"))
	if err != nil {
		t.Fatal(err)
	}
	if got := ddlOf(t, s); got != "id int, a struct<x:bigint>, none string, néu string, late boolean" {
		t.Errorf("got %s", got)
	}
	if _, err := asJSON(r.Rows(t.Context(), s)); err != nil || r.Count() != 3 {
		t.Errorf("got %d rows, %v", r.Count(), err)
	}
}

// Invariant 4.
func TestTable(t *testing.T) {
	const rows = `{"id":1000,"s":"\u001b[2J\u202e\n"}` + "\n" + `{"s":"NULL"}` + "\n" + `{"id":3,"s":"漢字"}`
	got := written(t, Table, schemaOf(t, "s string, id int"), rows, WriteOptions{})
	want := `s                    id
─────────────────  ────
"\x1b[2J\u202e\n"  1000
"NULL"             NULL
漢字                  3
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// TestDamagedArrowSchema sets each byte of a schema so that a count there would ask for gigabytes.
func TestDamagedArrowSchema(t *testing.T) {
	s, _, files := containers(t)
	for name, from := range map[string]int{"Arrow stream": 0, "Arrow file": len(files["Arrow file"]) - 300} {
		refused := 0
		for i := from; i < from+300; i++ {
			damaged := files[name][:i] + "\x7f" + files[name][i+1:]
			r := pipes(t, Options{Allocator: memory.DefaultAllocator, Format: Arrow}, nil, damaged)
			if _, err := r.Columns(t.Context(), s); errors.Is(err, errSchema) {
				refused++
			}
		}
		if refused == 0 {
			t.Errorf("%s: no damage was found", name)
		}
	}
}

// FuzzRead: no input causes a panic, with known columns or without.
func FuzzRead(f *testing.F) {
	s, rows, files := containers(f)
	for _, text := range []string{rows, cleanCSV, files["Parquet"], files["Arrow stream"], "T\n\na;b\n1,5;1.2.2026\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r := pipes(t, Options{
			Allocator: memory.DefaultAllocator, MaxBatchBytes: 1 << 20, IgnoreExtra: true,
			Parquet: leaf.Limits{MaxPageBytes: 1 << 20, MaxRows: 1 << 16},
		}, nil, text)
		found, err := r.Columns(t.Context(), nil)
		if err != nil {
			found = s
		}
		r.o.MaxUpsertBytes = 1 << 20
		if batch, err := r.Whole(t.Context(), found); err == nil {
			batch.Release()
		}
	})
}

func TestLongJSONLineNamesTheFlag(t *testing.T) {
	r := pipes(t, Options{MaxLineBytes: 64}, nil, "{}\n"+`{"v":"`+strings.Repeat("x", 100)+"\"}\n")
	_, err := asJSON(r.Rows(t.Context(), schemaOf(t, "v string")))
	if err == nil || !strings.Contains(err.Error(), "line 2") || !strings.HasSuffix(err.Error(), limitAdvice) {
		t.Errorf("got %v", err)
	}
}
