package colstats

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/value/jsonindex"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

// A node is an object of columns: minValues, maxValues, nullCount, or a struct inside them. Its fields are the demanded
// columns, and the structs that contain demanded columns. The keys are physical names.
type node struct {
	fields []field
	names
}

// names numbers the wanted keys of an object.
type names struct {
	ids      map[string]int
	compiled *jsonindex.Keys // nil until a text is read, because many readers see none
}

// add returns the id of a name. A new name gets the next one.
func (n *names) add(name string) (id int, isNew bool) {
	if id, ok := n.ids[name]; ok {
		return id, false
	}
	if n.ids == nil {
		n.ids = make(map[string]int)
	}
	id = len(n.ids)
	n.ids[name] = id
	return id, true
}

// keys returns the names for the parser. No name may be added afterwards.
func (n *names) keys() *jsonindex.Keys {
	if n.compiled == nil {
		n.compiled = jsonindex.NewKeys(n.ids)
	}
	return n.compiled
}

// A field is a member of a node.
type field struct {
	columns []int     // demands for the field itself
	child   *node     // demanded fields below it
	visit   [3]uint64 // for each side, the visit in which the field last occurred
	object  [3]uint64 // the same, if the field was an object
}

// field returns the field with the given name, and adds it if it is new.
func (n *node) field(name string) *field {
	id, isNew := n.add(name)
	if isNew {
		n.fields = append(n.fields, field{})
	}
	return &n.fields[id]
}

// A partition is a key of partitionValues.
type partition struct {
	columns []int // demands for this key
	visit   uint64
}

// A reader parses the statistics and partition values of adds into rows of columns.
type reader struct {
	columns []columnBuilder
	records []int64        // numRecords of each row, or -1
	limit   int            // maximum length of a statistics text, in bytes
	zone    *time.Location // for partition values that name none
	// Trust in the statistics of all rows, and in those of the rows marked in own.
	trustAll, trustOwn Trust
	own                []uint64
	hull               bool // each row stands for many adds: see Raw

	collected int // number of rows that collect has processed

	root       node // columns with statistics
	dotted     []dottedColumn
	partitions []partition
	values     names // partitionValues; its keys are physical names

	index   jsonindex.Index
	indexed bool // index has accepted the current text

	plainShapes, escapedShapes shapes // of statistics by themselves, and inside an action

	row     int
	visit   uint64  // number of the current object, to notice keys that occur twice
	broken  [3]bool // sides of the current row in which a key occurred twice
	scratch []byte  // statistics, or one of their values, without the escapes of the action
	token   []byte  // an unescaped value
}

// These are the keys of statistics.
const (
	minValuesKey  = int(minimum)
	maxValuesKey  = int(maximum)
	nullCountKey  = int(nullCount)
	numRecordsKey = 3
)

var statisticsKeys = jsonindex.NewKeys(map[string]int{
	"minValues": minValuesKey, "maxValues": maxValuesKey, "nullCount": nullCountKey, "numRecords": numRecordsKey,
})

func newReader(layout *Layout, o Options) *reader {
	r := &reader{limit: o.maxStatsBytes(), zone: o.Zone}
	r.trustAll, r.trustOwn = o.trust()
	for i, d := range layout.Demands {
		r.columns = append(r.columns, newColumn(d, layout.Table, r.trustOwn))
		c := &r.columns[i]
		c.first = i
		c.columns = len(layout.Demands)
		path := d.Column.Physical
		if d.Column.Partition {
			id, isNew := r.values.add(path[0])
			if isNew {
				r.partitions = append(r.partitions, partition{})
			}
			r.partitions[id].columns = append(r.partitions[id].columns, i)
			continue
		}
		n := &r.root
		for _, name := range path[:len(path)-1] {
			f := n.field(name)
			if f.child == nil {
				f.child = new(node)
			}
			n = f.child
		}
		f := n.field(path[len(path)-1])
		f.columns = append(f.columns, i)
	}
	r.watchDotted(layout.Table)
	return r
}

// grow makes room for n rows.
func (r *reader) grow(n int) {
	if len(r.columns) > 0 && r.columns[0].cells == nil { // a reader of arrays never needs them
		cells := make([]cell, ringRows*len(r.columns))
		for i := range r.columns {
			r.columns[i].cells = cells
		}
	}
	r.records = grown(r.records, n)
	for i := range r.columns {
		if c := &r.columns[i]; !c.idle {
			c.grow(n)
		}
	}
}

