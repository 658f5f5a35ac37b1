package datacolumn

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A leafColumn is a leaf of a data file that is read. A nested column has several.
type leafColumn struct {
	name        string // of the table's column, for errors
	node        *leaf.Node
	needsLevels bool // a struct or a list above the leaf is built from its levels

	// The other fields are zero if only the levels are needed.
	typ schema.Type
	to  arrow.DataType
	// slot is the definition level from which an entry has a place in the array of the leaf's values. Entries below it
	// stand for lists that are empty or NULL.
	slot     uint8
	decodeAs *leaf.Node   // node, with the annotations by which its values are decoded
	calendar *oldCalendar // nil if the file has today's calendar
}

func (f *File) newLeafColumn(c *Column) *leafColumn {
	decodeAs := *c.Node
	l := &leafColumn{name: c.Name, node: c.Node, typ: c.Type, to: c.to, slot: c.slot, decodeAs: &decodeAs}
	l.needsLevels = c.Node.Rep > 0
	// INT96 doesn't say whether it is an instant, and old versions of delta-rs didn't mark instants as UTC. Like Spark,
	// go by the table's type.
	decodeAs.UTC = c.Type.Kind != schema.TimestampNTZ
	if decodeAs.OldCalendar {
		decodeAs.OldCalendar, l.calendar = false, f.oldCalendar()
	}
	return l
}

// maxAheadBytes limits the values that a leafReader holds, unless a single row has more.
const maxAheadBytes = 2 << 20

// A leafReader reads a leaf in blocks of whole rows, in the order of its row group.
type leafReader struct {
	*leafColumn
	entries int64 // of the chunk
	column  *leaf.Column
	mem     memory.Allocator

	coded bool // rows are read as codes, and only the wanted rows are decoded

	// The entries that were read but not taken yet.
	def, rep []uint8       // empty unless needsLevels is set
	values   []arrow.Array // their slots
	bytes    int64
	begun    int // number of rows that begin among them
}

// A leafBlock has the entries of some consecutive rows.
type leafBlock struct {
	def, rep []uint8     // levels; rep is empty outside of lists
	values   arrow.Array // the slots; nil if only the levels are needed
	final    bool        // values has only the rows that are kept
}

func (b *leafBlock) release() {
	if b.values != nil {
		b.values.Release()
		b.values = nil
	}
}

// join returns one block with the entries of all. The caller releases it.
func (c *leafColumn) join(blocks []leafBlock, mem memory.Allocator) (joined leafBlock, err error) {
	if len(blocks) == 1 {
		joined, blocks[0].values = blocks[0], nil
		return joined, nil
	}
	values := make([]arrow.Array, 0, len(blocks))
	for _, b := range blocks {
		joined.def, joined.rep = append(joined.def, b.def...), append(joined.rep, b.rep...)
		values = append(values, b.values)
	}
	if c.to != nil {
		joined.values, err = concatenate(values, c.to, mem)
	}
	return joined, err
}

func (r *leafReader) close() {
	r.column.Close()
	Release(r.values)
	r.values = nil
}

func (r *leafReader) done() bool { return r.column.Done() == r.entries }

// rows returns the number of rows that have been read to their end.
func (r *leafReader) rows() int {
	if r.begun > 0 && !r.column.RowEnded() {
		return r.begun - 1 // the last row may have more entries
	}
	return r.begun
}

// fill reads ahead until it has n rows, or at least one if they are large.
func (r *leafReader) fill(n int) error {
	for have := r.rows(); have < n && (have == 0 || r.bytes < maxAheadBytes); have = r.rows() {
		if r.done() {
			return fmt.Errorf("the column ends %d rows early", n-have)
		}
		entries := max(n-have, 1<<10)
		if r.node.Rep == 0 {
			entries = int(min(int64(n-have), r.entries-r.column.Done()))
		}
		if err := r.read(entries); err != nil {
			return err
		}
	}
	return nil
}

