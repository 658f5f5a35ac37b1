package checkpoint

import (
	"bytes"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/arrow/scalar"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// A statsTree converts the text of statistics to rows of stats_parsed, and partition values to partitionValues_parsed.
// If a typed leaf can't hold a value exactly, it is null: missing, not wrong.
type statsTree struct {
	root       *statsNode
	rows       int    // rows appended so far
	text       []byte // of the current row
	partitions []*schema.Column

	layout *colstats.Layout // of partitions
}

// A statsNode is a struct or a leaf of stats_parsed.
type statsNode struct {
	name     string // physical
	typ      arrow.DataType
	column   *schema.Column // for a null count
	bound    *bound         // the bound itself, or the maximum that belongs to a null count
	children []*statsNode
	spans    [][2]int // scratch: where the children's values are in the text; zero if absent
}

// newStatsTree makes a tree for the columns that need statistics according to the table, and for the columns in more.
// zone is the time zone of partition values that name none, or nil if it is unknown.
func newStatsTree(t *schema.Table, more []*schema.Column, zone *time.Location) *statsTree {
	tree := &statsTree{root: &statsNode{}, layout: &colstats.Layout{Table: t}}
	columns := t.StatisticsColumns()
	for _, c := range more {
		if !c.Partition && !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	mins := &statsNode{name: "minValues"}
	maxs := &statsNode{name: "maxValues"}
	nulls := &statsNode{name: "nullCount"}
	for _, c := range columns {
		if t, ok := boundType(c); ok {
			least, greatest := &bound{}, &bound{}
			least.other, greatest.other = greatest, least
			mins.insert(c.Physical, t).bound = least
			maxs.insert(c.Physical, t).bound = greatest
			nulls.insert(c.Physical, longType).bound = greatest
		}
		nulls.insert(c.Physical, longType).column = c
	}
	tree.root.children = []*statsNode{{name: "numRecords", typ: longType}}
	for _, n := range []*statsNode{mins, maxs, nulls} {
		if len(n.children) > 0 { // parquet has no empty structs
			tree.root.children = append(tree.root.children, n)
		}
	}
	tree.root.children = append(tree.root.children, &statsNode{name: "tightBounds", typ: boolType})
	tree.root.prepare()
	for _, name := range t.PartitionColumns {
		c, err := t.Lookup(name)
		if err != nil || mayBeLocal(c, zone) || mayMeanTwo(c) {
			continue
		}
		if _, ok := colstats.ArrowType(c.Type); ok {
			tree.partitions = append(tree.partitions, c)
			tree.layout.Demands = append(tree.layout.Demands, colstats.Demand{Column: c, Bounds: true})
		}
	}
	return tree
}

// boundType returns the type of a column's minimum and maximum. It returns false for a column that was once float: its
// digits may be those of a float. A reader of the text takes that into account, but a reader of the struct couldn't.
func boundType(c *schema.Column) (arrow.DataType, bool) {
	switch c.Type.Kind {
	case schema.Binary, schema.Void, schema.Variant, schema.Interval, schema.Array, schema.Map, schema.Struct,
		schema.Unknown:
		return nil, false
	}
	if mayMeanTwo(c) {
		return nil, false
	}
	return colstats.ArrowType(c.Type)
}

// insert adds a leaf below n and returns it.
func (n *statsNode) insert(path []string, t arrow.DataType) *statsNode {
	for _, name := range path {
		i := slices.IndexFunc(n.children, func(c *statsNode) bool { return c.name == name })
		if i < 0 {
			i = len(n.children)
			n.children = append(n.children, &statsNode{name: name})
		}
		n = n.children[i]
	}
	n.typ = t
	return n
}

func (n *statsNode) prepare() {
	n.spans = make([][2]int, len(n.children))
	for _, c := range n.children {
		c.prepare()
	}
}

func (n *statsNode) arrowType() arrow.DataType {
	if n.typ != nil {
		return n.typ
	}
	fields := make([]arrow.Field, len(n.children))
	for i, c := range n.children {
		fields[i] = field(c.name, c.arrowType())
	}
	return arrow.StructOf(fields...)
}

// append adds a row for the text of statistics. The row is null if the text is empty or isn't a JSON object.
func (t *statsTree) append(b *array.StructBuilder, text string) {
	t.text = append(t.text[:0], text...)
	data, err := jsonscan.Text(t.text)
	if err != nil || data[0] != '{' {
		b.AppendNull()
		return
	}
	t.rows++
	if len(data) != len(text) {
		text = string(data)
	}
	t.root.append(b, data, 0, len(data), &source{row: t.rows, text: text, doubt: doubtOf(text)})
}

// append adds the value data[at:end], unless it is in doubt. The JSON must be valid.
func (n *statsNode) append(b array.Builder, data []byte, at, end int, from *source) {
	if n.typ != nil {
		if !n.appendLeaf(b, data, at, end, from) {
			b.AppendNull()
		}
		return
	}
	if data[at] != '{' {
		b.AppendNull()
		return
	}
	clear(n.spans)
	twice, next := false, 0
	_, err := jsonscan.Object(data, at, func(key []byte, start, end int) error {
		for range n.children { // keys usually come in the order of the children
			i := next
			next++
			if next == len(n.children) {
				next = 0
			}
			if n.children[i].name == string(key) {
				twice = twice || n.spans[i][1] > 0
				n.spans[i] = [2]int{start, end}
				break
			}
		}
		return nil
	})
	if err != nil || twice { // duplicate key: ambiguous, so treat it as missing
		b.AppendNull()
		return
	}
	if at == 0 { // the first child of the root
		from.numRecords = data[n.spans[0][0]:n.spans[0][1]]
	}
	s := b.(*array.StructBuilder)
	s.Append(true)
	for i, c := range n.children {
		if span := n.spans[i]; span[1] > 0 {
			c.append(s.FieldBuilder(i), data, span[0], span[1], from)
		} else {
			s.FieldBuilder(i).AppendNull()
		}
	}
}

// appendLeaf appends the value data[at:end] of a leaf, and returns false if the value is in doubt or doesn't fit.
func (n *statsNode) appendLeaf(b array.Builder, data []byte, at, end int, from *source) bool {
	switch {
	case n.column != nil:
		inverted := n.bound != nil && n.bound.inverted == from.row && string(data[at:end]) != "0"
		if inverted || contradicted(data, n.column, data[at:end], from) {
			return false
		}
	case n.bound != nil && from.covers(n.typ):
		return false
	}
	v, ok := appendLeaf(b, data[at:end], from.text[at:end])
	if ok && n.bound != nil && n.column == nil {
		n.bound.add(v, b, from.row)
	}
	return ok
}

// contradicted reports whether statistics count as many NULLs in a column as there are rows, although they have bounds
// for it, and the struct can hold none of these bounds. Readers of the text don't believe such a count, but a reader of
// the struct would.
func contradicted(data []byte, c *schema.Column, count []byte, from *source) (lost bool) {
	if string(count) == "0" || !bytes.Equal(count, from.numRecords) {
		return false
	}
	typ, typed := boundType(c)
	for _, section := range []string{"minValues", "maxValues"} {
		value := colstats.Statistics(data).Value(section, c.Physical...)
		if value == nil || string(value) == "null" {
			continue
		}
		lost = true
		if !typed || from.covers(typ) {
			continue
		}
		b := array.NewBuilder(memory.DefaultAllocator, typ)
		_, held := appendLeaf(b, value, string(value))
		b.Release()
		if held {
			return false
		}
	}
	return lost
}

// appendLeaf appends a JSON value if the builder's type can hold it exactly. raw is the same value as a string.
func appendLeaf(b array.Builder, value []byte, raw string) (v leafValue, ok bool) {
	if raw == "null" {
		return v, false
	}
	text, isString := raw, raw[0] == '"'
	switch {
	case !isString:
	case strings.IndexByte(raw, '\\') < 0 && utf8.ValidString(raw):
		text = raw[1 : len(raw)-1]
	default:
		unquoted, err := jsonscan.Unquote(nil, value, 0, len(value))
		if err != nil {
			return v, false
		}
		text = string(unquoted)
	}
	switch b := b.(type) {
	case *array.StringBuilder:
		// The greatest maximum of a row group would hide what this ending means: see hulls.
		ok = isString && !strings.HasSuffix(text, "?\uFFFD")
		if ok {
			v.text = text
			b.Append(text)
		}
	case *array.Decimal128Builder: // Trino writes decimals as strings
		if v.decimal, ok = exactDecimal(text, b.Type().(*arrow.Decimal128Type)); ok {
			b.Append(v.decimal)
		}
	case *array.Date32Builder:
		t, err := time.Parse("2006-01-02", text)
		ok = err == nil && isString
		if ok {
			v.integer = int64(arrow.Date32FromTime(t))
			b.Append(arrow.Date32(v.integer))
		}
	case *array.TimestampBuilder:
		v.integer, ok = exactMicros(text, b.Type().(*arrow.TimestampType).TimeZone != "")
		ok = ok && isString
		if ok {
			b.Append(arrow.Timestamp(v.integer))
		}
	case *array.Float32Builder:
		if v.float, ok = exactFloat(text, isString, 32); ok {
			b.Append(float32(v.float))
		}
	case *array.Float64Builder:
		if v.float, ok = exactFloat(text, isString, 64); ok {
			b.Append(v.float)
		}
	case *array.BooleanBuilder:
		ok = !isString && (text == "true" || text == "false")
		if ok {
			if text == "true" {
				v.integer = 1
			}
			b.Append(text == "true")
		}
	case *array.Int8Builder:
		v.integer, ok = appendInt(b.Append, raw, 8)
	case *array.Int16Builder:
		v.integer, ok = appendInt(b.Append, raw, 16)
	case *array.Int32Builder:
		v.integer, ok = appendInt(b.Append, raw, 32)
	case *array.Int64Builder:
		v.integer, ok = appendInt(b.Append, raw, 64)
	}
	return v, ok
}

func appendInt[T int8 | int16 | int32 | int64](appendValue func(T), text string, bits int) (int64, bool) {
	v, err := strconv.ParseInt(text, 10, bits)
	if err == nil {
		appendValue(T(v))
	}
	return v, err == nil
}

// exactMicros parses an instant, or a time without a zone. It rejects old instants with an offset. Some writers dropped
// the seconds that offsets had then. A reader of the text knows that, but a reader of the struct couldn't.
func exactMicros(text string, instant bool) (int64, bool) {
	layout := "2006-01-02T15:04:05.999999999"
	if instant {
		layout = time.RFC3339Nano
	}
	t, err := time.Parse(layout, text)
	old := !strings.HasSuffix(text, "Z") && instant && t.Year() <= 1972
	return t.UnixMicro(), err == nil && t.Nanosecond()%1000 == 0 && !old
}

// exactFloat parses a number, or an infinity written as a string.
func exactFloat(text string, isString bool, bits int) (float64, bool) {
	if isString {
		switch text {
		case "Infinity":
			return math.Inf(1), true
		case "-Infinity":
			return math.Inf(-1), true
		}
		return 0, false
	}
	v, err := strconv.ParseFloat(text, bits)
	return v, err == nil && !strings.ContainsAny(text, "iInNxX_") // ParseFloat accepts more than JSON has
}

// exactDecimal parses a number, with or without an exponent.
func exactDecimal(text string, t *arrow.Decimal128Type) (decimal128.Num, bool) {
	mantissa, exponent, hasExponent := strings.Cut(strings.ToLower(text), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	shift := int(t.Scale) - len(fraction)
	if hasExponent {
		e, err := strconv.Atoi(exponent)
		if err != nil || e < -1000 || e > 1000 {
			return decimal128.Num{}, false
		}
		shift += e
	}
	if small, err := strconv.ParseInt(whole+fraction, 10, 64); err == nil && shift == 0 { // the usual form
		return decimal128.FromI64(small), decimal128.FromI64(small).FitsInPrecision(t.Precision)
	}
	if len(mantissa) > 1000 { // SetString takes quadratic time
		return decimal128.Num{}, false
	}
	v, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return decimal128.Num{}, false
	}
	ten := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(shift, -shift))), nil)
	if shift >= 0 {
		v.Mul(v, ten)
	} else if _, rest := v.QuoRem(v, ten, new(big.Int)); rest.Sign() != 0 {
		return decimal128.Num{}, false
	}
	if v.BitLen() > 127 {
		return decimal128.Num{}, false
	}
	d := decimal128.FromBigInt(v)
	return d, d.FitsInPrecision(t.Precision)
}

