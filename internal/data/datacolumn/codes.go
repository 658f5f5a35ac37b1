package datacolumn

import "github.com/apache/arrow-go/v18/arrow"

// Coded reports whether a column of row group g can be read as codes: see [leaf.Chunk.Coded]. A coded Group has
// GroupOptions.Codes, and only one such column.
func (f *File) Coded(g int, c *Column) (bool, error) {
	if c.leaf == nil || !c.isLeaf(c.leaf) {
		return false, nil
	}
	chunk, err := f.chunkOf(g, c.leaf)
	return err == nil && chunk.Coded(), err
}

// isLeaf reports whether the values of a column, which may be nil, are those of a leaf.
func (c *Column) isLeaf(l *leafColumn) bool {
	return c != nil && c.leaf == l && c.Node == l.node && !c.presence
}

// Codes returns the number of codes of a coded Group's column, and the size of the longest value.
func (g *Group) Codes() (codes, longest int, err error) {
	if codes, longest, err = g.readers[0].column.Dictionary(); err != nil {
		return 0, 0, ColumnError(g.readers[0].name, err)
	}
	return codes, longest, nil
}

// DecodeRange returns the values of n consecutive codes of a coded Group's column. The caller releases the result.
func (g *Group) DecodeRange(first, n int) (arrow.Array, error) {
	return g.readers[0].decoded(g.readers[0].column.DecodeRange(first, n))
}

// Decode is like DecodeRange for any codes, which it overwrites.
func (g *Group) Decode(codes []uint32) (arrow.Array, error) {
	return g.readers[0].decoded(g.readers[0].column.Decode(codes))
}

// ReadCodes returns the codes of n rows of a coded Group, which follow those of the last call. from is the first row,
// counted in the row group. The codes are valid until the next call.
func (g *Group) ReadCodes(from int64, n int) ([]uint32, error) {
	r := g.readers[0]
	r.column.Codes = r.column.Codes[:0]
	if err := r.appendCodes(from, n); err != nil {
		return nil, ColumnError(r.name, err)
	}
	return r.column.Codes, nil
}

// appendCodes reads the codes of n rows. from is the first row, counted in the row group.
func (r *leafReader) appendCodes(from int64, n int) error {
	if err := r.column.Skip(from - r.column.Done()); err != nil {
		return err
	}
	return r.column.ReadCodes(n)
}

// takeCodes returns the values of the rows that were read, or of those at some ascending positions among them.
func (r *leafReader) takeCodes(kept []int) (arrow.Array, error) {
	codes := r.column.Codes
	r.column.Codes = codes[:0]
	if kept != nil {
		for i, at := range kept {
			codes[i] = codes[at]
		}
		codes = codes[:len(kept)]
	}
	return r.decoded(r.column.Decode(codes))
}

// decoded converts and releases the values of codes.
func (r *leafReader) decoded(values arrow.Array, def []uint8, err error) (arrow.Array, error) {
	if err != nil {
		return nil, err
	}
	defer values.Release()
	return r.convert(values, def)
}
