package leaf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/ahead"
)

// Limits bound the cost of reading a file. The zero Limits accept every file of a well-meaning writer.
type Limits struct {
	MaxFooterBytes int   // 0 means 64 MiB
	MaxPageBytes   int   // size of one page, compressed or not; 0 means 64 MiB
	MaxRows        int64 // rows of the file; 0 means 1<<28
	// RunBytes is the target size of the values that one Read returns. Read returns fewer rows to stay near it. 0 means
	// 32 MiB.
	RunBytes int
}

func (l Limits) withDefaults() Limits {
	if l.MaxFooterBytes <= 0 {
		l.MaxFooterBytes = 64 << 20
	}
	if l.MaxPageBytes <= 0 {
		l.MaxPageBytes = 64 << 20
	}
	if l.MaxRows <= 0 {
		l.MaxRows = 1 << 28
	}
	if l.RunBytes <= 0 {
		l.RunBytes = 32 << 20
	}
	return l
}

// maxPageBytes is the name of the limit in error messages.
const maxPageBytes = "MaxPageBytes"

const (
	maxElements  = 1 << 17 // of a schema
	maxRowGroups = 1 << 20
	tailBytes    = 64 << 10 // size of the first read at the end of a file; most footers fit
	trailerBytes = 8        // footer length and magic
)

// A File is a parquet file whose footer has been read. It is immutable, and safe for concurrent use if its ReaderAt is.
type File struct {
	Root      *Node
	Leaves    []*Node
	Rows      int64
	CreatedBy string

	r       io.ReaderAt
	lim     Limits
	footer  []byte // the Thrift struct
	groups  []rowGroup
	columns []uint32 // positions in footer of the column chunks, row group by row group
	pairs   int      // position in footer of the key-value metadata; 0 if there is none
	ordered []bool   // per leaf: min_value and max_value use the order of the leaf's type
	dataEnd int64    // offset in the file at which the footer begins
}

type rowGroup struct {
	first, n int // the group's column chunks are File.columns[first:first+n]
	rows     int64
}

// Open reads the footer of a file of the given size.
func Open(r io.ReaderAt, size int64, lim Limits) (*File, error) {
	f := &File{r: r, lim: lim.withDefaults()}
	if err := f.readFooter(size); err != nil {
		return nil, err
	}
	if err := f.parseFooter(); err != nil {
		if errors.Is(err, errShort) {
			err = corrupt("footer: %v", err)
		}
		return nil, err
	}
	return f, nil
}

// Through returns the same file, but reads it through r, which must return the same bytes.
func (f *File) Through(r io.ReaderAt) *File {
	through := *f
	through.r = r
	return &through
}

// FooterBytes returns how many bytes at the end of a file [Open] needs, given some of them. It returns 0 if these are too few.
func FooterBytes(end []byte) int64 {
	if len(end) < trailerBytes {
		return 0
	}
	return int64(binary.LittleEndian.Uint32(end[len(end)-trailerBytes:])) + trailerBytes
}

func (f *File) readFooter(size int64) error {
	if size < trailerBytes+4 {
		return corrupt("a file of %d bytes is too small", size)
	}
	n := min(size, tailBytes)
	if _, distant := f.r.(*ahead.Partial); distant { // its creator has read the end of the file
		n = trailerBytes
	}
	tail, err := f.read(size-n, n)
	if err != nil {
		return err
	}
	trailer := tail[len(tail)-trailerBytes:]
	switch magic := trailer[4:]; {
	case bytes.Equal(magic, []byte("PARE")):
		return unsupported("encrypted footer")
	case !bytes.Equal(magic, []byte("PAR1")):
		return corrupt("no parquet magic at the end")
	}
	length := int64(binary.LittleEndian.Uint32(trailer))
	if length > size-trailerBytes-4 {
		return corrupt("a footer of %d bytes in a file of %d", length, size)
	}
	if length > int64(f.lim.MaxFooterBytes) {
		return tooLarge("a footer", length, int64(f.lim.MaxFooterBytes), "MaxFooterBytes")
	}
	f.dataEnd = size - trailerBytes - length
	if have := int64(len(tail) - trailerBytes); length <= have {
		f.footer = bytes.Clone(tail[have-length : have])
		return nil
	}
	f.footer, err = f.read(f.dataEnd, length)
	return err
}

