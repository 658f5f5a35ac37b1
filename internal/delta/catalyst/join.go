package catalyst

import (
	"slices"
	"strings"
)

// A join is a condition that may have columns of another table, as in a MERGE. Only their ids tell columns of the same
// name apart, and nothing says which of them is the table's.
type join struct {
	repeated map[string]bool // the names of the table's columns that have several ids
	keys     []string        // the names whose two columns must be equal

	hasSource       bool // the condition shows that there is another table
	comparesColumns bool // a conjunct has several columns
}

func newJoin(conjuncts []*node) *join {
	j := &join{repeated: map[string]bool{}}
	ids := map[string]string{}
	for _, n := range conjuncts {
		references := n.references(nil)
		own := slices.DeleteFunc(slices.Clone(references), isForeign)
		for _, c := range own {
			if id, seen := ids[c.name]; seen && id != c.id {
				j.repeated[c.name] = true
				j.hasSource = true
			}
			ids[c.name] = c.id
		}
		j.hasSource = j.hasSource || len(own) > 0 && len(own) < len(references)
		j.comparesColumns = j.comparesColumns || hasSeveral(own)
		if equatesNamesakes(n) && !slices.Contains(j.keys, own[0].name) {
			j.keys = append(j.keys, own[0].name)
		}
	}
	return j
}

func isForeign(c *node) bool { return c.column == nil }

// hasSeveral reports whether some references are to different columns.
func hasSeveral(references []*node) bool {
	return slices.ContainsFunc(references, func(c *node) bool { return c.id != references[0].id })
}

// equatesNamesakes reports whether a conjunct says that two whole columns of the same name are equal.
func equatesNamesakes(n *node) bool {
	if !n.is(infix, "=") && !n.is(infix, "<=>") {
		return false
	}
	a, b := n.args[0], n.args[1]
	isWhole := func(c *node) bool { return c.column != nil && strings.HasSuffix(c.text, c.id) }
	return isWhole(a) && isWhole(b) && a.name == b.name && a.id != b.id
}

// isOfTarget reports whether a conjunct is about at most one column, of the table. A name that has only one id counts
// as the table's. A key is equal in both tables.
func (j *join) isOfTarget(n *node) bool {
	references := n.references(nil)
	if len(references) == 0 {
		return true
	}
	c := references[0]
	return !hasSeveral(references) && !isForeign(c) && (!j.repeated[c.name] || slices.Contains(j.keys, c.name))
}

// addUnproven adds the names in a conjunct that may be the source's.
func (j *join) addUnproven(names []string, n *node) []string {
	for _, c := range n.references(nil) {
		if !isForeign(c) && !slices.Contains(j.keys, c.name) && !slices.Contains(names, c.name) {
			names = append(names, c.name)
		}
	}
	return names
}
