package colstats

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// columnar computes a column's facts from struct leaves, 64 rows at a time. It requires leaves of the column's own
// type, which serve as bounds unchanged. It returns false for leaves that need a closer look: only one of the two
// bounds exists, a bound is NaN, or a file claims to have no rows. Reading the leaves row by row gives the same facts,
// but is slower.
func (c *columnBuilder) columnar(mem memory.Allocator, r *reader, raw *Raw, d *RawDemand) (f Facts, ok bool) {
	switch {
	case raw.Hull:
		return Facts{}, false
	case c.exact:
		return c.typedPartition(raw.Len, d)
	case d.NullCount == nil:
		return c.withoutCounts(mem, raw.Len)
	case c.class == texts && raw.texts() > 0: // Facts.put can't replace strings
		return Facts{}, false
	}
	nulls, areLong := d.NullCount.(*array.Int64)
	records, alsoLong := raw.NumRecords.(*array.Int64)
	if !areLong || !alsoLong || c.class != noBounds && !c.takesAsIs(d.Min, d.Max) {
		return Facts{}, false
	}
	f = Facts{Column: c.demand.Column, NoNull: bitmap(raw.Len), AllNull: bitmap(raw.Len)}
	if c.class == floats {
		f.MayNaN = bitmap(raw.Len)
	}
	ordered := func(_, _ int) (inOrder, unordered uint64) { return 0, 0 }
	if c.class != noBounds {
		f.Bounded = bitmap(raw.Len)
		f.Lower, f.Upper = c.asIs(mem, d)
		ordered = orderedRows(f.Lower, f.Upper)
	}
	hasMin, hasMax := validity(d.Min), validity(d.Max)
	someNulls, hasNulls := countsOf(nulls)
	someRecords, hasRecords := countsOf(records)
	var k countWords
	for w := range f.NoNull {
		from, to := w*64, min(w*64+64, raw.Len)
		if w == 0 || nulls.Len() > 1 || records.Len() > 1 { // otherwise the result is the same for all words
			k = compareCounts(someNulls(from, to), someRecords(from, to))
		}
		rows := ^uint64(0) >> (64 - (to - from))
		counted := rows & hasNulls.word(w) & k.nullsValid
		if raw.HasStruct != nil {
			counted &= wordOf(raw.HasStruct, w)
		}
		both := counted & hasRecords.word(w) & k.recordsValid
		least, greatest := hasMin.word(w), hasMax.word(w)
		inOrder, unordered := ordered(from, to)
		ownNulls := ^uint64(0)
		if c.sharedNulls {
			ownNulls = r.trusted(w, OwnNulls)
		}
		usable := both &^ (ownNulls & k.more)
		if both&k.noRecords != 0 || f.Bounded != nil && (usable&(least^greatest) != 0 || usable&least&unordered != 0) {
			f.release()
			return Facts{}, false
		}
		if f.Bounded != nil {
			f.Bounded[w] = usable & least & inOrder
		}
		allNull := both &^ (k.fewer | k.more) & ownNulls &^ (least | greatest)
		f.NoNull[w] = counted & k.noNulls & ownNulls &^ (both & k.more)
		f.AllNull[w] = allNull
		if f.MayNaN != nil {
			f.MayNaN[w] = f.Bounded[w] &^ r.trusted(w, NaNCounts)
		}
	}
	f.addHeads()
	return f, true
}

// asIs returns the arrays of minima and maxima as bounds. It raises the maxima of timestamps.
func (c *columnBuilder) asIs(mem memory.Allocator, d *RawDemand) (lower, upper arrow.Array) {
	d.Min.Retain()
	if t, isTimestamp := d.Max.(*array.Timestamp); isTimestamp {
		return d.Min, convertedArray(mem, c.arrow, t.TimestampValues(), func(v arrow.Timestamp) int64 {
			return raisedMillisecond(int64(v))
		})
	}
	d.Max.Retain()
	return d.Min, d.Max
}

// takesAsIs reports whether arrays of minima and maxima can serve as bounds of the column unchanged, except for raising
// timestamps.
func (c *columnBuilder) takesAsIs(least, greatest arrow.Array) bool {
	if c.class == texts {
		return c.arrow.ID() == arrow.STRING && arePlainStrings(least) && arePlainStrings(greatest)
	}
	if c.class != integers && c.class != floats || c.isBooleanData() || least == nil || greatest == nil {
		return false
	}
	if c.maybeFloat && c.arrow.ID() == arrow.FLOAT64 {
		return false // two possible values: see floatSetter
	}
	return arrow.TypeEqual(least.DataType(), c.arrow) && arrow.TypeEqual(greatest.DataType(), c.arrow)
}

// arePlainStrings reports whether setText would store all bounds of an array unchanged: they are short and valid, and
// have no U+FFFD.
func arePlainStrings(a arrow.Array) bool {
	strings, ok := a.(*array.String)
	if !ok || a.Len() == 0 {
		return false
	}
	all, offsets := strings.ValueBytes(), strings.ValueOffsets()
	for i, end := range offsets[1:] {
		if at := int(end - offsets[0]); end-offsets[i] > maxTextBytes || at < len(all) && !utf8.RuneStart(all[at]) {
			return false
		}
	}
	return utf8.Valid(all) && !bytes.Contains(all, []byte("\uFFFD"))
}

