package change

import (
	"iter"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
)

// A row of JSON may lack columns that others have. An expression that names such a value gets NULL, as in Spark. But *
// only stands for the values that the row has: a new row gets the default, and an old one must not lose a value.

// rowUpdates has the clause and the source row for each of some rows that are updated.
type rowUpdates struct {
	clauses []*clauses.Clause
	sources []int32
}

func (u *rowUpdates) add(clause *clauses.Clause, source int32) {
	u.clauses = append(u.clauses, clause)
	u.sources = append(u.sources, source)
}

// next removes the first n rows, and returns them.
func (u *rowUpdates) next(n int) rowUpdates {
	first := rowUpdates{u.clauses[:n], u.sources[:n]}
	*u = rowUpdates{u.clauses[n:], u.sources[n:]}
	return first
}

// of returns the rows of a clause, and their source rows. These are nil for BY SOURCE.
func (u rowUpdates) of(clause *clauses.Clause) (rows, sources []int) {
	for row, own := range u.clauses {
		if own != clause {
			continue
		}
		rows = append(rows, row)
		if source := u.sources[row]; source != clauses.NoRow {
			sources = append(sources, int(source))
		}
	}
	return rows, sources
}

func (c *MergeCall) allocator() memory.Allocator { return zeroed.Allocator(c.o.Files.Allocator) }

// updatedRows returns what old rows become, in their order. The caller releases the result.
func (c *MergeCall) updatedRows(v *View, old arrow.RecordBatch, updates rowUpdates) (arrow.RecordBatch, error) {
	var parts []arrow.RecordBatch
	positions := make([]int, old.NumRows()) // of each row among all parts
	done := 0
	for _, clause := range slices.Concat(c.compiled.Matched, c.compiled.BySource) {
		rows, sources := updates.of(clause)
		if len(rows) == 0 {
			continue
		}
		part, err := c.updatedBy(v, clause, old, rows, sources)
		if err != nil || len(rows) == len(positions) {
			return part, err
		}
		defer part.Release()
		parts = append(parts, part)
		for _, row := range rows {
			positions[row] = done
			done++
		}
	}
	return interleave(parts, positions, c.allocator())
}

// interleave returns the rows at some positions of the concatenation of batches. The caller releases the result.
func interleave(parts []arrow.RecordBatch, positions []int, mem memory.Allocator) (arrow.RecordBatch, error) {
	columns := make([]arrow.Array, parts[0].NumCols())
	defer datacolumn.Release(columns)
	pieces := make([]arrow.Array, len(parts))
	for c := range columns {
		for i, part := range parts {
			pieces[i] = part.Column(c)
		}
		all, err := array.Concatenate(pieces, mem)
		if err != nil {
			return nil, err
		}
		taken, err := datacolumn.Take(all, positions, mem)
		all.Release()
		if err != nil {
			return nil, err
		}
		columns[c] = datacolumn.Relabel(taken, pieces[0].DataType())
		taken.Release()
	}
	return array.NewRecordBatch(parts[0].Schema(), columns, int64(len(positions))), nil
}

// updatedBy returns what a clause makes of some rows of a batch. The caller releases the result.
func (c *MergeCall) updatedBy(
	v *View, clause *clauses.Clause, all arrow.RecordBatch, rows, sources []int,
) (arrow.RecordBatch, error) {
	table, err := v.forUpdates()
	if err != nil {
		return nil, err
	}
	old, err := takeRows(all, rows, c.allocator())
	if err != nil {
		return nil, err
	}
	defer old.Release()
	pairs := c.compiled.Pairs(old, nil, sources)
	defer pairs.Release()
	changed, err := clause.Set.Values(pairs, c.allocator())
	if err != nil {
		return nil, pairs.InSource(err)
	}
	defer changed.Release()
	isComputed := func(name string) bool {
		column, err := v.Schema.Lookup(name)
		return err == nil && assign.IsComputed(column.Field)
	}
	given, err := c.withMissing(clause, changed, sources, isComputed)
	if err != nil {
		return nil, err
	}
	defer given.Release()
	updated, err := table.Assigned(old, given, c.allocator())
	if err != nil {
		return nil, pairs.InSource(err)
	}
	if err := c.checkNothingLost(clause, old, updated, sources, isComputed); err != nil {
		updated.Release()
		return nil, pairs.InSource(err)
	}
	return updated, nil
}

