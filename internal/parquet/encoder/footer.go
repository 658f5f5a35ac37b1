package encoder

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"strings"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A footer collects what goes at the end of the file.
type footer struct {
	groups []groupRecord
	bounds []bounds // per leaf, for the whole file

	// The column indexes and the offset indexes of all chunks. Each kind is written in one piece, so that readers can
	// fetch it with one request.
	columnIndexes, offsetIndexes []byte
}

// A groupRecord describes a row group that has been written.
type groupRecord struct {
	chunks                            []chunkRecord
	metadata                          []byte // parquet.thrift's ColumnMetaData of all chunks
	rows, offset, bytes, uncompressed int64
	checksum                          uint32 // see checksumsKey
}

// A chunkRecord has the sizes of a chunk's parts in groupRecord.metadata and in the footer's indexes.
type chunkRecord struct{ metadata, columnIndex, offsetIndex int32 }

// A chunkSummary sums up the pages of a chunk.
type chunkSummary struct {
	offset, dataOffset, bloomOffset int64
	bytes, uncompressed             int64
	entries, nulls                  int64
	indexedPages                    int
	bounds                          bounds
}

// flush waits for the pages of a row group, writes them, and records them for the footer.
func (w *Writer) flush(g *rowGroup) error {
	out, f := &w.out, &w.footer
	out.begin()
	record := groupRecord{rows: g.rows, offset: out.offset, chunks: make([]chunkRecord, len(g.chunks))}
	summaries := make([]chunkSummary, len(g.chunks))
	for i, c := range w.format.leaves {
		k, s := &g.chunks[i], &summaries[i]
		s.offset = out.offset
		if k.pages == nil {
			stored := &g.stored.Chunks[i]
			record.writePages(out, stored.Data)
			s.bounds = boundsOfChunk(&stored.Chunk, c)
		} else if err := k.write(out, &record, s); err != nil {
			return err
		}
		f.bounds[i].merge(&s.bounds, c)
	}
	record.bytes = out.offset - record.offset
	for i := range g.chunks {
		metadata := len(record.metadata)
		columnIndex := len(f.columnIndexes)
		offsetIndex := len(f.offsetIndexes)
		k, s := &g.chunks[i], &summaries[i]
		if k.pages != nil {
			s.bloomOffset = out.offset
			out.write(k.bloomFilter)
			f.describe(k, &record, s, &w.format.o)
		} else if err := f.describeCopy(&g.stored.Chunks[i], &record, s.offset); err != nil {
			return err
		}
		record.checksum = checksum(record.checksum, record.metadata[metadata:], f.columnIndexes[columnIndex:])
		record.chunks[i] = chunkRecord{
			metadata:    int32(len(record.metadata) - metadata),
			columnIndex: int32(len(f.columnIndexes) - columnIndex),
			offsetIndex: int32(len(f.offsetIndexes) - offsetIndex),
		}
	}
	f.groups = append(f.groups, record)
	g.chunks = nil
	return out.err
}

func (r *groupRecord) writePages(out *output, pages []byte) {
	out.write(pages)
	r.checksum = checksum(r.checksum, pages)
}

// describe appends the metadata and the page indexes of a chunk.
func (f *footer) describe(k *chunk, r *groupRecord, s *chunkSummary, o *Options) {
	r.metadata = k.appendMetadata(r.metadata, s, o)
	r.uncompressed += s.uncompressed
	if k.column.NoPageIndex {
		return
	}
	if !k.column.NoPageBounds {
		f.columnIndexes = k.appendColumnIndex(f.columnIndexes)
	}
	f.offsetIndexes = k.appendOffsetIndex(f.offsetIndexes, s.dataOffset)
}

// describeCopy is like describe, for a chunk that was copied to the given offset.
func (f *footer) describeCopy(k *leaf.StoredChunk, r *groupRecord, offset int64) (err error) {
	var uncompressed int64
	if r.metadata, uncompressed, err = k.AppendMetadata(r.metadata, offset); err != nil {
		return err
	}
	r.uncompressed += uncompressed
	f.columnIndexes = append(f.columnIndexes, k.ColumnIndex...)
	f.offsetIndexes, err = k.AppendOffsetIndex(f.offsetIndexes, offset)
	return err
}

