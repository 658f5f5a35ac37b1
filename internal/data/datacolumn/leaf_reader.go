package datacolumn

import (
	"bytes"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// maxAheadBytes limits the values that a leafReader holds, unless a single row has more.
const maxAheadBytes = 2 << 20

// A leafReader decodes some rows of a leaf, and holds them while its users take fewer and fewer of them.
type leafReader struct {
	*leafColumn
	mem       memory.Allocator // returns zeros, as conversions need
	valuesMem memory.Allocator // for what is decoded or copied

	chunk   leaf.Chunk
	index   indexUse
	open    func() error // sets column; nil if the reader has a source
	column  *leaf.Column
	entries leaf.Entries
	coded   bool // the column delivers codes

	// A leaf of the result that a sieve reads too is fed by the sieve's reader.
	source *leafReader
	fed    []leafBlock

	// held has values as the file does, unless they were fed. A value that can't be converted is then only an error if
	// its row is taken.
	held leafBlock
	rows []int64 // of held. They are the caller's memory, and valid while it asks for rows before end
	end  int64   // after the last of rows
	next place   // in held: of the first row that was taken last, if the leaf is repeated

	// Buffers.
	positions []int
	codes     []uint32
	decoded   leaf.Entries
}

// form returns what the reader needs of its leaf.
func (r *leafReader) form() leaf.Form {
	switch {
	case r.to == nil:
		return leaf.Levels
	case r.coded:
		return leaf.Codes
	}
	return leaf.Values
}

// feedFrom makes one of the readers of a sieve the source, and reports whether one has the same values.
func (r *leafReader) feedFrom(tested []*leafReader) bool {
	i := slices.IndexFunc(tested, func(other *leafReader) bool { return r.sameAs(other.leafColumn) })
	if i >= 0 {
		r.source = tested[i]
	}
	return i >= 0
}

func (r *leafReader) close() {
	if r.column != nil {
		r.column.Close()
	}
	r.entries.Release()
	r.decoded.Release()
	r.held.release()
	r.dropFed()
}

// load holds the first of some rows, and returns their number: all, or at least one if they are large.
func (r *leafReader) load(rows []int64) (int, error) {
	if rows[0] >= r.end {
		if err := r.read(rows); err != nil {
			return 0, err
		}
	}
	n, _ := slices.BinarySearch(rows, r.end)
	return n, nil
}

// fit returns how many of some held rows may be taken at once. Codes may stand for far more than they take.
func (r *leafReader) fit(rows []int64) int {
	dictionary := r.entries.Dictionary()
	if r.held.codes == nil || int64(len(rows))*int64(dictionary.Longest()) <= maxAheadBytes {
		return len(rows)
	}
	return dictionary.Fit(r.codesAt(r.find(rows)), maxAheadBytes)
}

// read replaces the held rows.
func (r *leafReader) read(rows []int64) error {
	r.held.release()
	if err := r.open(); err != nil {
		return err
	}
	e := &r.entries
	if err := r.column.Read(e, leaf.Selection{Rows: rows}); err != nil {
		return err
	}
	n := e.Len
	if r.node.Rep > 0 {
		n = bytes.Count(e.Rep, []byte{0})
	}
	if n == 0 {
		return errors.New("the column ends early")
	}
	b := leafBlock{entries: e.Len, def: e.Def, rep: e.Rep, codes: e.Codes()}
	if r.to != nil && b.codes == nil {
		b.values = e.Array(r.slot)
	}
	r.hold(b, rows[:n])
	return nil
}

func (r *leafReader) hold(b leafBlock, rows []int64) {
	r.held = b
	r.rows = rows
	r.end = rows[len(rows)-1] + 1
	r.next = place{}
}

// take returns the entries of some held rows, with values instead of codes. The caller releases the block.
func (r *leafReader) take(rows []int64) (leafBlock, error) { return r.takeFor(r, rows) }

// takeFor is like take, but the values are fit for a reader that may be fed by r.
func (r *leafReader) takeFor(user *leafReader, rows []int64) (_ leafBlock, err error) {
	b, slots := r.subset(rows)
	if r.held.codes != nil {
		b.values, err = r.decode(r.entries.Dictionary(), r.codesAt(slots), user.valuesMem)
		return b, err
	}
	held := r.held.values
	if held == nil {
		return b, nil
	}
	// A fed reader collects many blocks, and a slice would keep all held values alive. Also, callers may keep Go
	// strings that refer to the result, so these must not be in the memory of a sieve, which is reused.
	slots.copies = user != r && (slots.len < held.Len() || arrow.IsBaseBinary(held.DataType().ID()))
	b.values, err = slots.takeDecoded(held, user.valuesMem)
	if err == nil && r.source == nil {
		b.values, err = r.convert(b.values, b.def, r.mem)
	}
	return b, err
}

// subset returns the levels of some held rows, and where their values are.
func (r *leafReader) subset(rows []int64) (leafBlock, selection) {
	s := r.find(rows)
	switch {
	case s.len == len(r.rows):
		whole := leafBlock{entries: r.held.entries, def: r.held.def, rep: r.held.rep}
		if r.held.values != nil {
			s.len = r.held.values.Len()
		}
		return whole, s
	case r.node.Rep > 0:
		return r.held.lists(s, r.slot, &r.next)
	}
	b := leafBlock{entries: s.len}
	if len(r.held.def) > 0 {
		b.def = make([]uint8, s.len)
		gather(s, b.def, r.held.def)
	}
	return b, s
}

// find returns the positions of some rows among the held ones. They are valid until the next call.
func (r *leafReader) find(rows []int64) selection {
	first, _ := slices.BinarySearch(r.rows, rows[0])
	held := r.rows[first:]
	s := selection{len: len(rows), first: first}
	if held[len(rows)-1] == rows[len(rows)-1] {
		return s
	}
	r.positions = slices.Grow(r.positions[:0], len(rows))[:len(rows)]
	s.indexes = r.positions
	if start := r.rows[0]; r.end-start == int64(len(r.rows)) { // the held rows are consecutive
		for i, row := range rows {
			s.indexes[i] = int(row - start)
		}
		return s
	}
	at := 0
	for i, row := range rows {
		for held[at] < row {
			at++
		}
		s.indexes[i] = first + at
	}
	return s
}

// codesAt returns some of the held codes. They are valid until the next call.
func (r *leafReader) codesAt(s selection) []uint32 {
	if s.indexes == nil {
		return r.held.codes[s.first:][:s.len]
	}
	r.codes = slices.Grow(r.codes[:0], s.len)[:s.len]
	gather(s, r.codes, r.held.codes)
	return r.codes
}

// decode returns the values of some codes. The caller releases them.
func (r *leafReader) decode(dictionary *leaf.Dictionary, codes []uint32, mem memory.Allocator) (arrow.Array, error) {
	defer r.decoded.Release()
	if err := dictionary.Decode(&r.decoded, codes, mem); err != nil {
		return nil, err
	}
	return r.convert(r.decoded.Array(0), r.decoded.Def, r.mem)
}

// feed adds some rows that the source holds, and returns the size of their values.
func (r *leafReader) feed(rows []int64) (int64, error) {
	b, err := r.source.takeFor(r, rows)
	if err != nil {
		return 0, err
	}
	b.def, b.rep = slices.Clone(b.def), slices.Clone(b.rep) // the source reuses its levels
	r.fed = append(r.fed, b)
	return SizeOf(b.values), nil
}

// holdFed holds the rows that were fed.
func (r *leafReader) holdFed(rows []int64) error {
	defer r.dropFed()
	r.held.release()
	joined, err := r.join(r.fed, r.mem)
	r.hold(joined, rows)
	return err
}

func (r *leafReader) dropFed() {
	for i := range r.fed {
		r.fed[i].release()
	}
	r.fed = r.fed[:0]
}

// takeDecoded is like take for an array of a leaf reader, which needs no checks. The caller releases the result.
func (s selection) takeDecoded(a arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	copies := s.indexes != nil || s.copies
	switch id := a.DataType().ID(); {
	case id == arrow.NULL:
		return array.NewNull(s.len), nil
	case copies && id == arrow.FIXED_SIZE_BINARY: // copyLeaves would change its type
		return s.withNullsOf(a).copyFixed(a, mem)
	case copies:
		return s.withNullsOf(a).copyLeaves(a, mem)
	case s.len < a.Len():
		return array.NewSlice(a, int64(s.first), int64(s.first+s.len)), nil
	}
	a.Retain()
	return a, nil
}
