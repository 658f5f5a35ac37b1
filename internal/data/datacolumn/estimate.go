package datacolumn

import (
	"math"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// This file estimates the memory for the work on a data file by its add action, before its footer is known.

const (
	leafBytes       = 2 << 20   // a page of a usual writer, before and after decompression
	encoderBytes    = 12 << 20  // the pages that a new file has in flight, and their compressors
	largeGroupBytes = 128 << 20 // a row group of a usual writer, as it is stored
)

// DecodingBytes estimates the pages and the batch that reading some columns of a file holds.
func DecodingBytes(add *action.Add, columns []*schema.Field) int64 {
	leaves := countLeaves(columns)
	return min(leaves*leafBytes, decodedBytes(add, leaves))
}

// RecodingBytes is like DecodingBytes if the rows are also encoded again.
func RecodingBytes(add *action.Add, columns []*schema.Field) int64 {
	leaves := countLeaves(columns)
	return min(leaves*leafBytes+encoderBytes, 2*decodedBytes(add, leaves))
}

// CopyingBytes estimates the stored bytes that rewriting a file holds: an old row group and a new one. With a remote
// store, each is also in transfer.
func CopyingBytes(add *action.Add, store logstore.Store) int64 {
	groups := 2 * min(add.Size, largeGroupBytes)
	if logstore.IsLocal(store) {
		return groups
	}
	return 2 * groups
}

// decodedBytes estimates all values of a file generously. Its size alone would not do: repeated values take no space.
func decodedBytes(add *action.Add, leaves int64) int64 {
	const (
		expansion  = 8
		valueBytes = 512
	)
	rows, known := colstats.Statistics(add.Stats).NumRecords()
	if !known {
		rows = math.MaxInt32
	}
	bySize := expansion * min(add.Size, math.MaxInt32)
	byRows := valueBytes * leaves * min(rows, math.MaxInt32)
	return max(bySize, byRows)
}

func countLeaves(fields []*schema.Field) (leaves int64) {
	for _, f := range fields {
		leaves += leavesOfType(f.Type)
	}
	return leaves
}

func leavesOfType(t schema.Type) int64 {
	switch t.Kind {
	case schema.Struct:
		return countLeaves(t.Nested.Fields)
	case schema.Array:
		return leavesOfType(t.Nested.Elem)
	case schema.Map:
		return leavesOfType(t.Nested.Key) + leavesOfType(t.Nested.Elem)
	}
	return 1
}
