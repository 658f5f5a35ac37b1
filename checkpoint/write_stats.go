package checkpoint

import (
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/scalar"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/nesting"
	"github.com/deltaskip/deltaskip/internal/value/jsonindex"
	"github.com/deltaskip/deltaskip/schema"
)

// A statsTree converts the text of statistics to rows of stats_parsed, and partition values to partitionValues_parsed.
// If a typed leaf can't hold a value exactly, it is null: missing, not wrong.
type statsTree struct {
	root       *statsNode
	numRecords *statsNode
	columns    []statsColumn
	partitions []*schema.Column

	layout *colstats.Layout // of partitions
}

// A statsNode is a struct or a leaf of stats_parsed.
type statsNode struct {
	name     string // physical
	typ      arrow.DataType
	children []*statsNode
	keys     *jsonindex.Keys // the positions of the children, by name

	// Scratch for one tile.
	ranges  []valueRange // where the node's value is in the text of each row
	lastRow int          // the last row that has the node's key
	valid   []bool
	values  leafValues // nil for a struct
}

// A statsColumn has the leaves of one column of the table.
type statsColumn struct {
	column          *schema.Column
	least, greatest *statsNode // nil if the struct can't hold the column's bounds
	nulls           *statsNode
}

// statisticsColumns returns the columns for which the state's adds should have statistics. Readers prefer the struct to
// the text, so the struct needs them all.
func (s *State) statisticsColumns() []*schema.Column {
	domains := map[string]*action.DomainMetadata{}
	for _, a := range s.Others {
		if d, ok := a.(*action.DomainMetadata); ok && d != nil {
			domains[d.Domain] = d
		}
	}
	clusterBy, _ := clusterby.Columns(domains) // data files ignore an invalid domain, too
	return declared.StatisticsColumns(s.Table, clusterBy)
}

// newStatsTree makes a tree for the columns that need statistics according to the state. zone is the time zone of
// partition values that name none, or nil if it is unknown.
func newStatsTree(s *State, zone *time.Location) *statsTree {
	t := s.Table
	tree := &statsTree{root: &statsNode{}, layout: &colstats.Layout{Table: t}}
	columns := s.statisticsColumns()
	mins := &statsNode{name: "minValues"}
	maxs := &statsNode{name: "maxValues"}
	nulls := &statsNode{name: "nullCount"}
	for _, c := range columns {
		if len(c.Physical) > nesting.MaxInCheckpoint {
			continue // only the text can have its statistics
		}
		leaves := statsColumn{column: c, nulls: nulls.insert(c.Physical, longType)}
		if t, ok := boundType(c); ok {
			leaves.least = mins.insert(c.Physical, t)
			leaves.greatest = maxs.insert(c.Physical, t)
		}
		tree.columns = append(tree.columns, leaves)
	}
	tree.numRecords = tree.root.insert([]string{"numRecords"}, longType)
	for _, n := range []*statsNode{mins, maxs, nulls} {
		if len(n.children) > 0 { // parquet has no empty structs
			tree.root.children = append(tree.root.children, n)
		}
	}
	tree.root.children = append(tree.root.children, &statsNode{name: "tightBounds", typ: boolType})
	tree.root.prepare()
	for _, name := range t.PartitionColumns {
		c, err := t.Lookup(name)
		if err != nil || mayBeLocal(c, zone) || mayMeanTwo(c) {
			continue
		}
		if _, ok := colstats.ArrowType(c.Type); ok {
			tree.partitions = append(tree.partitions, c)
			tree.layout.Demands = append(tree.layout.Demands, colstats.Demand{Column: c, Bounds: true})
		}
	}
	return tree
}

// boundType returns the type of a column's minimum and maximum. It returns false for a column that was once float: its
// digits may be those of a float. A reader of the text takes that into account, but a reader of the struct couldn't.
func boundType(c *schema.Column) (arrow.DataType, bool) {
	switch c.Type.Kind {
	case schema.Binary, schema.Void, schema.Variant, schema.Interval, schema.Array, schema.Map, schema.Struct,
		schema.Unknown:
		return nil, false
	}
	if mayMeanTwo(c) {
		return nil, false
	}
	return colstats.ArrowType(c.Type)
}

// insert adds a leaf below n and returns it.
func (n *statsNode) insert(path []string, t arrow.DataType) *statsNode {
	for _, name := range path {
		i := slices.IndexFunc(n.children, func(c *statsNode) bool { return c.name == name })
		if i < 0 {
			i = len(n.children)
			n.children = append(n.children, &statsNode{name: name})
		}
		n = n.children[i]
	}
	n.typ = t
	return n
}

func (n *statsNode) prepare() {
	if n.typ != nil {
		n.values = newLeafValues(n.typ)
		return
	}
	positions := make(map[string]int, len(n.children))
	for i, c := range n.children {
		positions[c.name] = i
		c.prepare()
	}
	n.keys = jsonindex.NewKeys(positions)
}

func (n *statsNode) arrowType() arrow.DataType {
	if n.typ != nil {
		return n.typ
	}
	fields := make([]arrow.Field, len(n.children))
	for i, c := range n.children {
		fields[i] = field(c.name, c.arrowType())
	}
	return arrow.StructOf(fields...)
}

// partitionField returns the column partitionValues_parsed, or nil if no partition column can be in it.
func (t *statsTree) partitionField() *arrow.Field {
	if len(t.partitions) == 0 {
		return nil
	}
	fields := make([]arrow.Field, len(t.partitions))
	for i, c := range t.partitions {
		typ, _ := colstats.ArrowType(c.Type)
		fields[i] = field(c.Physical[0], typ)
	}
	f := structOf("partitionValues_parsed", fields...)
	return &f
}

// facts reads the partition values of the adds in a row group.
func (t *statsTree) facts(adds []action.Action, o colstats.Options) (*colstats.Batch, error) {
	b := colstats.NewBuilder(t.layout, o)
	for _, a := range adds {
		if err := b.Append(&colstats.File{PartitionValues: a.(*action.Add).PartitionValues}); err != nil {
			b.Flush().Release()
			return nil, err
		}
	}
	return b.Flush(), nil
}

// appendPartitions appends the partition values of an add, given the facts about them. A value that can't be parsed is
// null, as in Spark. So is a text that may stand for two values, such as an empty binary value or one in a column that
// was once float: readers of the text find out. Strings are copied from the action, because facts truncate long strings
// and pad char values.
func (t *statsTree) appendPartitions(r *row, a *action.Add, facts *colstats.Batch, i int) error {
	for d, c := range t.partitions {
		if c.Type.Kind == schema.String {
			optional(r, r.string, a.PartitionValues[c.Physical[0]])
			continue
		}
		f, b := facts.Facts(d), r.builder()
		at := int64(i)
		known := colstats.IsSet(f.Bounded, i) && colstats.IsSet(f.NoNull, i)
		exactly := []array.EqualOption{array.WithAbsTolerance(0), array.WithNaNsEqual(true)}
		if !known || !array.SliceApproxEqual(f.Lower, at, at+1, f.Upper, at, at+1, exactly...) {
			b.AppendNull()
			continue
		}
		v, err := scalar.GetScalar(f.Lower, i)
		if err != nil {
			return err
		}
		err = scalar.Append(b, v)
		if v, ok := v.(scalar.Releasable); ok {
			v.Release()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
