package boxes

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/internal/kernel/radix"
)

// Null is the code of a row without a value.
const Null = -1

// A Column has a value or NULL for each row. Its values are all numbers, or all texts.
type Column struct {
	numbers  []int64      // distinct and ascending
	texts    *sortedTexts // likewise; nil in a column of numbers
	distinct int
	codes    []int32 // by row; nil if row i has code i

	// The numbers are divided into buckets of equal width, so that a search among evenly spread numbers takes a step
	// or two. starts has the position of each bucket's first number.
	starts []int32
	shift  uint  // the width of a bucket is 1<<shift
	step   int32 // the first step of a binary search in the fullest bucket
}

// A Builder collects the rows of a column. The zero value is ready to use.
type Builder struct {
	numbers []int64
	texts   []string
	nulls   []int32 // the rows that are NULL, ascending
	// Expected is the number of rows to make room for.
	Expected int
}

// AddNumber adds a row.
func (b *Builder) AddNumber(v int64) {
	if b.numbers == nil {
		b.numbers = make([]int64, 0, b.Expected)
	}
	b.numbers = append(b.numbers, v)
}

// AddText adds a row. The text must stay unchanged until the column is made, which copies it.
func (b *Builder) AddText(v string) {
	if b.texts == nil {
		b.texts = make([]string, 0, b.Expected)
	}
	b.texts = append(b.texts, v)
}

// AddNull adds a row without a value.
func (b *Builder) AddNull() { b.nulls = append(b.nulls, int32(b.rows())) }

// AddRow adds a row of a column.
func (b *Builder) AddRow(c *Column, row int32) {
	switch code := c.Code(row); {
	case code == Null:
		b.AddNull()
	case c.texts != nil:
		b.AddText(c.Text(code))
	default:
		b.AddNumber(c.numbers[code])
	}
}

func (b *Builder) rows() int { return len(b.numbers) + len(b.texts) + len(b.nulls) }

// Set returns a column with one row for each distinct value, in ascending order. It takes less time and memory than
// Column. The builder must not be used afterwards.
func (b *Builder) Set() *Column { return b.sorted(nil) }

// Column returns a column with the rows that were added. The builder must not be used afterwards.
func (b *Builder) Column() *Column {
	values := b.rows() - len(b.nulls)
	codes := make([]int32, b.rows())
	c := b.sorted(codes[:values])
	nulls := b.nulls
	for row := len(codes) - 1; len(nulls) > 0; row-- { // moves each code to its row
		if last := len(nulls) - 1; int(nulls[last]) == row {
			codes[row] = Null
			nulls = nulls[:last]
		} else {
			codes[row] = codes[row-len(nulls)]
		}
	}
	c.codes = codes
	return c
}

// sorted returns the column of the values. codes is nil, or gets the code of each value.
func (b *Builder) sorted(codes []int32) *Column {
	if len(b.texts) == 0 {
		return columnOfNumbers(b.numbers, codes)
	}
	order := sortTexts(len(b.texts), func(row int32) string { return b.texts[row] }, codes)
	size := 0
	for _, row := range order {
		size += len(b.texts[row])
	}
	copies := &sortedTexts{Bytes: make([]byte, 0, size), Offsets: make([]int, 1, len(order)+1)}
	for _, row := range order {
		copies.AddText(b.texts[row])
	}
	return &Column{texts: copies, distinct: len(order), codes: codes}
}

// columnOfNumbers is like [Builder.sorted]. It sorts the numbers in place, and keeps them.
func columnOfNumbers(numbers []int64, codes []int32) *Column {
	var rows []int32
	if len(codes) > 0 {
		rows = firstRows(len(codes))
	}
	radix.SortWithRows(numbers, rows)
	code := int32(0)
	for i, row := range rows {
		code += oneIf(numbers[i] != numbers[max(i-1, 0)])
		codes[row] = code
	}
	c := &Column{numbers: trimmed(slices.Compact(numbers)), codes: codes}
	c.distinct = len(c.numbers)
	if c.distinct > 0 {
		c.divide()
	}
	return c
}

// trimmed returns a slice, or a copy if most of its memory is unused.
func trimmed[T any](s []T) []T {
	if len(s) < cap(s)/2 {
		return slices.Clone(s)
	}
	return s
}

// maxBucketBits keeps the table of buckets within the processor's cache.
const maxBucketBits = 16

// divide makes the buckets.
func (c *Column) divide() {
	least := uint64(c.numbers[0])
	width := uint64(c.numbers[len(c.numbers)-1]) - least
	bucketBits := min(bits.Len(uint(len(c.numbers)))+1, maxBucketBits)
	c.shift = uint(max(0, bits.Len64(width)-bucketBits))
	c.starts = make([]int32, width>>c.shift+1)
	for _, v := range c.numbers {
		c.starts[(uint64(v)-least)>>c.shift]++
	}
	c.step = 1 << (bits.Len32(uint32(slices.Max(c.starts))) - 1)
	start := int32(0)
	for i, size := range c.starts {
		c.starts[i] = start
		start += size
	}
}

