package datacolumn

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/colstats"
)

// Extremes returns the positions of the least and the greatest value among some rows of an array, whose type is a
// [colstats.ArrowType]. There must be at least one row, and none may be NULL. NaN is ignored unless all rows have it.
//
// Few values exceed all those before them. So the loops compare a value before they test whether its row counts.
func Extremes(a arrow.Array, rows RowSet) (least, greatest int) {
	switch a := a.(type) {
	case *array.Boolean:
		return extremeBooleans(a, rows)
	case *array.Int8:
		return extremeNumbers(a.Values(), rows)
	case *array.Int16:
		return extremeNumbers(a.Values(), rows)
	case *array.Int32:
		return extremeNumbers(a.Values(), rows)
	case *array.Int64:
		return extremeNumbers(a.Values(), rows)
	case *array.Float32:
		return extremeNumbers(a.Values(), rows)
	case *array.Float64:
		return extremeNumbers(a.Values(), rows)
	case *array.Date32:
		return extremeNumbers(a.Values(), rows)
	case *array.Timestamp:
		return extremeNumbers(a.Values(), rows)
	case *array.Decimal128:
		return extremeDecimals(a.Values(), rows)
	case *array.String:
		return extremeStrings(a, rows)
	case *array.Binary: // it has the same layout and order as text
		text := array.NewStringData(a.Data())
		defer text.Release()
		return extremeStrings(text, rows)
	}
	panic("datacolumn: a column has bounds of type " + a.DataType().String())
}

func extremeBooleans(a *array.Boolean, rows RowSet) (least, greatest int) {
	least = int(rows.Next(0))
	greatest = least
	for i := range colstats.EachSet(rows) {
		if a.Value(i) {
			greatest = i
		} else {
			least = i
		}
	}
	return least, greatest
}

func extremeNumbers[T arrow.NumericType](values []T, rows RowSet) (least, greatest int) {
	for least = range colstats.EachSet(rows) {
		if !math.IsNaN(float64(values[least])) { // no value would replace NaN
			break
		}
	}
	greatest = least
	low, high := values[least], values[greatest]
	for i, v := range values {
		switch {
		case v < low && colstats.IsSet(rows, i):
			least, low = i, v
		case v > high && colstats.IsSet(rows, i):
			greatest, high = i, v
		}
	}
	return least, greatest
}

func extremeDecimals(values []decimal128.Num, rows RowSet) (least, greatest int) {
	least = int(rows.Next(0))
	greatest = least
	low, high := values[least], values[greatest]
	for i, v := range values {
		switch {
		case v.Less(low) && colstats.IsSet(rows, i):
			least, low = i, v
		case high.Less(v) && colstats.IsSet(rows, i):
			greatest, high = i, v
		}
	}
	return least, greatest
}

func extremeStrings(a *array.String, rows RowSet) (least, greatest int) {
	least = int(rows.Next(0))
	greatest = least
	low, high := a.Value(least), a.Value(greatest)
	// Strings with the keys from safeFrom to safeTo can't be new extremes.
	safeFrom, _ := safeKeys(low)
	_, safeTo := safeKeys(high)
	data := a.ValueBytes()
	offsets := a.ValueOffsets()
	start := 0
	for i, offset := range offsets[1:] {
		end := int(offset - offsets[0])
		from := start
		start = end
		if from+keyBytes <= len(data) {
			if key := keyOf(data[from:from+keyBytes], end-from); key >= safeFrom && key <= safeTo {
				continue
			}
		}
		switch v := data[from:end]; {
		case string(v) < low && colstats.IsSet(rows, i):
			least, low = i, a.Value(i)
			safeFrom, _ = safeKeys(low)
		case string(v) > high && colstats.IsSet(rows, i):
			greatest, high = i, a.Value(i)
			_, safeTo = safeKeys(high)
		}
	}
	return least, greatest
}

// keyBytes is the size of a key.
const keyBytes = 8

// keyOf returns a number that sorts like a string, given the string's length and eight bytes from its start. The key
// has the first seven bytes and then the length, up to eight. So strings of up to seven bytes have keys of their own.
func keyOf(head []byte, length int) uint64 {
	length = min(length, keyBytes)
	return binary.BigEndian.Uint64(head)&keyMasks[length] | uint64(length)
}

// keyMasks has the bytes of a key that come from a string, by the string's length.
var keyMasks = func() (masks [keyBytes + 1]uint64) {
	for length := range masks {
		masks[length] = ^(^uint64(0) >> (8 * min(length, keyBytes-1)))
	}
	return masks
}()

// safeKeys returns the first key whose strings are all at least s, and the last key whose strings are all at most s.
func safeKeys(s string) (atLeast, atMost uint64) {
	var head [keyBytes]byte
	copy(head[:], s)
	key := keyOf(head[:], len(s))
	if len(s) < keyBytes {
		return key, key
	}
	return key + 1, key - 1
}
