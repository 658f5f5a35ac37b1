package datacolumn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// isLeaf reports whether the values of a column, which may be nil, are those of a leaf.
func (c *Column) isLeaf(l *leafColumn) bool {
	return c != nil && c.leaf == l && c.Node == l.node && !c.presence
}

// A Dictionary has the distinct values of a column in a row group. A code stands for one of them, or for NULL.
type Dictionary struct {
	Codes   int // their number
	Longest int // the size of the longest value

	reader *leafReader
	stored *leaf.Dictionary
}

// Dictionary returns the dictionary of a column, or nil unless the footer says that all pages of the column use one.
func (g *Group) Dictionary(column int) (d *Dictionary, err error) {
	readers := g.columns[column].readers
	if len(readers) == 0 || !readers[0].coded {
		return nil, nil
	}
	r := readers[0]
	err = leaf.Guard(func() error {
		if err := r.open(); err != nil {
			return err
		}
		stored, err := r.column.Dictionary()
		if stored != nil {
			d = &Dictionary{Codes: stored.Codes(), Longest: stored.Longest(), reader: r, stored: stored}
		}
		return err
	})
	if err != nil {
		return nil, ColumnError(r.name, err)
	}
	return d, nil
}

// Decode returns the values of some codes. The caller releases the result. Use it within [leaf.Guard].
func (d *Dictionary) Decode(codes []uint32) (arrow.Array, error) {
	return d.reader.decode(d.stored, codes, d.reader.valuesMem)
}

// CodesOf returns the codes of some rows that the column holds, or nil if their page doesn't use the dictionary after
// all. They are valid until the next use of the column, and must not be changed.
func (d *Dictionary) CodesOf(rows []int64) []uint32 {
	if d.reader.held.codes == nil {
		return nil
	}
	return d.reader.codesAt(d.reader.find(rows))
}
