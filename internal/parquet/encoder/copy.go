package encoder

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/useragent"
)

// This file copies rows from one file of a format to another, without converting them to Arrow.

// The footer of a file with Options.Recipe has these keys.
const (
	recipeKey = "deltaskip.recipe"
	// Bytes that are copied are not decoded, so only a checksum keeps damage from spreading to all later files. The
	// value has eight hex digits for each row group: the CRC-32 of its pages, followed by the metadata and the column
	// index of each chunk.
	checksumsKey = "deltaskip.rowGroupChecksums"
)

// CanCopy reports whether a file has this format's schema and recipe, and today's calendar. Any release may have
// written it.
func (f *Format) CanCopy(file *leaf.File) bool {
	if !Wrote(file.CreatedBy) || slices.ContainsFunc(file.Leaves, func(n *leaf.Node) bool { return n.OldCalendar }) {
		return false
	}
	recipe, _ := file.Metadata(recipeKey)
	return f.o.Recipe != "" && recipe == f.o.Recipe && hasGroupChecksums(file) &&
		len(file.Leaves) == len(f.leaves) && bytes.HasSuffix(file.Schema(), f.schemaRaw)
}

// Fingerprint returns a hash of what a reader has to support: the schema, the codec and the kind of pages.
func (f *Format) Fingerprint(seed uint64) uint64 {
	return xxh3.HashSeed(fmt.Appendf(nil, "%d %t %s", f.o.Column.Codec, f.o.PagesV2, f.schemaRaw), seed)
}

// OnlyLoadVerifies reports whether a file has checksums of its row groups, but none of its pages. The first releases
// wrote such files.
func OnlyLoadVerifies(file *leaf.File) bool {
	return file.CreatedBy == useragent.Product && hasGroupChecksums(file)
}

func hasGroupChecksums(file *leaf.File) bool {
	checksums, _ := file.Metadata(checksumsKey)
	return len(checksums) == 8*file.RowGroups()
}

// Load reads a row group of a file that CanCopy or OnlyLoadVerifies accepts. If the row group is damaged, the error
// matches [leaf.ErrCorrupt].
func Load(file *leaf.File, group int) (*leaf.StoredGroup, error) {
	g, err := file.Stored(group)
	if err != nil {
		return nil, err
	}
	var sum uint32
	for _, k := range g.Chunks {
		sum = checksum(sum, k.Data)
	}
	return verified(file, group, g, sum)
}

// Verify is like [Load], but leaves the pages in the file, so the result only suits [Writer.CopyRows]. The pages are
// read twice, and need no memory in between.
func Verify(file *leaf.File, group int) (*leaf.StoredGroup, error) {
	g, err := file.WithoutPages(group)
	if err != nil {
		return nil, err
	}
	var sum uint32
	buffer := make([]byte, 128<<10)
	for _, k := range g.Chunks {
		for at := int64(0); at < k.Bytes; at += int64(len(buffer)) {
			piece := buffer[:min(k.Bytes-at, int64(len(buffer)))]
			if err := file.ReadPages(k.Chunk, piece, at); err != nil {
				return nil, err
			}
			sum = checksum(sum, piece)
		}
	}
	return verified(file, group, g, sum)
}

// verified returns a row group if its checksum is right. sum is that of its pages.
func verified(file *leaf.File, group int, g *leaf.StoredGroup, sum uint32) (*leaf.StoredGroup, error) {
	for _, k := range g.Chunks {
		sum = checksum(sum, k.Metadata, k.ColumnIndex)
	}
	if checksums, _ := file.Metadata(checksumsKey); checksums[8*group:][:8] != checksumText(sum) {
		return nil, fmt.Errorf("%w: the checksum of the row group is wrong", leaf.ErrCorrupt)
	}
	return g, nil
}

// checksum continues a CRC-32.
func checksum(sum uint32, pieces ...[]byte) uint32 {
	for _, b := range pieces {
		sum = crc32.Update(sum, crc32.IEEETable, b)
	}
	return sum
}

func checksumText(sum uint32) string { return fmt.Sprintf("%08x", sum) }

// CopyRowGroup ends the current row group, and appends one from [Load] as bytes. [Writer.Extremes] includes the bounds
// that its chunks have. These may be truncated, and a chunk with NaN has none.
//
// replace is nil, or gives some fields new values: it writes all rows of the row group, with nil for the other fields.
func (w *Writer) CopyRowGroup(stored *leaf.StoredGroup, replace func() error) error {
	if w.EndRowGroup() != nil {
		return w.err
	}
	w.group = w.newGroup()
	w.group.stored = stored
	if replace != nil {
		w.fail(replace())
	}
	if w.err == nil {
		w.fail(w.addChecksums(stored))
	}
	if g := w.endGroup(); g != nil {
		for i := range g.chunks { // no copies of chunks, because their last pages are still being encoded
			if g.chunks[i].pages == nil {
				w.copied += stored.Chunks[i].Bytes
			}
		}
		g.rows = stored.Rows
		w.fail(w.flush(g))
	}
	return w.err
}

// addChecksums encodes the chunks again that would be copied, but whose pages have no checksums. The first releases
// wrote such chunks. As bytes, they would pass from file to file, and readers could never check them.
func (w *Writer) addChecksums(stored *leaf.StoredGroup) error {
	for i, c := range w.format.leaves {
		if w.group.chunks[i].pages != nil || stored.Chunks[i].HasChecksums() {
			continue
		}
		if err := w.copyColumn(stored, c, nil); err != nil {
			return &leaf.ChunkError{Node: stored.Chunks[i].Node, Err: err}
		}
	}
	return nil
}