// read returns n bytes of the file. If the reader holds them for good, they aren't copied.
func (f *File) read(at, n int64) ([]byte, error) {
	if p, ok := f.r.(*ahead.Partial); ok {
		if b, _ := p.View(at, int(n)); b != nil {
			return b, nil
		}
	}
	b := make([]byte, n)
	return b, readAt(f.r, b, at)
}

// readAt fills b. If the file has become shorter since it was opened, it returns an error that says so.
func readAt(r io.ReaderAt, b []byte, at int64) error {
	n, err := r.ReadAt(b, at)
	switch {
	case n == len(b):
		return nil
	case err == io.EOF: // an error that wraps it is about a connection
		return corrupt("the file ends at byte %d", at+int64(n))
	case err == nil:
		return fmt.Errorf("read %d bytes of %d at byte %d without an error", n, len(b), at)
	}
	return err
}

// parseFooter parses parquet.thrift's FileMetaData. For row groups it only records positions.
func (f *File) parseFooter() error {
	w := &wire{buf: f.footer}
	var elements []schemaElement
	var orders []bool
	var createdBy []byte
	w.structField(wireStruct, func(id int16, t wireType) {
		switch id {
		case 2:
			w.structList(t, func() {
				if len(elements) == maxElements {
					w.fail(corrupt("a schema of more than %d elements", maxElements))
					return
				}
				elements = append(elements, w.schemaElement())
			})
		case 3:
			w.intField(t, &f.Rows)
		case 4:
			w.structList(t, func() {
				if len(f.groups) == maxRowGroups {
					w.fail(corrupt("more than %d row groups", maxRowGroups))
					return
				}
				f.groups = append(f.groups, f.rowGroup(w))
			})
		case 5:
			if t == wireList {
				f.pairs = w.pos
			}
			w.skip(t, 0)
		case 6:
			w.bytesField(t, &createdBy)
		case 7:
			w.structList(t, func() {
				if len(orders) == maxElements {
					w.fail(corrupt("more than %d column orders", maxElements))
					return
				}
				ordered := false
				w.structField(wireStruct, func(id int16, t wireType) {
					ordered = ordered || id == 1 // TypeDefinedOrder
					w.skip(t, 0)
				})
				orders = append(orders, ordered)
			})
		case 8:
			w.fail(unsupported("encrypted columns"))
		default:
			w.skip(t, 0)
		}
	})
	if w.err != nil {
		return w.err
	}
	f.CreatedBy = string(createdBy)
	var err error
	if f.Root, f.Leaves, err = buildSchema(elements); err != nil {
		return err
	}
	f.markOldCalendar()
	f.ordered = make([]bool, len(f.Leaves))
	copy(f.ordered, orders)
	var rows int64
	for i, g := range f.groups {
		if g.rows < 0 || g.rows > f.Rows-rows {
			return corrupt("row group %d has %d rows, the file %d", i, g.rows, f.Rows)
		}
		rows += g.rows
	}
	if rows != f.Rows {
		return corrupt("the row groups have %d rows, the file %d", rows, f.Rows)
	}
	if f.Rows > f.lim.MaxRows {
		return &action.LimitError{What: "a file", Size: f.Rows, Unit: "rows", Max: f.lim.MaxRows, Option: "MaxRows"}
	}
	return nil
}

// rowGroup parses parquet.thrift's RowGroup. For each column chunk it only records a position of four bytes. A chunk
// takes at least one byte in the footer, so this memory is bounded.
func (f *File) rowGroup(w *wire) rowGroup {
	g := rowGroup{first: len(f.columns)}
	w.structField(wireStruct, func(id int16, t wireType) {
		switch id {
		case 1:
			f.columns, g.n = f.columns[:g.first], 0
			w.structList(t, func() {
				f.columns = append(f.columns, uint32(w.pos))
				w.skipStruct(0)
			})
			g.n = len(f.columns) - g.first
		case 3:
			w.intField(t, &g.rows)
		default:
			w.skip(t, 0)
		}
	})
	return g
}