// begin starts a row, about which nothing is known yet.
func (r *reader) begin(row int) {
	if row-r.collected == ringRows {
		r.collect(r.collected, 64)
		r.collected += 64
	}
	r.row = row
	r.visit++
	r.records[row] = -1
	for i := range r.columns {
		if c := &r.columns[i]; !c.idle {
			c.reset(row)
		}
	}
}

// ForgetStatistics clears what was read from the current row's statistics.
func (r *reader) ForgetStatistics() {
	r.records[r.row] = -1
	for i := range r.columns {
		if c := &r.columns[i]; !c.exact {
			c.reset(r.row)
		}
	}
}

// ForgetPartition clears what was read from the current row's partition values.
func (r *reader) ForgetPartition() {
	for i := range r.columns {
		if c := &r.columns[i]; c.exact {
			c.reset(r.row)
		}
	}
}

// statisticsText parses the text of an add's statistics into the current row. A text that isn't a single JSON object,
// or is longer than the limit, counts as missing.
func (r *reader) statisticsText(text []byte) {
	if len(text) > r.limit {
		return
	}
	text = text[jsonscan.Space(text, 0):]
	if end := r.statistics(text, jsonscan.Plain); end < 0 || jsonscan.Space(text, end) != len(text) {
		r.ForgetStatistics()
	}
}

// StatisticsString parses statistics inside an action, as a string whose opening quote is at i. It reads them in place
// if it can, and otherwise unescapes them first.
func (r *reader) StatisticsString(s []byte, i int) int {
	start := i + 1
	rest := s[start:]
	rest = rest[:min(len(rest), r.limit)]
	if n := r.statistics(rest, jsonscan.Escaped); jsonscan.At(rest, n) == '"' {
		return start + n + 1
	}
	r.ForgetStatistics()
	end := jsonindex.SkipCharacters(s, start)
	if end < 0 {
		return end
	}
	const longestEscape = len(`\u0000`)
	if (end-start)/longestEscape <= r.limit {
		var broken bool
		if r.scratch, broken = jsonscan.Unescape(r.scratch[:0], s[start:end]); !broken {
			r.statisticsText(r.scratch)
		}
	}
	return end + 1
}

// statistics parses the statistics at the start of s, and returns their length. The result is negative if they are
// invalid, or have escaped quotes and can't be read in place.
func (r *reader) statistics(s []byte, quote byte) int {
	if n := r.familiar(s, quote); n > 0 {
		return n
	}
	r.indexed = r.index.Build(s, quote)
	if !r.indexed && quote == jsonscan.Escaped {
		return -1
	}
	r.visit++
	r.broken = [3]bool{}
	var times [4]int // how often each key occurred
	end := r.members(s, 0, statisticsKeys, jsonscan.MaxDepth, func(id, i int) int {
		times[id]++
		if id == numRecordsKey {
			return r.recordsAt(s, i, quote)
		}
		if jsonscan.At(s, i) == '{' {
			return r.fieldsAt(&r.root, side(id), s, i, quote, jsonscan.MaxDepth-1)
		}
		return jsonscan.SkipValue(s, i, quote, jsonscan.MaxDepth-1)
	})
	if times[numRecordsKey] > 1 {
		r.records[r.row] = -1
	}
	for _, sd := range [...]side{minimum, maximum, nullCount} {
		if times[sd] > 1 || r.broken[sd] {
			r.drop(sd)
		}
	}
	r.dropDotted()
	if end >= 0 && fromFooter(s, 0, quote) {
		r.dropFooter()
	}
	if end >= 0 {
		r.learn(s[:end], quote)
	}
	return end
}

// members parses an object of the current statistics, with the index if there is one.
func (r *reader) members(s []byte, i int, keys *jsonindex.Keys, depth int, member func(id, i int) int) int {
	if r.indexed {
		return r.index.Members(s, i, keys, depth, member)
	}
	return jsonindex.Members(s, i, keys, depth, member)
}

// recordsAt parses the value of numRecords, which starts at i.
func (r *reader) recordsAt(s []byte, i int, quote byte) int {
	end := jsonscan.SkipValue(s, i, quote, jsonscan.MaxDepth-1)
	if end >= 0 {
		if n, ok := valuetext.Int(s[i:end]); ok && n >= 0 {
			r.records[r.row] = n
		}
	}
	return end
}

