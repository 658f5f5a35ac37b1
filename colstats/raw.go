package colstats

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// Raw holds the leaves of consecutive adds, as read by a columnar reader. Every array has length Len, or is nil, which
// means all null. NumRecords and NullCount may have a single value instead, which then applies to all rows.
//
// The arrays may have any type that a writer might have chosen: another integer width, a timestamp with another unit, a
// decimal with another scale, strings as binary or dictionary. NewBatch converts values that have one clear meaning,
// and treats all others as missing. An integer array means integers. So a reader of unscaled decimals or microseconds
// must use the Arrow type that says so.
//
// There is no leaf for tightBounds, because facts only use what is certain with wide bounds, too.
type Raw struct {
	Len  int
	Path arrow.Array // add.path as strings or binary; nil if the caller needs no paths, or if LatePaths has them

	// LatePaths reads a path when it is needed, because most adds are skipped without anyone looking at their path. The
	// batch takes it over and releases it. NewBatch releases it if it fails.
	LatePaths LatePaths

	// LateLines reads whole adds when they are needed; nil means that Batch.Lines has none. The batch takes it over,
	// like LatePaths.
	LateLines LateLines

	NumRecords arrow.Array // of stats_parsed
	Demands    []RawDemand // one per demand of the layout

	// HasStruct marks the rows whose stats_parsed is not null, LSB first; nil means all. For the other rows, statistics
	// are read from StatsText.
	HasStruct []uint64
	// StatsText returns add.stats of a row, or nil for null. It is called in ascending order, for the rows that need
	// it. The text is valid until the next call, so that the reader need not keep all texts, which make up most of such
	// a log. If StatsText fails, NewBatch returns the error.
	StatsText func(row int) ([]byte, error)
	// StatsBuffered reports whether earlier texts stay valid if StatsText is called next for a row; nil means never.
	// Several texts are parsed faster than one at a time.
	StatsBuffered func(row int) bool

	// WroteItself marks the rows to which Options.OwnTrust applies; nil means none.
	WroteItself []uint64

	// Hull means that each row stands for many adds, such as a row group of a checkpoint. A leaf is given only if no
	// add of the group lacks it. The leaves are the least NumRecords, the least Min, the greatest Max, the greatest
	// NullCount, and the least one as LeastNullCount. For a partition column, Min and Max are the least and greatest
	// Value. Bounds of a hull are assumed to ignore NaN. No Max of a string may stand for a maximum that ends in
	// "?\uFFFD", because that one stands for values far beyond it.
	Hull bool

	// Recycler is optional. It is an allocator that reuses memory as soon as it is freed, without clearing it. The
	// leaves of data columns may then come from it, and the batch uses it for what it derives from them. [Batch.Facts]
	// copies strings out of such memory.
	Recycler memory.Allocator
}

// LatePaths reads the paths of a batch's rows on demand. It must be safe for concurrent use.
type LatePaths interface {
	Path(row int) (string, error) // the string is valid until Release
	Release()
}

// LateLines reads whole adds on demand, as lines of JSON. It must be safe for concurrent use.
type LateLines interface {
	// Lines returns the adds in the given rows, which ascend. The caller may keep the lines.
	Lines(rows []int) ([][]byte, error)
	Release()
}

// A RawDemand holds the leaves of one demanded column.
//
// Pass Min and Max even if no bounds are demanded, unless every file is known to have a bound. They expose false null
// counts: for most types, a count of 0 proves nothing in a file without bounds. If no bounds are demanded and both are
// nil, the counts are believed.
type RawDemand struct {
	Min, Max, NullCount arrow.Array // of stats_parsed; for partition columns, only used in a Hull
	LeastNullCount      arrow.Array // only used in a Hull

	// ValueText is the column's text in partitionValues. HasValueText marks the rows whose map has the key, so that a
	// null text means NULL; nil means none.
	ValueText    arrow.Array
	HasValueText []uint64
	// Value is the column in partitionValues_parsed. It is used in rows for which ValueText has nothing. HasValue marks
	// the rows whose partitionValues_parsed has a parsed value, so that null means NULL; nil means none.
	Value    arrow.Array
	HasValue []uint64

	// Pending marks a data column without leaves that the reader may still add.
	Pending bool
}