// Metadata returns the value of a key in the footer's key-value metadata, and whether the key exists.
func (f *File) Metadata(key string) (value string, ok bool) {
	if f.pairs == 0 {
		return "", false
	}
	w := &wire{buf: f.footer, pos: f.pairs}
	w.structList(wireList, func() {
		var k, v []byte
		w.structField(wireStruct, func(id int16, t wireType) {
			switch id {
			case 1:
				w.bytesField(t, &k)
			case 2:
				w.bytesField(t, &v)
			default:
				w.skip(t, 0)
			}
		})
		if w.err == nil && string(k) == key {
			value, ok = string(v), true
		}
	})
	return value, ok
}

// RowGroups returns the number of row groups.
func (f *File) RowGroups() int { return len(f.groups) }

// GroupRows returns the number of rows of a row group.
func (f *File) GroupRows(group int) int64 { return f.groups[group].rows }

// A Chunk locates the entries of one leaf in one row group, with the footer's statistics.
type Chunk struct {
	Node    *Node
	Group   int
	Entries int64 // equals the rows of the group for a flat leaf

	Offset, Bytes int64 // position in the file
	codec         codec

	Nulls int64 // entries without a value; -1 if unknown
	// Min and Max bound the values. They are in PLAIN encoding, but without the length of a ByteArray. They are nil if
	// unknown or unreliable.
	Min, Max []byte

	offsetIndex, columnIndex section
	pages                    []Page // without statistics; nil unless the chunk is located
}

// A section is a range of the file. It is absent if it has no bytes.
type section struct{ offset, bytes int64 }

// Chunks returns the chunks of the given leaves in a row group, in the order of leaves. It fails if one of them
// violates the format or lies outside the file. If a single leaf is the cause, the error is a *ChunkError. Chunks
// doesn't check the footer's data about other leaves.
func (f *File) Chunks(group int, leaves ...*Node) ([]Chunk, error) {
	g := f.groups[group]
	if g.n != len(f.Leaves) {
		return nil, corrupt("row group %d has %d columns, the schema %d", group, g.n, len(f.Leaves))
	}
	chunks := make([]Chunk, len(leaves))
	w := &wire{buf: f.footer}
	for i, n := range leaves {
		w.pos = int(f.columns[g.first+n.Leaf])
		if err := f.chunk(w, &chunks[i], group, n); err != nil {
			return nil, &ChunkError{n, err}
		}
	}
	return chunks, nil
}

// chunk parses parquet.thrift's ColumnChunk.
func (f *File) chunk(w *wire, c *Chunk, group int, n *Node) error {
	c.Node, c.Group, c.Nulls = n, group, -1
	physical, codecID, dataOffset, dictOffset := int64(-1), int64(-1), int64(-1), int64(-1)
	var path []byte
	elsewhere, encrypted, named := false, false, true
	var s statistics
	w.structField(wireStruct, func(id int16, t wireType) {
		switch id {
		case 1:
			w.bytesField(t, &path)
			elsewhere = len(path) > 0
		case 3:
			w.structField(t, func(id int16, t wireType) {
				switch id {
				case 1:
					w.intField(t, &physical)
				case 3:
					named = w.pathIs(t, n)
				case 4:
					w.intField(t, &codecID)
				case 5:
					w.intField(t, &c.Entries)
				case 7:
					w.intField(t, &c.Bytes)
				case 9:
					w.intField(t, &dataOffset)
				case 11:
					w.intField(t, &dictOffset)
				case 12:
					w.statistics(t, &s)
				default:
					w.skip(t, 0)
				}
			})
		case 4:
			w.intField(t, &c.offsetIndex.offset)
		case 5:
			w.intField(t, &c.offsetIndex.bytes)
		case 6:
			w.intField(t, &c.columnIndex.offset)
		case 7:
			w.intField(t, &c.columnIndex.bytes)
		case 8, 9:
			encrypted = true
			w.skip(t, 0)
		default:
			w.skip(t, 0)
		}
	})
	c.Offset = dataOffset
	if dictOffset > 0 && dictOffset < dataOffset { // without a dictionary, some writers repeat the data's offset or write 0
		c.Offset = dictOffset
	}
	rows := f.groups[group].rows
	switch {
	case errors.Is(w.err, errShort):
		return corrupt("footer: %v", w.err)
	case w.err != nil:
		return w.err
	case encrypted:
		return unsupported("encrypted column")
	case elsewhere:
		return unsupported("column in another file")
	case physical != int64(n.Physical):
		return corrupt("physical type %d, but %d in the schema", physical, n.Physical)
	case !named:
		return corrupt("its chunk belongs to another column")
	case c.Entries < 0 || n.Rep == 0 && c.Entries != rows || n.Rep > 0 && c.Entries < rows:
		return corrupt("%d entries for %d rows", c.Entries, rows)
	case c.Entries > f.lim.MaxRows*16: // maps and lists have a few entries per row
		return &action.LimitError{What: "a column", Size: c.Entries, Unit: "entries", Max: f.lim.MaxRows * 16, Option: "MaxRows"}
	case c.Bytes < 0 || c.Offset < 4 || c.Bytes > f.dataEnd-c.Offset:
		return corrupt("bytes %d to %d, but data ends at %d", c.Offset, c.Offset+c.Bytes, f.dataEnd)
	}
	var err error
	if c.codec, err = codecOf(codecID); err != nil {
		return err
	}
	f.bounds(c, &s)
	return nil
}

