package leaf

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
)

// This file reads many scattered rows at once. It decodes the levels of a run of entries, finds the wanted entries and
// their values by counting, and drops the rest. For a few rows of large pages, [File.Pick] is faster.

// LendRows is like [Column.Lend], but keeps only the entries of some rows, and sets e.Rows. The rows are counted in the
// row group, and ascend without repeats. e may share their memory. It passes at most n entries, so e may be empty: call
// [Column.SkipTo] first.
func (c *Column) LendRows(e *Entries, n int, rows []int64) error {
	if err := c.needEntries(); err != nil {
		return err
	}
	node := c.chunk.Node
	n, err := c.prepareValues(c.fitRun(min(n, c.left)))
	if err != nil {
		return err
	}
	first := c.Begun()
	if flat := rowsWithin(rows, first, n); node.Rep == 0 && len(flat) > 0 { // skipping the rest is faster
		n = int(flat[len(flat)-1]-first) + 1
	}
	e.lends = node.Physical == ByteArray
	e.reset(node, n, c.mem)
	if n == 0 {
		return nil
	}
	values, err := c.readLevels(e, n)
	if err != nil {
		return err
	}
	c.left -= n
	c.done += int64(n)
	if c.Begun()-first == int64(n) {
		e.Rows = rowsWithin(rows, first, n)
		if len(e.Rows) == n || c.dropOnlyNulls(e, first, values) {
			e.Len = len(e.Rows)
			return c.readValues(e, values)
		}
		c.places = placeRows(c.places[:0], e.Rows, first)
	} else { // the first entries may continue the row before
		c.places = e.placeEntries(c.places[:0], rowsWithin(rows, first-1, n+1), first-1)
	}
	e.Len = len(c.places)
	return c.readSomeValues(e, values, c.keepLevels(e, c.places))
}

// dropOnlyNulls keeps the levels of e.Rows if these rows have all values of a flat run, and reports whether they do. In
// a checkpoint, that is so for each field of all adds, whatever actions are between them.
func (c *Column) dropOnlyNulls(e *Entries, first int64, values int) bool {
	if e.node.Rep > 0 || len(e.Def) == 0 || len(e.Rows) < values {
		return false
	}
	c.levelBuffer = grown(c.levelBuffer[:0], len(e.Rows))
	kept := c.levelBuffer
	for i, row := range e.Rows {
		kept[i] = e.Def[row-first]
	}
	if bytes.Count(kept, []byte{e.node.Def}) < values {
		return false
	}
	e.Def = append(e.Def[:0], kept...)
	return true
}

// Begun returns the number of rows that begin among the entries that were read or skipped.
func (c *Column) Begun() int64 {
	if c.chunk.Node.Rep == 0 {
		return c.done
	}
	return c.begun
}

// rowsWithin returns the part of some ascending rows that lies among the n rows from first on.
func rowsWithin(rows []int64, first int64, n int) []int64 {
	from, _ := slices.BinarySearch(rows, first)
	rows = rows[from:min(from+n, len(rows))]
	to, _ := slices.BinarySearch(rows, first+int64(n))
	return rows[:to]
}

// placeRows appends the places of some rows in a run that has one entry for each row from first on.
func placeRows(places []int32, rows []int64, first int64) []int32 {
	for _, row := range rows {
		places = append(places, int32(row-first))
	}
	return places
}

// placeEntries is like placeRows, for any run of a repeated leaf. row is the last one that begins before the run.
// It sets e.Rows.
func (e *Entries) placeEntries(places []int32, rows []int64, row int64) []int32 {
	e.ownRows = e.ownRows[:0]
	for place, level := range e.Rep {
		row += int64(oneIf(level == 0))
		if len(rows) > 0 && rows[0] < row {
			rows = rows[1:]
		}
		if len(rows) > 0 && rows[0] == row {
			places = append(places, int32(place))
			e.ownRows = append(e.ownRows, row)
		}
	}
	e.Rows = e.ownRows
	return places
}