// below returns how many numbers of the column are less than v. The column must have a number. No branch depends on v,
// so the processor overlaps the searches for consecutive files.
func (c *Column) below(v int64) int32 {
	numbers := c.numbers
	bucket := (uint64(max(v, numbers[0])) - uint64(numbers[0])) >> (c.shift & 63)
	at := c.starts[min(bucket, uint64(len(c.starts)-1))]
	for step := c.step; step > 0; step >>= 1 {
		next := min(at+step, int32(len(numbers)))
		at += (next - at) & -oneIf(numbers[next-1] < v)
	}
	return at
}

// upTo returns how many numbers of the column are at most v.
func (c *Column) upTo(v int64) int32 {
	if v == math.MaxInt64 {
		return int32(len(c.numbers))
	}
	return c.below(v + 1)
}

func oneIf(b bool) int32 {
	if b {
		return 1
	}
	return 0
}

// Len returns the number of distinct values. Their codes are 0 … Len()-1.
func (c *Column) Len() int { return c.distinct }

// Rows returns the number of rows.
func (c *Column) Rows() int {
	if c.codes == nil {
		return c.Len()
	}
	return len(c.codes)
}

// Code returns the code of a row's value, or [Null].
func (c *Column) Code(row int32) int32 {
	if c.codes == nil {
		return row
	}
	return c.codes[row]
}

// Number returns the number that has a code.
func (c *Column) Number(code int32) int64 { return c.numbers[code] }

// Text returns the text that has a code.
func (c *Column) Text(code int32) string { return c.texts.at(code) }

// search returns how many texts of the column are less than v, and whether the next one is v.
func (c *Column) search(v string) (below int32, found bool) {
	for end := int32(c.distinct); below < end; {
		middle := below + (end-below)/2
		if c.texts.at(middle) < v {
			below = middle + 1
		} else {
			end = middle
		}
	}
	return below, int(below) < c.distinct && c.texts.at(below) == v
}

// Replace returns a column with the same rows and other values. The value with code i becomes row i of with.
func (c *Column) Replace(with *Column) *Column {
	replaced := *with
	replaced.codes = make([]int32, c.Rows())
	for row := range replaced.codes {
		code := c.Code(int32(row))
		if code != Null {
			code = with.Code(code)
		}
		replaced.codes[row] = code
	}
	return &replaced
}

// SplitNulls divides some rows, or all if rows is nil, into those without a value and those with one.
func (c *Column) SplitNulls(rows []int32) (nulls, others []int32) {
	if rows == nil {
		rows = firstRows(c.Rows())
	}
	others = make([]int32, 0, len(rows))
	for _, row := range rows {
		if c.Code(row) == Null {
			nulls = append(nulls, row)
		} else {
			others = append(others, row)
		}
	}
	return nulls, others
}

// firstRows returns the numbers from 0 to n-1.
func firstRows(n int) []int32 {
	rows := make([]int32, n)
	for i := range rows {
		rows[i] = int32(i)
	}
	return rows
}

// Pick returns a column with only some rows and their values, or c if rows is nil.
func (c *Column) Pick(rows []int32) *Column {
	if rows == nil {
		return c
	}
	b := Builder{Expected: len(rows)}
	for _, row := range rows {
		b.AddRow(c, row)
	}
	return b.Column()
}

// Hash writes the values and the rows to a digest.
func (c *Column) Hash(d *xxhash.Digest) {
	const bufferBytes = 512 // a call of Write takes longer than hashing a value
	buffer := make([]byte, 0, bufferBytes)
	flush := func() {
		_, _ = d.Write(buffer) // never fails
		buffer = buffer[:0]
	}
	write := func(v int64) {
		if len(buffer)+8 > bufferBytes {
			flush()
		}
		buffer = binary.LittleEndian.AppendUint64(buffer, uint64(v))
	}
	write(int64(c.Len()))
	for _, v := range c.numbers {
		write(v)
	}
	const prefetched = 256
	for code := int32(0); c.texts != nil && int(code) < c.distinct; code++ {
		if code%prefetched == 0 {
			c.texts.prefetch(Range{code, code + min(prefetched, int32(c.distinct)-code)})
		}
		text := c.Text(code)
		write(int64(len(text)))
		if len(buffer)+len(text) <= bufferBytes {
			buffer = append(buffer, text...)
			continue
		}
		flush()
		_, _ = d.WriteString(text)
	}
	for _, code := range c.codes {
		write(int64(code))
	}
	flush()
}

// compare compares a value of c with a value of d, which must be of the same kind. adjacent means that no value lies
// between them.
func (c *Column) compare(code int32, d *Column, other int32) (order int, adjacent bool) {
	if c.texts != nil {
		a, b := c.Text(code), d.Text(other)
		return strings.Compare(a, b), len(b) == len(a)+1 && b[len(a)] == 0 && b[:len(a)] == a
	}
	a, b := c.numbers[code], d.numbers[other]
	return cmp.Compare(a, b), a+1 == b
}
