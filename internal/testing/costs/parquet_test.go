package costs

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
)

// A format has the choices of a checkpoint's writer.
type format struct {
	parts, groups   int // groups counts the row groups of each part
	sidecars        bool
	tombstones      int
	mixed           bool // tombstones lie among the adds, not in one run
	indexed         bool
	codec           compress.Compression
	pageVersion     parquet.DataPageVersion
	pageBytes       int64
	dictionaryBytes int64 // a chunk continues with plain pages beyond this; 0 means no dictionaries
}

func newFormat(r *rand.Rand, m *model) format {
	mostTombstones := 3_000_000 / (m.columns + 8) // keeps the test quick
	codecs := compress.Codecs
	f := format{
		parts:           oneOf(r, 1, 1, 1, 2, 7),
		groups:          oneOf(r, 1, 1, 1, 3, 10),
		sidecars:        r.IntN(2) == 0,
		tombstones:      min(oneOf(r, 0, 0, m.files/100, m.files, 13*m.files), mostTombstones),
		mixed:           r.IntN(2) == 0,
		indexed:         r.IntN(3) > 0,
		codec:           oneOf(r, codecs.Uncompressed, codecs.Snappy, codecs.Snappy, codecs.Zstd),
		pageVersion:     oneOf(r, parquet.DataPageV1, parquet.DataPageV2),
		pageBytes:       oneOf[int64](r, 16<<10, 160<<10, 160<<10, 1<<20, 1<<20, 6<<20),
		dictionaryBytes: oneOf[int64](r, 0, 200<<10, 1<<20, 1<<20),
	}
	switch m.shape() {
	case longShape: // keeps the file small
		f.codec = codecs.Snappy
	case wideShape: // dictionaries are much larger than pages, as delta-rs writes them
		f.parts = 1
		f.groups = 1
		f.codec = codecs.Snappy // without a codec, Arrow drops dictionaries that save nothing
		f.pageBytes = 32 << 10
		f.dictionaryBytes = 1 << 20
	}
	return f
}

// encode returns a Parquet file with some rows. The writer is Arrow's, which shares no code with the reader.
func (f format) encode(m *model, rows []int) []byte {
	const batchRows = 500 // a page ends only with a batch
	properties := parquet.NewWriterProperties(
		parquet.WithCompression(f.codec),
		parquet.WithCompressionLevel(1),
		parquet.WithPageIndexEnabled(f.indexed),
		parquet.WithDataPageVersion(f.pageVersion),
		parquet.WithDataPageSize(f.pageBytes),
		parquet.WithDictionaryDefault(f.dictionaryBytes > 0),
		parquet.WithDictionaryPageSizeLimit(f.dictionaryBytes),
	)
	var data bytes.Buffer
	leaves := generators{}
	w := file.NewParquetWriter(&data, leaves.checkpoint(m), file.WithWriterProps(properties))
	b := &batchWriter{model: m, repetitions: make([]int16, batchRows)}
	for rows := range slices.Chunk(rows, len(rows)/f.groups+1) {
		group := must(w.AppendRowGroupChecked())
		for range w.NumColumns() {
			chunk := must(group.NextColumn())
			for batch := range slices.Chunk(rows, batchRows) {
				b.setLevels(chunk, batch)
				b.write(chunk, leaves[chunk.Descr().SchemaNode()])
			}
			check(chunk.Close())
		}
		check(group.Close())
	}
	check(w.Close())
	return data.Bytes()
}

// A batchWriter writes some rows of a leaf at a time, and reuses its memory.
type batchWriter struct {
	*model
	definitions []int16
	repetitions []int16 // all zero, because each map has one entry
	present     []int   // the rows that have a value
	textBytes   int     // of the last batch of texts
}

func (b *batchWriter) setLevels(chunk file.ColumnChunkWriter, rows []int) {
	path := chunk.Descr().Path()
	inRemove := strings.HasPrefix(path, "remove.")
	inVector := strings.HasPrefix(path, "add.deletionVector.")
	inStruct := strings.HasPrefix(path, "add.stats_parsed.")
	isText := path == "add.stats"
	defined := chunk.Descr().MaxDefinitionLevel()
	b.definitions = b.definitions[:0]
	b.present = b.present[:0]
	for _, row := range rows {
		switch {
		case inRemove != (row < 0):
			b.definitions = append(b.definitions, 0)
		case inVector && !b.hasVector(row), inStruct && !b.hasStruct(row), isText && b.lacksText(row):
			b.definitions = append(b.definitions, 1)
		default:
			b.definitions = append(b.definitions, defined)
			b.present = append(b.present, row)
		}
	}
}

func (b *batchWriter) write(chunk file.ColumnChunkWriter, g generator) {
	switch w := chunk.(type) {
	case *file.BooleanColumnChunkWriter:
		must(w.WriteBatch(make([]bool, len(b.present)), b.definitions, nil))
	case *file.Int32ColumnChunkWriter:
		must(w.WriteBatch(numbers[int32](g, b.present), b.definitions, nil))
	case *file.Int64ColumnChunkWriter:
		must(w.WriteBatch(numbers[int64](g, b.present), b.definitions, nil))
	case *file.ByteArrayColumnChunkWriter:
		values := make([]parquet.ByteArray, len(b.present))
		text := make([]byte, 0, b.textBytes+b.textBytes/8) // not reused, because the writer may keep the bounds
		for i, row := range b.present {
			from := len(text)
			text = g.text(text, row)
			values[i] = text[from:]
		}
		b.textBytes = len(text)
		must(w.WriteBatch(values, b.definitions, b.repetitions[:len(b.definitions)]))
	}
}

func numbers[T int32 | int64](g generator, rows []int) []T {
	values := make([]T, len(rows))
	for i, row := range rows {
		values[i] = T(g.number(row))
	}
	return values
}