// pathIs parses path_in_schema and reports whether it is the path of n.
func (w *wire) pathIs(t wireType, n *Node) bool {
	if t != wireList {
		w.skip(t, 0)
		return false
	}
	count, elem := w.list()
	same := true
	var stack [maxDepth + 1]*Node
	names := stack[:0]
	for ; n.Parent != nil; n = n.Parent {
		names = append(names, n)
	}
	for i := range count {
		if elem != wireBinary {
			w.skipElement(elem, 0)
			same = false
			continue
		}
		name := w.bytes()
		same = same && i < len(names) && string(name) == names[len(names)-1-i].Name
	}
	return same && count == len(names)
}

// statistics holds parquet.thrift's Statistics. Missing fields are nil; nulls is -1 if missing.
type statistics struct {
	oldMax, oldMin, max, min []byte
	nulls                    int64
	set                      bool
}

func (w *wire) statistics(t wireType, s *statistics) {
	*s = statistics{nulls: -1, set: true}
	w.structField(t, func(id int16, t wireType) {
		switch id {
		case 1:
			w.bytesField(t, &s.oldMax)
		case 2:
			w.bytesField(t, &s.oldMin)
		case 3:
			w.intField(t, &s.nulls)
		case 5:
			w.bytesField(t, &s.max)
		case 6:
			w.bytesField(t, &s.min)
		default:
			w.skip(t, 0)
		}
	})
}

// bounds copies the reliable statistics to c.
func (f *File) bounds(c *Chunk, s *statistics) {
	if !s.set {
		return
	}
	if s.nulls >= 0 && s.nulls <= c.Entries {
		c.Nulls = s.nulls
	}
	n := c.Node
	switch {
	case !n.hasOrder():
		return
	case f.ordered[n.Leaf]:
		c.Min, c.Max = s.min, s.max
	}
	// The deprecated fields use signed order for all types, which is correct only for signed integers. The writers that
	// used these fields got signed integers right.
	if signed := (n.Physical == Int32 || n.Physical == Int64) && n.Logical != Unsigned; signed && c.Min == nil && c.Max == nil {
		c.Min, c.Max = s.oldMin, s.oldMax
	}
	c.Min, c.Max = n.bounds(c.Min, c.Max)
}

// hasOrder reports whether the leaf's values have an order that a caller needs.
func (n *Node) hasOrder() bool {
	return n.Physical != Int96 && n.Logical != UnknownLogical && n.Logical != TimeOfDay
}

// bounds returns both bounds. It returns none if one is missing, ambiguous or of the wrong width.
func (n *Node) bounds(min, max []byte) ([]byte, []byte) {
	width := n.fixedWidth()
	if min == nil || max == nil || width > 0 && (len(min) != width || len(max) != width) {
		return nil, nil
	}
	if n.ambiguousBound(min) { // max may be unambiguous, but bounds are only used in pairs
		return nil, nil
	}
	return min, max
}

// fixedWidth returns the size of a value in bytes, or 0 for byte arrays.
func (n *Node) fixedWidth() int {
	switch n.Physical {
	case Boolean:
		return 1
	case Int32, Float:
		return 4
	case Int64, Double:
		return 8
	case Int96:
		return 12
	case FixedLenByteArray:
		return n.Width
	}
	return 0
}
