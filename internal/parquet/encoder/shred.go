package encoder

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file shreds nested arrays into the entries of leaf columns: a definition level, a repetition level, and a value
// if the entry has one. It goes from the root to the leaves, so the fields of a struct share the work on their parents.

// A source has the buffers of a node's array during one call of Write.
type source struct {
	offset  int     // of the array's first element in the buffers
	valid   []byte  // nil if nothing is NULL
	values  []byte  // fixed-width values, or the bytes of strings
	offsets []int32 // of strings, lists and maps

	below entries // buffers for the entries that the node passes on
	lists entries // the same for the elements of lists
}

// A span is a range of an array's elements.
type span struct{ from, to int }

// undecided is the definition level of an entry that has met no NULL and no empty list so far.
const undecided = 0xff

// entries are the entries of some rows at one node.
type entries struct {
	n     int
	def   []uint8 // nil if all are undecided
	rep   []uint8 // nil outside lists
	spans []span  // the elements of the node's array that belong to the undecided entries, in order
}

func (e *entries) addSpan(from, to int) {
	if last := len(e.spans) - 1; last >= 0 && e.spans[last].to == from {
		e.spans[last].to = to
	} else {
		e.spans = append(e.spans, span{from, to})
	}
}

// A cursor walks through the elements of spans.
type cursor struct {
	spans []span
	span
}

func (c *cursor) next() int {
	if c.from == c.to {
		c.span, c.spans = c.spans[0], c.spans[1:]
	}
	c.from++
	return c.from - 1
}

// bind notes the buffers of an array and of its children. offset is that of the structs around it.
func (w *Writer) bind(n *node, data arrow.ArrayData, offset int) error {
	if t := data.DataType(); !sameLayout(t, n.typ) || len(data.Children()) != len(n.children) {
		return fmt.Errorf("column %s has the type %s, not %s", n.path, t, n.typ)
	}
	buffer := func(i int) []byte {
		if b := data.Buffers(); i < len(b) && b[i] != nil {
			return b[i].Bytes()
		}
		return nil
	}
	s := &w.sources[n.index]
	s.offset = offset + data.Offset()
	s.valid = nil
	s.values = buffer(1)
	if data.NullN() != 0 && len(buffer(0)) > 0 {
		s.valid = buffer(0)
	}
	offset = s.offset
	switch n.typ.ID() {
	case arrow.STRING, arrow.BINARY, arrow.LIST, arrow.MAP:
		s.offsets = arrow.GetData[int32](buffer(1))
		s.values = buffer(2)
		offset = 0
	}
	for i, child := range n.children {
		if err := w.bind(child, data.Children()[i], offset); err != nil {
			return err
		}
	}
	return nil
}

// sameLayout reports whether the buffers of two types mean the same. It ignores children and time zones.
func sameLayout(a, b arrow.DataType) bool {
	switch {
	case a.ID() != b.ID():
		return false
	case a.ID() == arrow.TIMESTAMP:
		return a.(*arrow.TimestampType).Unit == b.(*arrow.TimestampType).Unit
	case a.ID() == arrow.DECIMAL128:
		return *a.(*arrow.Decimal128Type) == *b.(*arrow.Decimal128Type)
	}
	return true
}

// widest returns at most how many bytes count elements of a node add to a single leaf column.
func (w *Writer) widest(n *node, spans []span, count int) int {
	s := &w.sources[n.index]
	size := 0
	switch {
	case count == 0:
	case n.typ.ID() == arrow.STRUCT:
		for _, child := range n.children {
			size = max(size, w.widest(child, spans, count))
		}
	case n.leaf == nil:
		for _, r := range spans {
			from, to := int(s.offsets[s.offset+r.from]), int(s.offsets[s.offset+r.to])
			size += w.widest(n.children[0], []span{{from, to}}, to-from)
		}
	case n.leaf.physical == leaf.ByteArray:
		offsets := s.offsets[s.offset:]
		for _, r := range spans {
			size += int(offsets[r.to] - offsets[r.from])
		}
		size += 4 * count
	default:
		size = max(n.leaf.width, 1) * count
	}
	return size
}

// shred appends the entries of some rows to the pages of all leaves below a node.
func (w *Writer) shred(n *node, e entries, rows int) error {
	s := &w.sources[n.index]
	if s.hasNull(e.spans) {
		if !n.optional {
			return fmt.Errorf("column %s has a NULL, but is NOT NULL", n.path)
		}
		e = s.decideNulls(e, n.def-1)
	}
	if n.leaf != nil {
		return w.pageOf(n.leaf, rows).add(s, e, rows)
	}
	if n.typ.ID() != arrow.STRUCT {
		e = s.expandLists(e, n)
	}
	for _, child := range n.children {
		if err := w.shred(child, e, rows); err != nil {
			return err
		}
	}
	return nil
}