// read reads up to n entries.
func (r *leafReader) read(n int) error {
	var e leaf.Entries
	values, err := r.column.ReadSlots(&e, n, r.slot)
	if err != nil {
		return err
	}
	defer values.Release()
	if e.Len == 0 {
		return errors.New("the column ends early")
	}
	if r.needsLevels {
		def := e.Def
		if len(def) == 0 { // all have the maximum
			def = slices.Repeat([]uint8{r.node.Def}, e.Len)
		}
		if len(r.def) == 0 {
			r.def, r.rep = def, e.Rep
		} else {
			r.def, r.rep = append(r.def, def...), append(r.rep, e.Rep...)
		}
	}
	if r.node.Rep == 0 {
		r.begun += e.Len
	}
	r.begun += bytes.Count(e.Rep, []byte{0})
	if r.node.Rep > 0 && r.rep[0] != 0 {
		return errors.New("a row begins inside a list")
	}
	if r.to == nil {
		return nil
	}
	converted, err := r.convert(values, e.Def)
	if err != nil {
		return err
	}
	r.values = append(r.values, converted)
	r.bytes += SizeOf(converted)
	return nil
}

// convert converts values to the type of the table's column, given the levels of their entries.
func (r *leafReader) convert(values arrow.Array, def []uint8) (arrow.Array, error) {
	nulls := 0
	for _, d := range def {
		if d >= r.slot && d < r.node.Def {
			nulls++
		}
	}
	switch {
	case nulls == values.Len():
		return array.MakeArrayOfNull(r.mem, r.to, nulls), nil
	case values.NullN() != nulls || values.DataType().ID() == arrow.NULL:
		return nil, fmt.Errorf("the file has values that can't be read as %s", r.typ)
	case r.calendar != nil:
		return r.calendar.convert(values, r.typ, r.to, r.mem)
	}
	return Convert(values, r.typ, r.to, r.mem)
}

// take returns the next n rows, which must have been read. The caller releases the block.
func (r *leafReader) take(n int) (b leafBlock, err error) {
	entries, slots := n, n
	if r.node.Rep > 0 {
		entries, slots = 0, 0
		for begun := 0; entries < len(r.rep) && (begun < n || r.rep[entries] != 0); entries++ {
			if r.rep[entries] == 0 {
				begun++
			}
			if r.def[entries] >= r.slot {
				slots++
			}
		}
		b.rep, r.rep = r.rep[:entries:entries], r.rep[entries:]
	}
	if r.needsLevels {
		b.def, r.def = r.def[:entries:entries], r.def[entries:]
	}
	r.begun -= n
	if r.to == nil {
		return b, nil
	}
	all, err := concatenate(r.values, r.to, r.mem)
	if err != nil {
		return b, err
	}
	r.dropValues()
	b.values = all
	if slots < all.Len() {
		defer all.Release()
		rest := array.NewSlice(all, int64(slots), int64(all.Len()))
		r.values = append(r.values, rest)
		r.bytes = SizeOf(rest)
		b.values = array.NewSlice(all, 0, int64(slots))
	}
	return b, nil
}

// skip skips the rows before to. from is the first row that hasn't been taken.
func (r *leafReader) skip(from, to int64) error {
	switch n := to - from; {
	case n <= 0:
		return nil
	case n < int64(r.begun):
		b, err := r.take(int(n))
		b.release()
		return err
	}
	r.dropValues()
	r.def = nil
	r.rep = nil
	r.begun = 0
	return r.column.SkipTo(to)
}

func (r *leafReader) dropValues() {
	Release(r.values)
	r.values = r.values[:0]
	r.bytes = 0
}

// concatenate returns the values of all arrays, which have the given type. The caller releases the result.
func concatenate(arrays []arrow.Array, to arrow.DataType, mem memory.Allocator) (arrow.Array, error) {
	switch len(arrays) {
	case 0:
		return array.MakeArrayOfNull(mem, to, 0), nil
	case 1:
		arrays[0].Retain()
		return arrays[0], nil
	}
	return array.Concatenate(arrays, mem)
}

// Release releases the arrays that are not nil.
func Release(arrays []arrow.Array) {
	for _, a := range arrays {
		if a != nil {
			a.Release()
		}
	}
}
