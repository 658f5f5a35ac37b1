package checkpoint

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A filePlan lists the leaves of a file that a scan needs. A leaf is nil if the file lacks it, or if it can't be read
// row by row.
type filePlan struct {
	file     *parquetFile
	path     *leaf.Node
	addLevel uint8 // the definition level from which on a row holds an add

	storageType *leaf.Node // of the deletion vector

	numRecords, stats *leaf.Node
	demands           []demandPlan
	key, value        *leaf.Node   // of the map partitionValues
	allParsed         []*leaf.Node // the typed values of all partition columns; nil if the map isn't needed

	presenceLeaves []*leaf.Node // leaves that every add has: see groupPlan.presenceLeaf

	nodes []*leaf.Node       // all of the above
	slots map[*leaf.Node]int // positions in nodes
	scan  *Scan
}

// A demandPlan has the leaves of one demanded column.
type demandPlan struct {
	column          *schema.Column
	min, max, nulls *leaf.Node // of a data column
	bounds          bool       // min and max are demanded. Otherwise they only confirm or refute the null count
	parsed          *leaf.Node // of a partition column
}

// A groupPlan adds what the footer says about one row group.
type groupPlan struct {
	*filePlan
	group  int
	rows   int64
	chunks []leaf.Chunk // of filePlan.nodes

	// adds is how many rows hold an add, or -1 if that is unknown.
	adds int64
	// presenceLeaf is a leaf that has a value exactly in the rows that hold an add. It is add.path, unless a cheaper
	// leaf has as many values. It is nil if all rows hold adds.
	presenceLeaf *leaf.Node
	// footerBounds means that the text of an add with a deletion vector must be used instead of its struct.
	footerBounds bool
	// defersPaths means that remote paths are never requested with the columns, because this group or an earlier one
	// may need single texts. Pieces with paths are so large that only a few could wait for a round trip together.
	defersPaths bool

	mapIndex *mapIndex
	allPaths *ahead.Partial // see newPathPages; nil for a local file

	rowBytes  int64       // average size of a row's leaves that every batch reads, rounded up; set by locate
	pageBytes int64       // memory of one page of each of these leaves
	largest   *leaf.Chunk // of these leaves, the one with the most bytes; nil if nothing is read
}

// plan looks up the leaves that the scan needs. It returns nil for a file without adds.
func (p *parquetFile) plan(s *Scan) (*filePlan, error) {
	add := p.trustedColumns("add")
	if add == nil {
		return nil, nil
	}
	flat := func(path ...string) *leaf.Node {
		if n := add.Find(path...); n.FlatLeaf() {
			return n
		}
		return nil
	}
	f := &filePlan{
		file:        p,
		addLevel:    add.Def,
		path:        flat("path"),
		storageType: flat("deletionVector", "storageType"),
		numRecords:  flat("stats_parsed", "numRecords"),
		stats:       flat("stats"),
		demands:     make([]demandPlan, len(s.Layout.Demands)),
		slots:       map[*leaf.Node]int{},
		scan:        s,
	}
	if f.path == nil || f.path.Physical != leaf.ByteArray || add.Repeated {
		return nil, p.fail(-1, add, corrupt("adds without paths"))
	}
	needsStats, needsMap := false, false
	for i, d := range s.Layout.Demands {
		c := d.Column
		plan := &f.demands[i]
		plan.column = c
		if c.Partition {
			plan.parsed = flat("partitionValues_parsed", c.Physical[0])
			needsMap = true
			continue
		}
		needsStats = true
		plan.nulls = flat(append([]string{"stats_parsed", "nullCount"}, c.Physical...)...)
		plan.bounds = d.Bounds
		plan.min = flat(append([]string{"stats_parsed", "minValues"}, c.Physical...)...)
		plan.max = flat(append([]string{"stats_parsed", "maxValues"}, c.Physical...)...)
	}
	if !needsStats {
		f.numRecords, f.stats = nil, nil
	}
	if f.stats != nil && f.stats.Physical != leaf.ByteArray {
		f.stats = nil
	}
	f.useTextsForKeys(s.Layout.Table)
	if n := add.Child("partitionValues"); needsMap && n != nil {
		if again := repeating(n); again != nil && len(again.Children) == 2 {
			if k, v := again.Children[0], again.Children[1]; isTextField(k) && isTextField(v) {
				f.key, f.value = k, v
				f.allParsed = flatChildren(add.Child("partitionValues_parsed"))
			}
		}
	}
	for _, n := range []*leaf.Node{f.numRecords, flat("dataChange"), flat("size"), flat("modificationTime")} {
		if n != nil {
			f.presenceLeaves = append(f.presenceLeaves, n)
		}
	}
	f.listNodes()
	return f, nil
}

