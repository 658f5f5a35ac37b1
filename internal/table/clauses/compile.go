package clauses

import (
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Merge is a statement with its source, for one definition of the target. It is safe for concurrent use.
type Merge struct {
	Matched, NotMatched, BySource List
	Reads

	// Columns are the outermost columns of the target that [Merge.Decide] needs if it is given the keys.
	Columns []string

	source       arrow.RecordBatch // the used columns, in the stored form
	sourceName   string
	widestSource int64 // the bytes of a row, at most
	mem          memory.Allocator
	join
}

// A compiler makes a [Merge].
type compiler struct {
	*Merge
	statement *predicate.Merge // resolved
	env       predicate.Env

	target, sourceTable, joined *schema.Table
	usedInSource                map[string]bool
}

// Compile binds a statement, and hashes its source. target is the existing table with the [NewColumns]. The result
// refers to the batch. The caller releases the result.
func Compile(
	statement *predicate.Merge, existing, target *schema.Table, source arrow.RecordBatch,
	env predicate.Env, mem memory.Allocator,
) (_ *Merge, err error) {
	if source.NumRows() >= math.MaxInt32 {
		return nil, fmt.Errorf("%d rows are too many for one MERGE: split the source", source.NumRows())
	}
	c := &compiler{Merge: &Merge{mem: mem}, env: env, target: target, usedInSource: map[string]bool{}}
	defer func() {
		if err != nil {
			c.Release()
		}
	}()
	c.sourceTable = sourceTable(source.Schema())
	if c.statement, c.joined, err = statement.Resolve(existing, target, c.sourceTable); err != nil {
		return nil, err
	}
	c.sourceName = c.joined.Fields[len(target.Fields)].Name
	if err := c.checkTypes(source.Schema(), statement.SourceNames(existing)); err != nil {
		return nil, err
	}
	on, err := c.splitOn()
	if err != nil {
		return nil, fmt.Errorf("ON: %w", err)
	}
	for _, written := range c.statement.Clauses {
		if err := c.addClause(written); err != nil {
			return nil, fmt.Errorf("%s: %w", written.Rows, err)
		}
	}
	if c.source, err = storedSource(source, c.sourceTable, c.usedInSource, mem); err != nil {
		return nil, err
	}
	c.widestSource = widestRow(c.source)
	candidates, err := c.hashSource(on)
	if err != nil {
		return nil, err
	}
	c.deriveReads(on, candidates)
	return c.Merge, nil
}

// Release releases the source and its keys.
func (m *Merge) Release() {
	if m.source != nil {
		m.source.Release()
	}
	for _, a := range m.KeyValues {
		a.Release()
	}
}

// Pairs returns some rows of the target beside some rows of the source. target is nil for rows that lack it, and so
// is sourceRows. With a target, nil targetRows means all of them. The caller releases the result.
func (m *Merge) Pairs(target arrow.RecordBatch, targetRows, sourceRows []int) *Pairs {
	p := &Pairs{Target: assign.Selection{Batch: target, Rows: targetRows, Mem: m.mem}, sourceName: m.sourceName}
	if sourceRows != nil {
		p.Source = assign.Selection{Batch: m.source, Rows: sourceRows, Mem: m.mem}
	}
	return p
}

// addClause compiles a clause, and adds it to its list.
func (c *compiler) addClause(written predicate.MergeClause) (err error) {
	clause := &Clause{Action: Update, Star: written.Star}
	if written.If != nil {
		if _, err := c.checkCondition(written.If); err != nil {
			return err
		}
		if clause.When, err = c.condition(written.IfText, c.withoutPadding(written.If)); err != nil {
			return err
		}
	}
	switch written.Rows {
	case predicate.Matched:
		c.Matched = append(c.Matched, clause)
	case predicate.NotMatched:
		c.NotMatched = append(c.NotMatched, clause)
		clause.Action = Insert
	case predicate.NotMatchedBySource:
		c.BySource = append(c.BySource, clause)
	}
	if written.Deletes {
		clause.Action = Delete
		return nil
	}
	for _, a := range written.Set {
		if err := predicate.CheckQuotes(a.Value, c.sourceTable); err != nil {
			return fmt.Errorf("the new value of %s: %w", a.Column, err)
		}
	}
	list, err := c.assignments(written)
	if err != nil {
		return err
	}
	if clause.Set, err = assign.BindList(list, c.joined, c.env); err != nil {
		return err
	}
	c.noteUsed(clause.Set.Columns())
	return nil
}

// isOfSource reports whether a column of the joined table belongs to the source.
func (c *compiler) isOfSource(column *schema.Column) bool { return column.Path[0] == c.sourceName }

// noteUsed notes the columns of the source among some that an expression reads.
func (c *compiler) noteUsed(columns []*schema.Column) {
	for _, column := range columns {
		if c.isOfSource(column) {
			c.usedInSource[column.Path[1]] = true
		}
	}
}

// noteDeciding is like noteUsed for an expression that Decide evaluates.
func (c *compiler) noteDeciding(columns []*schema.Column) {
	c.noteUsed(columns)
	for _, column := range columns {
		name := column.Path[0]
		isStored := len(column.Path) > 1 || column.Type.Kind != schema.Void
		if isStored && !c.isOfSource(column) && !slices.Contains(c.Columns, name) {
			c.Columns = append(c.Columns, name)
		}
	}
}
