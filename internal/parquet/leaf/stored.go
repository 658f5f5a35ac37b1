package leaf

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/endian"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A StoredGroup is a row group as its file has it, in memory. A writer can copy it to another file with the same
// schema.
type StoredGroup struct {
	Chunks []StoredChunk
	Rows   int64

	file *File // reads the chunks' Data
}

// A StoredChunk is a column chunk of a [StoredGroup].
type StoredChunk struct {
	Chunk
	Data        []byte // all pages
	Metadata    []byte // parquet.thrift's ColumnMetaData
	ColumnIndex []byte // parquet.thrift's ColumnIndex; it has no offsets, and may be empty

	offsets []byte // parquet.thrift's OffsetIndex
}

// HasChecksums reports whether the first page in Data has a checksum. Writers give one to all pages or to none.
func (c *StoredChunk) HasChecksums() bool {
	w := wire{buf: c.Data}
	return w.pageHeader().hasCRC
}

// ReadAt reads the file. It takes the row group's pages and offset indexes from memory.
func (g *StoredGroup) ReadAt(p []byte, offset int64) (int, error) { return g.file.r.ReadAt(p, offset) }

// Schema returns the list of schema elements in Thrift, which the caller must not change.
func (f *File) Schema() []byte { return f.schema }

// Stored reads a whole row group with its page indexes. It needs three reads.
func (f *File) Stored(group int) (*StoredGroup, error) {
	return f.stored(group, func(c *Chunk) section { return section{c.Offset, c.Bytes} })
}

// WithoutPages is like [File.Stored], but leaves the pages in the file. The chunks have no Data.
func (f *File) WithoutPages(group int) (*StoredGroup, error) {
	return f.stored(group, func(*Chunk) section { return section{} })
}

// ReadPages fills b with bytes of a chunk, from an offset in that chunk.
func (f *File) ReadPages(c Chunk, b []byte, at int64) error { return readAt(f.r, b, c.Offset+at) }

func (f *File) stored(group int, pages func(*Chunk) section) (*StoredGroup, error) {
	chunks, err := f.Chunks(group, f.Leaves...)
	if err != nil {
		return nil, err
	}
	data, offset, err := f.readSections(chunks, pages)
	if err != nil {
		return nil, err
	}
	columns, columnsAt, err := f.readSections(chunks, func(c *Chunk) section { return c.columnIndex })
	if err != nil {
		return nil, err
	}
	offsets, offsetsAt, err := f.readSections(chunks, func(c *Chunk) section { return c.offsetIndex })
	if err != nil {
		return nil, err
	}
	held := ahead.NewPartial(f.r)
	held.Keep(offset, data)
	held.Keep(offsetsAt, offsets)
	g := &StoredGroup{Rows: f.groups[group].rows, file: f.Through(held)}
	for i, c := range chunks {
		stored := StoredChunk{
			Chunk: c, Data: pages(&c).in(data, offset),
			ColumnIndex: c.columnIndex.in(columns, columnsAt), offsets: c.offsetIndex.in(offsets, offsetsAt),
		}
		w := &wire{buf: f.footer, pos: int(f.columns[f.groups[group].first+i])}
		w.structField(ThriftStruct, func(id int16, t ThriftType) {
			from := w.pos
			w.skip(t, 0)
			if id == 3 {
				stored.Metadata = f.footer[from:w.pos]
			}
		})
		g.Chunks = append(g.Chunks, stored)
	}
	return g, nil
}

// readSections reads the range of the file that encloses one section of each chunk.
func (f *File) readSections(chunks []Chunk, of func(*Chunk) section) (data []byte, offset int64, err error) {
	offset, end := f.dataEnd, int64(0)
	for i := range chunks {
		s := of(&chunks[i])
		if s.bytes == 0 {
			continue
		}
		if s.bytes < 0 || s.offset < 4 || s.bytes > f.dataEnd-s.offset {
			return nil, 0, corrupt("bytes %d to %d, but data ends at %d", s.offset, s.offset+s.bytes, f.dataEnd)
		}
		offset, end = min(offset, s.offset), max(end, s.offset+s.bytes)
	}
	if end == 0 {
		return nil, 0, nil
	}
	data, err = f.read(offset, end-offset)
	return data, offset, err
}

// in returns the bytes of a section, given bytes of the file that begin at offset.
func (s section) in(data []byte, offset int64) []byte {
	if s.bytes == 0 {
		return nil
	}
	return data[s.offset-offset:][:s.bytes]
}

// Column returns a reader for a chunk. It reads from the file only after [File.WithoutPages].
func (g *StoredGroup) Column(leaf int, form Form, mem memory.Allocator) *Column {
	return g.file.Column(g.Chunks[leaf].Chunk, form, mem)
}

