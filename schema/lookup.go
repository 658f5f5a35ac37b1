package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/deltaskip/deltaskip/internal/value/edits"
)

// A LookupError explains why a path does not name exactly one column.
type LookupError struct {
	Path        []string // as given to Lookup
	At          int      // index of the element of Path that failed
	Parent      *Column  // the column named by the elements before At; nil at the root
	Matches     []string // fields that match in any letter case, if there are several; empty if there is none
	Suggestions []string // similar names, most similar first
}

func (e *LookupError) Error() string {
	name := quotePath(e.Path)
	switch {
	case len(e.Matches) > 0:
		return fmt.Sprintf("%s is ambiguous: it may be %s", name, strings.Join(e.Matches, " or "))
	case e.Parent != nil && e.Parent.Type.Kind != Struct:
		return fmt.Sprintf("%s has no fields: it is a %s", quotePath(e.Parent.Path), e.Parent.Type)
	case len(e.Suggestions) > 0:
		return fmt.Sprintf("no column %s; did you mean %s?", name, strings.Join(e.Suggestions, ", "))
	}
	return "no column " + name
}

func quotePath(path []string) string {
	quoted := make([]string, len(path))
	for i, name := range path {
		quoted[i] = QuoteName(name)
	}
	return strings.Join(quoted, ".")
}

// Lookup finds a column by its path from the root, with one name per element, in any letter case. It descends only into
// structs: array elements and map values are not columns. Lookups of the same field return the same *Column. An error
// is a [*LookupError].
func (t *Table) Lookup(path ...string) (*Column, error) {
	fields := t.Fields
	var parent *Column
	for i, name := range path {
		named := t.named(parent, fields, name)
		if len(named) == 0 {
			return nil, &LookupError{Path: path, At: i, Parent: parent, Suggestions: suggestions(fields, name)}
		}
		if len(named) > 1 {
			return nil, &LookupError{Path: path, At: i, Parent: parent, Matches: quoteNames(named)}
		}
		found := named[0]
		parent = t.column(parent, found)
		fields = nil
		if found.Type.Kind == Struct {
			fields = found.Type.Nested.Fields
		}
	}
	if parent == nil {
		return nil, &LookupError{}
	}
	return parent, nil
}

// named returns those fields of a parent that have a name, in any letter case. It indexes the fields on the first call,
// because reading a file looks up each of its columns.
func (t *Table) named(parent *Column, fields []*Field, name string) []*Field {
	t.mu.Lock()
	defer t.mu.Unlock()
	byName, ok := t.byName[parent]
	if !ok {
		byName = make(map[string][]*Field, len(fields))
		for _, f := range fields {
			folded := fold(f.Name)
			byName[folded] = append(byName[folded], f)
		}
		if t.byName == nil {
			t.byName = map[*Column]map[string][]*Field{}
		}
		t.byName[parent] = byName
	}
	return byName[fold(name)]
}

// fold returns the same text for two names if, and only if, [strings.EqualFold] takes them for equal.
func fold(name string) string { return strings.Map(leastFold, name) }

// leastFold returns the least of the characters that [strings.EqualFold] takes for r.
func leastFold(r rune) rune {
	least := r
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		least = min(least, other)
	}
	return least
}

func quoteNames(fields []*Field) (names []string) {
	for _, f := range fields {
		names = append(names, QuoteName(f.Name))
	}
	return names
}

// column returns the *Column of a field under its parent. There is only one for each field.
func (t *Table) column(parent *Column, f *Field) *Column {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := columnKey{parent, f}
	if c, ok := t.columns[key]; ok {
		return c
	}
	c := &Column{Type: f.Type, Field: f, Nullable: f.Nullable}
	if parent == nil {
		c.Path, c.Physical = []string{f.Name}, []string{f.PhysicalName}
		c.Partition = slices.ContainsFunc(t.PartitionColumns, func(p string) bool {
			return strings.EqualFold(p, f.Name)
		})
	} else {
		c.Path = append(slices.Clone(parent.Path), f.Name)
		c.Physical = append(slices.Clone(parent.Physical), f.PhysicalName)
		c.Nullable = f.Nullable || parent.Nullable
	}
	if t.columns == nil {
		t.columns = map[columnKey]*Column{}
	}
	t.columns[key] = c
	return c
}

type columnKey struct {
	parent *Column
	field  *Field
}

// String returns the logical name of the column in SQL.
func (c *Column) String() string { return quotePath(c.Path) }

// maxSuggestions limits how many similar names an error lists.
const maxSuggestions = 5

// suggestions returns the names that are most similar to a misspelled one, as Spark does.
func suggestions(fields []*Field, name string) []string {
	if len(name) > 128 {
		return nil // too long for a typing error, and Distance takes quadratic time
	}
	type candidate struct {
		name     string
		distance int
	}
	candidates := make([]candidate, 0, len(fields))
	for _, f := range fields {
		if len(f.Name) <= 128 {
			candidates = append(candidates, candidate{
				QuoteName(f.Name), edits.Distance([]byte(strings.ToLower(f.Name)), []byte(strings.ToLower(name))),
			})
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.distance, b.distance) })
	names := make([]string, 0, maxSuggestions)
	for _, c := range candidates[:min(len(candidates), maxSuggestions)] {
		names = append(names, c.name)
	}
	return names
}
