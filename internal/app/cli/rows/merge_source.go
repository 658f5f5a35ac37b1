package rows

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/predicate"
)

// findSourceColumns sets m.columns to the columns of the input. There are none if it is JSON without a row.
func (m *merging) findSourceColumns(ctx context.Context) error {
	implied := m.impliedTypes()
	m.columns = m.sourceTypes(implied)
	if err := m.findColumns(ctx); err != nil || m.columns.NumFields() == 0 {
		return err
	}
	isText := func(f arrow.Field) bool { return m.input.IsText(f.Name) }
	switch {
	case m.input.HasJSON():
		m.columns = merged(m.columns.Fields(), m.declared)
	case len(implied) > 0 && !slices.ContainsFunc(m.columns.Fields(), isText): // Parquet and Arrow have their own types
		m.columns = m.sourceTypes(nil)
		return m.findColumns(ctx)
	}
	return nil
}

// readSource returns all rows of the input. The caller releases the result.
func (m *merging) readSource(ctx context.Context) (arrow.RecordBatch, error) {
	m.input.begin("read")
	defer m.input.bar.End()
	whole, err := m.input.Whole(ctx, m.columns)
	if err != nil {
		return nil, err
	}
	if whole.NumRows() == 0 { // it still needs the columns that the statement may name
		whole.Release()
		empty := array.NewRecordBuilder(memory.DefaultAllocator, m.columns)
		defer empty.Release()
		whole = empty.NewRecordBatch()
	}
	defer whole.Release()
	return m.withVoids(whole), nil
}

// withVoids returns a batch whose columns without a type or a value are void, which fits any use. Those that the table
// gets stay strings, as with append --add-columns. The caller releases the result.
func (m *merging) withVoids(batch arrow.RecordBatch) arrow.RecordBatch {
	added := clauses.NewColumns(m.statement, m.target, batch.Schema())
	fields := batch.Schema().Fields()
	columns := slices.Clone(batch.Columns())
	defer datacolumn.Release(columns)
	for i, a := range columns {
		if name := fields[i].Name; m.input.IsUntyped(name) && a.NullN() == a.Len() && !added.HasField(name) {
			fields[i].Type = arrow.Null
			columns[i] = array.NewNull(a.Len())
		} else {
			a.Retain()
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, batch.NumRows())
}

// adviseSchema adds the remedy to an error about a column that the source lacks, if JSON may just have left it out.
func (m *merging) adviseSchema(err error) error {
	isLacking := strings.Contains(err.Error(), "the source lacks") ||
		strings.Contains(err.Error(), "in the source: no column")
	if !isLacking || !m.input.HasJSON() {
		return err
	}
	have := m.source.Schema()
	var needed []arrow.Field
	known := m.sourceTypes(m.impliedTypes()).Fields()
	for _, name := range m.statement.SourceNames(m.target) {
		if f, ok := fieldAt(known, []string{name}); ok {
			needed = append(needed, f)
		} else {
			needed = append(needed, arrow.Field{Name: name, Type: arrow.BinaryTypes.String})
		}
	}
	if slices.ContainsFunc(m.statement.Clauses, func(c predicate.MergeClause) bool { return c.Star }) {
		needed = merged(needed, m.lackingColumns(have)).Fields()
	}
	needed = slices.DeleteFunc(needed, func(f arrow.Field) bool { return base.HasColumn(have.Fields(), f.Name) })
	if len(needed) == 0 {
		return err
	}
	return fmt.Errorf("%w (JSON has only the columns whose keys occur: if all objects may lack some, declare them, "+
		"as in %s)", err, rowfile.SchemaFlag(declarations(needed...)...))
}
