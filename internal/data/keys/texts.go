package keys

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// Texts returns a text for the key in each row, for use in maps. Texts are equal for equal keys only, as in a [Set]. A
// key with a NULL has the empty text. values has an array for each column, of the type that [Convert] returns.
func Texts(columns []*schema.Column, values []arrow.Array) []string {
	texts := make([]string, values[0].Len())
	for b := range blocksOf(columns, values) {
		for i := range b.rows {
			if b.hasKey(i) {
				texts[b.first+i] = "\x00" + string(b.encode(i)) // so that the empty string has a text
			}
		}
	}
	return texts
}

// encode returns the key of a row as bytes, which are valid until the next call. Encodings are equal for equal keys
// only. They are short, because an [Index] keeps only short keys exactly.
func (b *block) encode(i int) []byte {
	order := binary.LittleEndian
	key := b.encoded[:0]
	for c, column := range b.columns {
		values := &b.values[c]
		switch {
		case column.Type.Kind == schema.Decimal:
			high, low := boxes.WideOf(values.Text(int32(i)))
			key = order.AppendUint64(order.AppendUint64(key, low), uint64(high))
		case values.HasTexts():
			text := values.Text(int32(i))
			if c < len(b.columns)-1 { // the last text ends where the key ends
				key = binary.AppendUvarint(key, uint64(len(text)))
			}
			key = append(key, text...)
		case hasFloats(column.Type):
			key = order.AppendUint64(key, floatBits(values.Numbers[i]))
		default:
			end := len(key) + widthOf(column.Type)
			key = order.AppendUint64(key, uint64(values.Numbers[i]))[:end]
		}
	}
	b.encoded = key
	return key
}

// floatBits returns the bits of the float that a number stands for.
func floatBits(number int64) uint64 {
	f := boxes.FloatOf(number)
	if math.IsNaN(f) {
		f = math.NaN()
	}
	return math.Float64bits(f)
}

// widthOf returns how many bytes tell the numbers of a type apart.
func widthOf(t schema.Type) int {
	switch t.Kind {
	case schema.Boolean, schema.Byte:
		return 1
	case schema.Short:
		return 2
	case schema.Integer, schema.Date:
		return 4
	}
	return 8
}
