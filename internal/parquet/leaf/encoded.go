package leaf

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// This file has the ways to read less than a value for each row.

// ReadEncoded is like ReadSlots, but returns a dictionary array with Int32 indexes if the next page uses the chunk's
// dictionary. The array then ends before the first page that doesn't.
func (c *Column) ReadEncoded(e *Entries, n int, slot uint8) (arrow.Array, error) {
	distinct, err := c.distinctValues()
	if err != nil {
		return nil, err
	}
	if distinct == nil || distinct.NullN() > 0 { // callers must see such a null in the entry: see invariant 4
		return c.ReadSlots(e, n, slot)
	}
	node := c.chunk.Node
	longest := cmp.Or(node.fixedWidth(), c.dict.longest, 1)
	n = min(n, max(1, c.lim.RunBytes/longest)) // callers may expand the array

	buf := memory.NewResizableBuffer(reused(c.mem))
	defer buf.Release()
	buf.Resize(n * arrow.Int32SizeBytes)
	read := Entries{node: node, Def: e.Def[:0], Rep: e.Rep[:0], buf: buf, codes: arrow.GetData[uint32](buf.Bytes())}
	for c.left > 0 && c.indexed && read.Len < n {
		err := c.readInPage(&read, min(n-read.Len, c.left))
		if err == nil && read.Len < n {
			err = c.needEntries()
		}
		if err != nil {
			return nil, err
		}
	}
	e.Len = read.Len
	e.Def, e.Rep = read.Def, read.Rep
	read = read.slots(slot)
	read.spread(arrow.Int32SizeBytes)
	valid := read.validity(c.mem)
	if valid != nil {
		defer valid.Release()
	}
	t := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: distinct.DataType()}
	data := array.NewData(t, read.Len, []*memory.Buffer{valid, buf}, nil, read.Len-read.n, 0)
	defer data.Release()
	data.SetDictionary(distinct.Data())
	return array.MakeFromData(data), nil
}

// distinctValues returns the dictionary if the next entry refers to it, and otherwise nil. The column owns it.
func (c *Column) distinctValues() (_ arrow.Array, err error) {
	if err := c.needEntries(); err != nil {
		return nil, err
	}
	if c.left == 0 || !c.indexed || !c.dict.usable() || c.dict.entries == 0 {
		return nil, nil
	}
	if c.distinct == nil {
		c.distinct, _, err = c.DecodeRange(0, c.dict.entries)
	}
	return c.distinct, err
}

// ReadRows returns some rows of a flat leaf, which ascend and haven't been read. It decompresses only their pages. Like
// ReadArray, it returns fewer if the values get large. The caller releases the array.
func (c *Column) ReadRows(rows []int64) (arrow.Array, error) {
	var e Entries
	defer e.Release()
	if w := c.chunk.Node.fixedWidth(); w > 0 {
		rows = rows[:min(len(rows), max(1, c.lim.RunBytes/w))]
	}
	e.reset(c.chunk.Node, len(rows), c.mem)
	for e.Len < len(rows) && e.size < c.lim.RunBytes {
		row := rows[e.Len]
		if row < c.done || row >= c.chunk.Entries {
			return nil, corrupt("cannot read row %d after %d rows of %d", row, c.done, c.chunk.Entries)
		}
		if err := c.Skip(row - c.done); err != nil {
			return nil, err
		}
		if err := c.needEntries(); err != nil {
			return nil, err
		}
		if err := c.readInPage(&e, 1); err != nil {
			return nil, err
		}
	}
	return e.array(c.mem), nil
}

// ReadPresence returns a bitmap of those among the next n rows that have a value, LSB first. The column must come from
// [File.Levels].
func (c *Column) ReadPresence(n int) ([]uint64, error) {
	e := Entries{node: c.chunk.Node, Def: c.levelBuffer[:0]}
	if err := c.readExactly(&e, n); err != nil {
		return nil, err
	}
	c.levelBuffer = e.Def
	return e.Defined(0, n, e.node.Def), nil
}
