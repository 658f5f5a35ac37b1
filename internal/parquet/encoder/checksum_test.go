package encoder

import (
	"bytes"
	"errors"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// readFirstLeaf returns the values of the first column in the first row group.
func readFirstLeaf(f *leaf.File) (texts []string, _ error) {
	chunk := must(f.Chunks(0, f.Leaves[0]))[0]
	c := f.Column(chunk, leaf.Values, memory.DefaultAllocator)
	defer c.Close()
	for c.Done() < chunk.Entries {
		values, err := readArray(c, 100)
		if err != nil {
			return nil, err
		}
		texts = append(texts, textsOf(values)...)
		values.Release()
	}
	return texts, nil
}

// The headers of pages are flipped too. No checksum covers them, but their numbers must fit the page. Invariant 5.
func TestNoFlippedBitOfAPageIsReadAsAValue(t *testing.T) {
	for _, o := range []Options{
		{Column: Column{Dictionary: NoDictionary}},
		{Column: Column{Dictionary: DictionaryUntilFull, Codec: leaf.CodecSnappy}},
		{Column: Column{Dictionary: DictionaryUntilFull, Codec: leaf.CodecZstd}, PagesV2: true},
	} {
		o.PageBytes, o.StepRows = 32, 4
		fields, columns := column(arrow.PrimitiveTypes.Int64, `[7, null, 1, 900, 7, 7, null, 3, 5, 1, 1, 2]`)
		data, _ := encode(t, fields, o, columns)
		f, want := open(data), textsOf(columns...)
		chunk := must(f.Chunks(0, f.Leaves[0]))[0]
		for bit := 8 * chunk.Offset; bit < 8*(chunk.Offset+chunk.Bytes); bit++ {
			data[bit/8] ^= 1 << (bit % 8)
			if got, err := readFirstLeaf(f); err == nil && !slices.Equal(got, want) {
				t.Errorf("%+v: bit %d of byte %d gives %v", o.Column, bit%8, bit/8, got)
			}
			data[bit/8] ^= 1 << (bit % 8)
		}
	}
}

// A release without checksums of pages wrote testdata/no-checksums.parquet. Invariant 5.
func TestCopiesOfOldRowGroupsGetChecksums(t *testing.T) {
	fields, columns := column(arrow.PrimitiveTypes.Int64, `[1, null, 3]`)
	data := must(os.ReadFile("testdata/no-checksums.parquet"))
	format := must(NewFormat(fields, Options{Recipe: "one"}))
	if !format.CanCopy(open(data)) || must(Load(open(data), 0)).Chunks[0].HasChecksums() {
		t.Fatal("the file must be one that can be copied, and that has no checksums of pages")
	}
	var out bytes.Buffer
	w := format.NewWriter(&out)
	if err := errors.Join(w.CopyRowGroup(must(Load(open(data), 0)), nil), w.Close()); err != nil {
		t.Fatal(err)
	}
	checkValues(t, out.Bytes(), fields, columns)
	if !must(Load(open(out.Bytes()), 0)).Chunks[0].HasChecksums() {
		t.Error("the copy has no checksums")
	}
}

// Invariant 5.
func TestFooterNamesWriterAndCalendar(t *testing.T) {
	fields, columns := column(arrow.FixedWidthTypes.Date32, `["0001-01-01"]`)
	for _, o := range []Options{{}, {Recipe: "one"}} {
		data, _ := encode(t, fields, o, columns)
		f := open(data)
		if !regexp.MustCompile(`^deltaskip version [^\s(]+$`).MatchString(f.CreatedBy) || !Wrote(f.CreatedBy) {
			t.Errorf("created by %q", f.CreatedBy)
		}
		if version, _ := f.Metadata("org.apache.spark.version"); version < "3.1.0" || f.Leaves[0].OldCalendar {
			t.Errorf("Spark's version is %q", version)
		}
	}
	if Wrote("deltaskipper version 1") {
		t.Error("another writer passes as this one")
	}
}

// readArray returns the next n entries of a flat leaf.
func readArray(c *leaf.Column, n int) (arrow.Array, error) {
	var e leaf.Entries
	defer e.Release()
	if err := c.Read(&e, leaf.Selection{Entries: n}); err != nil {
		return nil, err
	}
	return e.Array(0), nil
}