// write waits for the pages of a chunk, writes them, and sums them up in s.
func (k *chunk) write(out *output, r *groupRecord, s *chunkSummary) error {
	var rows int64
	for _, p := range k.pages {
		if p.done != nil {
			<-p.done
		}
		if p.err != nil {
			return p.err
		}
		rows += int64(p.rows)
	}
	if rows != r.rows {
		return fmt.Errorf("column %s has %d rows, not %d", k.column.path, rows, r.rows)
	}
	r.writePages(out, k.dictionaryPage.bytes)
	s.dataOffset, s.uncompressed = out.offset, int64(k.dictionaryPage.uncompressed)
	for _, p := range k.pages {
		r.writePages(out, p.bytes)
		s.uncompressed += int64(p.uncompressed)
		s.entries += int64(p.entries)
		s.nulls += int64(p.nulls)
		if p.encoding != k.column.Encoding {
			s.indexedPages++
		}
	}
	s.bytes, s.bounds = out.offset-s.offset, k.bounds
	return out.err
}

// appendMetadata appends parquet.thrift's ColumnMetaData.
func (k *chunk) appendMetadata(dst []byte, s *chunkSummary, o *Options) []byte {
	type use struct {
		kind     leaf.PageKind
		encoding leaf.Encoding
		pages    int
	}
	c, kind := k.column, leaf.DataPage
	if o.PagesV2 {
		kind = leaf.DataPageV2
	}
	uses := make([]use, 0, 3)
	if k.indexed {
		uses = append(uses, use{leaf.DictionaryPage, o.dictionaryEncoding(), 1},
			use{kind, o.indexEncoding(), s.indexedPages})
	}
	if others := len(k.pages) - s.indexedPages; others > 0 {
		uses = append(uses, use{kind, c.Encoding, others})
	}
	encodings := uint(1) << leaf.EncodingRLE // of levels
	for _, u := range uses {
		encodings |= 1 << u.encoding
	}

	t := thrift{buf: dst}
	t.i32(1, int(c.physical))
	t.list(2, leaf.ThriftI32, bits.OnesCount(encodings))
	for ; encodings != 0; encodings &= encodings - 1 {
		t.number(int64(bits.TrailingZeros(encodings)))
	}
	t.list(3, leaf.ThriftBinary, len(c.names))
	for _, name := range c.names {
		t.buf = appendSized(t.buf, name)
	}
	t.i32(4, int(c.Codec))
	t.i64(5, s.entries)
	t.i64(6, s.uncompressed)
	t.i64(7, s.bytes)
	t.i64(9, s.dataOffset)
	if k.indexed {
		t.i64(11, s.offset)
	}
	if !c.NoStatistics {
		t.begin(12)
		t.i64(3, s.nulls)
		if lo, hi, ok := s.bounds.stored(c); ok {
			t.bytes(5, hi)
			t.bytes(6, lo)
			if c.physical == leaf.ByteArray {
				t.bool(7, len(s.bounds.maxString) <= c.BoundBytes) // is_max_value_exact
				t.bool(8, len(s.bounds.minString) <= c.BoundBytes) // is_min_value_exact
			}
		}
		t.end()
	}
	t.list(13, leaf.ThriftStruct, len(uses))
	for _, u := range uses {
		t.element()
		t.i32(1, int(u.kind))
		t.i32(2, int(u.encoding))
		t.i32(3, u.pages)
		t.end()
	}
	if k.bloomFilter != nil {
		t.i64(14, s.bloomOffset)
		t.i32(15, len(k.bloomFilter))
	}
	return t.finish()
}

// appendColumnIndex appends parquet.thrift's ColumnIndex. It appends nothing if a page has values but no bounds,
// because the index can't express that.
func (k *chunk) appendColumnIndex(dst []byte) []byte {
	if k.column.NoStatistics {
		return dst
	}
	t := thrift{buf: dst}
	t.list(1, leaf.ThriftTrue, len(k.pages))
	for _, p := range k.pages {
		t.buf = append(t.buf, byte(boolType(p.nulls == p.entries)))
	}
	maxima := make([][]byte, 0, 16)
	t.list(2, leaf.ThriftBinary, len(k.pages))
	for _, p := range k.pages {
		lo, hi, ok := p.bounds.stored(k.column)
		if !ok && p.nulls < p.entries {
			return dst
		}
		t.buf, maxima = appendSized(t.buf, lo), append(maxima, hi)
	}
	t.list(3, leaf.ThriftBinary, len(k.pages))
	for _, hi := range maxima {
		t.buf = appendSized(t.buf, hi)
	}
	t.i32(4, 0) // boundary_order UNORDERED makes no claim
	t.list(5, leaf.ThriftI64, len(k.pages))
	for _, p := range k.pages {
		t.number(int64(p.nulls))
	}
	return t.finish()
}

