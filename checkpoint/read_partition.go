package checkpoint

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// readPartitionTexts reads partitionValues for the kept rows that have no usable typed value. The typed value may be
// absent or null; null may be a NULL, or a text that could not be parsed.
func (b *batchReader) readPartitionTexts(raw *colstats.Raw) error {
	if b.g.key == nil {
		return nil
	}
	var columns []*mapColumn
	for i := range b.g.demands {
		d, r := &b.g.demands[i], &raw.Demands[i]
		switch {
		case !d.column.Partition || r.Value != nil && r.Value.NullN() == 0:
		case r.Value != nil && b.typedNullsAreNULL() && b.hasAllValues(d.parsed):
			r.HasValue = bitset.Range(0, b.kept)
		default:
			c := newMapColumn(d.column.Physical[0], r, b.rows, b.scan.memory)
			defer c.buffer.Release()
			columns = append(columns, c)
		}
	}
	if len(columns) == 0 {
		return nil
	}
	p, err := b.partitionTexts()
	if err != nil {
		return err
	}
	if err := p.read(b.row-p.row, nil); err != nil {
		return err
	}
	if err := p.read(int64(b.rows), columns); err != nil {
		return err
	}
	size := int64(0)
	for _, c := range columns {
		if b.kept < b.rows {
			c.keepOnly(b.keep)
		}
		size += c.finish(b.c.o.Allocator)
	}
	return p.checkSize(size)
}

// nullReads lists the leaves of the map that readPartitionTexts needs if the footer shows that some add has
// no typed value.
func (g *groupPlan) nullReads() []*leaf.Node {
	hasNulls := func(d demandPlan) bool {
		return d.parsed != nil && g.adds >= 0 && g.nulls(d.parsed) > g.rows-g.adds
	}
	switch {
	case g.key == nil || g.readsMap() || !slices.ContainsFunc(g.demands, hasNulls):
		return nil
	case g.parsedAllTexts():
		return []*leaf.Node{g.key}
	}
	return []*leaf.Node{g.key, g.value}
}

// typedNullsAreNULL reports whether each null in partitionValues_parsed is proven to stand for a NULL.
func (r *pieceReader) typedNullsAreNULL() bool {
	if r.exactNulls == nil {
		r.exactNulls = new(r.g.parsedAllTexts() && r.hasOnlyParsedKeys())
	}
	return *r.exactNulls
}

// parsedAllTexts reports whether the footer proves that each text has a typed value. A NULL in the map gives a
// typed null, so if the map has as many keys as there are typed values, and as many nulls, no typed null is left for a
// text that the writer couldn't parse.
func (g *groupPlan) parsedAllTexts() bool {
	others := g.rows - g.adds // each leaf has a null for these rows
	if g.adds < 0 || g.nulls(g.key) != others || g.chunk(g.key).Entries-others != g.adds*int64(len(g.allParsed)) {
		return false
	}
	var nulls int64
	for _, n := range g.allParsed {
		if g.nulls(n) < others {
			return false
		}
		nulls += g.nulls(n) - others
	}
	return nulls == g.nulls(g.value)-others
}

// hasOnlyParsedKeys reports whether each key of the map has a typed value. Otherwise another key may take the place of
// a missing one in the counts of parsedAllTexts. Errors are left to the reader of the map.
func (r *pieceReader) hasOnlyParsedKeys() bool {
	chunk := r.g.chunk(r.g.key)
	if !chunk.AllIndexed() {
		return false
	}
	column := r.file.Column(chunk, leaf.Codes, r.scan.memory)
	defer column.Close()
	dictionary, err := column.Dictionary()
	if err != nil || dictionary == nil || dictionary.Len() != len(r.g.allParsed) {
		return false
	}
	keys, err := dictionary.Array()
	if err != nil {
		return false
	}
	for i := range keys.Len() {
		if !slices.ContainsFunc(r.g.allParsed, func(n *leaf.Node) bool { return n.Name == string(text(keys, i)) }) {
			return false
		}
	}
	return true
}

// hasAllValues reports whether the nulls of a leaf's array are those of the file. Decoding also turns ambiguous values
// into nulls, such as dates of another calendar.
func (b *batchReader) hasAllValues(n *leaf.Node) bool {
	stored := b.strips[n].present(b.row, b.rows)
	for w := range stored {
		stored[w] &= b.keep[w]
	}
	return bitset.Count(stored) == b.kept-b.arrays[n].NullN()
}

// flatChildren returns the fields of a struct, or nil unless all are flat leaves.
func flatChildren(n *leaf.Node) []*leaf.Node {
	if n == nil || slices.ContainsFunc(n.Children, func(child *leaf.Node) bool { return !child.FlatLeaf() }) {
		return nil
	}
	return n.Children
}

// partitionTexts reads the map partitionValues of a row group.
type partitionTexts struct {
	key, value mapLeaf
	row        int64 // the row of the next entry, which is its first
}

// partitionTexts returns the reader of the map partitionValues, and opens it on the first call.
func (r *pieceReader) partitionTexts() (*partitionTexts, error) {
	if r.texts != nil {
		return r.texts, nil
	}
	p := &partitionTexts{key: r.mapLeaf(r.g.key), value: r.mapLeaf(r.g.value), row: r.row - r.row%mapStep}
	r.texts = p
	if p.key.chunk.Entries != p.value.chunk.Entries {
		return nil, p.mismatch()
	}
	entry, err := r.mapEntry(p.row)
	if err != nil {
		return nil, err
	}
	return p, cmp.Or(p.key.fail(p.key.col.Skip(entry)), p.value.fail(p.value.col.Skip(entry)))
}

func (p *partitionTexts) close() {
	p.key.close()
	p.value.close()
}

func (p *partitionTexts) mismatch() error {
	return p.value.fail(corrupt("not as many values as keys in a map"))
}

func (p *partitionTexts) checkSize(size int64) error {
	if size > maxBatchText {
		return p.value.fail(corrupt("partition values of more than %d bytes in one batch", maxBatchText))
	}
	return nil
}

// read passes the entries of the next rows to some columns.
func (p *partitionTexts) read(rows int64, columns []*mapColumn) error {
	p.row += rows
	for begun := int64(0); ; {
		if err := cmp.Or(p.key.fill(), p.value.fill()); err != nil {
			return err
		}
		available := min(len(p.key.levels), len(p.value.levels))
		levels := p.key.levels[:available]
		switch {
		case available == 0 && begun < rows:
			return p.key.fail(corrupt("it ends before other columns do"))
		case available == 0:
			return nil
		case !bytes.Equal(levels, p.value.levels[:available]), begun == 0 && levels[0] != 0:
			return p.mismatch()
		}
		n, more := entriesOf(levels, rows-begun)
		for _, c := range columns {
			c.take(&p.key, &p.value, n, int(begun))
			if err := p.checkSize(c.size); err != nil {
				return err
			}
		}
		begun += more
		p.key.advance(n)
		p.value.advance(n)
		if n < available {
			return nil
		}
	}
}

// entriesOf counts repetition levels, up to the one that begins more than the given number of rows. It also returns how
// many rows begin among them.
func entriesOf(levels []uint8, most int64) (entries int, rows int64) {
	for rows < most && entries < len(levels) { // an entry begins at most one row, so no step goes too far
		step := int(min(most-rows, int64(len(levels)-entries)))
		rows += int64(bytes.Count(levels[entries:entries+step], []byte{0}))
		entries += step
	}
	for entries < len(levels) && levels[entries] != 0 {
		entries++
	}
	return entries, rows
}
