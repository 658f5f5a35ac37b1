package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
)

// An update may lack a large value that it left unchanged. With a placeholder, the row keeps the value that it has, so
// there must be such a row. Without a placeholder, the value looks like NULL, which is sure to be right only if the row
// had NULL before. Only the table can tell, so these updates are checked together, before their batch is committed.

const setFullIdentity = "Set REPLICA IDENTITY FULL on the source table"

func missingValue(column string) doubt {
	return doubt{
		loss: missingValues,
		reason: fmt.Sprintf("an update left the large value of %q unchanged, and the table has no row to take it from",
			column),
		remedy: "If the row is a dead letter, set --replay-dead-letters. " + setFullIdentity + forSentMessages,
	}
}

func erasedValue(column string) doubt {
	return doubt{
		loss: erasedValues,
		reason: fmt.Sprintf("an update would erase the value of %q. Debezium has no placeholder for its type, so a "+
			"large value that was left unchanged looks like NULL", column),
		remedy: "If the source has really set it to NULL, go on. " + setFullIdentity + forSentMessages,
	}
}

// expectLargeValues notes what the table must have for the event that has just joined the batch.
func (b *builder) expectLargeValues(e *event) {
	x := &b.batch.extras[len(b.batch.extras)-1]
	// The row of a repeated update may have been deleted since. Then that delete follows again.
	_, wasDeleted := b.mirror.deletes.of(e.key)
	isRepeated := (b.mayBeDone(e) || wasDeleted && !e.isFirstTime) && !b.replaying
	x.needsRow = len(x.Unchanged) > 0 && !isRepeated && !b.hasTold(missingValues)
	if !b.hasTold(erasedValues) {
		x.blank = b.columnsNamed(e.Blank)
	}
}

// columnsNamed returns some names as the table spells them. It leaves out a name that is no column.
func (b *builder) columnsNamed(names []string) (columns []string) {
	for _, name := range names {
		if i := indexOf(b.columns, name); i >= 0 {
			columns = append(columns, b.columns[i].Name)
		}
	}
	return columns
}

// checkLargeValues returns the [refusals] of the updates in a batch that would lose a large value. No commit may be
// running.
func (b *builder) checkLargeValues(ctx context.Context, full *batch) error {
	found, err := b.findLostValues(ctx, full)
	if err != nil {
		return cmp.Or(b.checkColumns(), err)
	}
	if len(found) == 0 {
		return nil
	}
	if err := b.refreshColumns(ctx); err != nil { // another instance may have truncated the table
		return err
	}
	refused := refusals{}
	for at, d := range found {
		if b.allow(d) != nil {
			refused[at] = d
		}
	}
	if len(refused) > 0 {
		return refused
	}
	return nil
}

// expectsTable reports whether a row is right only with a certain row in the table, or with none.
func (x extra) expectsTable() bool { return x.needsRow || len(x.blank) > 0 || x.added != nil }

// doubtfulRows returns the rows of a batch that have to be compared with the table's.
//
// Most updates only need a row to exist. A count shows that for all of them at once, and is much cheaper than reading.
func (b *builder) doubtfulRows(ctx context.Context, full *batch) ([]int, error) {
	if !slices.ContainsFunc(full.extras, extra.expectsTable) {
		return nil, nil
	}
	deleted := map[uint64]bool{}
	for _, x := range full.extras {
		if x.Deleted {
			deleted[x.key] = true
		}
	}
	var doubtful, counted []int
	isSeen := map[uint64]bool{}
	for i, x := range full.extras {
		switch {
		case len(x.blank) > 0, x.added != nil, x.needsRow && (x.key == 0 || deleted[x.key]):
			doubtful = append(doubtful, i)
		case x.needsRow && !isSeen[x.key]: // the later rows of a key find its first one
			counted = append(counted, i)
		}
		isSeen[x.key] = true
	}
	if len(counted) == 0 {
		return doubtful, nil
	}
	keys, err := takeRows(b.keyColumns(full.rows), counted)
	if err != nil {
		return nil, err
	}
	rows, err := b.table.Count(ctx, deltaskip.Query{Keys: keys})
	if errors.Is(err, deltaskip.ErrKeyType) {
		return nil, nil // the commit reports that
	}
	if err != nil {
		return nil, fmt.Errorf("counting the rows that keep their large values: %w", err)
	}
	if rows != int64(len(counted)) {
		doubtful = append(doubtful, counted...)
	}
	return doubtful, nil
}