func isTextField(n *leaf.Node) bool {
	return n.Leaf >= 0 && !n.Repeated && arrow.IsBinaryLike(n.ArrowType().ID())
}

// listNodes lists the leaves that the scan may read.
func (f *filePlan) listNodes() {
	all := append([]*leaf.Node{
		f.path, f.storageType, f.numRecords, f.stats, f.key, f.value,
	}, f.presenceLeaves...)
	all = append(all, f.allParsed...)
	for _, d := range f.demands {
		all = append(all, d.min, d.max, d.nulls, d.parsed)
	}
	for _, n := range all {
		if _, listed := f.slots[n]; n != nil && !listed {
			f.slots[n] = len(f.nodes)
			f.nodes = append(f.nodes, n)
		}
	}
}

// groups plans the row groups in [from, to), without those that hold no adds.
func (f *filePlan) groups(from, to int) ([]*groupPlan, error) {
	groups := make([]*groupPlan, 0, to-from)
	for group := from; group < to; group++ {
		if f.file.GroupRows(group) == 0 {
			continue
		}
		g, err := f.group(group)
		if err != nil {
			return nil, f.file.fail(group, nil, err)
		}
		if g.adds != 0 {
			groups = append(groups, g)
		}
	}
	return groups, nil
}

func (f *filePlan) group(group int) (*groupPlan, error) {
	chunks, err := f.file.Chunks(group, f.nodes...)
	if err != nil {
		return nil, err
	}
	g := &groupPlan{
		filePlan: f, group: group, rows: f.file.GroupRows(group), chunks: chunks, adds: -1, mapIndex: new(mapIndex),
	}
	if f.file.remote != nil {
		g.allPaths = ahead.NewPartial(f.file.remote)
	}
	g.footerBounds = g.mayHaveFooterBounds()
	if nulls := g.nulls(f.path); nulls >= 0 {
		g.adds = g.rows - nulls
	}
	g.choosePresenceLeaf()
	return g, nil
}

func (g *groupPlan) choosePresenceLeaf() {
	cheaper := slices.IndexFunc(g.presenceLeaves, func(n *leaf.Node) bool {
		return g.complete(n) && (n != g.numRecords || !g.uniform(n)) // numRecords is only cheap if it is read anyway
	})
	if cheaper < 0 {
		cheaper = slices.IndexFunc(g.presenceLeaves, g.complete)
	}
	switch {
	case g.adds == g.rows:
		g.presenceLeaf = nil
	case cheaper >= 0:
		g.presenceLeaf = g.presenceLeaves[cheaper]
	default:
		g.presenceLeaf = g.path
	}
}

// presenceLeafAmong returns a presence leaf. It prefers one of nodes, because these are read anyway.
func (g *groupPlan) presenceLeafAmong(nodes []*leaf.Node) *leaf.Node {
	if i := slices.IndexFunc(nodes, g.complete); i >= 0 && g.presenceLeaf != nil && g.presenceLeaf != g.path {
		return nodes[i]
	}
	return g.presenceLeaf
}

