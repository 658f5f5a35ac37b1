package rowfile

import "github.com/apache/arrow-go/v18/arrow"

// These methods say what the types of [Reader.Columns] rest on. Call them after it.

// HasJSON reports whether a source is JSON. Such a source shows only the columns whose keys it has.
func (r *Reader) HasJSON() bool { return r.hasJSON }

// IsText reports whether a column has values from CSV, JSON or the names of folders, which its type has to parse.
func (r *Reader) IsText(name string) bool {
	c := r.found[name]
	return c != nil && c.isText
}

// IsUntyped reports whether a column is a string only because no source has a type or a value for it.
func (r *Reader) IsUntyped(name string) bool {
	c := r.found[name]
	return c != nil && c.Type.ID() == arrow.NULL && (c.guess == nil || c.guess.values == 0)
}

// keepOrigins keeps what these methods need.
func (r *Reader) keepOrigins(c *columns) {
	r.hasJSON = c.json != nil
	r.found = map[string]*column{}
	for _, found := range c.list {
		r.found[found.Name] = found
	}
}
