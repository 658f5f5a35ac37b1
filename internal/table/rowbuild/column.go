package rowbuild

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// A Column collects the values of a column, or of a field, an element, a key or a value below it. Unlike Arrow's
// builders, it can take values back, and gain fields.
//
// A field of a struct may be shorter than the struct, and then the rest is missing. So a line of JSON costs time only
// for the keys that it has. Only AddLine leaves fields short.
type Column struct {
	Field       arrow.Field // for a struct, a list or a map, the children have the current type
	Type        schema.Type // Kind is Void while a new column has only had NULL
	Width       int         // bytes of a value; 0 for text and nested types
	MaxLength   int         // characters of a string; 0 for no limit
	Required    bool        // NULL is refused
	IsFlag      bool        // a boolean takes all that [Truth] reads, also as a number
	open        bool        // the type is inferred and no batch has it yet, so it may still change
	inferred    bool        // the values have decided the type, so no value is converted to it
	presumed    bool        // see Presume; implies inferred
	lostInteger int64       // an integer that was dropped while the type was open, and that a double would change; or 0
	key         []byte      // the text before the last value of the field in JSON, such as `"name": `; may be empty

	Len       int
	nulls     []span  // ascending
	Data      []byte  // a boolean takes a byte
	Offsets   []int32 // n+1 positions in data or in the children, for text, lists and maps
	Children  []*Column
	outermost *Column   // the column of the schema that this one is, or lies in; nil if it is inferred
	byName    Names     // of the children of a struct
	required  []*Column // the children of a struct that refuse NULL
}

// A span has the NULLs from position from up to, but not including, to.
type span struct {
	from, to int32
	missing  bool // the objects around these values lack their key, or are NULL
}

// MaxLineBytes is the largest limit for the text of a row. Arrow's offsets have 32 bits.
const MaxLineBytes = 256 << 20

// widths are the sizes of values in bytes.
var widths = [schema.Unknown + 1]int{
	schema.Boolean: 1, schema.Byte: 1, schema.Short: 2, schema.Integer: 4, schema.Long: 8, schema.Float: 4,
	schema.Double: 8, schema.Decimal: 16, schema.Date: 4, schema.Timestamp: 8, schema.TimestampNTZ: 8,
}

// arrowField returns the Arrow field in which a table stores f.
func arrowField(f *schema.Field) arrow.Field {
	field, _ := datacolumn.ArrowField(datacolumn.StorageField(f)) // fails only for types that this package never makes
	return field
}

// newRoot returns a struct column for whole rows.
func newRoot(fields []*schema.Field) *Column {
	root := &Column{}
	root.setType(schema.Type{Kind: schema.Struct})
	for _, f := range fields {
		root.add(newColumn(f, false))
	}
	return root
}

func newColumn(f *schema.Field, inList bool) *Column {
	c := &Column{Field: arrowField(f), MaxLength: f.MaxLength(), Required: !f.Nullable && !idcolumn.Is(f)}
	c.setType(f.Type)
	n := f.Type.Nested
	switch f.Type.Kind {
	case schema.Struct:
		for _, f := range n.Fields {
			child := newColumn(f, inList)
			c.add(child)
			c.Required = c.Required || child.Required && !inList // as in Spark, and in package datafile
		}
	case schema.Variant:
		for _, f := range datacolumn.Storage(f.Type).Nested.Fields {
			c.Children = append(c.Children, newColumn(f, true))
		}
	case schema.Array:
		element := &schema.Field{Name: "element", Type: n.Elem, Nullable: !n.ElemNotNull, Varchar: n.ElemLength}
		c.Children = []*Column{newColumn(element, true)}
	case schema.Map:
		key := &schema.Field{Name: "key", Type: n.Key, Varchar: n.KeyLength}
		value := &schema.Field{Name: "value", Type: n.Elem, Nullable: !n.ElemNotNull, Varchar: n.ElemLength}
		c.Children = []*Column{newColumn(key, true), newColumn(value, true)}
	}
	return c
}

