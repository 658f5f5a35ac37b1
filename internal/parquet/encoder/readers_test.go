package encoder

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// With DELTASKIP_SPARK=1, Spark reads the files too. The Python then needs pyspark. Invariants 1 and 2.
func TestOtherProgramsReadRandomFilesBack(t *testing.T) {
	python := os.Getenv("DELTASKIP_PYTHON")
	if python == "" && os.Getenv("CI") != "" {
		t.Fatal("DELTASKIP_PYTHON does not say which Python is to read our files")
	}
	if python == "" {
		t.Skip("NOT TESTED: whether PyArrow and DuckDB read our files. Set DELTASKIP_PYTHON to a Python that has them.")
	}
	dir, readers := t.TempDir(), []string{"PyArrow", "DuckDB"}
	codecs := []leaf.Codec{leaf.CodecUncompressed, leaf.CodecSnappy, leaf.CodecGzip, leaf.CodecZstd, leaf.CodecLZ4Raw, leaf.CodecBrotli}
	spark := os.Getenv("DELTASKIP_SPARK") != ""
	if spark { // it has neither Brotli nor BYTE_STREAM_SPLIT, and DuckDB lacks Hadoop's LZ4
		readers, codecs[5] = []string{"PyArrow", "Spark"}, leaf.CodecLZ4Hadoop
	}
	want := make([][]arrow.Array, 40)
	for seed := range want {
		g := newGenerator(seed)
		fields, o := append(g.fields(3),
			arrow.Field{Name: "flat", Type: leafTypes[seed%len(leafTypes)], Nullable: true}), g.options()
		adjust := o.Adjust
		o.Adjust = func(path string, physical leaf.Physical, c *Column) {
			adjust(path, physical, c)
			if c.Encoding == leaf.EncodingByteStreamSplit && (spark || physical != leaf.Float && physical != leaf.Double) {
				c.Encoding = leaf.EncodingPlain // DuckDB has it only for floats
			}
			c.Codec, c.Bloom.FalsePositives = oneOf(g, codecs...), oneOf(g, 0, 0.01)
		}
		want[seed] = g.batch(fields, 300)
		if seed < 2 { // frames of zstd that this package writes itself
			fields, want[seed] = scatteredColumns(g, 30_000)
			o = Options{Column: Column{Codec: leaf.CodecZstd, Dictionary: NoDictionary}, PagesV2: seed == 1}
		}
		data, _ := encode(t, fields, o, want[seed])
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(seed, ".parquet")), data, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	script := exec.CommandContext(t.Context(), python, "testdata/readers.py", dir, readers[1])
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for seed, columns := range want {
		for _, reader := range readers {
			r := must(
				ipc.NewReader(bytes.NewReader(must(os.ReadFile(filepath.Join(dir, fmt.Sprint(seed, ".", reader)))))))
			got := make([][]string, len(columns))
			for r.Next() {
				for i, c := range r.RecordBatch().Columns() {
					got[i] = append(got[i], textsOf(c)...)
				}
			}
			for i, c := range columns {
				if !slices.Equal(got[i], textsOf(c)) {
					t.Errorf("seed %d: %s reads other values of the type %s: %v", seed, reader, c.DataType(), r.Err())
				}
			}
		}
	}
}
