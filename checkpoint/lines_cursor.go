package checkpoint

import (
	"bytes"
	"math"
	"math/big"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// cursorRun is how many entries a cursor reads at once, unless it wants only some rows.
const cursorRun = 1 << 10

// A cursor reads a leaf column of one row group entry by entry.
type cursor struct {
	node  *leaf.Node
	p     *parquetFile
	chunk leaf.Chunk
	col   *leaf.Column
	e     leaf.Entries
	i, v  int // position in e: entries, values

	// The cursor of a [seeker] loads only the entries of the wanted rows.
	wanted []int64 // nil if it loads all
	picked bool    // col has no other rows
	arena  *arena  // for the values that are taken
}

// open starts reading a column chunk.
func (c *cursor) open(p *parquetFile, chunk leaf.Chunk, o Options) {
	c.p = p
	c.chunk = chunk
	c.col = p.Column(chunk, leaf.Views, o.Allocator)
}

// pick is like open, but copies the wanted rows at once. If the chunk doesn't allow that, c.col stays nil.
func (c *cursor) pick(p *parquetFile, chunk leaf.Chunk, o Options) (err error) {
	c.p = p
	c.chunk = chunk
	if c.col, err = p.Pick(&c.chunk, c.wanted, o.Allocator); c.col != nil {
		c.picked = true
		c.chunk.Entries = int64(len(c.wanted))
	}
	return c.fail(err)
}

func (c *cursor) close() {
	if c.col != nil {
		c.col.Close()
	}
	c.e.Release()
}

func (c *cursor) fail(err error) error { return c.p.fail(c.chunk.Group, c.node, err) }

// atEnd reports whether no entry is left.
func (c *cursor) atEnd() bool { return c.i == c.e.Len && c.col.Done() == c.chunk.Entries }

// level returns the definition level of the current entry.
func (c *cursor) level() (uint8, error) {
	if err := c.needEntry(); err != nil {
		return 0, err
	}
	return c.loadedLevel(), nil
}

// needEntry loads the current entry if necessary. Unlike level, it is inlined.
func (c *cursor) needEntry() error {
	if c.i < c.e.Len {
		return nil
	}
	return c.loadEntry()
}

// loadEntry is like load, for a run that must have a wanted entry.
func (c *cursor) loadEntry() error {
	if err := c.load(); err != nil || c.e.Len > 0 {
		return err
	}
	return c.fail(errOtherRows)
}

var errOtherRows = corrupt("its rows are not those of other columns")

// load replaces the loaded entries, which have all been passed, with the wanted ones of the next run.
func (c *cursor) load() (err error) {
	switch first := c.col.Done(); {
	case c.atEnd():
		return c.fail(corrupt("it ends before other columns do"))
	case c.wanted == nil:
		err = c.col.Read(&c.e, leaf.Selection{Entries: cursorRun})
	case c.picked:
		err = c.col.Read(&c.e, leaf.Selection{Entries: cursorRun})
		c.e.Rows = c.wanted[first:c.col.Done()]
	default:
		err = c.col.Read(&c.e, leaf.Selection{Rows: c.wanted})
	}
	c.i, c.v = 0, 0
	return c.fail(err)
}

// loadedLevel is like level, once the current entry is loaded.
func (c *cursor) loadedLevel() uint8 {
	if len(c.e.Def) == 0 {
		return c.node.Def
	}
	return c.e.Def[c.i]
}

// has is like there, once the current entry is loaded. c may be nil.
func (c *cursor) has() bool { return c != nil && c.loadedLevel() == c.node.Def }

// there reports whether the current entry has a value.
func (c *cursor) there() (bool, error) {
	level, err := c.level()
	return level == c.node.Def, err
}

// nulls returns how many entries are known to have no value, starting with the current one, and n at most. There may be
// more.
func (c *cursor) nulls(n int64) (int64, error) {
	if _, err := c.level(); err != nil || len(c.e.Def) == 0 {
		return 0, err
	}
	levels := c.e.Def[c.i:]
	if i := bytes.IndexByte(levels, c.node.Def); i >= 0 {
		levels = levels[:i]
	}
	return min(n, int64(len(levels))), nil
}

// repeats returns the repetition level of the current entry, or 0 after the last entry.
func (c *cursor) repeats() (uint8, error) {
	if c.i == c.e.Len {
		if c.rowEnded() { // the next page may never be needed
			return 0, nil
		}
		if err := c.load(); err != nil {
			return 0, err
		}
	}
	if len(c.e.Rep) == 0 { // the leaf is flat, or no wanted row is left
		return 0, nil
	}
	return c.e.Rep[c.i], nil
}

// rowEnded reports whether the row of the last loaded entry is known to have no further entry.
func (c *cursor) rowEnded() bool {
	if c.col.RowEnded() {
		return true
	}
	return c.wanted != nil && (c.e.Len == 0 || c.e.Rows[c.e.Len-1]+1 < c.col.Begun())
}

// next skips the current entry, which must exist.
func (c *cursor) next() {
	if len(c.e.Def) == 0 || c.e.Def[c.i] == c.node.Def {
		c.v++
	}
	c.i++
}

// skip skips n entries.
func (c *cursor) skip(n int64) error {
	loaded := int(max(0, min(n, int64(c.e.Len-c.i))))
	c.v += c.e.ValuesAmong(c.i, loaded)
	c.i += loaded
	n -= int64(loaded)
	switch {
	case n <= 0:
		return nil
	case n > c.chunk.Entries-c.col.Done():
		return c.fail(corrupt("it ends before other columns do"))
	}
	return c.fail(c.col.Skip(n))
}

// seek advances to the first entry of a wanted row. Each entry knows its row, so columns can't get out of step.
func (c *cursor) seek(row int64) error {
	for ; c.i < c.e.Len; c.next() {
		switch at := c.e.Rows[c.i]; {
		case at == row:
			return nil
		case at > row:
			return c.fail(errOtherRows)
		}
	}
	if c.picked {
		entry, _ := slices.BinarySearch(c.wanted, row)
		row = int64(entry)
	}
	switch {
	case row < c.col.Begun():
		return c.fail(errOtherRows)
	case c.node.Rep == 0:
		return c.skip(row - c.col.Done())
	}
	return c.fail(c.col.SkipTo(row))
}

// isAt reports whether the current entry is loaded, and belongs to a row. Most rows need no seek then.
func (c *cursor) isAt(row int64) bool { return c.i < c.e.Len && c.e.Rows[c.i] == row }

// levelAt advances to a wanted row, and returns its definition level.
func (c *cursor) levelAt(row int64) (uint8, error) {
	if c.isAt(row) {
		return c.loadedLevel(), nil
	}
	if err := c.seek(row); err != nil {
		return 0, err
	}
	return c.level()
}

// hasLoaded reports whether the cursor gets to a wanted row without reading.
func (c *cursor) hasLoaded(row int64) bool { return c.e.Len > 0 && row <= c.e.Rows[c.e.Len-1] }

// bytes returns the current value of a column of byte arrays. It is valid until the cursor moves.
func (c *cursor) bytes() []byte { return c.e.Bytes(c.v) }

// bits returns the current value of a column of numbers.
func (c *cursor) bits() int64 { return c.e.Bits(c.v) }

// appendJSON appends the current value as JSON, spelled as in actions and statistics. It appends nothing for an
// ambiguous value, or for one that neither actions nor statistics can contain.
func (c *cursor) appendJSON(dst []byte) []byte {
	n := c.node
	if n.OldCalendar && n.Physical != leaf.Int96 && n.Ambiguous(c.bits()) {
		return dst
	}
	switch n.Logical {
	case leaf.Plain, leaf.Signed, leaf.String, leaf.Enum, leaf.JSON:
	case leaf.Unsigned:
		v := uint64(c.bits())
		if n.Physical == leaf.Int32 {
			v = uint64(uint32(v))
		}
		return strconv.AppendUint(dst, v, 10)
	case leaf.Date:
		return appendDate(dst, c.bits())
	case leaf.TimestampMillis, leaf.TimestampMicros, leaf.TimestampNanos:
		return appendTimestamp(dst, n.Micros(c.bits()), n.UTC)
	case leaf.Decimal:
		return appendDecimal(dst, c.unscaled(), n.Scale)
	default:
		return dst
	}
	switch n.Physical {
	case leaf.Boolean:
		return strconv.AppendBool(dst, c.bits() != 0)
	case leaf.Int32, leaf.Int64:
		return strconv.AppendInt(dst, c.bits(), 10)
	case leaf.Float:
		return appendFloat(dst, float64(math.Float32frombits(uint32(c.bits()))), 32)
	case leaf.Double:
		return appendFloat(dst, math.Float64frombits(uint64(c.bits())), 64)
	case leaf.Int96:
		if micros, ok := leaf.Int96Micros(c.bytes()); ok && !n.Ambiguous(micros) {
			const utc = true // INT96 has no mark for it
			return appendTimestamp(dst, micros, utc)
		}
	case leaf.ByteArray:
		if utf8.Valid(c.bytes()) {
			return jsonscan.Quote(dst, string(c.bytes()))
		}
	}
	return dst
}

// unscaled returns the current value of a column of decimals, without its scale.
func (c *cursor) unscaled() *big.Int {
	switch c.node.Physical {
	case leaf.Int32, leaf.Int64:
		return big.NewInt(c.bits())
	default:
		return leaf.BigEndian(c.bytes())
	}
}
