package rowfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/records"
)

// allocated returns how many bytes a call allocates.
func allocated(call func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestARowOfDelimitersTakesLittleMemory(t *testing.T) {
	const n = 2 << 20
	commas := strings.Repeat(",", n)
	for text, want := range map[string]string{
		"a,b\n1,2\n" + commas + "\n3,4\n": "<nil>",
		"a,b\n1,2\n" + commas + "x\n":     fmt.Sprintf("line 3 has %d fields, not 2", n+1),
		"a" + commas + "\n":               fmt.Sprintf("it has %d columns and fields", n+1),
	} {
		var err error
		rows := pipes(t, Options{}, nil, text).Rows(t.Context(), schemaOf(t, "a int, b int"))
		memory := allocated(func() { _, err = asJSON(rows) })
		if !strings.Contains(fmt.Sprint(err), want) || memory > 20*n {
			t.Errorf("%d bytes and %v, want %s", memory, err, want)
		}
	}
}

// A repeating pipe has no end.
type repeating struct {
	text string
	read int
}

func (e *repeating) Read(p []byte) (int, error) {
	n := copy(p, e.text[e.read%len(e.text):])
	e.read += n
	return n, nil
}

func TestAnUpsertEndsAtItsLimit(t *testing.T) {
	for _, known := range []*arrow.Schema{nil, schemaOf(t, "id long, name string")} {
		for header, row := range map[string]string{"id,name\n": "17,some text\n", "": `{"id":17,"name":"a"}` + "\n"} {
			open := func(context.Context) (io.ReadCloser, error) {
				return io.NopCloser(io.MultiReader(strings.NewReader(header), &repeating{text: row})), nil
			}
			o := Options{MaxUpsertBytes: 100_000, Allocator: arrowtest.Allocator(t)}
			r := NewReader([]Source{{Name: "in", Open: open}}, o)
			s, err := r.Columns(t.Context(), known)
			if err == nil {
				_, err = r.Whole(t.Context(), s)
			}
			if !strings.Contains(fmt.Sprint(err), "the limit MaxUpsertBytes, 100000") {
				t.Errorf("%s: %v", row, err)
			}
			r.Close()
		}
	}
}

func TestTheLimitOfAnUpsertCountsItsRows(t *testing.T) {
	const rows = 1000
	r := pipes(t, Options{MaxUpsertBytes: UpsertBytes(rows, 8*rows) - 1}, nil, "id\n"+strings.Repeat("7\n", rows))
	_, err := r.Whole(t.Context(), schemaOf(t, "id long"))
	if !strings.Contains(fmt.Sprint(err), "the limit MaxUpsertBytes") {
		t.Error(err)
	}
}

func TestAnUpsertJustWithinItsLimitHasAllRows(t *testing.T) {
	const rows = 1000
	o := Options{MaxUpsertBytes: UpsertBytes(rows, 8*rows), blockRows: 100}
	r := pipes(t, o, nil, "id\n"+strings.Repeat("7\n", rows))
	s, err := r.Columns(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	batch, err := r.Whole(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	defer batch.Release()
	if batch.NumRows() != rows || batch.Column(0).Len() != rows {
		t.Errorf("%d rows, and %d values", batch.NumRows(), batch.Column(0).Len())
	}
}

func TestCompressedBuffersCountTogether(t *testing.T) {
	const rows, columnBytes = 10_000, 80_000
	batch, err := records.Batch(make([]struct{ A, B, C int64 }, rows))
	if err != nil {
		t.Fatal(err)
	}
	defer batch.Release()
	var stream, file bytes.Buffer
	sw := ipc.NewWriter(&stream, ipc.WithSchema(batch.Schema()), ipc.WithZstd())
	fw, err := ipc.NewFileWriter(&file, ipc.WithSchema(batch.Schema()), ipc.WithZstd())
	if err := errors.Join(err, sw.Write(batch), sw.Close(), fw.Write(batch), fw.Close()); err != nil {
		t.Fatal(err)
	}
	for _, data := range []string{stream.String(), file.String()} {
		for limit, want := range map[int64]error{
			3 * columnBytes: nil,
			2 * columnBytes: largeBatchError(2 * columnBytes),
		} {
			r := pipes(t, Options{MaxBatchBytes: limit}, nil, data)
			_, err := asJSON(r.Rows(t.Context(), batch.Schema()))
			if !errors.Is(err, want) || err == nil && r.Count() != rows {
				t.Errorf("with a limit of %d: %d rows, %v", limit, r.Count(), err)
			}
		}
	}
}