// keepLevels drops the levels that aren't at some places. It returns the places of the remaining entries' values among
// all values, and overwrites its argument for that.
func (c *Column) keepLevels(e *Entries, places []int32) []int32 {
	if len(e.Rep) > 0 {
		e.Rep = keepAt(e.Rep, places)
	}
	if len(e.Def) == 0 {
		return places
	}
	words := (len(e.Def) + 63) / 64
	c.levelBuffer = grown(c.levelBuffer[:0], 8*words)
	c.scratch = grown(c.scratch[:0], words)
	hasValue := c.levelBuffer
	valuesBefore := c.scratch // each word of hasValue
	markLevels(hasValue, e.Def, e.node.Def)
	total := 0
	for w := range valuesBefore {
		valuesBefore[w] = uint32(total)
		total += bits.OnesCount64(binary.LittleEndian.Uint64(hasValue[8*w:]))
	}
	e.Def = keepAt(e.Def, places)
	n := 0
	for _, place := range places { // NULLs are random, so a branch would often be mispredicted
		w, bit := uint(place)/64, uint(place)%64
		word := binary.LittleEndian.Uint64(hasValue[8*w : 8*w+8])
		places[n] = int32(valuesBefore[w]) + int32(bits.OnesCount64(word&(1<<bit-1)))
		n += int(word >> bit & 1)
	}
	return places[:n]
}

// keepAt moves the elements at some ascending places to the front, and returns them.
func keepAt[T any](s []T, places []int32) []T {
	for i, place := range places {
		s[i] = s[place]
	}
	return s[:len(places)]
}

// readSomeValues passes n values of the current page, and gives e the ones at some ascending places.
func (c *Column) readSomeValues(e *Entries, n int, places []int32) error {
	switch {
	case len(places) == 0 || c.levels:
		return c.skipValues(n)
	case len(places) == n:
		return c.readValues(e, n)
	case !e.lends && !c.indexed:
		return c.copySomePlain(e, n, places)
	}
	if err := c.beginValues(n); err != nil {
		return err
	}
	e.n = len(places)
	if !c.indexed {
		return c.lendSomePlain(e, n, places)
	}
	indexes, err := c.readSomeIndexes(n, places)
	if err != nil {
		return err
	}
	if e.lends {
		c.lendIndexed(e, indexes)
	} else {
		c.gatherFixed(e.buf.Bytes()[:e.n*e.node.fixedWidth()], indexes)
	}
	return nil
}

// readSomeIndexes passes n indexes into the dictionary, and returns the ones at some places.
func (c *Column) readSomeIndexes(n int, places []int32) ([]uint32, error) {
	if c.indexes.run >= n { // all are the same
		c.indexes.run -= n - len(places)
		return c.readIndexes(len(places))
	}
	indexes, err := c.readIndexes(n)
	return keepAt(indexes, places), err
}

// copySomePlain is readSomeValues for values of a fixed width without a dictionary.
func (c *Column) copySomePlain(e *Entries, n int, places []int32) error {
	if err := c.readValues(e, n); err != nil {
		return err
	}
	values := e.buf.Bytes()
	width := e.node.fixedWidth()
	for i, place := range places {
		copy(values[i*width:][:width], values[int(place)*width:])
	}
	e.n = len(places)
	return nil
}

// lendSomePlain is readSomeValues for byte arrays without a dictionary.
func (c *Column) lendSomePlain(e *Entries, n int, places []int32) error {
	c.scratch = grown(c.scratch[:0], n+1)
	starts := c.scratch
	if err := findByteArrays(starts, c.values); err != nil {
		return err
	}
	e.views = grown(e.views, len(places))
	for i, place := range places {
		e.views[i] = c.values[starts[place]+lengthBytes : starts[place+1]]
	}
	c.values = c.values[starts[n]:]
	return nil
}

// findByteArrays fills starts with the offsets of the first PLAIN byte arrays in src, and with the end of the last one.
func findByteArrays(starts []uint32, src []byte) error {
	starts[0] = 0
	at := 0
	for i := 1; i < len(starts); {
		if !hasByteArray(src[at:]) {
			_, _, err := byteArray(src[at:])
			return err
		}
		// Most paths are as long as the one before. In this loop, no load has to wait for the length before it.
		length := binary.LittleEndian.Uint32(src[at:])
		step := lengthBytes + int(length)
		for i < len(starts) && step <= len(src)-at && binary.LittleEndian.Uint32(src[at:]) == length {
			at += step
			starts[i] = uint32(at)
			i++
		}
	}
	return nil
}
