package conflict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// checkPartitionValues checks that every added file has a value for each partition column and for nothing else. The
// keys must be the columns' physical names, and the values must be of the columns' types (Delta protocol, "Partition
// Value Serialization"). For other files, readers that filter by a partition column fail or miss rows. Removes may lack
// partition values.
func (c *Checker) checkPartitionValues(t *candidate) error {
	p, err := c.partitioningOf(t.metadata)
	if err != nil {
		return nil // if the schema cannot be read, no reader gets as far as partition values
	}
	var adds []*action.Add // files whose values may be of another type
	for _, a := range t.actions {
		add, ok := a.(*action.Add)
		if !ok {
			continue
		}
		if err := p.checkNames(add); err != nil {
			return err
		}
		if len(p.layout.Demands) > 0 {
			adds = append(adds, add)
		}
	}
	for batch := range slices.Chunk(adds, colstats.MaxBatchLen) {
		if err := p.checkTypes(batch, colstats.Options{Allocator: c.o.Memory, Zone: time.UTC}); err != nil {
			return err
		}
	}
	return nil
}

// A partitioning describes what a table requires of partition values.
type partitioning struct {
	columns []*schema.Column
	layout  colstats.Layout // of the columns whose text may not be of their type
}

// partitioningOf returns the partitioning of a table with the given metadata.
func (c *Checker) partitioningOf(m *action.Metadata) (p partitioning, err error) {
	if len(m.PartitionColumns) == 0 {
		return p, nil
	}
	if p.layout.Table, err = parsedTable(m); err != nil {
		return p, err
	}
	for _, name := range m.PartitionColumns {
		column, err := p.layout.Table.Lookup(name)
		if err != nil {
			return p, err
		}
		p.columns = append(p.columns, column)
		if _, ok := colstats.ArrowType(column.Type); ok && column.Type.Kind != schema.String &&
			column.Type.Kind != schema.Binary {
			p.layout.Demands = append(p.layout.Demands, colstats.Demand{Column: column, Bounds: true, Nulls: true})
		}
	}
	return p, nil
}

// checkNames checks which partition values a file has, and which of them are NULL.
func (p *partitioning) checkNames(add *action.Add) error {
	for _, column := range p.columns {
		name := column.Physical[0]
		value, ok := add.PartitionValues[name]
		switch {
		case !ok:
			return p.missing(add, column)
		case !column.Nullable && (value == nil || *value == ""):
			return partitionError(add, column,
				"the value is NULL, which an empty string stands for as well, and the column is NOT NULL: write the "+
					"rows with a value")
		}
	}
	if len(add.PartitionValues) == len(p.columns) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(add.PartitionValues)) {
		if !slices.ContainsFunc(p.columns, func(c *schema.Column) bool { return c.Physical[0] == name }) {
			return &TransactionError{Path: add.Path, Action: add.Name(), Column: name,
				Reason: fmt.Sprintf(
					"add: partitionValues has %s, and the table's partition columns are %s: leave it out",
					schema.QuoteName(name), p.names())}
		}
	}
	return nil
}

// missing returns the error about a file without a value for a partition column. The error says so if the value is
// there under the column's logical name.
func (p *partitioning) missing(add *action.Add, column *schema.Column) error {
	logical, physical := column.Path[0], column.Physical[0]
	if _, ok := add.PartitionValues[logical]; ok {
		return partitionError(add, column,
			"the value stands by the column's logical name: under column mapping its key is the physical name, "+
				schema.QuoteName(physical))
	}
	return partitionError(add, column,
		"the value is missing: add it by the key "+schema.QuoteName(physical)+", with null for NULL")
}

func (p *partitioning) names() string {
	if len(p.columns) == 0 {
		return "none"
	}
	names := make([]string, len(p.columns))
	for i, c := range p.columns {
		names[i] = schema.QuoteName(c.Physical[0])
	}
	return strings.Join(names, ", ")
}

// checkTypes checks that the partition values of the given files can be read as values of their columns. The
// builder keeps a pointer to the layout, so p is a copy: tables without such columns then allocate nothing.
func (p partitioning) checkTypes(adds []*action.Add, o colstats.Options) error {
	b := colstats.NewBuilder(&p.layout, o)
	defer b.Close()
	for _, add := range adds {
		if err := b.Append(&colstats.File{PartitionValues: add.PartitionValues}); err != nil {
			b.Flush().Release()
			return err
		}
	}
	batch := b.Flush()
	defer batch.Release()
	for d, demand := range p.layout.Demands {
		facts := batch.Facts(d)
		for i, add := range adds {
			if colstats.IsSet(facts.Bounded, i) || colstats.IsSet(facts.AllNull, i) {
				continue
			}
			text := add.PartitionValues[demand.Column.Physical[0]]
			return partitionError(add, demand.Column,
				fmt.Sprintf("%q is no %s: write it as the protocol's \"Partition Value Serialization\" says",
					*text, demand.Column.Type))
		}
	}
	return nil
}

func partitionError(add *action.Add, column *schema.Column, reason string) error {
	return &TransactionError{Path: add.Path, Action: add.Name(), Column: column.Path[0],
		Reason: fmt.Sprintf("add: partition column %s: %s", schema.QuoteName(column.Path[0]), reason)}
}
