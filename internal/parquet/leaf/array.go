package leaf

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/endian"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// ArrowType returns the Arrow type of the leaf's arrays: the closest match for the type in the file. It is Null for
// types that are ambiguous or that no caller needs.
func (n *Node) ArrowType() arrow.DataType {
	switch n.Physical {
	case Boolean:
		return arrow.FixedWidthTypes.Boolean
	case Int32:
		switch n.Logical {
		case Plain, Signed:
			return arrow.PrimitiveTypes.Int32
		case Unsigned:
			return arrow.PrimitiveTypes.Uint32
		case Date:
			return arrow.FixedWidthTypes.Date32
		}
	case Int64:
		switch n.Logical {
		case Plain, Signed:
			return arrow.PrimitiveTypes.Int64
		case Unsigned:
			return arrow.PrimitiveTypes.Uint64
		case TimestampMillis:
			return n.timestamp(arrow.Millisecond)
		case TimestampMicros:
			return n.timestamp(arrow.Microsecond)
		case TimestampNanos:
			return n.timestamp(arrow.Nanosecond)
		}
	case Int96:
		return n.timestamp(arrow.Microsecond)
	case Float:
		return arrow.PrimitiveTypes.Float32
	case Double:
		return arrow.PrimitiveTypes.Float64
	case ByteArray:
		switch n.Logical {
		case String, Enum, JSON:
			return arrow.BinaryTypes.String
		case Plain:
			return arrow.BinaryTypes.Binary
		}
	case FixedLenByteArray:
		if n.Logical == Plain {
			return &arrow.FixedSizeBinaryType{ByteWidth: n.Width}
		}
	}
	if n.Logical == Decimal && n.Precision <= 38 && n.Physical != Float && n.Physical != Double {
		return &arrow.Decimal128Type{Precision: int32(n.Precision), Scale: int32(n.Scale)}
	}
	return arrow.Null
}

func (n *Node) timestamp(unit arrow.TimeUnit) arrow.DataType {
	if n.UTC {
		return &arrow.TimestampType{Unit: unit, TimeZone: "UTC"}
	}
	return &arrow.TimestampType{Unit: unit}
}

// Bounds returns an array of minima or maxima from the statistics of several chunks of a leaf. A nil value becomes
// null. The caller releases the array.
func Bounds(n *Node, values [][]byte, mem memory.Allocator) arrow.Array {
	bounds := *n
	bounds.Def = 1
	var e Entries
	defer e.Release()
	e.reset(&bounds, Values, len(values), mem)
	for _, v := range values {
		e.Len++
		if v == nil {
			e.Def = append(e.Def, 0)
			continue
		}
		e.Def = append(e.Def, 1)
		if w := n.fixedWidth(); w > 0 {
			copy(e.buf.Bytes()[e.n*w:(e.n+1)*w], v)
		} else if err := e.appendBytes(v); err != nil {
			e.Def[e.Len-1] = 0 // impossible: 2 GiB of bounds don't fit a footer of 64 MiB
			continue
		} else {
			arrow.Int32Traits.CastFromBytes(e.offsets.Bytes())[e.n+1] = int32(e.size)
		}
		e.n++
	}
	return e.array()
}

// array moves the values of e into an array.
func (e *Entries) array() arrow.Array {
	t := e.node.ArrowType()
	if t.ID() == arrow.NULL {
		return array.NewNull(e.Len)
	}
	valid := e.validity()
	if valid != nil {
		defer valid.Release()
	}
	var buffers []*memory.Buffer
	nulls := e.Len - e.n
	switch {
	case t.ID() == arrow.BOOL:
		bits := memory.NewResizableBuffer(e.mem)
		defer bits.Release()
		bits.Resize(int(bitutil.BytesForBits(int64(e.Len))))
		e.spread(1)
		markLevels(bits.Bytes(), e.buf.Bytes()[:e.Len], 1)
		buffers = []*memory.Buffer{valid, bits}
	case t.ID() == arrow.DECIMAL128:
		values, cleared := e.decimals(valid)
		defer values.Release()
		nulls += cleared
		buffers = []*memory.Buffer{valid, values}
	case e.node.Physical == Int96:
		values, cleared := e.int96s(valid)
		defer values.Release()
		nulls += cleared
		buffers = []*memory.Buffer{valid, values}
	case e.node.Physical == ByteArray:
		e.spreadOffsets()
		e.buf.ResizeNoShrink(e.size)
		buffers = []*memory.Buffer{valid, e.offsets, e.buf}
	default:
		w := e.node.fixedWidth()
		e.spread(w)
		e.buf.ResizeNoShrink(e.Len * w)
		if endian.IsBigEndian && e.node.Physical != FixedLenByteArray {
			swap(e.buf.Bytes(), w)
		}
		if e.node.OldCalendar {
			nulls += e.clearAmbiguous(valid)
		}
		buffers = []*memory.Buffer{valid, e.buf}
	}
	data := array.NewData(t, e.Len, buffers, nil, nulls, 0)
	defer data.Release()
	return array.MakeFromData(data)
}

// validity returns the bitmap of entries that have a value. It is nil if all entries have one and the conversion to
// Arrow can't turn any into null.
func (e *Entries) validity() *memory.Buffer {
	mayClear := e.node.Physical == Int96 || e.node.Logical == Decimal && e.node.Physical >= ByteArray ||
		e.node.OldCalendar
	if e.n == e.Len && !mayClear {
		return nil
	}
	valid := memory.NewResizableBuffer(e.mem)
	valid.Resize(int(bitutil.BytesForBits(int64(e.Len))))
	markLevels(valid.Bytes(), e.Def, e.node.Def)
	return valid
}

