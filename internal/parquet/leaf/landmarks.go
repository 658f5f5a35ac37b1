package leaf

import (
	"sort"
	"sync"
)

// Without a page index, only the levels of all earlier pages show where a row of a repeated leaf is. If each of many
// readers decoded them for its part of a chunk, the time would be quadratic. So they share what they have counted.

// landmarkEntries is the least distance between two landmarks. It bounds their memory if pages are tiny.
const landmarkEntries = 4 << 10

// A landmark is the state of a [Column] between two pages.
type landmark struct {
	offset  int64 // of the next page
	entries int64 // before that page
	rows    int64 // that begin before that page
}

// landmarks belong to one chunk. A nil pointer keeps none.
type landmarks struct {
	mu  sync.Mutex
	all []landmark // in the order of the pages
}

// ShareRowCounts lets [Column.SkipTo] leave out the pages that it has passed for another reader of the chunk, or of a
// copy of it. It does nothing if the chunk is flat or located.
func (c *Chunk) ShareRowCounts() {
	if c.Node.Rep > 0 && c.pages == nil {
		c.landmarks = new(landmarks)
	}
}

// add keeps a landmark that is far enough beyond all others.
func (l *landmarks) add(mark landmark) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) == 0 || mark.entries >= l.all[len(l.all)-1].entries+landmarkEntries {
		l.all = append(l.all, mark)
	}
}

// before returns the last landmark before which a row hasn't begun, or the zero value.
func (l *landmarks) before(row int64) landmark {
	if l == nil {
		return landmark{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	n := sort.Search(len(l.all), func(i int) bool { return l.all[i].rows > row })
	if n == 0 {
		return landmark{}
	}
	return l.all[n-1]
}

// jumpToward must be called at the end of a data page, so that the column has passed its dictionary. It leaves a
// landmark there, and moves to the last one before a row.
func (c *Column) jumpToward(row int64) {
	c.chunk.landmarks.add(landmark{offset: c.pages.at, entries: c.done, rows: c.begun})
	if mark := c.chunk.landmarks.before(row); mark.entries > c.done {
		c.pages.at = mark.offset
		c.done = mark.entries
		c.begun = mark.rows
	}
}