// Nulls returns the number of rows in which a node, or a struct around it, is NULL. The node must not be inside a list.
// A nil node is NULL in all rows. drop is nil, or has an element for each row, and marks the rows that don't count.
func (g *StoredGroup) Nulls(n *Node, drop []bool) (nulls int64, _ error) {
	if n == nil {
		for _, dropped := range drop {
			if dropped {
				nulls--
			}
		}
		return g.Rows + nulls, nil
	}
	first := n
	for first.Leaf < 0 {
		first = first.Children[0]
	}
	chunk := g.Chunks[first.Leaf]
	if chunk.Nulls == 0 || first == n && chunk.Nulls > 0 && drop == nil {
		return chunk.Nulls, nil
	}
	column := g.Column(first.Leaf, Levels, nil)
	defer column.Close()
	var e Entries
	defer e.Release()
	for row := 0; column.Done() < chunk.Entries; {
		if err := column.Read(&e, Selection{Entries: runEntries}); err != nil {
			return 0, &ChunkError{first, err}
		}
		for i := range e.Len {
			if len(e.Rep) > 0 && e.Rep[i] > 0 {
				continue
			}
			if len(e.Def) > 0 && e.Def[i] < n.Def && (row >= len(drop) || !drop[row]) {
				nulls++
			}
			row++
		}
	}
	return nulls, nil
}

// Buffers returns the bytes of all values, and for a ByteArray their offsets. The entries must have Values.
func (e *Entries) Buffers() (values []byte, offsets []int32) {
	if e.node.Physical != ByteArray {
		return e.buf.Bytes(), nil
	}
	return e.buf.Bytes()[:e.size], arrow.Int32Traits.CastFromBytes(e.offsets.Bytes())
}

// AppendBits appends what [Entries.Bits] returns for a range of values.
func (e *Entries) AppendBits(dst []int64, from, to int) []int64 {
	dst = grown(dst, to-from)
	added := dst[len(dst)-(to-from):]
	b, width := e.buf.Bytes(), e.node.fixedWidth()
	b = b[from*width : to*width]
	switch {
	case width == 8 && !endian.IsBigEndian:
		copy(arrow.GetBytes(added), b)
	case width == 4 && !endian.IsBigEndian:
		for i, v := range arrow.GetData[int32](b) {
			added[i] = int64(v)
		}
	default:
		for i := range added {
			added[i] = e.Bits(from + i)
		}
	}
	return dst
}

// AppendMetadata appends the ColumnMetaData for a file that has Data at the given offset. It also returns the
// size of the chunk before compression.
func (c *StoredChunk) AppendMetadata(dst []byte, offset int64) (_ []byte, uncompressed int64, err error) {
	m := &mover{buf: c.Metadata, dst: dst, shift: offset - c.Offset}
	m.structField(ThriftStruct, func(id int16, t ThriftType) {
		switch id {
		case 6:
			m.intField(t, &uncompressed)
		case 9, 10, 11: // the offsets of pages
			m.move(t)
		case 14:
			m.fail(unsupported("copying a Bloom filter"))
		default:
			m.skip(t, 0)
		}
	})
	dst, err = m.finish()
	return dst, uncompressed, err
}

// AppendOffsetIndex appends the OffsetIndex, if there is one, for a file that has Data at the given offset.
func (c *StoredChunk) AppendOffsetIndex(dst []byte, offset int64) ([]byte, error) {
	m := &mover{buf: c.offsets, dst: dst, shift: offset - c.Offset}
	if len(m.buf) == 0 {
		return dst, nil
	}
	first := func(then func(ThriftType)) func(int16, ThriftType) {
		return func(id int16, t ThriftType) {
			if id == 1 {
				then(t)
			} else {
				m.skip(t, 0)
			}
		}
	}
	m.structField(ThriftStruct, first(func(t ThriftType) { // page_locations
		m.structList(t, func() { m.structField(ThriftStruct, first(m.move)) })
	}))
	return m.finish()
}

// A mover copies a Thrift struct, and changes the offsets in it.
type mover struct {
	wire
	dst    []byte
	copied int // bytes of the struct that dst has
	shift  int64
}

// move parses an offset, and copies everything up to its end.
func (m *mover) move(t ThriftType) {
	if t != ThriftI64 {
		m.fail(corrupt("an offset of Thrift type %d", t))
		return
	}
	m.dst = append(m.dst, m.buf[m.copied:m.pos]...)
	m.dst = binary.AppendVarint(m.dst, m.int()+m.shift)
	m.copied = m.pos
}

func (m *mover) finish() ([]byte, error) {
	if m.err == errShort {
		return nil, corrupt("%v", m.err)
	}
	return append(m.dst, m.buf[m.copied:m.pos]...), m.err
}