// spread moves values of w bytes to the positions of their entries. Entries without a value become zero, because a
// reused buffer may have the values of another table.
//
// It works in place, from the end: with the entries (value, NULL, value), "a b ?" becomes "a b b" and then "a 0 b". A
// value only ever moves towards the end, so nothing is overwritten before it has moved.
func (e *Entries) spread(w int) {
	switch b := e.buf.Bytes(); {
	case e.n == e.Len:
	case w == 1:
		spread(e, b)
	case w == 4:
		spread(e, arrow.GetData[uint32](b))
	case w == 8:
		spread(e, arrow.GetData[uint64](b))
	default:
		for i, from := e.Len-1, e.n-1; i > from; i-- {
			if e.Def[i] == e.node.Def {
				copy(b[i*w:(i+1)*w], b[from*w:])
				from--
			} else {
				clear(b[i*w : (i+1)*w])
			}
		}
	}
}

// spread is the method of that name for numbers. It has no branch that NULLs in random rows would mispredict.
func spread[T uint8 | uint32 | uint64](e *Entries, values []T) {
	levels, most := e.Def, e.node.Def
	from := e.n - 1
	i := e.Len - 1
	for ; i > from && from >= 0; i-- { // once i meets from, the remaining values are in place
		has := oneIf(levels[i] == most)
		values[i] = values[from] & -T(has)
		from -= has
	}
	if from < 0 {
		clear(values[:i+1])
	}
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// spreadOffsets gives entries without a value an empty range of bytes.
func (e *Entries) spreadOffsets() {
	if e.n == e.Len {
		return
	}
	offsets := arrow.Int32Traits.CastFromBytes(e.offsets.Bytes())
	from := e.n
	for i := e.Len; i > from; i-- {
		offsets[i] = offsets[from]
		from -= oneIf(e.Def[i-1] == e.node.Def)
	}
}

const (
	julianUnixEpoch = 2440588 // the Julian day of 1970-01-01
	microsPerDay    = 24 * 60 * 60 * 1_000_000
	maxDays         = math.MaxInt64 / microsPerDay // whole days in 64 bits of microseconds
)

// int96s converts densely stored values. Values that are ambiguous or don't fit 64 bits become null.
func (e *Entries) int96s(valid *memory.Buffer) (values *memory.Buffer, cleared int) {
	values = memory.NewResizableBuffer(Reused(e.mem))
	values.Resize(e.Len * arrow.Int64SizeBytes)
	src := e.buf.Bytes()
	allFit := denseInt96s(arrow.GetData[int64](values.Bytes())[:e.n], src)
	spread(e, arrow.GetData[uint64](values.Bytes()))
	if allFit && !e.node.OldCalendar {
		return values, 0
	}
	for i := range e.Len {
		if !bitutil.BitIsSet(valid.Bytes(), i) {
			continue
		}
		if micros, ok := Int96Micros(src); !ok || e.node.Ambiguous(micros) {
			bitutil.ClearBit(valid.Bytes(), i)
			cleared++
		}
		src = src[int96Bytes:]
	}
	return values, cleared
}

const int96Bytes = 12

type int96 = [int96Bytes]byte

// denseInt96s converts values, and reports whether all fit. Inlined, it would run out of registers.
//
//go:noinline
func denseInt96s(dst []int64, src []byte) (allFit bool) {
	allFit = true
	values := fixedSize[int96](src)[:len(dst)]
	for i := range values {
		micros, ok := Int96Micros(values[i][:])
		if !ok {
			allFit = false
		}
		dst[i] = micros
	}
	return allFit
}

// Int96Micros converts a timestamp that consists of nanoseconds within the day and a Julian day. It returns
// microseconds since 1970-01-01T00:00:00, or false if the day is out of their range.
//
// It computes what Spark does, because that is the value that a table has:
//   - Nanoseconds are dropped. Hive and Impala write them, and Delta's timestamps have none.
//   - The nanoseconds may lie outside the day. Some writers count times before 1970 back from the next midnight.
//   - The sum may wrap around. Spark counts from Julian day 0 in 64 bits, so the latest times get negative days.
func Int96Micros(b []byte) (int64, bool) {
	nanos := int64(binary.LittleEndian.Uint64(b))
	day := int64(int32(binary.LittleEndian.Uint32(b[8:])))
	if day < -maxDays || day > julianUnixEpoch+maxDays {
		return 0, false
	}
	return (day-julianUnixEpoch)*microsPerDay + nanos/1000, true
}

// Micros converts a timestamp from the leaf's unit to microseconds. It rounds down, and limits the result to 64 bits.
func (n *Node) Micros(v int64) int64 {
	switch n.Logical {
	case TimestampMillis:
		if v > math.MaxInt64/1000 {
			return math.MaxInt64
		}
		if v < math.MinInt64/1000 {
			return math.MinInt64
		}
		return v * 1000
	case TimestampNanos:
		micros := v / 1000
		if v%1000 < 0 {
			micros--
		}
		return micros
	}
	return v
}

// swap reverses the byte order of values of w bytes.
func swap(b []byte, w int) {
	for ; len(b) >= w; b = b[w:] {
		for i, j := 0, w-1; i < j; i, j = i+1, j-1 {
			b[i], b[j] = b[j], b[i]
		}
	}
}
