package colstats

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// BatchesFromRecord yields the facts about the files in an Arrow record batch, which has one row per file. It finds the
// statistics by name. The columns of the record may be any of these:
//
//   - the fields of stats_parsed: numRecords, minValues, maxValues and nullCount
//   - the fields of an add, among them stats_parsed
//   - the actions of a checkpoint, among them add. Rows of other actions count as files about which nothing is known.
//
// Partition values are in partitionValues_parsed, or as text in the map partitionValues (for Delta Kernel, in
// fileConstantValues.partitionValues). A NULL in partitionValues_parsed proves nothing without the map, because Spark
// also writes it for text that it can't parse. If there is a column path, [Batch.Path] returns it. If there is a column
// stats, its JSON is parsed for the files that have no numRecords in the struct.
//
// Columns of the table go by their physical names, nested as in the table's schema. A field that is missing or has an
// unfit type proves nothing, and is no error: call [Gaps] to list such fields. tightBounds is ignored, because facts
// only use what also holds for wide bounds.
//
// The values must be those of the log. Include stats if you have it: only the text shows that Delta on Spark took the
// bounds from a footer (see [FromFooter]). Leave out typed values that delta-rs before 1.0 wrote, because it changed
// some. Package checkpoint takes care of both.
//
// Include a column's bounds even if the layout demands only its null count, because they expose false counts: see
// [RawDemand]. If the record has neither minValues nor maxValues, such a count is believed.
//
// Bounds share the record's buffers if they have the type [ArrowType]. Bounds that need a correction are copied:
// maxima of timestamps, and a column in which some file has only one bound, a NaN bound, a maximum that ends in
// U+FFFD, or a decimal that may have been rounded.
//
// A batch has up to [MaxBatchLen] consecutive rows. It is valid only until the next iteration; call Retain to keep it,
// also beyond the release of the record. Iteration stops at the first error.
func BatchesFromRecord(layout *Layout, record arrow.RecordBatch, o Options) iter.Seq2[*Batch, error] {
	return func(yield func(*Batch, error) bool) {
		if layout == nil || record == nil {
			yield(nil, errors.New("BatchesFromRecord needs a layout and a record, not nil"))
			return
		}
		if err := layout.check(); err != nil {
			yield(nil, err)
			return
		}
		plan := planRecord(layout, record.Schema(), o)
		for from := int64(0); from < record.NumRows(); from += MaxBatchLen {
			r := recordReader{
				record: record, mem: o.allocator(),
				from: int(from), n: int(min(record.NumRows()-from, MaxBatchLen)),
			}
			b, err := r.batch(layout, plan, o)
			if err != nil {
				yield(nil, err)
				return
			}
			if !lend(b, yield) {
				return
			}
		}
	}
}

// lend yields a batch and releases it, also if the caller's loop panics.
func lend(b *Batch, yield func(*Batch, error) bool) bool {
	defer b.Release()
	return yield(b, nil)
}

// A recordReader makes a batch of n rows of a record.
type recordReader struct {
	record  arrow.RecordBatch
	mem     memory.Allocator
	from, n int
	made    []arrow.Array // released when the batch is complete
}

func (r *recordReader) batch(layout *Layout, plan *recordPlan, o Options) (b *Batch, err error) {
	defer func() {
		for _, a := range r.made {
			a.Release()
		}
		if v := recover(); v != nil { // Arrow panics if an array's buffers don't fit its type and length
			err = fmt.Errorf("the record has an invalid array in or after row %d: %v", r.from, v)
		}
	}()
	raw := &Raw{
		Len:        r.n,
		Path:       r.leaf(plan.path),
		NumRecords: r.leaf(plan.numRecords),
		Demands:    make([]RawDemand, len(plan.demands)),
	}
	if plan.stats != nil {
		offerTexts(raw, r.leaf(plan.stats))
	}
	for i, d := range plan.demands {
		leaves := &raw.Demands[i]
		leaves.Min = r.leaf(d.min)
		if d.lacksBounds {
			leaves.Min = r.keep(array.NewNull(r.n)) // nil would mean "not read"
		}
		leaves.Max = r.leaf(d.max)
		leaves.NullCount = r.leaf(d.nulls)
		leaves.Value = r.leaf(d.value)
		c := layout.Demands[i].Column
		if c.Partition && plan.partitionValues != nil && (leaves.Value == nil || leaves.Value.NullN() > 0) {
			leaves.ValueText, leaves.HasValueText = r.partitionTexts(plan.partitionValues, c.Physical[0])
		}
	}
	return NewBatch(layout, raw, o)
}

