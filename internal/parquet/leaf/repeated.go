package leaf

import (
	"fmt"
	"math"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// This file finds rows in repeated leaves, where a row has one entry or more. The format requires that a page begins
// with a row if its chunk has an offset index (parquet.thrift, PageLocation). Writers have broken that rule in two
// ways, and neither shows in the page that a reader has jumped to:
//
//   - They count entries instead of rows in the index, which shifts all later pages. ClickHouse did until 2025, and
//     xitongsys/parquet-go does. So the index is only used if the writer is known to count rows.
//   - They end a page inside a row. arrow-rs did until 2023, and arrow-go until 2026. Their indexes are still right
//     about each page that begins with a row. So the last row of a page only counts as complete once the next page has
//     been checked, unless the writer is known to keep rows together.

// A rowTrust says what the offset indexes of a file's repeated leaves are good for.
type rowTrust uint8

const (
	noRows      rowTrust = iota // they are ignored
	countedRows                 // they count the rows that begin before a page
	wholeRows                   // also, no row continues in the next page
)

// parquet-java asserts that pages begin with rows in all releases that write an index. "parquet-go" with a number is
// arrow-go; xitongsys/parquet-go has "latest" there.
var (
	writesWholeRows   = lazy.Regexp(`^(deltaskip|parquet-mr) version `)
	writesCountedRows = lazy.Regexp(`^(deltaskip$|(parquet-cpp-arrow|parquet-rs|delta-rs) version |` +
		`parquet-go version \d)`)
)

// rowTrustOf judges a writer by its name in the footer. An unknown writer only costs time.
func rowTrustOf(createdBy string) rowTrust {
	switch {
	case writesWholeRows().MatchString(createdBy):
		return wholeRows
	case writesCountedRows().MatchString(createdBy):
		return countedRows
	}
	return noRows
}

// Reach returns the end of the rows whose pages are read for the rows before to. That is one row more if only the
// next page can show where the last of them ends.
func (c *Chunk) Reach(to int64) int64 {
	if c.Node.Rep > 0 && c.trust != wholeRows {
		return to + 1
	}
	return to
}

// pagedRows reports whether the chunk is repeated and located. Each page that is read is then checked against the rows
// that the index has for it.
func (c *Chunk) pagedRows() bool { return c.Node.Rep > 0 && c.pages != nil }

// RowEnded reports whether the last entry that was read is known to be the last of its row.
func (c *Column) RowEnded() bool {
	if c.chunk.Node.Rep == 0 || c.done == c.chunk.Entries {
		return true
	}
	return c.left == 0 && c.chunk.pagedRows() && c.chunk.trust == wholeRows
}

// SkipTo skips all entries before a row, which is counted in the row group and must not have begun yet. If the chunk
// is located, it reads no page before that row. On a repeated leaf, don't mix it with Skip, which counts no rows.
func (c *Column) SkipTo(row int64) error {
	if c.chunk.Node.Rep == 0 {
		return c.Skip(row - c.done)
	}
	if c.chunk.pagedRows() {
		if p := &c.chunk.pages[c.chunk.pageOf(row)]; p.First > c.begun {
			c.pages.at = p.at.Offset
			c.left = 0
			c.begun = p.First
			c.jumped = true
		}
	}
	for {
		if err := c.needEntries(); err != nil {
			return err
		}
		if c.begun == 0 && !c.atRow() {
			return corrupt("a row begins inside a list")
		}
		entries, rows, err := c.measure(row-c.begun, c.left)
		switch {
		case err != nil:
			return err
		case entries < c.left:
			return c.Skip(int64(entries))
		case entries == 0:
			return corrupt("the column ends after %d rows", c.begun)
		}
		c.done += int64(entries)
		c.begun += rows
		c.left = 0
		c.jumpToward(row)
	}
}

// atRow reports whether the next entry of the current page begins a row. It returns true if the page has no entry left
// or invalid levels, which is an error later.
func (c *Column) atRow() bool {
	reps := c.reps
	rows, err := reps.count(1, 0, c.chunk.Node.Rep)
	return c.left == 0 || err != nil || rows == 1
}

// measure counts up to n of the next entries of the current page. It stops at the one that begins more than the given
// number of rows. It also returns how many rows begin among them. It consumes nothing.
func (c *Column) measure(most int64, n int) (entries int, rows int64, err error) {
	reps := c.reps
	for trial := 1 << 10; trial > 0 && entries < n; {
		// An entry begins at most one row, so only a longer step than most-rows can go too far.
		step := int(min(int64(n-entries), max(int64(trial), most-rows)))
		after := reps
		begun, err := after.count(step, 0, c.chunk.Node.Rep)
		if err != nil {
			return 0, 0, err
		}
		if rows+int64(begun) > most {
			trial /= 2
			continue
		}
		reps = after
		entries += step
		rows += int64(begun)
	}
	return entries, rows, nil
}

// checkRows returns an error unless the page that has just been loaded begins with a row, and has as many rows as the
// index says.
func (c *Column) checkRows() error {
	page := c.chunk.pageOf(c.begun)
	_, rows, err := c.measure(math.MaxInt64, c.left)
	if err != nil {
		return err
	}
	if p := &c.chunk.pages[page]; rows != p.Rows || !c.atRow() {
		return fmt.Errorf("%w: it differs from the rows of the page at byte %d", ErrIndex, p.at.Offset)
	}
	if c.jumped && page == len(c.chunk.pages)-1 { // the entries that are left show how many were skipped
		c.done = c.chunk.Entries - int64(c.left)
	}
	return nil
}