// fieldsAt parses an object of columns that starts at i.
func (r *reader) fieldsAt(n *node, sd side, s []byte, i int, quote byte, depth int) int {
	return r.members(s, i, n.keys(), depth, func(id, i int) int {
		f := &n.fields[id]
		if f.visit[sd] == r.visit {
			r.broken[sd] = true
		}
		f.visit[sd] = r.visit
		c := jsonscan.At(s, i)
		if c == '{' {
			f.object[sd] = r.visit
		}
		if c == '{' && f.child != nil {
			return r.fieldsAt(f.child, sd, s, i, quote, depth-1)
		}
		return r.valueAt(f, sd, s, i, quote, depth-1)
	})
}

// valueAt parses a value of a column that starts at i. Only scalars mean anything.
func (r *reader) valueAt(f *field, sd side, s []byte, i int, quote byte, depth int) int {
	c := jsonscan.At(s, i)
	if c == quote {
		return r.stringAt(f, sd, s, i, quote)
	}
	if v, places, negative, end := valuetext.ShortNumber(s, i); end > 0 && len(f.columns) == 1 &&
		r.columns[f.columns[0]].setNumber(r.row, sd, negative, v, places) {
		return end
	}
	end := jsonscan.SkipValue(s, i, quote, depth)
	if end >= 0 && c != '{' && c != '[' {
		for _, d := range f.columns {
			r.columns[d].setJSON(r.row, sd, s[i:end], withoutQuotes)
		}
	}
	return end
}

// stringAt parses a string value of a column that starts at i.
func (r *reader) stringAt(f *field, sd side, s []byte, i int, quote byte) int {
	end, plainText := jsonscan.SkipString(s, i, quote)
	if end < 0 {
		return end
	}
	n := jsonscan.QuoteLen(quote)
	text, broken := s[i+n:end-n], false
	if !plainText && quote == jsonscan.Escaped {
		r.scratch, _ = jsonscan.Unescape(r.scratch[:0], text) // SkipString rejects surrogates of the outer string
		text = r.scratch
	}
	if !plainText {
		r.token, broken = jsonscan.Unescape(r.token[:0], text)
		text = r.token
	}
	if !broken {
		for _, d := range f.columns {
			r.columns[d].setJSON(r.row, sd, text, withQuotes)
		}
	}
	return end
}

// PartitionValuesAt parses the object with an add's partition values, which starts at i.
func (r *reader) PartitionValuesAt(s []byte, i int) int {
	r.visit++
	return jsonindex.Members(s, i, r.values.keys(), jsonscan.MaxDepth-2, func(id, i int) int {
		p := &r.partitions[id]
		switch jsonscan.At(s, i) {
		case '"':
			end, plainText := jsonscan.SkipString(s, i, jsonscan.Plain)
			if end < 0 {
				return end
			}
			text, broken := s[i+1:end-1], false
			if !plainText {
				r.token, broken = jsonscan.Unescape(r.token[:0], text)
				text = r.token
			}
			if broken {
				r.partitionUnknown(p)
			} else {
				r.partitionValue(p, text)
			}
			return end
		case 'n':
			r.partitionNull(p)
		default: // readers disagree on values that are not strings
			r.partitionUnknown(p)
		}
		return jsonscan.SkipValue(s, i, jsonscan.Plain, jsonscan.MaxDepth-3)
	})
}

// partitionValue stores a partition value in the current row.
func (r *reader) partitionValue(p *partition, text []byte) {
	if !r.again(p) {
		for _, i := range p.columns {
			r.columns[i].setPartition(r.row, text, r.zone)
		}
	}
}

// partitionNull stores NULL as a partition value in the current row.
func (r *reader) partitionNull(p *partition) {
	if !r.again(p) {
		for _, i := range p.columns {
			r.columns[i].cell(r.row).known |= isNull
		}
	}
}

// partitionUnknown makes a partition value of the current row unknown.
func (r *reader) partitionUnknown(p *partition) {
	p.visit = r.visit
	for _, i := range p.columns {
		r.columns[i].reset(r.row)
	}
}

// again records that a partition column has a value. If it already had one in this row, the column becomes unknown.
func (r *reader) again(p *partition) bool {
	if p.visit != r.visit {
		p.visit = r.visit
		return false
	}
	r.partitionUnknown(p)
	return true
}

// drop clears one side of the current row's statistics. It is called if a key occurs twice in that side, because
// readers disagree on what that means.
func (r *reader) drop(sd side) {
	for i := range r.columns {
		if c := &r.columns[i]; !c.exact {
			c.drop(r.row, sd)
		}
	}
}