// offerTexts makes raw use the text of a file's statistics if the struct lacks numRecords, or has a footer's bounds.
func offerTexts(raw *Raw, texts arrow.Array) {
	raw.HasStruct = bitset.New(raw.Len)
	for row := range raw.Len {
		hasCount := raw.NumRecords != nil && raw.NumRecords.IsValid(row)
		bitset.SetIf(raw.HasStruct, row, texts.IsNull(row) || hasCount && !FromFooter(asBytes(textAt(texts, row))))
	}
	raw.StatsText = func(row int) ([]byte, error) { return asBytes(textAt(texts, row)), nil }
	raw.StatsBuffered = func(int) bool { return true }
}

// keep releases an array when the batch is complete.
func (r *recordReader) keep(a arrow.Array) arrow.Array {
	r.made = append(r.made, a)
	return a
}

// descend returns all rows of a field, and marks those of the reader's rows in which no struct above it is NULL. Arrow
// allows any value below a NULL struct, even one that is marked as valid.
func (r *recordReader) descend(f *recordField) (a arrow.Array, parents []uint64) {
	parents = slices.Repeat([]uint64{^uint64(0)}, (r.n+63)/64)
	a = r.record.Column(f.indexes[0])
	for _, i := range f.indexes[1:] {
		v := validity(a)
		v.offset += r.from
		for w := range parents {
			parents[w] &= v.word(w)
		}
		a = a.(*array.Struct).Field(i)
	}
	return a, parents
}

// leaf returns the reader's rows of a field without copying the values, or nil if the field is nil. A row is NULL if a
// struct above it is.
func (r *recordReader) leaf(f *recordField) arrow.Array {
	if f == nil {
		return nil
	}
	whole, present := r.descend(f)
	a := r.keep(array.NewSlice(whole, int64(r.from), int64(r.from+r.n)))
	own := validity(a)
	changed := false
	for w := range present {
		valid := own.word(w) & bitset.Mask(w, r.n)
		changed = changed || valid&^present[w] != 0
		present[w] &= valid
	}
	if f.unfit {
		// Such a bound has no value, but still shows that the file's rows are not all NULL.
		return r.keep(masked(r.mem, r.keep(newArray(arrow.StructOf(), r.n)), present))
	}
	if changed || hasNullEntries(a) {
		return r.keep(masked(r.mem, a, present))
	}
	return a
}

// hasValue is like a.IsValid, but also looks at the entry of a dictionary.
func hasValue(a arrow.Array, i int) bool {
	if d, ok := a.(*array.Dictionary); ok && d.IsValid(i) {
		return hasValue(d.Dictionary(), d.GetValueIndex(i))
	}
	return a.IsValid(i)
}

// partitionTexts returns the values under a key of the map partitionValues, and marks the rows that have the key. A
// duplicate key is ambiguous, so it counts as missing. So does a value that is too long for a bound.
func (r *recordReader) partitionTexts(f *recordField, key string) (texts arrow.Array, hasKey []uint64) {
	whole, parents := r.descend(f)
	maps := whole.(*array.Map)
	entries := maps.ListValues().(*array.Struct)
	keys, values := entries.Field(0), entries.Field(1)
	b := array.NewStringBuilder(r.mem)
	defer b.Release()
	hasKey = bitset.New(r.n)
	for row := range r.n {
		entry := -1
		if IsSet(parents, row) && maps.IsValid(r.from+row) {
			from, to := maps.ValueOffsets(r.from + row)
			entry = onlyEntry(keys, int(from), int(to), key)
		}
		switch {
		case entry < 0:
			b.AppendNull()
		case !hasValue(values, entry):
			b.AppendNull()
			bitset.Set(hasKey, row)
		case len(textAt(values, entry)) > maxTextBytes:
			b.AppendNull()
		default:
			b.Append(textAt(values, entry))
			bitset.Set(hasKey, row)
		}
	}
	return r.keep(b.NewArray()), hasKey
}

// onlyEntry returns the position of a key among keys[from:to], or -1 unless it occurs exactly once.
func onlyEntry(keys arrow.Array, from, to int, key string) int {
	found := -1
	for i := from; i < to; i++ {
		if !hasValue(keys, i) || textAt(keys, i) != key {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}