func (s *source) hasNull(spans []span) bool {
	if s.valid == nil {
		return false
	}
	for _, r := range spans {
		if bitutil.CountSetBits(s.valid, s.offset+r.from, r.to-r.from) < r.to-r.from {
			return true
		}
	}
	return false
}

// decideNulls gives the entries whose element is NULL their definition level.
func (s *source) decideNulls(e entries, level uint8) entries {
	out := &s.below
	out.n = e.n
	out.rep = e.rep
	out.spans = out.spans[:0]
	if e.def == nil && len(e.spans) == 1 && bitutil.CountSetBits(s.valid, s.offset+e.spans[0].from, e.n) == 0 {
		out.def = appendRepeated(out.def[:0], level, e.n)
		return *out
	}
	out.def = appendLevels(out.def[:0], e)
	elements := cursor{spans: e.spans}
	for i, d := range out.def {
		if d != undecided {
			continue
		}
		if at := elements.next(); bitutil.BitIsSet(s.valid, s.offset+at) {
			out.addSpan(at, at+1)
		} else {
			out.def[i] = level
		}
	}
	return *out
}

// expandLists replaces each undecided entry by one for each element of its list. An empty list keeps one entry.
func (s *source) expandLists(e entries, list *node) entries {
	out := &s.lists
	out.def = out.def[:0]
	out.rep = out.rep[:0]
	out.spans = out.spans[:0]
	if len(e.spans) == 0 && e.rep == nil {
		out.rep = appendRepeated(out.rep, 0, e.n)
		return entries{n: e.n, def: e.def, rep: out.rep}
	}
	lists := cursor{spans: e.spans}
	for i := range e.n {
		var rep uint8
		if e.rep != nil {
			rep = e.rep[i]
		}
		out.rep = append(out.rep, rep)
		if e.def != nil && e.def[i] != undecided {
			out.def = append(out.def, e.def[i])
			continue
		}
		at := s.offset + lists.next()
		from, to := int(s.offsets[at]), int(s.offsets[at+1])
		if from == to {
			out.def = append(out.def, list.def)
			continue
		}
		out.addSpan(from, to)
		out.def, out.rep = appendRepeated(out.def, undecided, to-from), appendRepeated(out.rep, list.rep+1, to-from-1)
	}
	out.n = len(out.rep)
	return *out
}

// appendLevels appends the definition levels of entries.
func appendLevels(dst []uint8, e entries) []uint8 {
	if e.def == nil {
		return appendRepeated(dst, undecided, e.n)
	}
	return append(dst, e.def...)
}

func appendRepeated(dst []uint8, v uint8, n int) []uint8 {
	dst, added := extend(dst, n+8) // whole words are stored
	for ; len(added) > 8; added = added[8:] {
		binary.LittleEndian.PutUint64(added, uint64(v)*0x0101010101010101)
	}
	return dst[:len(dst)-8]
}

// extend returns s with n more elements, and these elements. Their values are arbitrary.
func extend[T any](s []T, n int) (all, added []T) {
	if len(s)+n > cap(s) { // append would grow by a quarter, which makes a page allocate five times its size
		s = slices.Grow(s, max(n, min(len(s), 1<<16)))
	}
	all = s[:len(s)+n]
	return all, all[len(s):]
}

// add copies entries and their values into the page.
func (p *page) add(s *source, e entries, rows int) error {
	n := e.n // number of values
	if e.def != nil {
		n = bytes.Count(e.def, []byte{undecided})
	}
	switch c := p.column; {
	case n == 0:
	case c.physical == leaf.ByteArray:
		p.addStrings(s, e.spans, n)
	case !p.addNumbers(s, e.spans, n, c):
		return fmt.Errorf("column %s has a value of more than %d digits", c.path, c.precision)
	}
	p.addLevels(e, n)
	p.rows += rows
	if p.rawBytes() > maxPageBytes {
		return fmt.Errorf("column %s has a row of more than %d MiB", p.column.path, maxPageBytes>>20)
	}
	return nil
}

// addLevels appends the levels of entries, of which the given number have a value.
func (p *page) addLevels(e entries, values int) {
	if values < e.n || len(p.def) > 0 {
		p.def = appendLevels(appendRepeated(p.def, undecided, p.entries-len(p.def)), e)
	}
	p.rep = append(p.rep, e.rep...)
	p.entries += e.n
}

