package predicate

import "github.com/deltaskip/deltaskip/schema"

// SourceNames returns the outermost columns that the statement names and that its source must have, for callers that
// don't know the source yet. It leaves out those for which * stands. It may include a word such as DEFAULT.
func (m *Merge) SourceNames(target *schema.Table) (names []string) {
	for _, n := range m.names.list {
		rest, isOfSource := mergeSide{name: m.source}.unqualified(n.parts)
		_, isOfTarget := mergeSide{name: m.target}.unqualified(n.parts)
		switch rows := m.rowsAt(n.start); {
		case n.isParameter || rows == NotMatchedBySource || hasName(names, rest[0]):
		case isOfSource, !isOfTarget && (rows == NotMatched || !namesColumn(rest[0], target)):
			names = append(names, rest[0])
		}
	}
	return names
}