// flatReads lists the leaves that every batch reads as arrays, without those of the late demands.
func (g *groupPlan) flatReads(late []int) (nodes []*leaf.Node) {
	read := func(all ...*leaf.Node) {
		for _, n := range all {
			if n != nil && !slices.Contains(nodes, n) {
				nodes = append(nodes, n)
			}
		}
	}
	if g.footerBounds {
		read(g.storageType)
	}
	for i := range g.demands {
		if !slices.Contains(late, i) {
			read(g.demandReads(&g.demands[i])...)
		}
	}
	if !g.uniform(g.numRecords) {
		read(g.numRecords)
	}
	return nodes
}

// demandReads lists the leaves of a demand that are read as arrays.
func (g *groupPlan) demandReads(d *demandPlan) (nodes []*leaf.Node) {
	if g.readsTexts() && !d.column.Partition { // a struct without numRecords must not take the text's place
		return nil
	}
	if d.bounds || g.mayClaimAllNull(d) || g.mayLackBounds(d) {
		nodes = append(nodes, d.min, d.max)
	}
	if g.trustParsed(d) {
		nodes = append(nodes, d.parsed)
	}
	if !g.uniform(d.nulls) {
		nodes = append(nodes, d.nulls)
	}
	return slices.DeleteFunc(nodes, func(n *leaf.Node) bool { return n == nil })
}

// columnReads lists the leaves that the first step reads for every batch.
func (g *groupPlan) columnReads() []*leaf.Node {
	nodes := g.flatReads(nil)
	if g.presenceLeaf != nil && !slices.Contains(nodes, g.presenceLeaf) {
		nodes = append(nodes, g.presenceLeaf)
	}
	if g.readsMap() {
		nodes = append(nodes, g.key, g.value)
	}
	return nodes
}

// reads lists the leaves by which pieces are sized: those that any step may read for all adds.
func (g *groupPlan) reads() []*leaf.Node {
	nodes := g.columnReads()
	if g.readsTexts() {
		nodes = append(nodes, g.stats)
	}
	if g.scan.materializesAll() && g.scan.readsPaths() && !slices.Contains(nodes, g.path) {
		nodes = append(nodes, g.path)
	}
	return nodes
}

// locate looks up where the pages of the leaves in reads are. Small chunks are read whole.
func (g *groupPlan) locate() error {
	if !hasPageIndex(g.chunks) { // otherwise only a reader that has met damage has read the headers
		g.chunks = g.id().recall(g.chunks)
	}
	total := int64(0)
	for _, n := range g.reads() {
		c := &g.chunks[g.slots[n]]
		if c.Bytes > wholeChunk && n.Rep == 0 {
			if err := g.file.during(g.scan.call).Locate(c); err != nil {
				return g.file.fail(g.group, n, err)
			}
			if g.file.remote == nil && hasUnknownPages(*c) {
				_ = g.id().readHeaders(g.file.File, c, math.MaxInt64, g.rows) // the reader of that page gets the error
			}
		}
		total += c.Bytes
		if g.largest == nil || c.Bytes > g.largest.Bytes {
			g.largest = c
		}
	}
	g.pageBytes = pageBytesOf(g.chunksOf(g.reads()))
	g.rowBytes = total/g.rows + 1
	return nil
}

// located returns the plan for a first step that ends before a row: see [rowGroup.locate].
func (g *groupPlan) located(file *parquetFile, to int64) (_ *groupPlan, err error) {
	defer file.recovered(&err)
	nodes := g.columnReads()
	if !slices.ContainsFunc(nodes, func(n *leaf.Node) bool { return hasUnknownPages(g.chunk(n)) }) {
		return g, nil
	}
	chunks, err := g.id().locate(file.File, g.chunksOf(nodes), to)
	if err != nil {
		return nil, err
	}
	located := *g
	located.chunks = slices.Clone(g.chunks)
	for i, n := range nodes {
		located.chunks[g.slots[n]] = chunks[i]
	}
	return &located, nil
}

// id returns the row group of the plan.
func (g *groupPlan) id() rowGroup { return rowGroup{c: g.scan.c, file: g.file, group: g.group} }

func (g *groupPlan) chunksOf(nodes []*leaf.Node) (chunks []leaf.Chunk) {
	for _, n := range nodes {
		chunks = append(chunks, g.chunk(n))
	}
	return chunks
}