// addNumbers appends n values of any type but strings and binary. It returns false if a decimal doesn't fit the
// column's physical type.
func (v *values) addNumbers(s *source, spans []span, n int, c *leafColumn) bool {
	if c.asBytes() {
		return v.addLongDecimals(elements[decimal128.Num](s), spans, c.width)
	}
	var added []int64
	v.numbers, added = extend(v.numbers, n)
	switch c.typ.ID() {
	case arrow.BOOL:
		next := cursor{spans: spans}
		for i := range added {
			at := s.offset + next.next()
			added[i] = int64(s.values[at>>3] >> (at & 7) & 1)
		}
	case arrow.INT8:
		widen(added, elements[int8](s), spans)
	case arrow.INT16:
		widen(added, elements[int16](s), spans)
	case arrow.INT32, arrow.DATE32, arrow.FLOAT32:
		widen(added, elements[int32](s), spans)
	case arrow.DECIMAL128:
		return narrowDecimals(added, elements[decimal128.Num](s), spans, c.width)
	default:
		widen(added, elements[int64](s), spans)
	}
	return true
}

// elements returns the values of an array of fixed width.
func elements[T arrow.FixedWidthType](s *source) []T {
	return slices.Clip(arrow.GetData[T](s.values))[s.offset:]
}

func widen[T int8 | int16 | int32 | int64](dst []int64, src []T, spans []span) {
	if len(spans) == len(dst) {
		for i, r := range spans {
			dst[i] = int64(src[r.from])
		}
		return
	}
	for _, r := range spans {
		some := dst[:r.to-r.from]
		for i, v := range src[r.from:r.to] {
			some[i] = int64(v)
		}
		dst = dst[len(some):]
	}
}

// narrowDecimals converts decimals to integers of width bytes. It returns false if one doesn't fit.
func narrowDecimals(dst []int64, src []decimal128.Num, spans []span, width int) bool {
	var high int64      // has a bit set if some high word isn't the sign of its low word
	var magnitude int64 // has the bits in which some low word differs from its sign
	narrow := func(d decimal128.Num) int64 {
		low := int64(d.LowBits())
		high |= d.HighBits() ^ low>>63
		magnitude |= low ^ low>>63
		return low
	}
	if len(spans) == len(dst) { // without an inner loop, the processor waits for many elements at once
		for i, r := range spans {
			dst[i] = narrow(src[r.from])
		}
	} else {
		for _, r := range spans {
			some := dst[:r.to-r.from]
			for i, d := range src[r.from:r.to] {
				some[i] = narrow(d)
			}
			dst = dst[len(some):]
		}
	}
	return high == 0 && magnitude>>(8*width-1) == 0
}

// addLongDecimals appends decimals as strings of width bytes. It returns false if one doesn't fit.
func (v *values) addLongDecimals(src []decimal128.Num, spans []span, width int) bool {
	for _, r := range spans {
		for _, d := range src[r.from:r.to] {
			var b [16]byte
			binary.BigEndian.PutUint64(b[:], uint64(d.HighBits()))
			binary.BigEndian.PutUint64(b[8:], d.LowBits())
			v.addString(b[16-width:])
			if stored, ok := leaf.Decimal128(b[16-width:]); !ok || stored != d {
				return false
			}
		}
	}
	return true
}

// shortBytes is the length up to which a string is copied with whatever follows it, because a copy of a fixed length is
// several times as fast. The next string overwrites the excess.
const shortBytes = 48

// copyShort copies shortBytes, for which both slices must have the capacity. One assignment would call memmove.
func copyShort(dst, src []byte) {
	to := (*[shortBytes]byte)(dst[:shortBytes])
	from := (*[shortBytes]byte)(src[:shortBytes])
	*(*[16]byte)(to[:]) = [16]byte(from[:])
	*(*[16]byte)(to[16:]) = [16]byte(from[16:])
	*(*[16]byte)(to[32:]) = [16]byte(from[32:])
}

// addStrings appends n strings or binary values.
func (v *values) addStrings(s *source, spans []span, n int) {
	var ends []uint32
	v.ends, ends = extend(v.ends, n)
	offsets := s.offsets[s.offset:]
	if len(spans) == n {
		v.addSingleStrings(s.values, offsets, spans, ends)
		return
	}
	for _, r := range spans {
		from, to := offsets[r.from], offsets[r.to]
		shift, some := uint32(len(v.data))-uint32(from), ends[:r.to-r.from]
		for i, end := range offsets[r.from+1:][:len(some)] {
			some[i] = uint32(end) + shift
		}
		v.data, ends = append(v.data, s.values[from:to]...), ends[len(some):]
	}
}

// addSingleStrings appends the one string of each span, and fills in their ends.
func (v *values) addSingleStrings(src []byte, offsets []int32, spans []span, ends []uint32) {
	src = slices.Clip(src)
	ends = ends[:len(spans)]
	for i, r := range spans {
		s := src[offsets[r.from]:offsets[r.to]]
		at := len(v.data)
		if len(s) <= shortBytes && cap(s) >= shortBytes && at+shortBytes <= cap(v.data) {
			copyShort(v.data[at:at+shortBytes:at+shortBytes], s)
			v.data = v.data[:at+len(s)]
		} else {
			v.data, _ = extend(v.data, len(s))
			copy(v.data[at:], s)
		}
		ends[i] = uint32(len(v.data))
	}
}
