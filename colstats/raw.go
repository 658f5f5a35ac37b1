package colstats

import (
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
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
	r := newReader(layout, o)
	r.own, r.hull = raw.WroteItself, raw.Hull
	demands := r.withoutDotted(raw.Demands)
	b := &Batch{
		layout: layout, n: raw.Len, paths: raw.Path, late: raw.LatePaths, lines: raw.LateLines,
		facts: make([]Facts, len(layout.Demands)), mem: o.allocator(),
	}
	b.refs.Store(1)
	if b.paths != nil {
		b.paths.Retain()
	}
	// Each demand tries the columnar way first. If one that fails needs the texts of statistics, all demands are read
	// row by row. Otherwise addTexts parses the texts, and corrects the rows that have no struct.
	rest := make([]bool, len(layout.Demands)) // demands whose leaves are read row by row
	texts := raw.texts()
	rowByRow, withText := false, false
	for i := range rest {
		ok := false
		if texts == 0 || texts < raw.Len {
			b.facts[i], ok = r.columns[i].columnar(b.mem, r, raw, &demands[i])
		}
		rest[i] = !ok
		rowByRow = rowByRow || !ok
		withText = withText || !ok && texts > 0 && !r.columns[i].exact
	}
	for i := range rest {
		if withText && !rest[i] { // the text can't be read a second time
			b.facts[i].release()
			b.facts[i], rest[i] = Facts{}, true
		}
	}
	if withText {
		defer r.returnState(r.borrowState(layout))
	}
	if rowByRow {
		if err := r.readRaw(raw, demands, rest); err != nil {
			b.Release()
			return nil, err
		}
		for i, f := range r.facts(b.mem, raw.Len, rest) {
			if rest[i] {
				b.facts[i] = f
			}
		}
	}
	if texts > 0 && !withText {
		if err := b.addTexts(raw, rest, texts, o); err != nil {
			b.Release()
			return nil, err
		}
	}
	return b, nil
}

// texts counts the rows whose statistics are text.
func (raw *Raw) texts() (n int) {
	if raw.HasStruct == nil || raw.StatsText == nil {
		return 0
	}
	for row := range raw.Len {
		if !IsSet(raw.HasStruct, row) {
			n++
		}
	}
	return n
}

// addTexts parses the statistics of the n rows that have them as text. It puts the resulting facts into those that
// columnar made, which are the demands not marked in rest. So a few files without a struct don't slow down the others.
func (b *Batch) addTexts(raw *Raw, rest []bool, n int, o Options) error {
	r := newReader(b.layout, o)
	defer r.returnState(r.borrowState(b.layout))
	r.grow(n)
	r.own = bitmap(n)
	rows := make([]int, 0, n)
	var texts convoy
	for row := range raw.Len {
		if IsSet(raw.HasStruct, row) {
			continue
		}
		setTo(r.own, len(rows), IsSet(raw.WroteItself, row))
		r.begin(len(rows))
		if err := r.statisticsOf(raw, row, &texts); err != nil {
			return err
		}
		rows = append(rows, row)
	}
	wanted := make([]bool, len(rest))
	for i := range rest {
		wanted[i] = !rest[i] && !r.columns[i].exact
	}
	for i, f := range r.facts(b.mem, n, wanted) {
		if wanted[i] {
			b.facts[i].put(b.mem, rows, &f)
			f.release()
		}
	}
	return nil
}

// readRaw reads the leaves of the demands marked in wanted, row by row. It also parses the text of the statistics if
// one of these demands needs it; then all must be wanted.
func (r *reader) readRaw(raw *Raw, demands []RawDemand, wanted []bool) error {
	var all []leaves
	statistics := false
	for i := range wanted {
		r.columns[i].idle = !wanted[i]
		if wanted[i] {
			all = append(all, r.columns[i].leaves(&demands[i], raw.Hull))
			statistics = statistics || !r.columns[i].exact
		}
	}
	r.grow(raw.Len)
	records := counts(raw.NumRecords)
	var texts convoy
	for row := range raw.Len {
		r.begin(row)
		switch {
		case raw.HasStruct == nil || IsSet(raw.HasStruct, row):
			r.records[row] = records(row)
			for i := range all {
				all[i].statistics(row)
			}
		case raw.StatsText != nil && statistics:
			if err := r.statisticsOf(raw, row, &texts); err != nil {
				return err
			}
		}
		for i := range all {
			all[i].partition(row, r.zone)
		}
	}
	return nil
}

