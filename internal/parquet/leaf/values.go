package leaf

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// This file passes the values of a run, and delivers the wanted ones.

// beginValues precedes the reading or skipping of n values of the current page, which are at least one.
func (c *Column) beginValues(n int) error {
	if c.prefixed != nil {
		c.prefixed.unread -= n
	}
	return c.valuesErr
}

// readValues passes n values of the current page, and appends those at some places.
func (c *Column) readValues(e *Entries, n int, wanted places) error {
	if wanted.count(n) == 0 || c.form == Levels {
		return c.skipValues(n)
	}
	if err := c.beginValues(n); err != nil {
		return err
	}
	switch {
	case c.indexed:
		return c.readIndexed(e, n, wanted)
	case e.node.Physical == ByteArray:
		return c.readByteArrays(e, n, wanted)
	case e.node.Physical == Boolean:
		return c.readBooleans(e, n, wanted)
	}
	return c.readFixed(e, n, wanted)
}

// extend returns the memory for n more values of a fixed width.
func (e *Entries) extend(n int) []byte {
	width := e.node.fixedWidth()
	e.n += n
	return e.buf.Bytes()[(e.n-n)*width : e.n*width]
}

func (c *Column) readFixed(e *Entries, n int, wanted places) error {
	width := e.node.fixedWidth()
	if int64(n)*int64(width) > int64(len(c.values)) {
		return corrupt("a page's values end early")
	}
	dst := e.extend(wanted.count(n))
	if wanted.list == nil {
		copy(dst, c.values)
	} else {
		gatherFixed(dst, c.values, width, wanted.list, wanted.first)
	}
	c.values = c.values[n*width:]
	return nil
}

func (c *Column) readBooleans(e *Entries, n int, wanted places) error {
	if c.bit+n > len(c.values)*8 {
		return corrupt("a page of booleans ends early")
	}
	dst := e.extend(wanted.count(n))
	if wanted.list == nil {
		unpack(dst, c.values, c.bit, 1)
	} else {
		c.bits = grown(c.bits[:0], n)
		unpack(c.bits, c.values, c.bit, 1)
		gather(dst, c.bits, wanted.list, wanted.first)
	}
	c.bit += n
	return nil
}

// readIndexed is readValues for a page that uses the dictionary.
func (c *Column) readIndexed(e *Entries, n int, wanted places) error {
	kept := wanted.count(n)
	if e.form == Codes {
		e.n += kept
		return c.readIndexes(arrow.GetData[uint32](e.codes.Bytes())[e.n-kept:e.n], n, wanted)
	}
	if e.node.Physical != ByteArray {
		if same, err := c.repeatIndexed(e, n, kept); same || err != nil {
			return err
		}
	}
	c.decoded = grown(c.decoded[:0], n)
	indexes := c.decoded[:kept]
	if err := c.readIndexes(indexes, n, wanted); err != nil {
		return err
	}
	return c.appendIndexed(e, indexes)
}

// repeatIndexed appends copies of one value of a fixed width, if the next n indexes are all the same. It reports
// whether they are.
func (c *Column) repeatIndexed(e *Entries, n, copies int) (bool, error) {
	after := c.indexes
	same, index, err := after.repeats(n)
	if err != nil || same < n {
		return false, err
	}
	if int64(index) >= int64(c.dict.entries) {
		return false, corrupt("index %d into a dictionary of %d", index, c.dict.entries)
	}
	c.indexes = after
	width := e.node.fixedWidth()
	repeat(e.extend(copies), c.dict.data[int(index)*width:][:width])
	return true, nil
}

// readIndexes passes n indexes, and fills dst with those at some places. It checks that the dictionary has an entry for
// each. dst may be the start of c.decoded.
func (c *Column) readIndexes(dst []uint32, n int, wanted places) error {
	all := dst
	if wanted.list != nil {
		c.decoded = grown(c.decoded[:0], n)
		all = c.decoded
	}
	if err := decodeHybrid(&c.indexes, all); err != nil {
		return err
	}
	gather(dst, all, wanted.list, wanted.first)
	if !allBelow(dst, uint32(c.dict.entries)) {
		return corrupt("index %d into a dictionary of %d", slices.Max(dst), c.dict.entries)
	}
	return nil
}

// allBelow reports whether all numbers are less than a limit.
func allBelow(numbers []uint32, limit uint32) bool {
	below, rest := checkMany(numbers, limit)
	return below && (len(rest) == 0 || slices.Max(rest) < limit)
}

// appendIndexed appends values of the dictionary.
func (c *Column) appendIndexed(e *Entries, indexes []uint32) error {
	data := c.dict.data[:len(c.dict.data)+shortBytes]
	if e.node.Physical == ByteArray {
		return c.appendByteArrays(e, byteArrays{data: data, starts: c.dict.offsets}, indexes)
	}
	gatherFixed(e.extend(len(indexes)), data, e.node.fixedWidth(), indexes, 0)
	return nil
}