func (c *Column) setOutermost(outermost *Column) {
	c.outermost = outermost
	for _, child := range c.Children {
		child.setOutermost(outermost)
	}
}

// dropRules lets the values at and below c be NULL, and have any length. Arrow has no map with a NULL key.
func (c *Column) dropRules() {
	c.Required = false
	c.required = nil
	c.MaxLength = 0
	for _, child := range c.Children {
		child.dropRules()
	}
	if c.Type.Kind == schema.Map {
		c.Children[0].Required = true
	}
}

// setType gives a type to a column that has only NULLs. It adds no children.
func (c *Column) setType(t schema.Type) {
	c.Type = t
	c.Width = widths[t.Kind]
	c.Children = nil
	c.byName = nil
	c.Offsets = nil
	c.Data = make([]byte, c.Len*c.Width)
	switch t.Kind {
	case schema.String, schema.Binary, schema.Array, schema.Map:
		c.Offsets = make([]int32, c.Len+1)
	case schema.Struct:
		c.byName = Names{}
	}
}

// add adds a field to a struct.
func (c *Column) add(child *Column) {
	c.byName.Add(child.Field.Name, len(c.Children))
	c.Children = append(c.Children, child)
	if child.Required {
		c.required = append(c.required, child)
	}
}

func (c *Column) appendNull() {
	c.extendTo(c.Len+1, false)
	if c.Type.Kind == schema.Struct {
		c.padFields()
	}
}

// padTo appends missing values until the column has n values.
func (c *Column) padTo(n int) {
	if n > c.Len {
		c.extendTo(n, true)
	}
}

// extendTo appends NULLs until the column has n values. It leaves the fields of a struct short.
func (c *Column) extendTo(n int, missing bool) {
	more := n - c.Len
	if last := len(c.nulls) - 1; last >= 0 && int(c.nulls[last].to) == c.Len && c.nulls[last].missing == missing {
		c.nulls[last].to = int32(n)
	} else {
		c.nulls = append(c.nulls, span{int32(c.Len), int32(n), missing})
	}
	switch {
	case c.Offsets != nil:
		end := c.Offsets[c.Len]
		c.Offsets = slices.Grow(c.Offsets, more)[:n+1]
		for i := range c.Offsets[c.Len+1:] {
			c.Offsets[c.Len+1+i] = end
		}
	case c.Type.Kind == schema.Variant:
		for _, child := range c.Children {
			child.padTo(n)
		}
	default:
		c.Data = append(c.Data, make([]byte, more*c.Width)...)
	}
	c.Len = n
}

// padFields makes the fields of all structs at and below c as long as their structs.
func (c *Column) padFields() {
	for _, child := range c.Children {
		if c.Type.Kind == schema.Struct {
			child.padTo(c.Len)
		}
		child.padFields()
	}
}

// nullsBefore returns the number of spans of NULLs that begin before position i.
func (c *Column) nullsBefore(i int) int {
	return sort.Search(len(c.nulls), func(k int) bool { return int(c.nulls[k].from) >= i })
}

func (c *Column) isNull(i int) bool {
	k := c.nullsBefore(i + 1)
	return k > 0 && i < int(c.nulls[k-1].to)
}

// appendBits appends the low bytes of v to a column whose values have a fixed width. For a decimal, v is unscaled.
func (c *Column) appendBits(v int64) {
	switch c.Width {
	case 16:
		c.AppendDecimal(decimal128.FromI64(v))
		return
	case 8:
		c.Data = binary.NativeEndian.AppendUint64(c.Data, uint64(v))
	case 4:
		c.Data = binary.NativeEndian.AppendUint32(c.Data, uint32(v))
	case 2:
		c.Data = binary.NativeEndian.AppendUint16(c.Data, uint16(v))
	default:
		c.Data = append(c.Data, byte(v))
	}
	c.Len++
}

