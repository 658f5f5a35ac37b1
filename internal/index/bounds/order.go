package bounds

import (
	"cmp"
	"context"
	"math/bits"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// This file sorts the files of a column. The order decides only how tight the hulls are, so it affects only speed.

// A sortedChunk has the files of a chunk, by their positions in it.
type sortedChunk struct {
	bounded            []int32 // in the order of their lower bounds
	onlyNulls, unknown []int32
}

// byLowerBound returns the files in the order of their lower bounds. Files without bounds come last, so that they
// spoil few hulls. It sorts each chunk and merges the results, which bounds the temporary memory.
func (c *Chunked) byLowerBound(ctx context.Context, workers int) ([]int32, error) {
	sort := func(_ context.Context, chunk *Column) (sortedChunk, error) { return chunk.sorted(), nil }
	var numbers []*run[int64]
	var texts []*run[string] // decimals may have both kinds of keys
	var onlyNulls, unknown []int32
	var first int32
	rest := c.chunks
	for sorted, err := range ordered.Map(ctx, workers, ordered.Items(c.chunks), sort, nil) {
		if err != nil {
			return nil, err
		}
		chunk := rest[0]
		if len(sorted.bounded) > 0 {
			if number, text := chunk.lower.sortKeys(); number != nil {
				numbers = append(numbers, &run[int64]{chunk: chunk, key: number, first: first, files: sorted.bounded})
			} else {
				texts = append(texts, &run[string]{chunk: chunk, key: text, first: first, files: sorted.bounded})
			}
		}
		onlyNulls = appendShifted(onlyNulls, sorted.onlyNulls, first)
		unknown = appendShifted(unknown, sorted.unknown, first)
		first += int32(chunk.n)
		rest = rest[1:]
	}
	order := make([]int32, 0, c.n)
	order = appendMerged(order, numbers)
	order = appendMerged(order, texts)
	order = append(order, onlyNulls...)
	return append(order, unknown...), ctx.Err()
}

func appendShifted(dst, positions []int32, first int32) []int32 {
	for _, position := range positions {
		dst = append(dst, first+position)
	}
	return dst
}

// sorted sorts the files of a chunk.
func (c *Column) sorted() (s sortedChunk) {
	c = c.withoutNaNBounds()
	bounded := make([]int32, 0, c.n)
	for file := range int32(c.n) {
		switch row := c.row(int(file)); {
		case bitset.Has(c.allNull, row):
			s.onlyNulls = append(s.onlyNulls, file)
		case !bitset.Has(c.bounded, row):
			s.unknown = append(s.unknown, file)
		default:
			bounded = append(bounded, file)
		}
	}
	if len(bounded) > 0 {
		s.bounded = c.sortedByKey(bounded, c.lowerKey())
	}
	return s
}

// lowerKey returns numbers that sort like the lower bounds of the rows.
func (c *Column) lowerKey() func(row int) int64 {
	number, text := c.lower.sortKeys()
	if number != nil {
		return number
	}
	texts := boxes.Builder{Expected: c.rows()}
	for row := range c.rows() {
		texts.AddText(text(row))
	}
	ranks := texts.Column()
	return func(row int) int64 { return int64(ranks.Code(int32(row))) }
}

// digitBits keeps the buckets of a pass within the processor's cache.
const digitBits = 11

// sortedByKey sorts files by a radix sort from the lowest digit. It overwrites its argument, which must not be empty.
func (c *Column) sortedByKey(files []int32, keyOf func(row int) int64) []int32 {
	keys := make([]int64, len(files))
	for i, file := range files {
		keys[i] = keyOf(c.row(int(file)))
	}
	least := slices.Min(keys)
	width := bits.Len64(uint64(slices.Max(keys) - least))
	otherKeys := make([]int64, len(files))
	otherFiles := make([]int32, len(files))
	for shift := 0; shift < width; shift += digitBits {
		digit := func(key int64) uint64 { return uint64(key-least) >> shift % (1 << digitBits) }
		var next [1<<digitBits + 1]int32 // by digit: the place of the next file
		for _, key := range keys {
			next[digit(key)+1]++
		}
		for d := range 1 << digitBits {
			next[d+1] += next[d]
		}
		for i, key := range keys {
			place := &next[digit(key)]
			otherKeys[*place] = key
			otherFiles[*place] = files[i]
			*place++
		}
		keys, otherKeys = otherKeys, keys
		files, otherFiles = otherFiles, files
	}
	return files
}

// A run is the rest of a chunk's sorted files, during a merge. It isn't empty.
type run[K cmp.Ordered] struct {
	chunk *Column
	key   func(row int) K
	first int32 // the position of the chunk in its column
	files []int32
	keys  []K // of the first files
}

// keysAhead is how many keys a run loads at once. Nearly each load misses the cache, and so they overlap.
const keysAhead = 1024

// head returns the key of the first file.
func (r *run[K]) head() K {
	if len(r.keys) == 0 {
		r.keys = make([]K, min(keysAhead, len(r.files)))
		for i := range r.keys {
			r.keys[i] = r.key(r.chunk.row(int(r.files[i])))
		}
	}
	return r.keys[0]
}

// appendMerged appends the files of some runs in the order of their keys. The runs are too few for a heap to pay off.
func appendMerged[K cmp.Ordered](order []int32, runs []*run[K]) []int32 {
	heads := make([]K, len(runs))
	for i, r := range runs {
		heads[i] = r.head()
	}
	for len(runs) > 1 {
		least, key := 0, heads[0]
		for i, head := range heads {
			if head < key {
				least, key = i, head
			}
		}
		r := runs[least]
		order = append(order, r.first+r.files[0])
		r.files = r.files[1:]
		r.keys = r.keys[1:]
		if len(r.files) > 0 {
			heads[least] = r.head()
			continue
		}
		runs = slices.Delete(runs, least, least+1)
		heads = slices.Delete(heads, least, least+1)
	}
	for _, r := range runs {
		order = appendShifted(order, r.files, r.first)
	}
	return order
}