// NewBatch converts raw leaves to facts. It borrows raw's arrays, and retains those that it keeps. An error is about
// raw itself (more than MaxBatchLen rows, arrays of another length, a failure of StatsText), and never about the
// content of the leaves.
func NewBatch(layout *Layout, raw *Raw, o Options) (*Batch, error) {
	if err := raw.check(layout); err != nil {
		if raw.LatePaths != nil {
			raw.LatePaths.Release()
		}
		if raw.LateLines != nil {
			raw.LateLines.Release()
		}
		return nil, err
	}
	b := &Batch{
		layout: layout, n: raw.Len, paths: raw.Path, late: raw.LatePaths, lines: raw.LateLines,
		facts: make([]*Encoded, len(layout.Demands)), mem: o.allocator(),
	}
	b.refs.Store(1)
	if b.paths != nil {
		b.paths.Retain()
	}
	defer b.Release()
	textRows := raw.textRows(layout)
	if len(textRows) > 0 {
		if err := b.parseTexts(raw, textRows, o); err != nil {
			return nil, err
		}
	}
	r := newReader(layout, o)
	r.own, r.hull = raw.WroteItself, raw.Hull
	for i, d := range r.withoutDotted(raw.Demands) {
		c := &r.columns[i]
		if c.exact && !raw.Hull {
			b.facts[i] = r.partitionLeaves(c, raw, &d, o)
			continue
		}
		parsed := b.facts[i]
		b.facts[i] = r.merge(c, raw, &d, parsed, textRows, b.mem)
		parsed.release()
	}
	b.Retain()
	return b, nil
}

// textRows lists the rows whose statistics are text, if the layout needs statistics.
func (raw *Raw) textRows(layout *Layout) (rows []int) {
	isData := func(d Demand) bool { return !d.Column.Partition }
	if raw.HasStruct == nil || raw.StatsText == nil || !slices.ContainsFunc(layout.Demands, isData) {
		return nil
	}
	marked := bitset.New(raw.Len)
	count := 0
	for w := range marked {
		marked[w] = bitset.Mask(w, raw.Len) &^ bitset.Word(raw.HasStruct, w)
		count += bits.OnesCount64(marked[w])
	}
	return slices.AppendSeq(make([]int, 0, count), EachSet(marked))
}

// parseTexts parses the statistics of the given rows, and sets the data columns to the facts of only these rows.
func (b *Batch) parseTexts(raw *Raw, rows []int, o Options) error {
	r := newReader(b.layout, o)
	defer r.returnState(r.borrowState(b.layout))
	r.hull = raw.Hull
	r.own = bitset.New(len(rows))
	for i := range r.columns {
		r.columns[i].idle = r.columns[i].exact
	}
	r.grow(len(rows))
	var texts convoy
	for i, row := range rows {
		bitset.SetIf(r.own, i, IsSet(raw.WroteItself, row))
		r.begin(i)
		if err := r.statisticsOf(raw, row, &texts); err != nil {
			return err
		}
	}
	b.facts = r.facts(b.mem, len(rows))
	return nil
}

// merge returns the facts of a column's leaves, together with those that were parsed for some rows. parsed may be nil.
func (r *reader) merge(
	c *columnBuilder, raw *Raw, d *RawDemand, parsed *Encoded, rows []int, mem memory.Allocator,
) *Encoded {
	useless := d.NullCount == nil && !c.exact // without this count, the leaves prove nothing
	switch {
	case parsed != nil && len(rows) == raw.Len:
		return parsed.retained()
	case parsed != nil && useless:
		return parsed.scattered(mem, rows, raw.Len)
	case useless:
		unknown := r.unknown(c, raw.Len, mem)
		unknown.Pending = d.Pending
		return unknown
	}
	e := r.statisticsLeaves(c, raw, d, cmp.Or(raw.Recycler, mem))
	if parsed != nil {
		defer e.release()
		e = e.with(e.mem, rows, parsed)
	}
	if raw.Recycler != nil {
		e.lasting = mem
	}
	e.Keys() // now, while the bounds are in the processor's cache
	return e
}

// check reports what is wrong with raw for the layout.
func (raw *Raw) check(layout *Layout) error {
	if err := layout.check(); err != nil {
		return err
	}
	if raw.Len < 0 || raw.Len > MaxBatchLen {
		return fmt.Errorf("a batch of %d files", raw.Len)
	}
	if len(raw.Demands) != len(layout.Demands) {
		return fmt.Errorf("leaves of %d columns for %d demands", len(raw.Demands), len(layout.Demands))
	}
	count := func(a arrow.Array) arrow.Array {
		if a != nil && a.Len() == 1 {
			return nil // one value for all rows
		}
		return a
	}
	arrays := []arrow.Array{raw.Path, count(raw.NumRecords)}
	for i := range raw.Demands {
		d := &raw.Demands[i]
		arrays = append(arrays, d.Min, d.Max, count(d.NullCount), d.LeastNullCount, d.ValueText, d.Value)
	}
	for _, a := range arrays {
		if a != nil && a.Len() != raw.Len {
			return fmt.Errorf("a leaf of %d rows in a batch of %d files", a.Len(), raw.Len)
		}
	}
	texts := []arrow.Array{raw.Path}
	for i := range raw.Demands {
		texts = append(texts, raw.Demands[i].ValueText)
	}
	for _, a := range texts {
		if a != nil && !isText(a.DataType()) {
			return fmt.Errorf("paths or partition values of type %s", a.DataType())
		}
	}
	return nil
}
