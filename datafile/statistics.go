package datafile

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// statistics collects the statistics of one file.
type statistics struct {
	rows  int64
	tight bool // the table supports deletion vectors, so its statistics say that bounds are tight
	nodes []*node
}

// A node has the statistics of a column, or of a struct's fields. Columns without statistics have no node.
type node struct {
	name     string // physical
	column   *schema.Column
	field    int // position among the fields of its struct, or among the columns of the data file
	nulls    int64
	unknown  bool    // the number of NULLs isn't known
	bounds   bounds  // nil for types without bounds
	children []*node // of a struct
}

func (t *Table) newStatistics() *statistics {
	s := &statistics{tight: t.tightBounds}
	for _, c := range t.indexed {
		s.nodes = t.insert(s.nodes, t.files, c, 0)
	}
	return s
}

// StatisticsText returns the statistics of a file whose rows the caller has read. They cover the indexed columns, and
// some more. StatisticsText releases the arrays of the summaries.
func (t *Table) StatisticsText(
	rows int64, more []*schema.Column, summarize func(*schema.Column) datacolumn.Summary,
) string {
	s := t.newStatistics()
	s.rows = rows
	for _, c := range more {
		isIndexed := slices.ContainsFunc(t.indexed, func(o *schema.Column) bool { return slices.Equal(o.Path, c.Path) })
		if !isIndexed {
			s.nodes = t.insert(s.nodes, t.files, c, 0)
		}
	}
	for _, n := range s.leaves() {
		summary := summarize(n.column)
		n.nulls = summary.Nulls
		switch {
		case summary.Extremes != nil:
			n.bounds.add(summary.Extremes, nil)
			summary.Extremes.Release()
		case summary.Lower != nil || summary.Upper != nil:
			n.bounds = given{summary.Lower, summary.Upper}
		}
	}
	return s.json()
}

// insert adds a node for column c to the nodes of a struct with the given fields. depth is the number of structs around
// it.
func (t *Table) insert(nodes []*node, fields []*schema.Field, c *schema.Column, depth int) []*node {
	at := slices.IndexFunc(nodes, func(n *node) bool { return n.name == c.Physical[depth] })
	if at < 0 {
		at = len(nodes)
		nodes = append(nodes, &node{
			name: c.Physical[depth], field: slices.IndexFunc(fields, func(f *schema.Field) bool {
				return f.PhysicalName == c.Physical[depth]
			}),
		})
	}
	n := nodes[at]
	if depth < len(c.Path)-1 {
		var below []*schema.Field
		if n.field >= 0 {
			below = datacolumn.StoredFields(fields[n.field].Type)
		}
		n.children = t.insert(n.children, below, c, depth+1)
		return nodes
	}
	n.column = c
	prefix := t.stringPrefix
	if slices.Contains(t.keys, c) {
		prefix = max(prefix, keyPrefix)
	}
	n.bounds = newBounds(c.Type, prefix)
	return nodes
}

// keyPrefix is how many characters the bounds of a key keep. Keys such as URLs only differ after the usual 32. Longer
// bounds are just as true for other engines.
const keyPrefix = 256

// leaves returns the nodes of columns, without those of structs.
func (s *statistics) leaves() (leaves []*node) {
	var walk func(nodes []*node)
	walk = func(nodes []*node) {
		for _, n := range nodes {
			if n.column != nil {
				leaves = append(leaves, n)
			}
			walk(n.children)
		}
	}
	walk(s.nodes)
	return leaves
}

// add takes rows in the stored form into account. Their columns are those of the data file. If positions is not nil,
// only these rows count, and the statistics must collect no bounds.
func (s *statistics) add(columns []arrow.Array, rows int, positions []int) {
	if positions != nil {
		rows = len(positions)
	}
	s.rows += int64(rows)
	for _, n := range s.nodes {
		n.add(func(i int) arrow.Array { return columns[i] }, rows, positions)
	}
}

// add takes rows into account, given the fields of the struct that has the node, or the columns of the file.
func (n *node) add(field func(i int) arrow.Array, rows int, positions []int) {
	switch {
	case n.field < 0: // no file has the column
		n.nulls += int64(rows)
		for _, c := range n.children {
			c.add(nil, rows, positions)
		}
	case n.column == nil:
		for _, c := range n.children {
			c.add(field(n.field).(*array.Struct).Field, rows, positions)
		}
	default:
		a := field(n.field)
		n.nulls += int64(countNulls(a, positions))
		if n.bounds != nil {
			n.bounds.add(a, present(a))
		}
	}
}

// countNulls returns the number of NULLs at some positions. nil means all.
func countNulls(a arrow.Array, positions []int) (nulls int) {
	if positions == nil || a.NullN() == 0 {
		return a.NullN()
	}
	valid, offset := a.NullBitmapBytes(), a.Data().Offset()
	for _, at := range positions {
		if bitutil.BitIsNotSet(valid, offset+at) {
			nulls++
		}
	}
	return nulls
}

// present returns the rows that aren't NULL in a.
func present(a arrow.Array) bitmap {
	if a.NullN() == 0 {
		return nil
	}
	rows := make(bitmap, (a.Len()+63)/64*8)
	bitutil.CopyBitmap(a.NullBitmapBytes(), a.Data().Offset(), a.Len(), rows, 0)
	return rows
}

// json returns the text for an add action.
func (s *statistics) json() string {
	dst := strconv.AppendInt([]byte(`{"numRecords":`), s.rows, 10)
	bounded := func(n *node) bool { return n.bounds != nil }
	dst = appendMember(dst, "minValues", s.nodes, bounded, func(dst []byte, n *node) ([]byte, bool) {
		return n.bounds.appendLower(dst)
	})
	dst = appendMember(dst, "maxValues", s.nodes, bounded, func(dst []byte, n *node) ([]byte, bool) {
		return n.bounds.appendUpper(dst)
	})
	dst = appendMember(dst, "nullCount", s.nodes, func(*node) bool { return true },
		func(dst []byte, n *node) ([]byte, bool) {
			return strconv.AppendInt(dst, n.nulls, 10), !n.unknown
		})
	if s.tight {
		dst = append(dst, `,"tightBounds":true`...)
	}
	return string(append(dst, '}'))
}

// appendMember appends an object with a value for each column that has one. Like Spark, it writes an object for each
// struct with a column that may have one.
func appendMember(
	dst []byte, name string, nodes []*node, may func(*node) bool, value func([]byte, *node) ([]byte, bool),
) []byte {
	if !slices.ContainsFunc(nodes, func(n *node) bool { return n.any(may) }) {
		return dst
	}
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	dst = append(append(jsonscan.Quote(dst, name), ':'), '{')
	for _, n := range nodes {
		switch {
		case n.column == nil:
			dst = appendMember(dst, n.name, n.children, may, value)
		case may(n):
			start := len(dst)
			if dst[len(dst)-1] != '{' {
				dst = append(dst, ',')
			}
			var ok bool
			if dst, ok = value(append(jsonscan.Quote(dst, n.name), ':'), n); !ok {
				dst = dst[:start]
			}
		}
	}
	return append(dst, '}')
}

// any reports whether f holds for the column, or for a column of the struct.
func (n *node) any(f func(*node) bool) bool {
	if n.column != nil {
		return f(n)
	}
	return slices.ContainsFunc(n.children, func(c *node) bool { return c.any(f) })
}