// appendOffsetIndex appends parquet.thrift's OffsetIndex. offset is that of the first data page.
func (k *chunk) appendOffsetIndex(dst []byte, offset int64) []byte {
	t := thrift{buf: dst}
	t.list(1, leaf.ThriftStruct, len(k.pages))
	var row int64
	for _, p := range k.pages {
		t.element()
		t.i64(1, offset)
		t.i32(2, len(p.bytes))
		t.i64(3, row)
		t.end()
		offset, row = offset+int64(len(p.bytes)), row+int64(p.rows)
	}
	return t.finish()
}

// writeFooter writes the page indexes and parquet.thrift's FileMetaData.
func (w *Writer) writeFooter() error {
	out := &w.out
	f := &w.footer
	o := &w.format.o
	out.begin()
	at := indexOffsets{column: out.offset, offset: out.offset + int64(len(f.columnIndexes))}
	out.write(f.columnIndexes)
	out.write(f.offsetIndexes)
	start := out.offset

	var rows int64
	for _, g := range f.groups {
		rows += g.rows
	}
	version := 2
	if o.Version1 {
		version = 1
	}
	var t thrift
	t.i32(1, version)
	t.list(2, leaf.ThriftStruct, w.format.elements)
	t.buf = append(t.buf, w.format.schemaRaw...)
	t.i64(3, rows)
	t.list(4, leaf.ThriftStruct, len(f.groups))
	for _, g := range f.groups {
		g.write(&t, &at, o.SortedBy)
		out.write(t.buf)
		t.buf = t.buf[:0]
	}
	pairs := f.keyValues(o)
	t.list(5, leaf.ThriftStruct, len(pairs))
	for _, pair := range pairs {
		t.element()
		t.string(1, pair.key)
		t.string(2, pair.value)
		t.end()
	}
	t.string(6, o.CreatedBy)
	t.list(7, leaf.ThriftStruct, len(w.format.leaves))
	for range w.format.leaves {
		t.element()
		t.empty(1) // bounds are in the order of the column's type
		t.end()
	}
	out.write(t.finish())
	size := out.offset - start
	if size > math.MaxInt32 {
		return fmt.Errorf("the footer has %d bytes, more than Parquet allows: write larger row groups", size)
	}
	out.write(append(binary.LittleEndian.AppendUint32(nil, uint32(size)), leaf.Magic...))
	out.flush()
	return out.err
}

type keyValue struct{ key, value string }

// keyValues returns the footer's key-value metadata.
//
// Spark takes a file's calendar from the version of Spark that wrote it, and has no other mark for today's calendar.
// Without a version, the reader's session decides: Spark 3 refuses dates before 1582 and timestamps before 1900, and a
// session in mode LEGACY shifts them. So files name the first version that writes all types in today's calendar.
func (f *footer) keyValues(o *Options) []keyValue {
	pairs := []keyValue{{leaf.SparkVersionKey, leaf.GregorianSpark}}
	if o.Recipe == "" {
		return pairs
	}
	var checksums strings.Builder
	for _, g := range f.groups {
		checksums.WriteString(checksumText(g.checksum))
	}
	return append(pairs, keyValue{recipeKey, o.Recipe}, keyValue{checksumsKey, checksums.String()})
}

// indexOffsets are the offsets in the file of the next column index and the next offset index.
type indexOffsets struct{ column, offset int64 }

// write writes parquet.thrift's RowGroup.
func (g *groupRecord) write(t *thrift, at *indexOffsets, sortedBy []SortingColumn) {
	t.element()
	t.list(1, leaf.ThriftStruct, len(g.chunks))
	metadata := g.metadata
	for _, k := range g.chunks {
		t.element()
		t.i64(2, 0) // file_offset is deprecated, but required
		t.field(3, leaf.ThriftStruct)
		t.buf, metadata = append(t.buf, metadata[:k.metadata]...), metadata[k.metadata:]
		if k.offsetIndex > 0 {
			t.i64(4, at.offset)
			t.i32(5, int(k.offsetIndex))
		}
		if k.columnIndex > 0 {
			t.i64(6, at.column)
			t.i32(7, int(k.columnIndex))
		}
		at.column += int64(k.columnIndex)
		at.offset += int64(k.offsetIndex)
		t.end()
	}
	t.i64(2, g.uncompressed)
	t.i64(3, g.rows)
	if len(sortedBy) > 0 {
		t.list(4, leaf.ThriftStruct, len(sortedBy))
		for _, s := range sortedBy {
			t.element()
			t.i32(1, s.Leaf)
			t.bool(2, s.Descending)
			t.bool(3, s.NullsFirst)
			t.end()
		}
	}
	t.i64(5, g.offset)
	t.i64(6, g.bytes)
	t.end()
}
