package leaf

import (
	"bytes"
	"slices"
)

// A read takes steps. Each step decodes the levels of a run of entries within one page, finds the wanted entries among
// them, and copies only their values. For a few rows of large pages, [File.Pick] is faster.
//
//	seek ──► span ──► readLevels ──► choose ──► keepLevels ──► readValues
//	skips    a run    of the run     entries    their values

// runEntries limits a step of a read of rows, so that its levels and indexes stay in the processor's cache.
const runEntries = 4 << 10

// smallValueBytes is the size of the largest number. The count of such values limits their memory well enough.
const smallValueBytes = 16

// A Selection says which entries a read delivers. Set one of its fields.
type Selection struct {
	// Entries is a number of consecutive entries, from the next one on.
	Entries int
	// Rows are counted in the row group, and ascend without repeats. A page without any of them isn't decompressed,
	// unless the leaf is repeated and has no page index. For Views, they may include rows that have been passed.
	Rows []int64
}

// Read replaces e with the first selected entries, and reuses the memory of e. It delivers none only if none is left.
// It delivers fewer than are selected in these cases:
//
//   - The values get large: see Limits.RunBytes. A selected row is still read to its end.
//   - A column of Views has taken one step, even within a row.
//   - A column of Codes comes to a page that differs in its use of the dictionary. That may be within a row, so select
//     rows of Codes only in a flat leaf.
//   - Entries are selected, and a page of a repeated and located chunk ends. The caller can't know how many entries its
//     rows have.
func (c *Column) Read(e *Entries, s Selection) error {
	if s.Rows != nil {
		return c.readRows(e, s.Rows)
	}
	return c.readNext(e, s.Entries)
}

func (c *Column) readNext(e *Entries, n int) error {
	if err := c.needEntries(); err != nil {
		return err
	}
	if c.form == Views || c.chunk.pagedRows() {
		n = min(n, c.left)
	}
	if c.formOfPage() == Codes { // the callers of Encoded may expand its result
		n = min(n, max(1, c.lim.RunBytes/max(1, c.dictionary.Longest())))
	}
	n = int(min(int64(n), c.chunk.Entries-c.done))
	n = c.begin(e, n)
	for e.Len < n {
		if err := c.needEntries(); err != nil || c.formOfPage() != e.form {
			return err
		}
		if err := c.step(e, min(n-e.Len, c.left), nil); err != nil {
			return err
		}
		if c.form == Views || c.spareBytes(e) <= 0 {
			break
		}
	}
	return nil
}

func (c *Column) readRows(e *Entries, rows []int64) error {
	if c.form != Views && len(rows) > 0 && rows[0] < c.Begun() { // the caller would take another row for that one
		return corrupt("cannot read row %d after %d rows", rows[0], c.Begun())
	}
	rows, err := c.seek(rows)
	if err != nil {
		return err
	}
	if c.form == Views {
		c.begin(e, min(len(rows), runEntries))
	} else {
		rows = rows[:c.begin(e, len(rows))]
	}
	for len(rows) > 0 && c.formOfPage() == e.form {
		n, err := c.span(rows)
		if err != nil {
			return err
		}
		if err := c.step(e, n, rows); err != nil || c.form == Views {
			return err
		}
		if c.spareBytes(e) <= 0 {
			begun, _ := slices.BinarySearch(rows, c.Begun())
			rows = rows[:begun]
		}
		if rows, err = c.seek(rows); err != nil {
			return err
		}
	}
	return nil
}

// begin prepares e for up to n entries of the current page and later ones, and returns how many it may get.
func (c *Column) begin(e *Entries, n int) int {
	form := c.formOfPage()
	if width := c.chunk.Node.fixedWidth(); width > smallValueBytes && form == Values {
		n = min(n, max(1, c.lim.RunBytes/width))
	}
	e.reset(c.chunk.Node, form, n, c.mem)
	e.dictionary = &c.dictionary
	return n
}

