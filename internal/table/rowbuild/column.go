package rowbuild

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// A Column collects the values of a column, or of a field, an element, a key or a value below it. Unlike Arrow's
// builders, it can take values back, and gain fields.
//
// A field of a struct may be shorter than the struct, and then the rest is NULL. So a line of JSON costs time only for
// the keys that it has. Only AddLine leaves fields short.
type Column struct {
	Field       arrow.Field // for a struct, a list or a map, the children have the current type
	Type        schema.Type // Kind is Void while a new column has only had NULL
	Width       int         // bytes of a value; 0 for text and nested types
	MaxLength   int         // characters of a string; 0 for no limit
	Required    bool        // NULL is refused
	IsFlag      bool        // a boolean takes all that [Truth] reads, also as a number
	open        bool        // the type is inferred and no batch has it yet, so it may still change
	inferred    bool        // the values have decided the type, so no value is converted to it
	lostInteger int64       // an integer that was dropped while the type was open, and that a double would change; or 0
	key         string      // the name as JSON usually has it: "name":

	Len       int
	nulls     []span  // ascending
	Data      []byte  // a boolean takes a byte
	Offsets   []int32 // n+1 positions in data or in the children, for text, lists and maps
	Children  []*Column
	outermost *Column        // the column of the schema that this one is, or lies in; nil if it is inferred
	byName    map[string]int // positions of the children of a struct, by their names in lower case
	required  []*Column      // the children of a struct that refuse NULL
}

// A span has the positions from from up to, but not including, to.
type span struct{ from, to int32 }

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
	c := &Column{Field: arrowField(f), MaxLength: f.MaxLength(), Required: !f.Nullable}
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
		c.byName = map[string]int{}
	}
}

// add adds a field to a struct.
func (c *Column) add(child *Column) {
	child.key = string(jsonscan.Quote(nil, child.Field.Name)) + ":"
	c.byName[strings.ToLower(child.Field.Name)] = len(c.Children)
	c.Children = append(c.Children, child)
	if child.Required {
		c.required = append(c.required, child)
	}
}

func (c *Column) appendNull() {
	c.padTo(c.Len + 1)
	if c.Type.Kind == schema.Struct {
		c.padFields()
	}
}

