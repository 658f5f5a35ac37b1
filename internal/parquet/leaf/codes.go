package leaf

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A code stands for the value of an entry in a chunk with a dictionary. It is the index into the dictionary, or the
// length of the dictionary for NULL. A reader of codes evaluates a predicate once for each distinct value, and copies
// only the values of the rows that it wants.

// Coded reports whether the footer says that all pages of a flat leaf's chunk use the dictionary.
func (c *Chunk) Coded() bool { return c.Node.Rep == 0 && c.AllIndexed() }

// AllIndexed is like Coded, for any leaf.
func (c *Chunk) AllIndexed() bool { return c.indexed > 0 && c.unindexed == 0 }

// A Dictionary has the values for which the codes of a column stand. It is valid until the column is closed.
type Dictionary struct {
	column *Column
	array  arrow.Array // all values, once [Entries.Encoded] has needed them
}

// Dictionary returns the dictionary of a column of Codes, or nil if the chunk has none. Call it before the first Read,
// or after one that has delivered codes.
func (c *Column) Dictionary() (*Dictionary, error) {
	if c.pages.at == c.chunk.Offset {
		if err := c.nextPage(); err != nil {
			return nil, err
		}
	}
	if !c.dict.usable() {
		return nil, nil
	}
	return &c.dictionary, nil
}

func (d *Dictionary) release() {
	if d.array != nil {
		d.array.Release()
		d.array = nil
	}
}

// Len returns the number of values.
func (d *Dictionary) Len() int { return d.column.dict.entries }

// Codes returns the number of codes. It includes that of NULL, unless the leaf is required.
func (d *Dictionary) Codes() int { return d.Len() + oneIf(d.column.chunk.Node.Def > 0) }

// Longest returns the size of the longest value.
func (d *Dictionary) Longest() int {
	return cmp.Or(d.column.chunk.Node.fixedWidth(), d.column.dict.longest)
}

// Fit returns how many of some codes stand for values that take about the given bytes. That is at least one.
func (d *Dictionary) Fit(codes []uint32, bytes int) int {
	if width := d.column.chunk.Node.fixedWidth(); width > 0 {
		return min(len(codes), max(1, bytes/width))
	}
	starts := d.column.dict.offsets
	for i, code := range codes {
		if int(code) < d.Len() {
			bytes -= int(starts[code+1] - starts[code])
		}
		if bytes <= 0 {
			return i + 1
		}
	}
	return len(codes)
}

// Decode replaces e with an entry for each of some codes. The definition level of a NULL is 0.
func (d *Dictionary) Decode(e *Entries, codes []uint32, mem memory.Allocator) error {
	c := d.column
	e.reset(c.chunk.Node, Values, len(codes), mem)
	e.Len = len(codes)
	if null := uint32(d.Len()); !allBelow(codes, null) {
		e.Def = grown(e.Def, len(codes))
		c.decoded = grown(c.decoded[:0], len(codes))
		n := 0
		for i, code := range codes { // NULLs are random, so a branch would often be mispredicted
			has := oneIf(code != null)
			e.Def[i] = e.node.Def & -uint8(has)
			c.decoded[n] = code
			n += has
		}
		codes = c.decoded[:n]
	}
	if len(codes) == 0 {
		return nil
	}
	return c.appendIndexed(e, codes)
}

// Array returns all values, without NULL. It is valid as long as the dictionary.
func (d *Dictionary) Array() (arrow.Array, error) {
	if d.array != nil {
		return d.array, nil
	}
	codes := make([]uint32, d.Len())
	for i := range codes {
		codes[i] = uint32(i)
	}
	var e Entries
	defer e.Release()
	if err := d.Decode(&e, codes, d.column.mem); err != nil {
		return nil, err
	}
	d.array = e.Array(0)
	return d.array, nil
}

// Dictionary returns the dictionary to which the codes of e refer.
func (e *Entries) Dictionary() *Dictionary { return e.dictionary }

// Codes returns a code for each entry, or nil if e has no codes. Call it once. The result is valid as long as e is.
func (e *Entries) Codes() []uint32 {
	if e.form != Codes {
		return nil
	}
	codes := arrow.GetData[uint32](e.codes.Bytes())[:e.Len]
	if e.n < e.Len {
		spread(e, codes)
		null := uint32(e.dictionary.Len())
		for i, level := range e.Def {
			codes[i] |= null & -uint32(oneIf(level != e.node.Def))
		}
	}
	return codes
}

// Encoded is like [Entries.Array], but turns codes into a dictionary array with Int32 indexes.
func (e *Entries) Encoded(slot uint8) (arrow.Array, error) {
	if e.form != Codes {
		return e.Array(slot), nil
	}
	defer e.Release()
	distinct, err := e.dictionary.Array()
	if err != nil {
		return nil, err
	}
	slots := e.slots(slot)
	if distinct.NullN() > 0 { // callers must see such a null in the entry: see invariant 4
		var values Entries
		defer values.Release()
		if err := e.dictionary.Decode(&values, slots.Codes(), e.mem); err != nil {
			return nil, err
		}
		return values.Array(0), nil
	}
	spread(&slots, arrow.GetData[uint32](e.codes.Bytes()))
	valid := slots.validity()
	if valid != nil {
		defer valid.Release()
	}
	t := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: distinct.DataType()}
	data := array.NewData(t, slots.Len, []*memory.Buffer{valid, e.codes}, nil, slots.Len-slots.n, 0)
	defer data.Release()
	data.SetDictionary(distinct.Data())
	return array.MakeFromData(data), nil
}
