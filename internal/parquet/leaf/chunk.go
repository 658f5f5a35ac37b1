package leaf

import (
	"errors"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A Chunk locates the entries of one leaf in one row group, with the footer's statistics.
type Chunk struct {
	Node    *Node
	Group   int
	Entries int64 // equals the rows of the group for a flat leaf

	Offset, Bytes int64 // position in the file
	uncompressed  int64 // size of all pages; only for estimates
	dictionary    int64 // size of the dictionary in the file; only for estimates
	codec         Codec
	indexed       int64 // number of data pages that use the dictionary; -1 if unknown
	unindexed     int64 // number of other data pages, if indexed is known

	Nulls int64 // entries without a value; -1 if unknown
	// Min and Max bound the values. They are in PLAIN encoding, but without the length of a ByteArray. They are nil if
	// unknown or unreliable.
	Min, Max []byte

	offsetIndex, columnIndex section
	pages                    []location  // nil unless the chunk is located
	partly                   bool        // see Unlocated
	expected                 []location  // see Expect
	watched                  []rowRange  // see Watch
	trust                    rowTrust    // that of the file
	marks                    *chunkMarks // see Bookmarks.Attach
	landmarks                *landmarks  // see ShareRowCounts
}

// A section is a range of the file. It is absent if it has no bytes.
type section struct{ offset, bytes int64 }

func (s section) Range() ahead.Range { return ahead.Range{Offset: s.offset, Bytes: s.bytes} }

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
	c.Node = n
	c.Group = group
	c.Nulls = -1
	c.indexed = -1
	c.trust = f.trust
	physical := int64(-1)
	codecID := int64(-1)
	dataOffset := int64(-1)
	dictOffset := int64(-1)
	var path []byte
	elsewhere := false
	encrypted := false
	named := true
	var s statistics
	w.structField(ThriftStruct, func(id int16, t ThriftType) {
		switch id {
		case 1:
			w.bytesField(t, &path)
			elsewhere = len(path) > 0
		case 3:
			w.wholeStruct(t, chunkFields, func(id int16, t ThriftType) {
				switch id {
				case 1:
					w.intField(t, &physical)
				case 3:
					named = w.pathIs(t, n)
				case 4:
					w.intField(t, &codecID)
				case 5:
					w.intField(t, &c.Entries)
				case 6:
					w.intField(t, &c.uncompressed)
				case 7:
					w.intField(t, &c.Bytes)
				case 9:
					w.intField(t, &dataOffset)
				case 11:
					w.intField(t, &dictOffset)
				case 12:
					w.statistics(t, &s)
				case 13:
					c.indexed, c.unindexed = w.dataPages(t)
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
	// Without a dictionary, some writers repeat the data's offset or write 0.
	if dictOffset > 0 && dictOffset < dataOffset {
		c.Offset = dictOffset
		c.dictionary = min(dataOffset-dictOffset, c.Bytes)
	}
	rows := f.groups[group].rows
	if rows == 0 { // there is no data page, so writers put anything into its offset; PyArrow puts 0
		c.Offset = f.dataEnd
		c.Bytes = 0
		c.dictionary = 0
		c.offsetIndex = section{}
		c.columnIndex = section{}
	}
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
	case c.Entries < rows, c.Entries > rows && (n.Rep == 0 || rows == 0):
		return corrupt("%d entries for %d rows", c.Entries, rows)
	case c.Entries > f.lim.MaxRows*16: // maps and lists have a few entries per row
		return &action.LimitError{
			What: "a column", Size: c.Entries, Unit: "entries", Max: f.lim.MaxRows * 16, Option: "MaxRows",
		}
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

// dataPages parses a list of PageEncodingStats, and returns how many data pages use the dictionary, and how many don't.
func (w *wire) dataPages(t ThriftType) (indexed, others int64) {
	w.structList(t, func() {
		var kind, enc, count int64
		w.wholeStruct(ThriftStruct, pageCountFields, func(id int16, t ThriftType) {
			switch id {
			case 1:
				w.intField(t, &kind)
			case 2:
				w.intField(t, &enc)
			case 3:
				w.intField(t, &count)
			default:
				w.skip(t, 0)
			}
		})
		switch {
		case kind == int64(DictionaryPage):
		case enc == int64(EncodingPlainDictionary) || enc == int64(EncodingRLEDictionary):
			indexed += count
		default:
			others += count
		}
	})
	return indexed, others
}

// pathIs parses path_in_schema and reports whether it is the path of n.
func (w *wire) pathIs(t ThriftType, n *Node) bool {
	if t != ThriftList {
		w.skip(t, 0)
		return false
	}
	count, elem := w.list()
	same := true
	var stack [MaxDepth + 1]*Node
	names := stack[:0]
	for ; n.Parent != nil; n = n.Parent {
		names = append(names, n)
	}
	for i := range count {
		if elem != ThriftBinary {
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

func (w *wire) statistics(t ThriftType, s *statistics) {
	*s = statistics{nulls: -1, set: true}
	w.structField(t, func(id int16, t ThriftType) {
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
	n := c.Node
	if !s.set || !f.writer.seesAllValues(n) {
		return
	}
	if s.nulls == 0 || s.nulls > 0 && s.nulls <= c.Entries && n.Def > 0 {
		c.Nulls = s.nulls
	}
	if !f.hasOrder(n) {
		return
	}
	if f.ordered[n.Leaf] {
		c.Min, c.Max = s.min, s.max
	}
	// The deprecated fields use signed order for all types, which is correct only for signed integers. The writers that
	// used these fields got signed integers right.
	signed := (n.Physical == Int32 || n.Physical == Int64) && n.Logical != Unsigned
	if signed && c.Min == nil && c.Max == nil {
		c.Min, c.Max = s.oldMin, s.oldMax
	}
	if c.Nulls == c.Entries && !(isFiller(c.Min) && isFiller(c.Max)) { // bounds of no values: either may be wrong
		c.Nulls = -1
		c.Min = nil
		c.Max = nil
	}
	c.Min, c.Max = n.bounds(c.Min, c.Max)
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
