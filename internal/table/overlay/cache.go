package overlay

import (
	"slices"
	"sync"
)

// A Cache has the stored rows of one version, by the keys and predicates that were read. The zero Cache is empty. It is
// safe for concurrent use.
type Cache struct {
	mu   sync.Mutex
	rows map[termID][]*Row
}

type termID struct{ family, text string }

// Get returns the rows of a selector that the cache has, and the keys or predicates that it lacks. The selector must
// not have several predicates, because they may choose the same row.
func (c *Cache) Get(s *Selector) (rows []*Row, missing *Selector) {
	c.mu.Lock()
	defer c.mu.Unlock()
	missing = s.where(func(t *term) bool {
		some, known := c.rows[termID{s.family, t.text}]
		rows = append(rows, some...)
		return !known
	})
	return rows, missing
}

// Placed returns the keys or predicates of a selector whose rows the cache has with their places, and these rows. A row
// appears once for each predicate that chooses it.
func (c *Cache) Placed(s *Selector) (placed *Selector, rows []*Row) {
	c.mu.Lock()
	defer c.mu.Unlock()
	placed = s.where(func(t *term) bool {
		some, known := c.rows[termID{s.family, t.text}]
		if !known || slices.ContainsFunc(some, func(r *Row) bool { return r.Path == "" }) {
			return false
		}
		rows = append(rows, some...)
		return true
	})
	return placed, rows
}

// Put records all stored rows that a selector chooses. It leaves out what it can't tell apart.
func (c *Cache) Put(s *Selector, rows []*Row) {
	byText := map[string][]*Row{}
	for _, t := range s.terms {
		if s.Columns != nil {
			byText[t.text] = nil
		} else if chosen, err := (&Selector{terms: []*term{t}}).Filter(rows); err == nil {
			byText[t.text] = chosen
		}
	}
	for i := 0; s.Columns != nil && i < len(rows); i++ {
		key, err := rows[i].key(s)
		if err != nil {
			return
		}
		byText[key] = append(byText[key], rows[i])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rows == nil {
		c.rows = map[termID][]*Row{}
	}
	for text, some := range byText {
		c.rows[termID{s.family, text}] = some
	}
}
