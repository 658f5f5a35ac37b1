package rowfile

import (
	"bytes"
	"errors"
	"runtime"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// filesWithViews returns a stream and a file whose batch has metadata, and views in a column and in a dictionary.
func filesWithViews(t *testing.T, text string) map[string]string {
	views, _, err1 := array.FromJSON(memory.DefaultAllocator, arrow.BinaryTypes.StringView,
		strings.NewReader(`["`+text+`"]`))
	indexes, _, err2 := array.FromJSON(memory.DefaultAllocator, arrow.PrimitiveTypes.Int8, strings.NewReader("[0]"))
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	encoded := &arrow.DictionaryType{IndexType: indexes.DataType(), ValueType: views.DataType()}
	s := arrow.NewSchema([]arrow.Field{{Name: "a", Type: views.DataType()}, {Name: "b", Type: encoded}}, nil)
	columns := []arrow.Array{views, array.NewDictionaryArray(encoded, indexes, views)}
	batch := array.NewRecordBatchWithMetadata(s, columns, 1, arrow.NewMetadata([]string{"k"}, []string{"v"}))
	var stream, file bytes.Buffer
	sw := ipc.NewWriter(&stream, ipc.WithSchema(s))
	fw, err := ipc.NewFileWriter(&file, ipc.WithSchema(s))
	if err == nil {
		err = errors.Join(sw.Write(batch), sw.Close(), fw.Write(batch), fw.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{"stream": stream.String(), "file": file.String()}
}

// TestDamagedArrowBatch sets each byte so that a count there would ask for gigabytes.
func TestDamagedArrowBatch(t *testing.T) {
	const text = "too long to fit into a view"
	s := schemaOf(t, "a string, b string")
	read := func(data string) (string, error) {
		o := Options{Allocator: memory.DefaultAllocator, Format: Arrow, MaxBatchBytes: 1 << 20}
		return asJSON(pipes(t, o, nil, data).Rows(t.Context(), s))
	}
	for name, data := range filesWithViews(t, text) {
		if got, err := read(data); err != nil || strings.Count(got, text) != 2 {
			t.Fatalf("%s: got %s, %v", name, got, err)
		}
		refused := 0
		for i := range len(data) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			if _, err := read(data[:i] + "\x7f" + data[i+1:]); errors.Is(err, errBatch) {
				refused++
			}
			if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > maxMetadataBytes {
				t.Errorf("%s, byte %d: %d bytes were allocated", name, i, after.TotalAlloc-before.TotalAlloc)
			}
		}
		if refused == 0 {
			t.Errorf("%s: no damage was found", name)
		}
	}
}