// withoutIndex returns the plan of a group whose page index is wrong.
func (g *groupPlan) withoutIndex() *groupPlan {
	plain := *g
	plain.chunks = slices.Clone(g.chunks)
	for i := range plain.chunks {
		plain.chunks[i].Forget()
	}
	return &plain
}

// MostAdds returns how many adds the group holds, or its number of rows if that is unknown.
func (g *groupPlan) mostAdds() int64 {
	if g.adds < 0 {
		return g.rows
	}
	return g.adds
}

// estimatedAdds returns about how many adds some rows of the group hold.
func (g *groupPlan) estimatedAdds(rows int64) int64 {
	return int64(math.Round(float64(g.mostAdds()) / float64(g.rows) * float64(rows)))
}

// chunk returns what the footer says about one of filePlan.nodes.
func (g *groupPlan) chunk(n *leaf.Node) leaf.Chunk { return g.chunks[g.slots[n]] }

// nulls returns how many rows have no value of a leaf, or -1 if that is unknown.
func (g *groupPlan) nulls(n *leaf.Node) int64 {
	if n.Def == 0 {
		return 0
	}
	return g.chunks[g.slots[n]].Nulls
}

// complete reports whether every add of the group is known to have the leaf.
func (g *groupPlan) complete(n *leaf.Node) bool {
	return n != nil && g.adds >= 0 && g.nulls(n) == g.rows-g.adds
}

// uniform reports whether the least value of a count can stand for all adds. Then the leaf need not be read. Most
// columns have no nulls in most files. And the number of records only matters if it is zero, or not above a null count.
func (g *groupPlan) uniform(n *leaf.Node) bool {
	if n == nil || n.Physical != leaf.Int64 || g.nulls(n) != 0 && !g.complete(n) {
		return false
	}
	c := g.chunk(n)
	if c.Min == nil || bytes.Equal(c.Min, c.Max) {
		return c.Min != nil
	}
	isLong := func(n *leaf.Node) bool { return n == nil || n.ArrowType().ID() == arrow.INT64 }
	matters := func(d demandPlan) bool { return !isLong(d.nulls) || g.mayClaimAllNull(&d) }
	return n == g.numRecords && isLong(n) && !slices.ContainsFunc(g.demands, matters)
}

// isPartition reports whether a leaf has the typed values of a partition column.
func (f *filePlan) isPartition(n *leaf.Node) bool {
	return slices.ContainsFunc(f.demands, func(d demandPlan) bool { return d.parsed == n })
}

// mayClaimAllNull reports whether some add may count as many NULLs in a column as it has rows.
func (g *groupPlan) mayClaimAllNull(d *demandPlan) bool {
	if d.nulls == nil || g.numRecords == nil {
		return false
	}
	nulls, records := g.chunk(d.nulls).Max, g.chunk(g.numRecords).Min
	return len(nulls) != 8 || len(records) != 8 ||
		int64(binary.LittleEndian.Uint64(nulls)) >= int64(binary.LittleEndian.Uint64(records))
}

// trustParsed reports whether the typed values of a partition column may be used. Typed timestamps may not, if there is
// text: the text may lack a zone, and the checkpoint's writer may have assumed another zone than the reader would.
func (g *groupPlan) trustParsed(d *demandPlan) bool {
	return d.parsed != nil && (d.column.Type.Kind != schema.Timestamp || g.key == nil)
}

// readsMap reports whether every batch needs the map partitionValues.
func (g *groupPlan) readsMap() bool {
	for i := range g.demands {
		if d := &g.demands[i]; d.column.Partition && g.key != nil && !g.trustParsed(d) {
			return true
		}
	}
	return false
}

// hasTexts reports whether some add may have demanded statistics as text.
func (g *groupPlan) hasTexts() bool { return g.stats != nil && g.nulls(g.stats) != g.rows }

// readsTexts reports whether all statistics have to be parsed from text.
func (g *groupPlan) readsTexts() bool { return g.numRecords == nil && g.hasTexts() }
