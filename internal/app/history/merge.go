package history

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// readsOfMerge returns what a MERGE read of its target. That is the part of its condition that compares the target's
// columns with constants. A comparison with the source restricts nothing, and neither do columns of the source.
func readsOfMerge(parameters map[string]string, d dialect, table *schema.Table, env predicate.Env) Reads {
	if clauses := parameters["notMatchedBySourcePredicates"]; clauses != "" && clauses != "[]" {
		return Reads{Source: Whole} // it looks for rows that the source doesn't have
	}
	var parts []string
	if _, ok := parameters["mergePredicate"]; ok { // delta-rs: the predicate is the target's part of the condition
		parts = conjunctsOf(parameters["predicate"])
	} else {
		printed := conjunctsOf(parameters["predicate"])
		if len(printed) == 0 {
			return Reads{Note: "the log doesn't have the condition of this MERGE"}
		}
		for _, text := range printed {
			if !Printed(text) {
				return Reads{Note: "it is unknown which columns in the condition of this MERGE are those of the table"}
			}
		}
		parts = newJoin(printed, table).targetParts()
	}
	usable, dropped := d.parse(parts, table, env)
	reads := Reads{Source: Predicate, Predicate: predicate.AllOf(usable...).String()}
	if len(usable) == 0 {
		reads = Reads{Source: Whole}
	}
	if len(dropped) > 0 {
		reads.Note = "can't be reconstructed from the log: " + strings.Join(dropped, "; ")
	}
	return reads
}

// splitAnd takes apart a conjunction that Catalyst printed, such as "((a#1 = b#2) AND (a#1 > 3))". It doesn't split a
// literal, because a literal has no columns.
func splitAnd(text string) []string {
	inner, ok := strings.CutPrefix(text, "(")
	if !ok || !strings.HasSuffix(inner, ")") {
		return []string{text}
	}
	inner = strings.TrimSuffix(inner, ")")
	depth := 0
	for i := range len(inner) {
		switch inner[i] {
		case '(':
			depth++
		case ')':
			depth--
		}
		rest, found := strings.CutPrefix(inner[i:], " AND ")
		if depth == 0 && found && catalystID.MatchString(inner[:i]) && catalystID.MatchString(rest) {
			return append(splitAnd(inner[:i]), splitAnd(rest)...)
		}
	}
	return []string{text}
}

// A join is a condition that Catalyst printed, and that may have columns of another table. Only their ids tell columns
// of the same name apart, and nothing says which of them is the table's.
type join struct {
	*catalyst
	parts []string            // the conjuncts
	ids   map[string][]string // by the names of the table's columns, in lower case
	keys  []string            // the names whose two columns must be equal
}

func newJoin(printed []string, table *schema.Table) *join {
	j := &join{catalyst: newCatalyst(table), ids: map[string][]string{}}
	for _, text := range printed {
		j.parts = append(j.parts, splitAnd(text)...)
	}
	for _, part := range j.parts {
		columns := j.columnsOf(part)
		for _, c := range columns {
			if !slices.Contains(j.ids[c.name], c.id) {
				j.ids[c.name] = append(j.ids[c.name], c.id)
			}
		}
		if len(columns) == 2 && equates(part, columns[0], columns[1]) {
			j.keys = append(j.keys, columns[0].name)
		}
	}
	return j
}

// A printedColumn is a name that the table has, in lower case, with an id such as #8L.
type printedColumn struct{ name, id string }

func (j *join) columnsOf(part string) (columns []printedColumn) {
	for _, m := range j.column.FindAllStringSubmatch(strings.ReplaceAll(part, "`", ""), -1) {
		columns = append(columns, printedColumn{name: strings.ToLower(m[2]), id: m[3]})
	}
	return columns
}

// equates reports whether a part says that two columns of the same name are equal.
func equates(part string, a, b printedColumn) bool {
	equality := "(" + a.name + a.id + " = " + a.name + b.id + ")"
	return a.id != b.id && strings.EqualFold(strings.Replace(part, " <=> ", " = ", 1), equality)
}

// repeatsName reports whether two columns have the same name, so that one of them belongs to another table.
func (j *join) repeatsName() bool {
	for _, ids := range j.ids {
		if len(ids) > 1 {
			return true
		}
	}
	return false
}

// hasSource reports whether the condition shows that there is another table.
func (j *join) hasSource() bool {
	return j.repeatsName() || slices.ContainsFunc(j.parts, func(part string) bool {
		known := len(j.columnsOf(part))
		return known > 0 && known < len(catalystID.FindAllString(part, -1)) && !sqlOnly.MatchString(part)
	})
}

// comparesColumns reports whether a conjunct has several columns, as the condition of a MERGE does.
func (j *join) comparesColumns() bool {
	return slices.ContainsFunc(j.parts, func(part string) bool {
		return len(slices.Compact(j.columnsOf(part))) > 1
	})
}

// unprovenColumns returns the names in some conjuncts that may be the source's. A key is equal in both tables.
func (j *join) unprovenColumns(parts []string) (names []string) {
	for _, part := range parts {
		for _, c := range j.columnsOf(part) {
			if !slices.Contains(j.keys, c.name) && !slices.Contains(names, c.name) {
				names = append(names, c.name)
			}
		}
	}
	return names
}

// targetParts returns the conjuncts that are about one column of the table. A name that has only one id counts as the
// table's.
func (j *join) targetParts() []string {
	return slices.DeleteFunc(slices.Clone(j.parts), func(part string) bool {
		ids := slices.Compact(catalystID.FindAllString(part, -1))
		columns := j.columnsOf(part)
		if len(ids) > 1 || len(columns) == 0 {
			return len(ids) > 0
		}
		name := columns[0].name
		return len(j.ids[name]) > 1 && !slices.Contains(j.keys, name)
	})
}
