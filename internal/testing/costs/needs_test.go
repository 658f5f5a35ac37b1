package costs

import (
	"slices"
	"strings"
)

// wholeChunk is the size up to which a reader may take a whole column chunk for one of its pages.
const wholeChunk = 256 << 10

var (
	// markerLeaves tell cheaply which rows hold adds.
	markerLeaves   = []string{"dataChange"}
	identityLeaves = []string{
		"path", "deletionVector.storageType", "deletionVector.pathOrInlineDv", "deletionVector.offset",
	}
	readerLeaves = []string{"path", "size", "partitionValues", "deletionVector", "baseRowId", "defaultRowCommitVersion"}
)

// A step has the pages that one step of a scan needs.
type step map[*page]*chunk

// A pass is the steps that together may download each page once.
type pass []step

// A planner derives the needs of the selections on one snapshot.
type planner struct {
	*table
	// located counts the first pages of a chunk that earlier passes have read, and so can find without a page index.
	located map[*chunk]int
}

// A rowSet has an element for each row of a row group.
type rowSet []bool

func (g *rowGroup) allRows() rowSet { return slices.Repeat(rowSet{true}, len(g.rows)) }

// adds returns the rows of the adds that pass a test.
func (g *rowGroup) adds(test func(file int) bool) rowSet {
	set := make(rowSet, len(g.rows))
	for i, row := range g.rows {
		set[i] = row >= 0 && test(row)
	}
	return set
}

// under returns the chunks of some leaves, or of all leaves below some groups.
func (g *rowGroup) under(names ...string) (chunks []*chunk) {
	for _, c := range g.chunks {
		if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(c.leaf+".", name+".") }) {
			chunks = append(chunks, c)
		}
	}
	return chunks
}

func anyFile(int) bool { return true }

// plan returns what a selection needs.
func (p *planner) plan(r route, q query) []pass {
	if r.chunks != nil {
		return p.planActions(r)
	}
	columns, texts, files := step{}, step{}, step{}
	fetched := p.fetchedFiles(r, q)
	for _, g := range p.groups {
		if !g.hasAdds() {
			continue
		}
		candidates := g.allRows()
		if !r.indexes {
			p.prune(g, q, candidates)
		}
		p.needColumns(columns, g, q, candidates)
		if r.counts {
			p.needColumns(columns, g, q.onDay(), g.allRows())
		}
		if q.usesStatistics() {
			parsed := func(file int) bool { return p.needsText(file) && (r.indexes || p.matches(q.onDay(), file)) }
			p.needAndLocate(texts, g.under("stats"), g.adds(parsed))
		}
		named := g.adds(func(file int) bool { return fetched[file] })
		if r.counts && p.laterFiles > 0 { // only its path tells whether an excluded file is live
			named = g.allRows()
		}
		p.needAndLocate(files, g.under(r.leaves(p.model)...), named)
	}
	switch {
	case r.indexes:
		return []pass{{columns, texts}, {files}}
	case r.collects && p.structs && len(texts) > 0: // docs/files.md names this case
		return []pass{{columns, files}, {texts}}
	}
	return []pass{{columns, texts, files}}
}

// fetchedFiles marks the files of the checkpoint that the last step reads, whether they are live or not.
func (m *model) fetchedFiles(r route, q query) []bool {
	const neighbors = 512 // an index fills its cache with up to so many adds around the ones that it selects
	var matching []int
	for file := range m.files {
		if m.matches(q, file) {
			matching = append(matching, file)
		}
	}
	fetched := make([]bool, m.files)
	for _, file := range matching {
		reach := 0
		if r.indexes {
			reach = neighbors / len(matching)
		}
		for near := max(0, file-reach); near <= min(file+reach, m.files-1); near++ {
			fetched[near] = true
		}
	}
	return fetched
}

func (m *model) needsText(file int) bool { return !m.hasStruct(file) }

// prune removes the rows that the bounds in the footer or in the page index exclude.
func (p *planner) prune(g *rowGroup, q query, rows rowSet) {
	byPages := p.format.indexed && (p.typedDays || !q.usesDay())
	hasTexts := slices.Contains(g.adds(p.needsText), true)
	for _, t := range q {
		if hasTexts && t.column != dayColumn {
			continue
		}
		least, greatest := boundLeaves(t.column)
		for _, c := range g.under(least) {
			c.prune(rows, byPages, func(file int) bool { return p.rank(file, t.column) < t.to })
		}
		for _, c := range g.under(greatest) {
			c.prune(rows, byPages, func(file int) bool { return p.rank(file, t.column) >= t.from })
		}
	}
}

// prune removes the rows of the chunk, or of a page, in which no add may match. A page without adds has no bounds.
func (c *chunk) prune(rows rowSet, byPages bool, mayMatch func(file int) bool) {
	isAdd := func(row int) bool { return row >= 0 }
	isKept := func(row int) bool { return isAdd(row) && mayMatch(row) }
	if !slices.ContainsFunc(c.group.rows, isKept) {
		clear(rows)
	}
	for _, pg := range c.pages {
		held := c.group.rows[pg.firstRow:pg.endRow]
		if byPages && slices.ContainsFunc(held, isAdd) && !slices.ContainsFunc(held, isKept) {
			clear(rows[pg.firstRow:pg.endRow])
		}
	}
}

func boundLeaves(column int) (least, greatest string) {
	if column == dayColumn {
		return "partitionValues_parsed", "partitionValues_parsed"
	}
	return "stats_parsed.minValues." + columnName(column), "stats_parsed.maxValues." + columnName(column)
}

// needColumns adds the needs of the first step. It reads all leaves of a query at once, to save round trips.
func (p *planner) needColumns(s step, g *rowGroup, q query, rows rowSet) {
	leaves := slices.Clone(markerLeaves)
	for _, t := range q {
		least, greatest := boundLeaves(t.column)
		leaves = append(leaves, least, greatest)
		if t.column != dayColumn && (p.nulls || p.onlyTextEvery > 0) { // otherwise the footer has the only value
			leaves = append(leaves, "stats_parsed.nullCount."+columnName(t.column))
		}
	}
	if q.usesStatistics() && p.structs {
		leaves = append(leaves, "stats_parsed.numRecords")
	}
	for _, c := range g.under(leaves...) {
		p.need(s, c, rows)
	}
	if q.usesDay() && !p.typedDays && slices.Contains(rows, true) {
		for _, c := range g.under("partitionValues") {
			p.need(s, c, g.allRows())
		}
	}
}

// needAndLocate is like need, for pages that no reader can do without. So a later pass knows where they are.
func (p *planner) needAndLocate(s step, chunks []*chunk, rows rowSet) {
	for _, c := range chunks {
		passed := p.need(s, c, rows)
		if !c.repeated {
			p.located[c] = max(p.located[c], passed)
		}
	}
}

// need adds the pages that it takes to read some rows of a chunk. It returns the number of pages up to the last row.
func (p *planner) need(s step, c *chunk, rows rowSet) (passed int) {
	for i, pg := range c.pages {
		if slices.Contains(rows[pg.firstRow:pg.endRow], true) {
			s[pg] = c
			passed = i + 1
		}
	}
	if passed == 0 {
		return 0
	}
	whole := c.bytes() <= wholeChunk || !p.format.indexed && passed > p.located[c]
	for _, pg := range c.pages {
		if whole || pg.isDictionary() {
			s[pg] = c
		}
	}
	return passed
}
