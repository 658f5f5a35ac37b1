package leaf

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// Entries are some entries of a leaf column, in their order. A flat leaf has one per row. Only entries with the leaf's
// maximum definition level have a value. Values are stored densely.
type Entries struct {
	Len int
	Def []uint8 // definition levels; empty if all have the maximum
	Rep []uint8 // repetition levels; empty if the leaf has no repeated ancestor
	// Rows has the row of each entry, if a column of Views has read some rows. Callers must not change them.
	Rows []int64

	node *Node
	mem  memory.Allocator
	form Form // says which of the fields below have the values
	n    int  // number of values
	room int  // number of entries that the buffers can hold
	size int  // total size of the byte arrays in buf

	// Values
	buf     *memory.Buffer // little-endian; a boolean takes one byte
	offsets *memory.Buffer // of byte arrays in buf: n+1 int32

	// Views of byte arrays
	views [][]byte

	// Codes
	codes      *memory.Buffer // uint32
	dictionary *Dictionary

	ownRows []int64 // buffer for Rows, if a row has several entries
}

// Release frees the values. The levels stay.
func (e *Entries) Release() {
	e.views = nil
	for _, b := range []**memory.Buffer{&e.buf, &e.offsets, &e.codes} {
		if *b != nil {
			(*b).Release()
			*b = nil
		}
	}
}

// reset prepares e for about n entries of a leaf. It reuses the memory of e.
func (e *Entries) reset(node *Node, form Form, n int, mem memory.Allocator) {
	e.node = node
	e.mem = mem
	e.form = form
	e.Len = 0
	e.n = 0
	e.size = 0
	e.Def, e.Rep = e.Def[:0], e.Rep[:0]
	e.Rows = nil
	e.views = e.views[:0]
	e.resize(n)
}

// makeRoom prepares e for n more entries.
func (e *Entries) makeRoom(n int) {
	if e.Len+n > e.room {
		e.resize(max(e.Len+n, 2*e.room))
	}
}

// resize lets the buffers hold n entries, apart from the bytes of byte arrays.
func (e *Entries) resize(n int) {
	e.room = n
	switch {
	case e.form == Codes:
		resizeBuffer(&e.codes, n*arrow.Uint32SizeBytes, Reused(e.mem))
	case e.form != Values:
	case e.node.Physical < ByteArray:
		resizeBuffer(&e.buf, n*e.node.fixedWidth(), Reused(e.mem))
	case e.node.Physical == FixedLenByteArray:
		resizeBuffer(&e.buf, n*e.node.fixedWidth(), e.mem)
	default:
		if e.buf == nil {
			e.buf = memory.NewResizableBuffer(e.mem)
		}
		resizeBuffer(&e.offsets, (n+1)*arrow.Int32SizeBytes, Reused(e.mem))
		arrow.GetData[int32](e.offsets.Bytes())[0] = 0
	}
}

// resizeBuffer gives a buffer a size, and keeps its contents. It makes the buffer if that is nil.
func resizeBuffer(b **memory.Buffer, size int, mem memory.Allocator) {
	if *b == nil {
		*b = memory.NewResizableBuffer(mem)
	}
	(*b).ResizeNoShrink(size)
}

// Values returns the number of values.
func (e *Entries) Values() int { return e.n }

// Bytes returns value i of a ByteArray or FixedLenByteArray. The result is valid as long as e is.
func (e *Entries) Bytes(i int) []byte {
	if e.form == Views {
		return e.views[i]
	}
	return e.copiedBytes(i)
}

// copiedBytes is the rest of Bytes, which is inlined.
func (e *Entries) copiedBytes(i int) []byte {
	if e.node.Physical != ByteArray {
		w := e.node.fixedWidth()
		return e.buf.Bytes()[i*w : (i+1)*w]
	}
	offsets := arrow.Int32Traits.CastFromBytes(e.offsets.Bytes())
	return e.buf.Bytes()[offsets[i]:offsets[i+1]]
}

// Bits returns value i of a type of one, four or eight bytes. Integers are sign-extended.
func (e *Entries) Bits(i int) int64 {
	switch b := e.buf.Bytes(); e.node.Physical {
	case Boolean:
		return int64(b[i])
	case Int32, Float:
		return int64(int32(binary.LittleEndian.Uint32(b[4*i:])))
	default:
		return int64(binary.LittleEndian.Uint64(b[8*i:]))
	}
}

func (e *Entries) appendBytes(v []byte) error {
	size := e.size + len(v)
	if size > e.buf.Len() {
		if size > 1<<31-1 {
			return unsupported("%d bytes of values at once", size)
		}
		e.buf.Resize(min(max(2*size, 1<<12), 1<<31-1))
	}
	copy(e.buf.Bytes()[e.size:], v)
	e.size = size
	return nil
}

// grown returns s with n more elements, whose values are arbitrary.
func grown[T any](s []T, n int) []T {
	if len(s)+n <= cap(s) {
		return s[:len(s)+n]
	}
	return append(s, make([]T, n)...)
}

func fill(s []uint8, v uint8) { repeat(s, []byte{v}) }
