package rows

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/schema"
)

// chooseOrder prepares --order-by. A type of string in --schema says that its values are text.
func (f *upsertFlags) chooseOrder(l *load, batch arrow.RecordBatch) error {
	if f.o.OrderBy == "" {
		return nil
	}
	order := columnNamed(batch, f.o.OrderBy)
	if order == nil {
		return f.dropOrder(batch)
	}
	isText := func(field arrow.Field) bool {
		return strings.EqualFold(field.Name, f.o.OrderBy) && field.Type.ID() == arrow.STRING
	}
	// Without --zone, the table has the zone UTC, which must not decide between a local time and an instant.
	f.o.CompareText = change.OrderOfTexts(f.o.OrderBy, l.Options.Zone)
	if slices.ContainsFunc(l.declared, isText) {
		f.o.CompareText = live.CompareBytes
	}
	if key := f.keyOfIgnoredDelete(batch, order); key != "" {
		return fmt.Errorf("the delete of the key %s has no value for %s, so any other row with that key would win: "+
			"give it one", key, schema.QuoteName(f.o.OrderBy))
	}
	return nil
}

// dropOrder lets an input lack the column of --order-by if it only deletes, because no order changes its result.
func (f *upsertFlags) dropOrder(batch arrow.RecordBatch) error {
	deletes := f.deletes(batch)
	for row := range int(batch.NumRows()) {
		if !deletes(row) || f.o.KeepNewer {
			return noColumn(f.o.OrderBy)
		}
	}
	f.o.OrderBy = ""
	f.o.KeepNewer = false
	return nil
}

// keyOfIgnoredDelete returns the key of a delete that could lose only because it has no value in a column, or else "".
func (f *upsertFlags) keyOfIgnoredDelete(batch arrow.RecordBatch, order arrow.Array) string {
	deletes := f.deletes(batch)
	texts, isText := order.(*array.String)
	hasOrder := func(row int) bool {
		return order.IsValid(row) && (!isText || strings.TrimSpace(texts.Value(row)) != "")
	}
	var unordered []int
	for row := range order.Len() {
		if deletes(row) && !hasOrder(row) {
			unordered = append(unordered, row)
		}
	}
	if len(unordered) == 0 {
		return ""
	}
	keys := columnsOf(batch, f.o.Keys)
	defer keys.Release()
	if f.o.KeepNewer { // the rows of the table take part
		return keyText(keys, unordered[0])
	}
	return keyWithRival(keys, unordered, func(row int) bool { return hasOrder(row) && !deletes(row) })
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