// formOfPage returns the form in which the current page delivers its values.
func (c *Column) formOfPage() Form {
	switch {
	case c.form == Views && c.chunk.Node.Physical != ByteArray:
		return Values
	case c.form == Codes && !(c.left > 0 && c.indexed && c.dict.usable() && c.dict.entries > 0):
		return Values
	}
	return c.form
}

// spareBytes returns how much more a read may deliver. Each entry takes at least the byte of a level.
func (c *Column) spareBytes(e *Entries) int {
	if e.form != Values {
		return c.lim.RunBytes - e.Len
	}
	return c.lim.RunBytes - e.size - e.Len*max(1, e.node.fixedWidth())
}

// seek skips to the next entry of one of some rows. It returns the rows from that one on, or none if all have ended.
func (c *Column) seek(rows []int64) ([]int64, error) {
	next, _ := slices.BinarySearch(rows, c.Begun())
	if next > 0 && rows[next-1] == c.Begun()-1 && !c.RowEnded() {
		if err := c.needEntries(); err != nil {
			return nil, err
		}
		if !c.atRow() {
			return rows[next-1:], nil
		}
	}
	if next == len(rows) {
		return nil, nil
	}
	if rows[next] >= c.chunk.Entries {
		return nil, corrupt("the column ends before row %d", rows[next])
	}
	if err := c.SkipTo(rows[next]); err != nil {
		return nil, err
	}
	return rows[next:], c.needEntries()
}

// span returns the number of entries of the next step, which begins with one of some rows. The step doesn't go beyond
// the last of them, so a later read may select the row after it.
func (c *Column) span(rows []int64) (int, error) {
	n := min(c.left, runEntries)
	first := c.Begun()
	begins := 0 // how many rows may begin in the step
	if within := rowsWithin(rows, first, n); len(within) > 0 {
		begins = int(within[len(within)-1]-first) + 1
	}
	if c.chunk.Node.Rep == 0 || begins == n {
		return begins, nil
	}
	entries, _, err := c.measure(int64(begins), n)
	return entries, err
}

// step passes at least one and up to n entries of the current page. It appends those of some rows, or all if rows is
// nil.
func (c *Column) step(e *Entries, n int, rows []int64) error {
	n, err := c.prepareValues(c.fitStep(e, n))
	if err != nil {
		return err
	}
	first := c.Begun()
	values, err := c.readLevels(e, n)
	if err != nil {
		return err
	}
	c.done += int64(n)
	var wanted places
	if rows != nil {
		wanted = c.choose(e, first, n, rows)
	}
	kept := wanted.count(n)
	e.makeRoom(kept)
	var wantedValues places
	if kept < n {
		wantedValues = c.keepLevels(e, wanted, values)
	}
	e.Len += kept
	err = c.readValues(e, values, wantedValues)
	c.left -= n // only now, because the size of a value is estimated by what is left of the page
	return err
}

// fitStep returns how many of n entries a step may pass, because a few bytes of a page can stand for gigabytes.
func (c *Column) fitStep(e *Entries, n int) int {
	longest := e.node.fixedWidth()
	if c.indexed {
		longest = c.dictionary.Longest()
	}
	if longest <= smallValueBytes || e.form != Values {
		return n
	}
	return min(n, max(1, c.spareBytes(e)/longest))
}

// readLevels appends the levels of the page's next n entries, and returns how many have a value.
func (c *Column) readLevels(e *Entries, n int) (values int, err error) {
	node := c.chunk.Node
	values, err = c.readDefinitions(e, n)
	if err != nil || node.Rep == 0 {
		return values, err
	}
	e.Rep = grown(e.Rep, n)
	reps := e.Rep[e.Len:]
	if err := c.reps.levels(reps); err != nil {
		return 0, err
	}
	c.begun += int64(bytes.Count(reps, []byte{0}))
	return values, checkLevels("repetition", reps, node.Rep)
}