// findLostValues applies the rows of a batch to the table's rows as the upsert will, but only for the keys of the
// doubtful rows, and only in some columns.
func (b *builder) findLostValues(ctx context.Context, full *batch) (map[position]doubt, error) {
	doubtful, err := b.doubtfulRows(ctx, full)
	if len(doubtful) == 0 || err != nil {
		return nil, err
	}
	var columns []string
	for _, i := range doubtful {
		for _, name := range full.extras[i].blank {
			if !slices.Contains(columns, name) {
				columns = append(columns, name)
			}
		}
	}
	keys, err := b.keyTexts(full.rows)
	if err != nil {
		return nil, err
	}
	wanted, err := takeRows(b.keyColumns(full.rows), doubtful)
	if err != nil {
		return nil, err
	}
	stored, err := b.storedRows(ctx, wanted, append(slices.Clone(columns), positionColumn))
	if err != nil {
		return nil, fmt.Errorf("reading the rows that keep their large values: %w", err)
	}

	histories := map[string][]int{}
	for _, i := range doubtful {
		histories[keys[i]] = nil
	}
	for i, key := range keys {
		if history, isWanted := histories[key]; isWanted {
			histories[key] = append(history, i)
		}
	}
	found := map[position]doubt{}
	for key, history := range histories {
		ofKey, err := findLossesOfKey(full, history, stored[key], columns)
		if err != nil {
			return nil, err
		}
		maps.Copy(found, ofKey)
	}
	return found, nil
}

// findLossesOfKey applies the rows of one key to its row in the table, which may be nil.
func findLossesOfKey(full *batch, history []int, row textRow, columns []string) (map[position]doubt, error) {
	slices.SortStableFunc(history, func(i, j int) int {
		return strings.Compare(full.extras[i].Position, full.extras[j].Position)
	})
	found := map[position]doubt{}
	storedPosition := row[positionColumn]
	for _, i := range history {
		x := full.extras[i]
		if storedPosition != nil && x.Position < *storedPosition {
			continue // the table's row is newer, and stays
		}
		if x.added.meets(row) {
			return map[position]doubt{x.position: replacedRow}, nil
		}
		if x.Deleted || len(x.Unchanged)+len(x.blank) == 0 {
			clear(found) // the wrong row never gets into the table
		}
		if x.Deleted {
			row = nil
			continue
		}
		if x.needsRow && row == nil {
			found[x.position] = missingValue(x.Unchanged[0])
		}
		written, err := writtenRow(full, i, columns)
		if err != nil {
			return nil, err
		}
		for _, name := range x.blank {
			if old := row[name]; old != nil && (written[name] == nil || *written[name] != *old) {
				found[x.position] = erasedValue(name)
			}
		}
		if row == nil {
			row = textRow{}
		}
		maps.Copy(row, written)
		row[positionColumn] = &x.Position
	}
	return found, nil
}

// takeRows returns some rows of a batch.
func takeRows(batch arrow.RecordBatch, rows []int) (arrow.RecordBatch, error) {
	var columns []arrow.Array
	for _, column := range batch.Columns() {
		var values []arrow.Array
		for _, row := range rows {
			values = append(values, array.NewSlice(column, int64(row), int64(row)+1))
		}
		taken, err := array.Concatenate(values, memory.DefaultAllocator)
		if err != nil {
			return nil, err
		}
		columns = append(columns, taken)
	}
	return array.NewRecordBatch(batch.Schema(), columns, int64(len(rows))), nil
}