// appendAllBits is like appendBits, for many values.
func (c *Column) appendAllBits(values []int64) {
	if c.Width == 8 {
		c.Data = append(c.Data, arrow.GetBytes(values)...)
		c.Len += len(values)
		return
	}
	for _, v := range values {
		c.appendBits(v)
	}
}

// AppendBoolean appends a value to a column of booleans.
func (c *Column) AppendBoolean(v bool) {
	if v {
		c.appendBits(1)
	} else {
		c.appendBits(0)
	}
}

// AppendDecimal appends an unscaled value that fits a column of decimals.
func (c *Column) AppendDecimal(v decimal128.Num) {
	c.Data = append(c.Data, make([]byte, 16)...)
	arrow.GetData[decimal128.Num](c.Data)[c.Len] = v
	c.Len++
}

// AppendBytes appends a string or a binary value.
func (c *Column) AppendBytes(v []byte) {
	c.Data = append(c.Data, v...)
	c.EndAt(len(c.Data))
}

// appendShort is like AppendBytes, but may read the spare capacity of v.
func (c *Column) appendShort(v []byte) {
	c.Data = AppendShort(c.Data, v)
	c.EndAt(len(c.Data))
}

// EndAt ends a text, a list or a map at a position in the data or in the children.
func (c *Column) EndAt(end int) {
	c.Offsets = append(c.Offsets, int32(end))
	c.Len++
}

// Truncate keeps the first n values, and drops the parts of an unfinished one.
func (c *Column) Truncate(n int) {
	n = min(n, c.Len)
	c.Len = n
	c.nulls = c.nulls[:c.nullsBefore(n)]
	if last := len(c.nulls) - 1; last >= 0 {
		c.nulls[last].to = min(c.nulls[last].to, int32(n))
	}
	if c.Offsets == nil {
		c.Data = c.Data[:n*c.Width]
	} else {
		c.Offsets = c.Offsets[:n+1]
		n = int(c.Offsets[n]) // bytes of text, or values of the children
		if c.Children == nil {
			c.Data = c.Data[:n]
		}
	}
	for _, child := range c.Children {
		child.Truncate(n)
	}
}

// Size returns the bytes that the values take, once all fields are padded.
func (c *Column) Size() int { return int(min(c.sizeWith(0), math.MaxInt)) }

// sizeWith is like Size, for a column that is padded to at least n values.
func (c *Column) sizeWith(n int) int64 {
	n = max(n, c.Len)
	size := int64(len(c.Data)) + int64(n-c.Len)*int64(c.Width) + int64(n/8) + 12*int64(len(c.nulls))
	if c.Offsets != nil {
		size += 4 * int64(n+1)
		n = 0 // a NULL has no elements
	}
	for _, child := range c.Children {
		size += child.sizeWith(n)
	}
	return size
}

// AppendMissing appends NULL if the column takes it.
func (c *Column) AppendMissing() *Fault {
	switch {
	case c.Required && c.Field.Nullable:
		return Faultf("a value is required, because a field of the struct is NOT NULL")
	case c.Required:
		return Faultf("a value is required, because the column is NOT NULL")
	}
	c.appendNull()
	return nil
}

// identity returns bytes that only equal values have. Value i is not NULL.
func (c *Column) identity(i int) (id []byte) {
	from, to := i, i+1
	if c.Offsets != nil {
		from, to = int(c.Offsets[i]), int(c.Offsets[i+1])
	}
	if c.Children == nil {
		return c.Data[from*max(c.Width, 1) : to*max(c.Width, 1)]
	}
	for i := from; i < to; i++ {
		for _, child := range c.Children {
			if child.isNull(i) {
				id = append(id, 0)
			} else {
				part := child.identity(i)
				id = append(binary.AppendUvarint(id, uint64(len(part)+1)), part...)
			}
		}
	}
	return id
}
