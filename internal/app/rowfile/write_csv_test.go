package rowfile

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/records"
)

// plainField is the reference for a string in CSV.
func plainField(text string, verbatim bool) string {
	guard := !verbatim && needsGuard(text)
	if guard {
		text = "'" + text
	}
	if guard || text == "" || strings.ContainsAny(text, ",;\t|\"\r\n") || strings.TrimSpace(text) != text ||
		isTotal(text) {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}

func only(batch arrow.RecordBatch) Stream {
	return func(yield func(arrow.RecordBatch, error) bool) { yield(batch, nil) }
}

// Invariant 4.
func TestStringsAreWrittenAsOneByOne(t *testing.T) {
	parts := strings.Split("a~a~a~b c~é~\xff~ ~\u00a0~\v~'~=~-~@~\t~\n~\r~,~;~|~\"~Total~ſum~totalſ~s~:~"+
		"a text that is longer than a short one", "~")
	s := schemaOf(t, "s string")
	b := array.NewStringBuilder(arrowtest.Allocator(t))
	defer b.Release()
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		verbatim := r.IntN(4) == 0
		var lines []string
		for range 1 + r.IntN(100) {
			var text string
			for range r.IntN(4) {
				text += pick(r, parts...)
			}
			if r.IntN(8) == 0 {
				b.AppendValues([]string{text}, []bool{false})
				lines = append(lines, "\n")
			} else {
				b.Append(text)
				lines = append(lines, plainField(text, verbatim)+"\n")
			}
		}
		a := b.NewArray()
		whole := array.NewRecordBatch(s, []arrow.Array{a}, int64(a.Len()))
		from := r.IntN(len(lines))
		to := from + r.IntN(len(lines)-from+1)
		batch := whole.NewSlice(int64(from), int64(to))
		var got strings.Builder
		err := Write(&got, CSV, s, only(batch), WriteOptions{Verbatim: verbatim})
		if want := "s\n" + strings.Join(lines[from:to], ""); err != nil || got.String() != want {
			t.Errorf("seed %d: got %q, %v; want %q", seed, got.String(), err, want)
		}
		batch.Release()
		whole.Release()
		a.Release()
	}
}

func TestWritingAllocatesNothingForAValue(t *testing.T) {
	const copies = 1000
	s := schemaOf(t, allColumns)
	lines := strings.Repeat(strings.ReplaceAll(allRows, "+10000", "2026"), copies) // such a year is formatted by fmt
	for batch, err := range records.ReadJSON(strings.NewReader(lines), s, records.JSONOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range []Format{CSV, JSONL} {
			write := func() { err = Write(io.Discard, f, s, only(batch), WriteOptions{}) }
			allocations := testing.AllocsPerRun(1, write)
			if err != nil || allocations >= copies {
				t.Errorf("%s: %v allocations, %v", f, allocations, err)
			}
		}
	}
}

func TestTheFirstColumnWithoutTextIsNamed(t *testing.T) {
	s := schemaOf(t, "a array<string>, b array<string>")
	b := array.NewRecordBuilder(memory.DefaultAllocator, s)
	for k, texts := range [][]string{{"x", "\xfe", "\xfd"}, {"\xff", "x", "x"}} {
		lists := b.Field(k).(*array.ListBuilder)
		for _, text := range texts {
			lists.Append(true)
			lists.ValueBuilder().(*array.StringBuilder).Append(text)
		}
	}
	var out strings.Builder
	err := Write(&out, CSV, s, only(b.NewRecordBatch()), WriteOptions{})
	if err == nil || !strings.HasPrefix(err.Error(), `column a: column element: "\xfe" is not valid`) || out.Len() > 0 {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