// partitionField returns the column partitionValues_parsed, or nil if no partition column can be in it.
func (t *statsTree) partitionField() *arrow.Field {
	if len(t.partitions) == 0 {
		return nil
	}
	fields := make([]arrow.Field, len(t.partitions))
	for i, c := range t.partitions {
		typ, _ := colstats.ArrowType(c.Type)
		fields[i] = field(c.Physical[0], typ)
	}
	f := structOf("partitionValues_parsed", fields...)
	return &f
}

// facts reads the partition values of the adds in a row group.
func (t *statsTree) facts(adds []action.Action, o colstats.Options) (*colstats.Batch, error) {
	b := colstats.NewBuilder(t.layout, o)
	for _, a := range adds {
		if err := b.Append(&colstats.File{PartitionValues: a.(*action.Add).PartitionValues}); err != nil {
			b.Flush().Release()
			return nil, err
		}
	}
	return b.Flush(), nil
}

// appendPartitions appends the partition values of an add, given the facts about them. A value that can't be parsed is
// null, as in Spark. So is a text that may stand for two values, such as an empty binary value or one in a column that
// was once float: readers of the text find out. Strings are copied from the action, because facts truncate long strings
// and pad char values.
func (t *statsTree) appendPartitions(r *row, a *action.Add, facts *colstats.Batch, i int) error {
	for d, c := range t.partitions {
		if c.Type.Kind == schema.String {
			optional(r, r.string, a.PartitionValues[c.Physical[0]])
			continue
		}
		f, b := facts.Facts(d), r.builder()
		at := int64(i)
		known := colstats.IsSet(f.Bounded, i) && colstats.IsSet(f.NoNull, i)
		exactly := []array.EqualOption{array.WithAbsTolerance(0), array.WithNaNsEqual(true)}
		if !known || !array.SliceApproxEqual(f.Lower, at, at+1, f.Upper, at, at+1, exactly...) {
			b.AppendNull()
			continue
		}
		v, err := scalar.GetScalar(f.Lower, i)
		if err != nil {
			return err
		}
		err = scalar.Append(b, v)
		if v, ok := v.(scalar.Releasable); ok {
			v.Release()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