// padTo appends NULLs until the column has n values. It leaves the fields of a struct short.
func (c *Column) padTo(n int) {
	more := n - c.Len
	if more <= 0 {
		return
	}
	if last := len(c.nulls) - 1; last >= 0 && int(c.nulls[last].to) == c.Len {
		c.nulls[last].to = int32(n)
	} else {
		c.nulls = append(c.nulls, span{int32(c.Len), int32(n)})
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

// appendBits appends the low bytes of v to a column whose values have at most 8 bytes.
func (c *Column) appendBits(v int64) {
	c.Len++
	switch c.Width {
	case 8:
		c.Data = binary.NativeEndian.AppendUint64(c.Data, uint64(v))
	case 4:
		c.Data = binary.NativeEndian.AppendUint32(c.Data, uint32(v))
	case 2:
		c.Data = binary.NativeEndian.AppendUint16(c.Data, uint16(v))
	default:
		c.Data = append(c.Data, byte(v))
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
	size := int64(len(c.Data)) + int64(n-c.Len)*int64(c.Width) + int64(n/8) + 8*int64(len(c.nulls))
	if c.Offsets != nil {
		size += 4 * int64(n+1)
		n = 0 // a NULL has no elements
	}
	for _, child := range c.Children {
		size += child.sizeWith(n)
	}
	return size
}

// typed returns the children that batches have. A new field that has only had NULL is left out.
func (c *Column) typed() []*Column {
	return slices.DeleteFunc(slices.Clone(c.Children), func(c *Column) bool { return c.Type.Kind == schema.Void })
}

func arrowFields(columns []*Column) []arrow.Field {
	fields := make([]arrow.Field, len(columns))
	for i, c := range columns {
		fields[i] = c.Field
		below := arrowFields(c.typed())
		switch {
		case c.Type.Kind == schema.Struct:
			fields[i].Type = arrow.StructOf(below...)
		case c.Type.Kind == schema.Array:
			fields[i].Type = arrow.ListOfField(below[0])
		case c.Type.Kind == schema.Map:
			fields[i].Type = arrow.MapOfFields(below[0], below[1])
		case c.Field.Type == nil:
			fields[i].Type = arrowField(&schema.Field{Name: "x", Type: c.Type}).Type
		}
	}
	return fields
}

// newBatch copies n rows into a batch.
func newBatch(columns []*Column, n int, mem memory.Allocator) arrow.RecordBatch {
	if mem == nil {
		mem = memory.DefaultAllocator
	}
	fields := arrowFields(columns)
	arrays := make([]arrow.Array, len(columns))
	defer datacolumn.Release(arrays)
	shared := &zeros{mem: mem, bySize: map[int]*memory.Buffer{}}
	defer shared.release()
	for i, c := range columns {
		data := c.newData(fields[i].Type, n, shared)
		arrays[i] = array.MakeFromData(data)
		data.Release()
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, int64(n))
}

// zeros has the buffers that the columns without values share. In a batch of sparse lines, most columns have none.
type zeros struct {
	mem    memory.Allocator
	bySize map[int]*memory.Buffer
}

// buffer lends a buffer of zeros.
func (z *zeros) buffer(size int) *memory.Buffer {
	b := z.bySize[size]
	if b == nil {
		b = memory.NewResizableBuffer(z.mem)
		b.Resize(size)
		clear(b.Bytes())
		z.bySize[size] = b
	}
	return b
}

func (z *zeros) release() {
	for _, b := range z.bySize {
		b.Release()
	}
}

// nullData returns n NULLs for a column without children. The caller releases the result.
func (c *Column) nullData(t arrow.DataType, n int, z *zeros) arrow.ArrayData {
	bits := z.buffer((n + 7) / 8)
	switch {
	case c.Offsets != nil:
		return array.NewData(t, n, []*memory.Buffer{bits, z.buffer(4 * (n + 1)), z.buffer(0)}, nil, n, 0)
	case c.Type.Kind == schema.Boolean:
		return array.NewData(t, n, []*memory.Buffer{bits, bits}, nil, n, 0)
	}
	return array.NewData(t, n, []*memory.Buffer{bits, z.buffer(n * c.Width)}, nil, n, 0)
}

// newData pads the column to at least n values, and copies them into Arrow's buffers. The caller releases the result.
func (c *Column) newData(t arrow.DataType, n int, z *zeros) arrow.ArrayData {
	if c.Len == 0 && n > 0 && c.Children == nil && c.Type.Kind != schema.Struct {
		return c.nullData(t, n, z)
	}
	c.padTo(n)
	buffers := []*memory.Buffer{nil}
	defer func() { memory.ReleaseBuffers(buffers) }()
	allocate := func(size int) *memory.Buffer {
		b := memory.NewResizableBuffer(z.mem)
		b.Resize(size)
		return b
	}
	add := func(from []byte) {
		buffers = append(buffers, allocate(len(from)))
		copy(buffers[len(buffers)-1].Bytes(), from)
	}
	nulls := 0
	if len(c.nulls) > 0 {
		buffers[0] = allocate((c.Len + 7) / 8)
		valid := buffers[0].Bytes()
		bitutil.SetBitsTo(valid, 0, int64(c.Len), true)
		for _, s := range c.nulls {
			bitutil.SetBitsTo(valid, int64(s.from), int64(s.to-s.from), false)
			nulls += int(s.to - s.from)
		}
	}
	if c.Offsets != nil {
		add(arrow.GetBytes(c.Offsets))
	}
	if c.Type.Kind == schema.Boolean {
		bits := make([]byte, (c.Len+7)/8)
		for i, v := range c.Data {
			bits[i/8] |= v << (i % 8)
		}
		add(bits)
	} else if c.Children == nil {
		add(c.Data)
	}
	var below []arrow.ArrayData
	if nested, ok := t.(arrow.NestedType); ok {
		if m, ok := t.(*arrow.MapType); ok {
			nested = m.Elem().(arrow.NestedType)
		}
		fields := nested.Fields()
		least := c.Len
		if c.Offsets != nil { // the elements of lists are never short
			least = 0
		}
		for i, child := range c.typed() {
			below = append(below, child.newData(fields[i].Type, least, z))
			defer below[i].Release()
		}
		if c.Type.Kind == schema.Map {
			below = []arrow.ArrayData{array.NewData(nested, below[0].Len(), []*memory.Buffer{nil}, below, 0, 0)}
			defer below[0].Release()
		}
	}
	return array.NewData(t, c.Len, buffers, below, nulls, 0)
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