// unevenColumns returns some rows of those columns in which * meets missing values. It returns nil if there are none.
// The caller releases the result.
func (c *MergeCall) unevenColumns(clause *clauses.Clause, sources []int) (arrow.RecordBatch, error) {
	if !clause.Star || !slices.ContainsFunc(c.source.Columns(), datacolumn.HasMarks) {
		return nil, nil
	}
	uneven := WithoutColumns(c.source, func(i int, _ string) bool { return !datacolumn.HasMarks(c.source.Column(i)) })
	defer uneven.Release()
	return takeRows(uneven, sources, c.allocator())
}

// checkNothingLost returns an error if * erases a value that its source row lacks.
func (c *MergeCall) checkNothingLost(
	clause *clauses.Clause, old, updated arrow.RecordBatch, sources []int, isComputed func(column string) bool,
) error {
	given, err := c.unevenColumns(clause, sources)
	if given == nil {
		return err
	}
	defer given.Release()
	for _, g := range gapsOf(old.Schema(), given) {
		if g.all || isComputed(old.ColumnName(g.position)) {
			continue
		}
		for row := range sources {
			path := g.lost(value{old.Column(g.position), row}, value{updated.Column(g.position), row}, row)
			if path != "" {
				return &datafile.RowError{
					Row: int64(row), Column: path,
					Reason: "the source row lacks the value, and SET * would erase that of the table: give it as " +
						"null, or name the columns, as in SET x = coalesce(s.x, t.x)",
				}
			}
		}
	}
	return nil
}

// eachInserted lends the new rows to a function, in the stored form. matches are as for [clauses.Merge.Unmatched].
func (c *MergeCall) eachInserted(v *View, matches iter.Seq[int64], use func(arrow.RecordBatch) error) error {
	return c.compiled.Unmatched(matches, func(clause *clauses.Clause, sources []int) error {
		table, err := v.forInserts()
		if err != nil {
			return err
		}
		pairs := c.compiled.Pairs(nil, nil, sources)
		defer pairs.Release()
		values, err := clause.Set.Values(pairs, c.allocator())
		if err != nil {
			return pairs.InSource(err)
		}
		defer values.Release()
		given, err := c.withMissing(clause, values, sources, func(string) bool { return true })
		if err != nil {
			return err
		}
		defer given.Release()
		stored, err := table.Conform(given, c.allocator())
		if err != nil {
			return pairs.InSource(err)
		}
		defer stored.Release()
		return use(stored)
	})
}

// withMissing marks the values that * didn't find, in the columns that may lack them. The caller releases the result.
func (c *MergeCall) withMissing(
	clause *clauses.Clause, values arrow.RecordBatch, sources []int, mayLack func(column string) bool,
) (arrow.RecordBatch, error) {
	given, err := c.unevenColumns(clause, sources)
	if err != nil {
		return nil, err
	}
	if given == nil {
		values.Retain()
		return values, nil
	}
	defer given.Release()
	columns := slices.Clone(values.Columns())
	for i, a := range columns {
		if at := indexOf(given.Schema(), values.ColumnName(i), 0); at >= 0 && mayLack(values.ColumnName(i)) {
			columns[i] = datacolumn.MarkMissing(a, datacolumn.Missing(given.Column(at)))
			defer columns[i].Release()
		}
	}
	return array.NewRecordBatch(values.Schema(), columns, values.NumRows()), nil
}