// CopyRows appends the rows of a row group from [Load], except those that drop marks. drop is nil or has an element for
// each row. The rows join the current row group if they all fit. Otherwise they begin one, and end it too if they
// fill half of it: then only a few columns need buffers at a time.
func (w *Writer) CopyRows(g *leaf.StoredGroup, drop []bool) error { return w.copyRows(g, drop, false) }

// FilterRowGroup is like CopyRows, but the rows always get a row group of their own.
func (w *Writer) FilterRowGroup(g *leaf.StoredGroup, drop []bool) error {
	return w.copyRows(g, drop, true)
}

func (w *Writer) copyRows(g *leaf.StoredGroup, drop []bool, alone bool) error {
	rows := g.Rows
	for _, dropped := range drop {
		if dropped {
			rows--
		}
	}
	if w.group != nil && (alone || w.group.rows+rows > w.groupRows) {
		w.EndRowGroup()
	}
	if rows == 0 || w.err != nil {
		return w.err
	}
	whole := alone || w.group == nil && 2*rows >= w.groupRows
	if w.group == nil {
		w.group = w.newGroup()
	}
	for _, c := range w.format.leaves {
		if err := w.copyColumn(g, c, drop); err != nil {
			w.fail(&leaf.ChunkError{Node: g.Chunks[c.number].Node, Err: err})
			return w.err
		}
		if whole {
			p := w.group.chunks[c.number].open()
			p.last = true
			w.start(p)
		}
	}
	w.group.rows += rows
	if whole {
		return w.EndRowGroup()
	}
	w.measure()
	return w.err
}

// copyColumn appends the entries of one leaf column.
func (w *Writer) copyColumn(g *leaf.StoredGroup, c *leafColumn, drop []bool) error {
	column := g.Column(c.number, leaf.Values, memory.DefaultAllocator)
	defer column.Close()
	var e leaf.Entries
	defer e.Release()
	step := min(w.format.o.StepRows, 16)
	var p *page
	row := -1 // of the previous entry
	for column.Done() < g.Chunks[c.number].Entries {
		if err := column.Read(&e, leaf.Selection{Entries: step}); err != nil {
			return err
		}
		var s source
		s.values, s.offsets = e.Buffers()
		// Strings may be long, and a page can only end between steps.
		step = max(1, min(w.format.o.StepRows, int(int64(e.Len)*int64(w.format.o.PageBytes/4)/int64(len(s.values)+1))))
		for from, value := 0, 0; from < e.Len; {
			to, rows := nextRun(&e, from, row, drop)
			row += rows
			if row < 0 || int64(row) >= g.Rows {
				return errRows
			}
			values := to - from
			if len(e.Def) > 0 {
				values = bytes.Count(e.Def[from:to], []byte{c.def})
			}
			if drop == nil || !drop[row] {
				if rows > 0 { // otherwise the entries continue a row, which must stay in its page
					p = w.pageOf(c, rows)
				}
				p.addEntries(&e, &s, span{from, to}, span{value, value + values})
				p.rows += rows
			}
			from, value = to, value+values
		}
	}
	if int64(row+1) != g.Rows {
		return errRows
	}
	return nil
}

var errRows = fmt.Errorf("%w: its rows are not those of other columns", leaf.ErrCorrupt)

// nextRun returns the end of the entries that begin at from and that are all kept or all dropped, and how many rows
// begin in them. row is the row of the previous entry. Entries that continue that row are a run of their own.
func nextRun(e *leaf.Entries, from, row int, drop []bool) (to, rows int) {
	if len(e.Rep) > 0 && e.Rep[from] > 0 {
		if n := slices.Index(e.Rep[from:], 0); n >= 0 {
			return from + n, 0
		}
		return e.Len, 0
	}
	ahead := drop[min(row+1, len(drop)):]
	if len(e.Rep) == 0 {
		rows = e.Len - from
		if len(ahead) >= rows {
			if n := slices.Index(ahead[:rows], !ahead[0]); n >= 0 {
				rows = n
			}
		}
		return from + rows, rows
	}
	for to = from; to < e.Len; to++ {
		if e.Rep[to] > 0 {
			continue
		}
		if rows < len(ahead) && ahead[rows] != ahead[0] {
			break
		}
		rows++
	}
	return to, rows
}

// addEntries copies some decoded entries and their values into the page. s has the buffers of e.
func (p *page) addEntries(e *leaf.Entries, s *source, some, values span) {
	switch c, n := p.column, values.to-values.from; {
	case n == 0:
	case c.physical == leaf.ByteArray:
		p.addStrings(s, []span{values}, n)
	case c.physical == leaf.FixedLenByteArray:
		for i := values.from; i < values.to; i++ {
			p.addString(e.Bytes(i))
		}
	default:
		p.numbers = e.AppendBits(p.numbers, values.from, values.to)
	}
	added := entries{n: some.to - some.from}
	if len(e.Def) > 0 {
		added.def = e.Def[some.from:some.to]
	}
	if len(e.Rep) > 0 {
		added.rep = e.Rep[some.from:some.to]
	}
	p.addLevels(added, values.to-values.from)
}
