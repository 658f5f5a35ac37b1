// Package variants parses variants whose keys are in either of the orders that writers use.
//
// The format sorts the fields of an object by the UTF-8 bytes of their keys (Parquet format, "VariantEncoding.md"), and
// Arrow's parser insists on that. Spark 4.1 compares UTF-16 code units, which puts an emoji before U+E000 to U+FFFF.
package variants

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/apache/arrow-go/v18/parquet/variant"
)

// Parse validates an encoded value. If it has objects in Spark's order, the result is a copy in the format's order.
func Parse(metadata variant.Metadata, value []byte) (variant.Value, error) {
	if v, err := variant.NewWithMetadata(metadata, value); err == nil {
		return v, nil
	}
	sorted := bytes.Clone(value)
	sortObjects(metadata, sorted)
	return variant.NewWithMetadata(metadata, sorted)
}

// sortObjects sorts the objects that are in Spark's order, at any depth. It skips what is malformed.
func sortObjects(metadata variant.Metadata, value []byte) {
	pending := [][]byte{value}
	maxChildren := len(value) // each takes a byte or more, unless damaged offsets make them overlap
	for len(pending) > 0 {
		c := parseContainer(pending[0])
		pending = pending[1:]
		maxChildren -= c.count
		if maxChildren < 0 {
			return
		}
		if c.ids.width > 0 {
			c.sortFields(metadata)
		}
		for i := range c.count {
			if offset := c.offsets.at(i); int64(offset) < int64(len(c.children)) {
				pending = append(pending, c.children[offset:])
			}
		}
	}
}

// A container is an encoded object or array.
type container struct {
	count    int
	ids      integers // of the keys; zero for an array
	offsets  integers // in children
	children []byte
}

// parseContainer returns an empty container for a scalar or a truncated value.
func parseContainer(value []byte) (c container) {
	if len(value) == 0 {
		return container{}
	}
	header := int(value[0] >> 2)
	c.offsets.width = header&3 + 1
	var isLarge bool
	switch variant.BasicType(value[0] & 3) {
	case variant.BasicObject:
		c.ids.width = header>>2&3 + 1
		isLarge = header>>4&1 == 1
	case variant.BasicArray:
		isLarge = header>>2&1 == 1
	default:
		return container{}
	}
	size := integers{data: value[1:], width: 1}
	if isLarge {
		size.width = 4
	}
	if len(size.data) < size.width {
		return container{}
	}
	count := int64(size.at(0))
	rest := size.data[size.width:]
	idsEnd := count * int64(c.ids.width)
	offsetsEnd := idsEnd + (count+1)*int64(c.offsets.width)
	if offsetsEnd > int64(len(rest)) {
		return container{}
	}
	c.count = int(count)
	c.ids.data = rest[:idsEnd]
	c.offsets.data = rest[idsEnd:offsetsEnd]
	c.children = rest[offsetsEnd:]
	return c
}

// sortFields sorts an object that is in Spark's order. Only ids and offsets move, because values may be in any order.
func (c container) sortFields(metadata variant.Metadata) {
	type field struct {
		key        string
		id, offset uint32
	}
	fields := make([]field, c.count)
	for i := range fields {
		key, err := metadata.KeyAt(c.ids.at(i))
		if err != nil || i > 0 && slices.Compare(codeUnits(fields[i-1].key), codeUnits(key)) >= 0 {
			return
		}
		fields[i] = field{key, c.ids.at(i), c.offsets.at(i)}
	}
	slices.SortFunc(fields, func(a, b field) int { return strings.Compare(a.key, b.key) })
	for i, f := range fields {
		c.ids.set(i, f.id)
		c.offsets.set(i, f.offset)
	}
}

func codeUnits(s string) []uint16 { return utf16.Encode([]rune(s)) }

// integers are little-endian, and take one to four bytes each.
type integers struct {
	data  []byte
	width int
}

func (s integers) at(i int) uint32 {
	var b [4]byte
	copy(b[:s.width], s.data[i*s.width:])
	return binary.LittleEndian.Uint32(b[:])
}

func (s integers) set(i int, v uint32) {
	var b [4]byte
	binary.LittleEndian.PutUint32(b[:], v)
	copy(s.data[i*s.width:], b[:s.width])
}
