package rows

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// Only some JSON objects may have a field. Spark means NULL by that, and a patch means that the value stays. Without
// --partial, each row is complete, so the field is NULL. With it, an upsert fails if the two readings give other rows.

// checkUnevenFields returns an error if --partial would erase the value of a field that only some objects have.
func (f *upsertFlags) checkUnevenFields(ctx context.Context, l *load, batch arrow.RecordBatch) error {
	if !f.o.Partial || f.o.InsertOnly || l.table == nil {
		return nil
	}
	for c, column := range batch.Schema().Fields() {
		for _, below := range l.input.UnevenFields(column.Name) {
			field, ok := findField(batch.Column(c), column.Name, below)
			if !ok {
				continue
			}
			key, err := f.keyThatLoses(ctx, l, batch, field)
			if err != nil {
				return l.explain(err, 0)
			}
			if key != "" {
				return fmt.Errorf("only some rows of the input have the field %s, and the key %s would lose its "+
					"value: give all rows the same fields, with null to erase a value", field.path, key)
			}
		}
	}
	return nil
}

// checkGaps returns an error if a row could lose its value in a column that its whole file lacks. The upsert itself
// can't see that, because the batch has the column.
func (f *upsertFlags) checkGaps(ctx context.Context, l *load, batch arrow.RecordBatch) error {
	if f.o.EraseMissing || f.o.InsertOnly || l.table == nil {
		return nil
	}
	keys := columnsOf(batch, f.o.Keys)
	defer keys.Release()
	deletes := f.deletes(batch)
	erasable := l.lacking(keys.Schema()) // the table's other columns, except those that it computes
	for _, gap := range l.input.Gaps(batch.Schema()) {
		name := schema.QuoteName(batch.ColumnName(gap.Column))
		if !slices.Contains(erasable, name) {
			continue
		}
		var rows []int
		for row := gap.First; row < gap.End; row++ {
			if !deletes(row) {
				rows = append(rows, row)
			}
		}
		key, err := f.keyWithStoredValue(ctx, l, keys, rows, name)
		if err != nil {
			return l.explain(err, 0)
		}
		if key != "" {
			return fmt.Errorf("%s: its rows, apart from deletes, lack the column %s, and the key %s could lose its "+
				"value: give them that column, or add --partial=false to erase the value", gap.Source, name, key)
		}
	}
	return nil
}

// A structField is a field of the structs in a column.
type structField struct {
	path    string // as in SQL
	structs arrow.Array
	values  arrow.Array
}

// findField follows the names of fields below a column. It reports false if one is missing.
func findField(column arrow.Array, name string, below []string) (structField, bool) {
	field := structField{path: schema.QuoteName(name), values: column}
	for _, name := range below {
		structs, ok := field.values.(*array.Struct)
		if !ok {
			return field, false
		}
		fields := structs.DataType().(*arrow.StructType).Fields()
		i := slices.IndexFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
		if i < 0 {
			return field, false
		}
		field = structField{field.path + "." + schema.QuoteName(fields[i].Name), structs, structs.Field(i)}
	}
	return field, true
}

// keyThatLoses returns a key whose row has NULL in a field, while the table or another row of the input has a value
// there. It returns "" if there is none.
func (f *upsertFlags) keyThatLoses(
	ctx context.Context, l *load, batch arrow.RecordBatch, field structField,
) (string, error) {
	keys := columnsOf(batch, f.o.Keys)
	defer keys.Release()
	var nulls []int
	for row := range field.values.Len() {
		if field.structs.IsValid(row) && field.values.IsNull(row) {
			nulls = append(nulls, row)
		}
	}
	if f.o.OrderBy != "" { // otherwise no key has two rows
		if key := keyWithRival(keys, nulls, field.values.IsValid); key != "" {
			return key, nil
		}
	}
	return f.keyWithStoredValue(ctx, l, keys, nulls, field.path)
}

// keyWithStoredValue returns the key of one of some rows if the table has a value for it at a path, or else "".
func (f *upsertFlags) keyWithStoredValue(
	ctx context.Context, l *load, keys arrow.RecordBatch, rows []int, path string,
) (string, error) {
	if len(rows) == 0 {
		return "", nil
	}
	columns := make([]arrow.Array, keys.NumCols())
	defer datacolumn.Release(columns)
	for c := range columns {
		var err error
		if columns[c], err = datacolumn.Take(keys.Column(c), rows, memory.DefaultAllocator); err != nil {
			return "", err
		}
	}
	wanted := array.NewRecordBatch(keys.Schema(), columns, int64(len(rows)))
	defer wanted.Release()
	q := live.Query{Keys: wanted, Where: path + " IS NOT NULL", Columns: f.o.Keys, Limit: 1}
	for found, err := range l.table.Scan(ctx, q) {
		if err != nil {
			return "", err
		}
		if found.NumRows() > 0 {
			return keyText(found, 0), nil
		}
	}
	return "", nil
}

// keyWithRival returns the key of one of some rows if another row with that key is a rival, or else "".
func keyWithRival(keys arrow.RecordBatch, rows []int, isRival func(row int) bool) string {
	wanted := map[string]bool{}
	for _, row := range rows {
		wanted[keyText(keys, row)] = true
	}
	for row := range int(keys.NumRows()) {
		if isRival(row) && wanted[keyText(keys, row)] {
			return keyText(keys, row)
		}
	}
	return ""
}

// keyText returns a row of key columns as a text such as "shop = 7, id = 2".
func keyText(keys arrow.RecordBatch, row int) string {
	var parts []string
	for c, values := range keys.Columns() {
		parts = append(parts, schema.QuoteName(keys.ColumnName(c))+" = "+values.ValueStr(row))
	}
	return strings.Join(parts, ", ")
}
