package rowbuild

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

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
		data := c.newData(fields[i].Type, n, nil, shared)
		arrays[i] = array.MakeFromData(data)
		data.Release()
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, int64(n))
}

// zeros has the buffers that the columns without values share. In a batch of sparse lines, most columns have none.
type zeros struct {
	mem    memory.Allocator
	bySize map[int]*memory.Buffer

	allMissing *memory.Buffer // the validity bitmap of a whole column that no line has; nil until one needs it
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
	if z.allMissing != nil {
		z.allMissing.Release()
	}
}

// missingData returns n missing values for a column without children. The caller releases the result.
func (c *Column) missingData(t arrow.DataType, n int, validity *memory.Buffer, z *zeros) arrow.ArrayData {
	switch {
	case c.Offsets != nil:
		return array.NewData(t, n, []*memory.Buffer{validity, z.buffer(4 * (n + 1)), z.buffer(0)}, nil, n, 0)
	case c.Type.Kind == schema.Boolean:
		return array.NewData(t, n, []*memory.Buffer{validity, z.buffer((n + 7) / 8)}, nil, n, 0)
	}
	return array.NewData(t, n, []*memory.Buffer{validity, z.buffer(n * c.Width)}, nil, n, 0)
}

// newValidity returns the validity bitmap of n values, and how many are NULL. The column may be shorter. parent is the
// column above it, or nil for a whole column. The bitmap is nil without NULLs. The caller releases it.
func (c *Column) newValidity(n int, parent *Column) (validity *memory.Buffer, nulls int) {
	spans := c.nulls
	if c.Len < n {
		spans = append(slices.Clip(spans), span{int32(c.Len), int32(n), true})
	}
	if len(spans) == 0 {
		return nil, 0
	}
	valid := make([]byte, (n+7)/8)
	missing := make([]byte, len(valid))
	bitutil.SetBitsTo(valid, 0, int64(n), true)
	for _, s := range spans {
		s.setIn(valid, false)
		s.setIn(missing, s.missing)
		nulls += int(s.to - s.from)
	}
	if parent != nil && parent.Offsets == nil { // a struct that is NULL lacks no field
		for _, s := range parent.nulls {
			s.setIn(missing, false)
		}
	}
	if bitutil.CountSetBits(missing, 0, n) == 0 {
		return memory.NewBufferBytes(valid), nulls
	}
	return datacolumn.MarkedValidity(valid, missing), nulls
}

func (s span) setIn(bitmap []byte, value bool) {
	bitutil.SetBitsTo(bitmap, int64(s.from), int64(s.to-s.from), value)
}

// newData pads the column to at least n values, and copies them into Arrow's buffers. parent is as for newValidity.
// The caller releases the result.
func (c *Column) newData(t arrow.DataType, n int, parent *Column, z *zeros) arrow.ArrayData {
	hasNoValues := c.Len == 0 && n > 0 && c.Children == nil && c.Type.Kind != schema.Struct
	if hasNoValues && parent == nil {
		if z.allMissing == nil {
			z.allMissing, _ = c.newValidity(n, nil)
		}
		return c.missingData(t, n, z.allMissing, z)
	}
	validity, nulls := c.newValidity(max(n, c.Len), parent)
	buffers := []*memory.Buffer{validity}
	defer func() { memory.ReleaseBuffers(buffers) }()
	if hasNoValues {
		return c.missingData(t, n, validity, z)
	}
	c.padTo(n)
	add := func(from []byte) {
		b := memory.NewResizableBuffer(z.mem)
		b.Resize(len(from))
		copy(b.Bytes(), from)
		buffers = append(buffers, b)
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
			below = append(below, child.newData(fields[i].Type, least, c, z))
			defer below[i].Release()
		}
		if c.Type.Kind == schema.Map {
			below = []arrow.ArrayData{array.NewData(nested, below[0].Len(), []*memory.Buffer{nil}, below, 0, 0)}
			defer below[0].Release()
		}
	}
	return array.NewData(t, c.Len, buffers, below, nulls, 0)
}
