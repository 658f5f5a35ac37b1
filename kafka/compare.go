package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/records"
)

// A finding is a false claim. It has no values, because it ends in the log.
type finding struct {
	claim
	fault string
}

const (
	missingRow = "a row is missing"
	surplusRow = "a deleted row is still there"
)

// A textRow has some values of a row as texts, by the table's names of their columns. nil is NULL.
type textRow map[string]*string

// compare returns the false claims of a batch. A row is as the batch's last event before the claim has left it, or else
// as the table has it.
func (b *builder) compare(
	ctx context.Context, full *batch, claims []claim, claimed arrow.RecordBatch,
) ([]finding, error) {
	keys, err := b.keyTexts(claimed)
	if err != nil {
		return nil, err
	}
	before, err := b.predecessors(full, claims, keys)
	if err != nil {
		return nil, err
	}
	var columns []string
	for _, f := range b.columns {
		if slices.ContainsFunc(claims, func(c claim) bool { return hasName(c.columns, f.Name) }) {
			columns = append(columns, f.Name)
		}
	}
	stored, err := b.storedRows(ctx, claimed, columns)
	if err != nil {
		return nil, fmt.Errorf("reading rows to check them: %w", err)
	}

	var found []finding
	for i, c := range claims {
		actual := stored[keys[i]]
		if row := before[i]; row >= 0 {
			if full.extras[row].resent {
				continue // it may or may not replace the table's row
			}
			actual, err = writtenRow(full, row, c.columns)
			if err != nil {
				return nil, err
			}
		}
		expected, err := textsOf(claimed, i, c.columns)
		if err != nil {
			return nil, err
		}
		for _, fault := range b.faults(c, expected, actual) {
			found = append(found, finding{claim: c, fault: fault})
		}
	}
	return found, nil
}

// faults says how a row contradicts a claim. actual is nil if there is no row.
func (b *builder) faults(c claim, expected, actual textRow) (faults []string) {
	switch {
	case actual != nil && c.op == "c":
		return []string{surplusRow}
	case actual == nil && (c.op == "u" || c.op == "d"):
		return []string{missingRow}
	}
	for name, want := range expected {
		got, isKnown := actual[name]
		if isKnown && !b.isSameValue(name, got, want, c.isMySQL) {
			faults = append(faults, fmt.Sprintf("the column %q has a wrong value", name))
		}
	}
	return faults
}

// floatError covers MySQL's snapshots, which round a FLOAT to six digits.
const floatError = 1e-5

// isSameValue allows for the ways in which a snapshot and the log spell one value.
func (b *builder) isSameValue(column string, x, y *string, isMySQL bool) bool {
	if x == nil || y == nil {
		return x == y
	}
	if *x == *y {
		return true
	}
	kind := b.columns[indexOf(b.columns, column)].Type.ID()
	field, _ := fieldNamed(b.fields.Fields, column)
	switch {
	case arrow.IsFloating(kind):
		m, _ := strconv.ParseFloat(*x, 64)
		n, _ := strconv.ParseFloat(*y, 64)
		return m == n || isMySQL && math.Abs(m-n) <= floatError*math.Abs(n)
	case isDecimal(field.Meaning) && kind == arrow.STRING:
		return withoutTrailingZeros(*x) == withoutTrailingZeros(*y)
	case arrow.IsNested(kind) || field.Meaning == jsonMeaning:
		var m, n any
		return json.Unmarshal([]byte(*x), &m) == nil && json.Unmarshal([]byte(*y), &n) == nil && reflect.DeepEqual(m, n)
	}
	return false
}

func withoutTrailingZeros(number string) string {
	whole, fraction, _ := strings.Cut(number, ".")
	return whole + "." + strings.TrimRight(fraction, "0")
}

// predecessors returns for each claim the last row of the batch before it that has its key, or -1.
func (b *builder) predecessors(full *batch, claims []claim, keys []string) ([]int, error) {
	written, err := b.keyTexts(full.rows.NewSlice(0, int64(claims[len(claims)-1].row)))
	if err != nil {
		return nil, err
	}
	last := map[string]int{}
	for _, key := range keys {
		last[key] = -1
	}
	var rows []int
	row := 0
	for i, c := range claims {
		for ; row < c.row; row++ {
			if _, isClaimed := last[written[row]]; isClaimed {
				last[written[row]] = row
			}
		}
		rows = append(rows, last[keys[i]])
	}
	return rows, nil
}

// writtenRow returns the values that a row of a batch sets in some columns, or nil if it is a delete.
func writtenRow(full *batch, row int, columns []string) (textRow, error) {
	x := full.extras[row]
	if x.Deleted {
		return nil, nil
	}
	isUnchanged := func(name string) bool { return hasName(x.Unchanged, name) }
	return textsOf(full.rows, row, slices.DeleteFunc(slices.Clone(columns), isUnchanged))
}

// storedRows reads some columns of the table's rows that have the keys of wanted. It returns them by the texts of their
// keys.
func (b *builder) storedRows(
	ctx context.Context, wanted arrow.RecordBatch, columns []string,
) (map[string]textRow, error) {
	q := deltaskip.Query{Keys: b.keyColumns(wanted)}
	for _, f := range b.columns {
		if hasName(columns, f.Name) || hasName(b.config.Keys, f.Name) {
			q.Columns = append(q.Columns, f.Name)
		}
	}
	stored := map[string]textRow{}
	for rows, err := range b.table.Scan(ctx, q) {
		if errors.Is(err, deltaskip.ErrKeyType) {
			return nil, fatalf("the table rejects the messages: %w", err)
		}
		if err != nil {
			return nil, err
		}
		keys, err := b.keyTexts(rows)
		if err != nil {
			return nil, err
		}
		for i, key := range keys {
			stored[key], err = textsOf(rows, i, q.Columns)
			if err != nil {
				return nil, err
			}
		}
	}
	return stored, nil
}

func (b *builder) keyColumns(rows arrow.RecordBatch) arrow.RecordBatch {
	var fields []arrow.Field
	var columns []arrow.Array
	for i, f := range rows.Schema().Fields() {
		if hasName(b.config.Keys, f.Name) {
			fields = append(fields, f)
			columns = append(columns, rows.Column(i))
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, rows.NumRows())
}

// keyTexts returns a text for the key of each row. Unlike the JSON of events, it has one spelling for each key.
func (b *builder) keyTexts(rows arrow.RecordBatch) ([]string, error) {
	keys := make([]string, rows.NumRows())
	columns := b.keyColumns(rows)
	defer columns.Release()
	for _, column := range columns.Columns() {
		texts, err := records.Texts(column)
		if err != nil {
			return nil, err
		}
		for i, text := range texts {
			keys[i] += strconv.Quote(text)
		}
	}
	return keys, nil
}

// textsOf returns the values of a row in those of some columns that it has.
func textsOf(rows arrow.RecordBatch, row int, columns []string) (textRow, error) {
	values := textRow{}
	for i, column := range rows.Columns() {
		name := rows.ColumnName(i)
		if !hasName(columns, name) {
			continue
		}
		if column.IsNull(row) {
			values[name] = nil
			continue
		}
		value := array.NewSlice(column, int64(row), int64(row)+1)
		texts, err := records.Texts(value)
		value.Release()
		if err != nil {
			return nil, err
		}
		values[name] = &texts[0]
	}
	return values, nil
}
