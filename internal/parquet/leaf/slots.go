package leaf

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"
)

// Array moves Values into an array of the leaf's ArrowType. The array has an element for each entry whose definition
// level is at least slot, and lacks the others, which stand for NULL or empty lists. e keeps the levels of all entries.
// The caller releases the array.
func (e *Entries) Array(slot uint8) arrow.Array {
	defer e.Release()
	slots := e.slots(slot)
	return slots.array()
}

// NarrowArray is like Array, but returns decimals as Decimal64 if all fit 64 bits.
func (e *Entries) NarrowArray(slot uint8) arrow.Array {
	defer e.Release()
	slots := e.slots(slot)
	if narrow := slots.narrowDecimals(); narrow != nil {
		return narrow
	}
	return slots.array()
}

// slots returns the entries whose definition level is at least slot. They share the values of e.
func (e *Entries) slots(slot uint8) Entries {
	slots := *e
	if slot == 0 || len(e.Def) == 0 {
		return slots
	}
	for level := range slot {
		slots.Len -= bytes.Count(e.Def, []byte{level})
	}
	switch slots.Len {
	case e.n:
		slots.Def = nil
	case e.Len:
	default:
		kept := make([]uint8, slots.Len+1)
		n := 0
		for _, d := range e.Def {
			kept[n] = d
			n += oneIf(d >= slot)
		}
		slots.Def = kept[:n]
	}
	return slots
}