// check reports what is wrong with raw for the layout.
func (raw *Raw) check(layout *Layout) error {
	if raw.Len < 0 || raw.Len > MaxBatchLen {
		return fmt.Errorf("colstats: a batch of %d files", raw.Len)
	}
	if len(raw.Demands) != len(layout.Demands) {
		return fmt.Errorf("colstats: leaves of %d columns for %d demands", len(raw.Demands), len(layout.Demands))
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
			return fmt.Errorf("colstats: a leaf of %d rows in a batch of %d files", a.Len(), raw.Len)
		}
	}
	texts := []arrow.Array{raw.Path}
	for i := range raw.Demands {
		texts = append(texts, raw.Demands[i].ValueText)
	}
	for _, a := range texts {
		if a != nil && !isText(a.DataType()) {
			return fmt.Errorf("colstats: paths or partition values of type %s", a.DataType())
		}
	}
	return nil
}

// leaves are the arrays of one demanded column. Each is a function that reads its element in a row into the column. A
// function is nil if there is no array, or if its type has no meaning for the column.
type leaves struct {
	column            *columnBuilder
	raw               *RawDemand
	hull              bool
	min, max, value   func(row int, s side)
	nulls, leastNulls func(row int) int64
}

func (c *columnBuilder) leaves(d *RawDemand, hull bool) leaves {
	l := leaves{column: c, raw: d, hull: hull, nulls: counts(d.NullCount), leastNulls: counts(d.LeastNullCount)}
	// Padding changes the order of char values, so the least of them may not be the least after padding.
	if !c.exact || hull && c.demand.Column.Field.Char == 0 {
		l.min, l.max = c.setter(d.Min), c.setter(d.Max)
	}
	if c.exact {
		l.value = c.setter(d.Value)
	}
	return l
}

// statistics reads a row of stats_parsed.
func (l *leaves) statistics(row int) {
	c := l.column
	if l.min != nil {
		l.min(row, minimum)
	}
	if l.max != nil {
		l.max(row, maximum)
	}
	x := c.cell(row)
	x.nulls = l.nulls(row)
	if !l.hull {
		return
	}
	if l.leastNulls(row) != x.nulls {
		x.known |= maybeNull // some adds may have no NULL, but others do
	}
	if c.class == texts && !c.exact {
		c.raiseHull(row)
	}
}

// raiseHull does for the greatest of many maxima what raisedMax does for one. The greatest maximum may hide another one
// that ends in the tie-breaker U+FFFD and stands for values beyond it. The greatest maximum then starts like the hidden
// one, and has a character of at least U+FFFD in the place of the tie-breaker.
func (c *columnBuilder) raiseHull(row int) {
	t := &c.texts[maximum]
	for i, r := range string(t.at(row)) {
		if r >= utf8.RuneError {
			t.bytes = append(t.bytes[:t.start(row)+i], MaxString...)
			t.ends[row] = int32(len(t.bytes))
			return
		}
	}
}

// partition reads the partition value of a row.
func (l *leaves) partition(row int, zone *time.Location) {
	c := l.column
	if !c.exact || l.hull {
		return
	}
	switch text := l.raw.ValueText; {
	case text != nil && text.IsValid(row):
		c.setPartition(row, asBytes(textAt(text, row)), zone)
		return
	case IsSet(l.raw.HasValueText, row):
		c.cell(row).known |= isNull
		return
	}
	switch value := l.raw.Value; {
	case value == nil:
	case value.IsNull(row):
		if IsSet(l.raw.HasValue, row) {
			c.cell(row).known |= isNull
		}
	case l.value != nil:
		l.value(row, minimum)
		l.value(row, maximum)
	}
}
