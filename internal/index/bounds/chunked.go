package bounds

import (
	"math"
	"slices"
)

// A Chunked is a column of any length, with or without a tree. Its chunks keep the text of their bounds within Arrow's
// offsets, and are sorted one by one.
type Chunked struct {
	chunks []*Column // all but the last have the same number of files
	n      int
	bytes  int64
	tree   *tree // may be nil
}

// Join returns the column that has some chunks. All but the last must have the same number of files.
func Join(chunks ...*Column) *Chunked {
	c := &Chunked{chunks: chunks}
	for _, chunk := range chunks {
		c.n += chunk.n
		c.bytes += chunk.Bytes()
	}
	return c
}

// Chunks returns the arguments of [Join].
func (c *Chunked) Chunks() []*Column { return c.chunks }

// Bytes returns how much memory the column takes, without its tree.
func (c *Chunked) Bytes() int64 { return c.bytes }

// take returns the facts about some files, in the given order. It returns nil if their bounds are too long.
func (c *Chunked) take(files []int32) *Column {
	if len(c.chunks) == 1 {
		return c.chunks[0].take(files)
	}
	length := int32(c.chunks[0].n)
	starts := make([]int32, len(c.chunks)+1) // by chunk: the place of its first file, when all are sorted by chunk
	for _, file := range files {
		starts[file/length+1]++
	}
	for i := range c.chunks {
		starts[i+1] += starts[i]
	}
	next := slices.Clone(starts)
	sorted := make([]int32, len(files))
	places := make([]int32, len(files))
	for i, file := range files {
		places[i] = next[file/length]
		sorted[places[i]] = file % length
		next[file/length]++
	}
	parts := make([]*Column, len(c.chunks))
	for i, chunk := range c.chunks {
		parts[i] = chunk.take(sorted[starts[i]:starts[i+1]])
	}
	if all := concat(parts); all != nil {
		return all.take(places)
	}
	return nil
}

// reordered is like take, but keeps the codes of a single chunk.
func (c *Chunked) reordered(files []int32) *Column {
	if len(c.chunks) == 1 {
		return c.chunks[0].reordered(files)
	}
	return c.take(files)
}

func (c *Column) hasBounds() bool { return c.lower != nil }

// concat joins columns without codes. It returns nil if the bounds are too long.
func concat(parts []*Column) *Column {
	n, text := 0, int64(0)
	for _, part := range parts {
		n += part.n
		if part.hasBounds() && part.lower.width == 0 {
			text += int64(max(len(part.lower.data), len(part.upper.data)))
		}
	}
	if text >= math.MaxInt32 {
		return nil
	}
	all := &Column{exactZero: true}
	if i := slices.IndexFunc(parts, (*Column).hasBounds); i >= 0 {
		all.lower = newValues(parts[i].lower.typ, n)
		all.upper = newValues(parts[i].lower.typ, n)
	}
	for _, part := range parts {
		if part.n == 0 {
			continue
		}
		all.exactZero = all.exactZero && part.exactZero
		all.noNull = all.noNull.appendRange(all.n, part.noNull, 0, part.n)
		all.allNull = all.allNull.appendRange(all.n, part.allNull, 0, part.n)
		all.mayNaN = all.mayNaN.appendRange(all.n, part.mayNaN, 0, part.n)
		if all.hasBounds() {
			all.bounded = all.bounded.appendRange(all.n, part.bounded, 0, part.n)
			all.lower.appendValues(part.lower, part.n)
			all.upper.appendValues(part.upper, part.n)
		}
		all.n += part.n
	}
	all.mayNaN = all.mayNaN.trimmed()
	return all
}
