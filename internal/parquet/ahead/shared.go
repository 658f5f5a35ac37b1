package ahead

import "slices"

// Buffers of a Parquet file often need the same bytes: a dictionary, a small column, or a page with rows of both. So a
// buffer shares the blocks that its caller has, and requests only what these lack.

// Blocks are parts of one file that have been requested. They may overlap.
type Blocks []*block

// Blocks returns the blocks of a buffer, which may be nil. They are valid until the buffer is released.
func (b *Buffer) Blocks() Blocks {
	if b == nil {
		return nil
	}
	return b.blocks
}

// Retain returns the blocks that have a part of some ranges. The caller releases them.
func Retain(ranges []Range, from ...Blocks) (kept Blocks) {
	for _, b := range slices.Concat(from...) {
		if slices.ContainsFunc(ranges, b.overlaps) && !slices.Contains(kept, b) {
			kept = append(kept, b.retained())
		}
	}
	return kept
}

// Clone returns the same blocks for another user, which releases them.
func (all Blocks) Clone() (clone Blocks) {
	for _, b := range all {
		clone = append(clone, b.retained())
	}
	return clone
}

// Release drops a user of each block. It cancels and frees the blocks that have no other.
func (all Blocks) Release() {
	var unused Blocks
	for _, b := range all {
		if b.users.Add(-1) == 0 {
			b.cancel()
			unused = append(unused, b)
		}
	}
	for _, b := range unused {
		b.free()
	}
}

// Wait waits for the end of all requests. After that, the blocks may outlive their window.
func (all Blocks) Wait() {
	for _, b := range all {
		<-b.done
	}
}

// BytesWithout returns the size of the blocks that aren't among some others.
func (all Blocks) BytesWithout(others Blocks) (bytes int64) {
	for i, b := range all {
		if !slices.Contains(others, b) && !slices.Contains(all[:i], b) {
			bytes += b.Bytes
		}
	}
	return bytes
}

// cover returns the blocks that have parts of some ranges, and the ranges to request for the rest. The ranges ascend
// without overlaps. Among both results, the first one that ends after a wanted byte has that byte.
func (all Blocks) cover(ranges []Range) (shared Blocks, missing []Range) {
	var at int64     // all wanted bytes before it are covered
	extends := false // no shared block follows the last missing range
	for _, r := range ranges {
		for at = max(at, r.Offset); at < r.end(); {
			b, end := all.next(at, r.end())
			switch last := len(missing) - 1; {
			case b != nil:
				shared = append(shared, b)
			case extends && at <= missing[last].end()+gap:
				missing[last].Bytes = end - missing[last].Offset
			default:
				missing = append(missing, Range{at, end - at})
			}
			extends = b == nil
			at = end
		}
	}
	return shared, missing
}

// next returns a block with the byte at an offset, and its end. Without one, it returns where the next block begins, or
// the limit if that comes first.
func (all Blocks) next(offset, limit int64) (_ *block, end int64) {
	for _, b := range all {
		if b.overlaps(Range{offset, 1}) {
			return b, b.end()
		}
		if b.Offset > offset {
			limit = min(limit, b.Offset)
		}
	}
	return nil, limit
}
