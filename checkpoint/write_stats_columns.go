package checkpoint

import (
	"slices"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/value/jsonindex"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// This file converts the statistics of a block to stats_parsed. One pass over each text validates it and finds its
// values. Then the values are parsed column by column.

// A valueRange says where a value is in a text. The zero range means that the value is absent.
type valueRange struct{ from, to int }

func (s valueRange) in(text []byte) []byte { return text[s.from:s.to] }

// readOnly returns the bytes of a string without copying them.
func readOnly(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// tileRows is how many adds are converted together. Each column visits all their texts, so these have to stay in the
// processor's cache.
const tileRows = 48

// append fills an empty builder with a row for each add. The row is null if the statistics aren't a JSON object.
func (t *statsTree) append(b array.Builder, adds []action.Action) {
	for tile := range slices.Chunk(adds, tileRows) {
		t.appendTile(b, tile)
	}
}

func (t *statsTree) appendTile(b array.Builder, adds []action.Action) {
	t.root.reset(len(adds))
	sources := make([]source, len(adds))
	for row, a := range adds {
		text := a.(*action.Add).Stats
		f := valueFinder{data: readOnly(text), row: row}
		f.findAll(t.root)
		sources[row] = source{text: f.data, doubt: doubtOf(text), duplicates: f.duplicates}
	}
	t.root.parse(sources)
	for i := range t.columns {
		t.columns[i].dropDoubts(sources, t.numRecords)
	}
	t.root.append(b)
}

// reset makes all values at and below n absent, in the given number of rows.
func (n *statsNode) reset(rows int) {
	n.ranges = slices.Grow(n.ranges[:0], rows)[:rows]
	clear(n.ranges)
	n.lastRow = -1
	for _, c := range n.children {
		c.reset(rows)
	}
}

// forget makes all values at and below n absent in a row.
func (n *statsNode) forget(row int) {
	n.ranges[row] = valueRange{}
	for _, c := range n.children {
		c.forget(row)
	}
}

// A valueFinder sets the ranges of one row.
type valueFinder struct {
	data       []byte
	row        int
	duplicates bool // an object of data has a wanted key twice
}

// findAll records the values of a text, or none if it is invalid.
func (f *valueFinder) findAll(root *statsNode) {
	end := f.findObject(root, jsonscan.Space(f.data, 0), jsonscan.MaxDepth)
	if end < 0 || jsonscan.Space(f.data, end) < len(f.data) {
		root.forget(f.row)
	}
}

// findObject records the object that begins at a position, and the values in it. It returns the object's end, or a
// negative number if the object is invalid or nested deeper than depth.
func (f *valueFinder) findObject(n *statsNode, at, depth int) (end int) {
	twice := false
	member := func(id, at int) int {
		c := n.children[id]
		twice = twice || c.lastRow == f.row
		c.lastRow = f.row
		if c.typ == nil && !twice && jsonscan.At(f.data, at) == '{' {
			return f.findObject(c, at, depth-1)
		}
		end := jsonscan.SkipValue(f.data, at, jsonscan.Plain, depth-1)
		if c.typ != nil {
			c.ranges[f.row] = valueRange{at, end}
		}
		return end
	}
	end = jsonindex.Members(f.data, at, n.keys, depth, member)
	n.ranges[f.row] = valueRange{at, end}
	if twice { // duplicate key: ambiguous, so treat the object as missing
		n.forget(f.row)
		f.duplicates = true
	}
	return end
}

// parse sets the values and their validity at and below n.
func (n *statsNode) parse(sources []source) {
	n.valid = slices.Grow(n.valid[:0], len(sources))[:len(sources)]
	if n.typ != nil {
		n.values.parse(n.valid, n.ranges, sources)
		return
	}
	for row, s := range n.ranges {
		n.valid[row] = s != valueRange{}
	}
	for _, c := range n.children {
		c.parse(sources)
	}
}

// append appends the values at and below n.
func (n *statsNode) append(b array.Builder) {
	if n.typ != nil {
		n.values.appendTo(b, n.valid)
		return
	}
	fields := b.(*array.StructBuilder)
	fields.AppendValues(n.valid)
	for i, c := range n.children {
		c.append(fields.FieldBuilder(i))
	}
}