// countsOf returns a function that returns the counts of up to 64 rows, and the rows that have one. An array with one
// value has that value for all rows.
func countsOf(a *array.Int64) (counts func(from, to int) []int64, has valid) {
	if a.Len() != 1 {
		return func(from, to int) []int64 { return a.Int64Values()[from:to] }, validity(a)
	}
	if a.IsNull(0) {
		has.bitmap = []byte{}
	}
	same := slices.Repeat(a.Int64Values(), 64)
	return func(from, to int) []int64 { return same[:to-from] }, has
}

// countWords compares the null counts of up to 64 rows with their numbers of records. Each word has a bit per row.
type countWords struct {
	nullsValid, recordsValid uint64 // the count isn't negative
	noNulls, noRecords       uint64 // the count is zero
	fewer, more              uint64 // there are fewer or more NULLs than records
}

func compareCounts(nulls, records []int64) (w countWords) {
	var zeros [64]int64
	nullsNegative, someNulls := compareLongs(nulls, zeros[:])
	recordsNegative, someRecords := compareLongs(records, zeros[:])
	w.nullsValid, w.noNulls = ^nullsNegative, ^(nullsNegative | someNulls)
	w.recordsValid, w.noRecords = ^recordsNegative, ^(recordsNegative | someRecords)
	w.fewer, w.more = compareLongs(nulls, records)
	return w
}

// compareLongs compares up to 64 pairs of numbers. It marks where a is less than b, and where it is greater.
func compareLongs(a, b []int64) (less, greater uint64) {
	b = b[:len(a)]
	if assembly && len(a) == 64 {
		return compare64(&a[0], &b[0])
	}
	for i, v := range a {
		less |= bit(v < b[i]) << i
		greater |= bit(v > b[i]) << i
	}
	return less, greater
}

// bit returns 1 for true. It compiles to code without a branch.
func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// orderedRows returns a function that marks, among up to 64 rows, those whose minimum is not above the maximum, and
// those that can't be compared because a bound is NaN. The arrays have the same type.
func orderedRows(least, greatest arrow.Array) func(from, to int) (inOrder, unordered uint64) {
	switch least := least.(type) {
	case *array.String:
		greatest := greatest.(*array.String)
		return func(from, to int) (inOrder, unordered uint64) {
			for i := range to - from {
				inOrder |= bit(least.Value(from+i) <= greatest.Value(from+i)) << i
			}
			return inOrder, 0
		}
	case *array.Int8:
		return compareRows(least.Int8Values(), greatest.(*array.Int8).Int8Values())
	case *array.Int16:
		return compareRows(least.Int16Values(), greatest.(*array.Int16).Int16Values())
	case *array.Int32:
		return compareRows(least.Int32Values(), greatest.(*array.Int32).Int32Values())
	case *array.Int64:
		return compareLongRows(least.Int64Values(), greatest.(*array.Int64).Int64Values())
	case *array.Date32:
		return compareRows(least.Date32Values(), greatest.(*array.Date32).Date32Values())
	case *array.Timestamp:
		return compareLongRows(arrow.GetData[int64](arrow.GetBytes(least.TimestampValues())),
			arrow.GetData[int64](arrow.GetBytes(greatest.(*array.Timestamp).TimestampValues())))
	case *array.Float32:
		return compareRows(least.Float32Values(), greatest.(*array.Float32).Float32Values())
	case *array.Float64:
		return compareRows(least.Float64Values(), greatest.(*array.Float64).Float64Values())
	}
	return func(_, _ int) (uint64, uint64) { return 0, ^uint64(0) }
}

func compareLongRows(least, greatest []int64) func(from, to int) (inOrder, unordered uint64) {
	return func(from, to int) (inOrder, unordered uint64) {
		_, above := compareLongs(least[from:to], greatest[from:to])
		return ^above, 0
	}
}

func compareRows[T cmp.Ordered](least, greatest []T) func(from, to int) (inOrder, unordered uint64) {
	return func(from, to int) (inOrder, unordered uint64) {
		greatest := greatest[from:to]
		for i, v := range least[from:to] {
			inOrder |= bit(v <= greatest[i]) << i
			unordered |= bit(v != v || greatest[i] != greatest[i]) << i
		}
		return inOrder, unordered
	}
}

// valid reads an array's validity bitmap, starting at the array's offset, one word at a time. The bitmap is nil if no
// element is null.
type valid struct {
	bitmap []byte
	offset int
}

func validity(a arrow.Array) valid {
	if a == nil {
		return valid{bitmap: []byte{}}
	}
	if a.NullN() == 0 {
		return valid{}
	}
	return valid{a.NullBitmapBytes(), a.Data().Offset()}
}

// word returns the bits of 64 rows. Bits past the end of the array are meaningless.
func (v valid) word(w int) uint64 {
	if v.bitmap == nil {
		return ^uint64(0)
	}
	var bytes [9]byte
	from := v.offset + w*64
	copy(bytes[:], v.bitmap[min(from/8, len(v.bitmap)):])
	return binary.LittleEndian.Uint64(bytes[:])>>(from%8) | uint64(bytes[8])<<(64-from%8)
}
