package scan_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file writes data files in random formats.

// A fileFormat has the choices that both writers offer.
type fileFormat struct {
	byArrow         bool
	codec           compress.Compression
	groupRows       int
	pageBytes       int
	stepRows        int // between two checks of a page's size
	dictionaryBytes int
	pagesV2         bool
	pageIndex       bool
	statistics      bool
	decimalsAsBytes bool
}

var (
	fastCodecs = []compress.Compression{compress.Codecs.Uncompressed, compress.Codecs.Snappy, compress.Codecs.Lz4Raw}
	slowCodecs = []compress.Compression{compress.Codecs.Zstd, compress.Codecs.Gzip}
)

// encodings are those that a leaf without a dictionary may have, by its physical type.
var encodings = map[parquet.Type][]parquet.Encoding{
	parquet.Types.Boolean: {parquet.Encodings.Plain, parquet.Encodings.RLE},
	parquet.Types.Int32: {
		parquet.Encodings.Plain, parquet.Encodings.DeltaBinaryPacked, parquet.Encodings.ByteStreamSplit,
	},
	parquet.Types.Int64: {
		parquet.Encodings.Plain, parquet.Encodings.DeltaBinaryPacked, parquet.Encodings.ByteStreamSplit,
	},
	parquet.Types.Float:  {parquet.Encodings.Plain, parquet.Encodings.ByteStreamSplit},
	parquet.Types.Double: {parquet.Encodings.Plain, parquet.Encodings.ByteStreamSplit},
	parquet.Types.ByteArray: {
		parquet.Encodings.Plain, parquet.Encodings.DeltaByteArray, parquet.Encodings.DeltaLengthByteArray,
	},
	parquet.Types.FixedLenByteArray: {parquet.Encodings.Plain, parquet.Encodings.ByteStreamSplit},
}

func drawFormat(random *rand.Rand, rows int) fileFormat {
	f := fileFormat{
		byArrow:         oneIn(random, 2),
		codec:           pick(random, fastCodecs...),
		groupRows:       pick(random, rows, rows, 1+rows*2/3, 1+rows/7),
		pageBytes:       pick(random, 200, 3000, 40_000, 1<<20),
		stepRows:        pick(random, 37, 100, 1024),
		dictionaryBytes: pick(random, 300, 8<<20, 8<<20),
		pagesV2:         oneIn(random, 2),
		pageIndex:       !oneIn(random, 3),
		statistics:      !oneIn(random, 4),
		decimalsAsBytes: oneIn(random, 2),
	}
	if f.pageBytes > 3000 && oneIn(random, 3) { // these codecs take long to start a page
		f.codec = pick(random, slowCodecs...)
	}
	return f
}

// write returns a file with some rows. Each leaf gets a random encoding.
func (f fileFormat) write(t *testing.T, random *rand.Rand, rows arrow.RecordBatch) []byte {
	if f.byArrow {
		return writeByArrow(t, rows, f.arrowProperties(t, random, rows.Schema())...)
	}
	format, err := encoder.NewFormat(rows.Schema().Fields(), f.encoderOptions(random))
	must(t, err)
	var out bytes.Buffer
	w := format.NewWriter(&out)
	defer w.Abort()
	must(t, w.Write(rows.Columns(), int(rows.NumRows())))
	must(t, w.Close())
	return out.Bytes()
}

func (f fileFormat) encoderOptions(random *rand.Rand) encoder.Options {
	return encoder.Options{
		Column: encoder.Column{Codec: leaf.Codec(f.codec), NoStatistics: !f.statistics, NoPageIndex: !f.pageIndex},
		Adjust: func(_ string, physical leaf.Physical, c *encoder.Column) {
			c.Dictionary = pick(random, encoder.DictionaryIfUseful, encoder.DictionaryUntilFull, encoder.NoDictionary)
			c.Encoding = leaf.Encoding(pick(random, encodings[parquet.Type(physical)]...))
		},
		PageBytes:       f.pageBytes,
		DictionaryBytes: f.dictionaryBytes,
		RowGroupRows:    int64(f.groupRows),
		StepRows:        f.stepRows,
		PagesV2:         f.pagesV2,
		DecimalsAsBytes: f.decimalsAsBytes,
	}
}

func (f fileFormat) arrowProperties(t *testing.T, random *rand.Rand, s *arrow.Schema) []parquet.WriterProperty {
	properties := []parquet.WriterProperty{
		parquet.WithCompression(f.codec),
		parquet.WithMaxRowGroupLength(int64(f.groupRows)),
		parquet.WithDataPageSize(int64(f.pageBytes)),
		parquet.WithBatchSize(int64(f.stepRows)),
		parquet.WithDictionaryPageSizeLimit(int64(f.dictionaryBytes)),
		parquet.WithPageIndexEnabled(f.pageIndex),
		parquet.WithStats(f.statistics),
		parquet.WithStoreDecimalAsInteger(!f.decimalsAsBytes),
	}
	if f.pagesV2 {
		properties = append(properties, parquet.WithDataPageVersion(parquet.DataPageV2))
	}
	stored, err := pqarrow.ToParquet(s, parquet.NewWriterProperties(properties...), pqarrow.DefaultWriterProps())
	must(t, err)
	for i := range stored.NumColumns() {
		column := stored.Column(i)
		if oneIn(random, 2) {
			encoding := pick(random, encodings[column.PhysicalType()]...)
			properties = append(properties, parquet.WithDictionaryFor(column.Path(), false))
			properties = append(properties, parquet.WithEncodingFor(column.Path(), encoding))
		}
	}
	return properties
}

// writeByArrow returns a file of Arrow's writer.
func writeByArrow(t *testing.T, rows arrow.RecordBatch, properties ...parquet.WriterProperty) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := pqarrow.NewFileWriter(rows.Schema(), &out, parquet.NewWriterProperties(properties...),
		pqarrow.DefaultWriterProps())
	must(t, err)
	must(t, w.Write(rows))
	must(t, w.Close())
	return out.Bytes()
}
