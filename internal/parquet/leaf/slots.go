package leaf

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"
)

// ReadSlots reads the next entries like Read, and returns the values of a nested column. The array has an element for
// each entry whose definition level is at least slot, and lacks the others, which stand for NULL or empty lists. e
// keeps the levels of all entries. The caller releases the array.
func (c *Column) ReadSlots(e *Entries, n int, slot uint8) (arrow.Array, error) {
	defer e.Release() // the array takes the buffers over
	if err := c.Read(e, n); err != nil {
		return nil, err
	}
	slots := e.slots(slot)
	if c.NarrowDecimals {
		if a := slots.narrowDecimals(c.mem); a != nil {
			return a, nil
		}
	}
	return slots.array(c.mem), nil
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
