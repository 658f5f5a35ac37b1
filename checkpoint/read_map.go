package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file turns the entries of the map partitionValues into a dictionary array for each wanted key. It looks at a
// text of Parquet's dictionary only once.

// These take the place of an index into texts.
const (
	nullText   = -1
	absentText = -2
)

// mapRun is how many entries are decoded at once.
const mapRun = 8 << 10

// A mapLeaf reads the keys or the values of a map.
type mapLeaf struct {
	file  *parquetFile
	chunk leaf.Chunk
	col   *leaf.Column
	e     leaf.Entries
	run   arrow.Array // the entries that were decoded last, or nil

	texts arrow.Array // the dictionary of run, or run itself
	// These have the entries of run that are left.
	levels  []uint8 // of repetition
	indexes []int32 // into texts, or nullText

	spare []int32
}

func (r *pieceReader) mapLeaf(n *leaf.Node) mapLeaf {
	chunk := r.g.chunk(n)
	return mapLeaf{file: r.file, chunk: chunk, col: r.file.Column(chunk, leaf.Codes, r.scan.memory)}
}

func (l *mapLeaf) fail(err error) error { return l.file.fail(l.chunk.Group, l.chunk.Node, err) }

func (l *mapLeaf) close() {
	l.col.Close()
	l.e.Release()
	if l.run != nil {
		l.run.Release()
	}
}

func (l *mapLeaf) advance(entries int) {
	l.levels = l.levels[entries:]
	l.indexes = l.indexes[entries:]
}

// fill decodes more entries if none is left, unless the chunk has ended.
func (l *mapLeaf) fill() error {
	if len(l.levels) > 0 || l.col.Done() == l.chunk.Entries {
		return nil
	}
	if err := l.col.Read(&l.e, leaf.Selection{Entries: mapRun}); err != nil {
		return l.fail(err)
	}
	run, err := l.e.Encoded(0)
	if err != nil {
		return l.fail(err)
	}
	if l.run != nil {
		l.run.Release()
	}
	l.run = run
	l.levels = l.e.Rep
	if d, ok := run.(*array.Dictionary); ok {
		l.texts = d.Dictionary()
		l.indexes = d.Indices().(*array.Int32).Int32Values()
	} else {
		l.spare = l.spare[:0]
		for i := range int32(run.Len()) {
			l.spare = append(l.spare, i)
		}
		l.texts = run
		l.indexes = l.spare
	}
	indexes, most := l.indexes, int32(l.chunk.Node.Def)
	for i, level := range l.e.Def {
		indexes[i] |= (int32(level) - most) >> 31 // nullText for lower levels, without a branch
	}
	return nil
}

// A memo has a number for each text of a leaf, or absentText until that is known. The one of index i is at i+1, so that
// nullText has one, too.
type memo struct {
	of      arrow.ArrayData
	numbers []int32
}

// use returns the numbers for the current texts of a leaf.
func (m *memo) use(l *mapLeaf) []int32 {
	if m.of != l.texts.Data() {
		m.of = l.texts.Data()
		m.numbers = slices.Repeat([]int32{absentText}, l.texts.Len()+1)
		m.numbers[0] = nullText
	}
	return m.numbers
}

// A mapColumn collects the values under one key for a batch.
type mapColumn struct {
	key    string
	demand *colstats.RawDemand // gets the result

	buffer  *memory.Buffer // of indexes
	indexes []int32        // by row: into texts, nullText or absentText
	texts   []string
	indexOf map[string]int32
	size    int64 // of texts

	keys   memo // wantedKey, or nullText for any other
	values memo // indexes into texts
}

const wantedKey = 0

func newMapColumn(key string, demand *colstats.RawDemand, rows int, mem memory.Allocator) *mapColumn {
	c := &mapColumn{key: key, demand: demand, buffer: memory.NewResizableBuffer(mem), indexOf: map[string]int32{}}
	c.buffer.Resize(rows * arrow.Int32SizeBytes)
	c.indexes = arrow.GetData[int32](c.buffer.Bytes())
	for i := range c.indexes {
		c.indexes[i] = absentText
	}
	return c
}

// take reads the next n entries, before which some rows have begun. If a row has the key twice, the first one counts.
func (c *mapColumn) take(key, value *mapLeaf, n, begun int) {
	keys, values := c.keys.use(key), c.values.use(value)
	row := begun - 1
	for i, level := range key.levels[:n] {
		if level == 0 {
			row++
		}
		k := key.indexes[i]
		if keys[k+1] == absentText {
			keys[k+1] = nullText
			if string(text(key.texts, int(k))) == c.key {
				keys[k+1] = wantedKey
			}
		}
		if keys[k+1] != wantedKey || c.indexes[row] != absentText {
			continue
		}
		v := value.indexes[i]
		if values[v+1] == absentText {
			values[v+1] = c.intern(text(value.texts, int(v)))
		}
		c.indexes[row] = values[v+1]
	}
}

// intern returns the index of a text, and adds the text if it is new.
func (c *mapColumn) intern(text []byte) int32 {
	index, ok := c.indexOf[string(text)]
	if !ok {
		index = int32(len(c.texts))
		c.texts = append(c.texts, string(text))
		c.indexOf[c.texts[index]] = index
		c.size += int64(len(text))
	}
	return index
}

// keepOnly drops the rows that aren't marked.
func (c *mapColumn) keepOnly(marked []uint64) {
	kept := c.indexes[:0]
	for row := range colstats.EachSet(marked) {
		kept = append(kept, c.indexes[row])
	}
	c.indexes = kept
}

// finish sets the texts of the demand's rows that have no typed value. It returns their size without a dictionary.
func (c *mapColumn) finish(mem memory.Allocator) (size int64) {
	n := len(c.indexes)
	hasKey := bitset.Range(0, n)
	if c.demand.Value != nil {
		for w, typed := range valid(c.demand.Value, n) {
			hasKey[w] &^= typed
		}
	}
	hasText := slices.Clone(hasKey)
	for row := range colstats.EachSet(hasKey) {
		switch index := c.indexes[row]; index {
		case absentText:
			hasKey[row/64] &^= 1 << (row % 64)
			fallthrough
		case nullText:
			hasText[row/64] &^= 1 << (row % 64)
		default:
			size += int64(len(c.texts[index]))
		}
	}
	var validity []byte
	for _, word := range hasText {
		validity = binary.LittleEndian.AppendUint64(validity, word)
	}

	builder := array.NewStringBuilder(mem)
	defer builder.Release()
	builder.AppendValues(c.texts, nil)
	texts := builder.NewArray()
	defer texts.Release()
	t := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: texts.DataType()}
	buffers := []*memory.Buffer{memory.NewBufferBytes(validity), c.buffer}
	data := array.NewData(t, n, buffers, nil, array.UnknownNullCount, 0)
	defer data.Release()
	data.SetDictionary(texts.Data())
	c.demand.ValueText = array.MakeFromData(data)
	c.demand.HasValueText = hasKey
	return size
}
