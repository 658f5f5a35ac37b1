package change

import (
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/radix"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/schema"
)

// findOrder reads the column OrderBy.
func (m *member) findOrder() (err error) {
	if m.o.OrderBy == "" {
		return nil
	}
	if m.order, err = m.plainColumn(m.batch, m.o.OrderBy); err != nil {
		return err
	}
	if m.compareText = m.o.CompareText; m.compareText == nil {
		m.compareText = OrderOfTexts(m.o.OrderBy, m.upsert.view.Txn.Env.Zone)
	}
	if !m.o.EraseMissing { // which says that a missing value is NULL
		m.withoutOrder = datacolumn.Missing(m.order)
	}
	switch {
	case m.o.KeepNewer:
		c, err := m.upsert.view.Schema.Lookup(m.o.OrderBy)
		if err == nil {
			m.orderField, m.orderType = c.Field.Name, c.Type
			m.order, err = m.storedForm(c, m.order)
		}
		if err != nil {
			return fmt.Errorf("KeepNewer compares rows by the column OrderBy: %w", err)
		}
	case m.order.DataType().ID() == arrow.TIMESTAMP: // any unit will do, and nanoseconds must not be lost
		m.orderType = schema.Type{Kind: schema.Timestamp}
		return nil
	default:
		field := arrow.Field{Name: m.o.OrderBy, Type: m.order.DataType(), Nullable: true}
		fields, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{field}, nil))
		if err != nil {
			return fmt.Errorf("OrderBy: %w", err)
		}
		m.orderType = fields[0].Type
	}
	if m.order, err = keys.Convert(m.order, m.orderType, m.upsert.mem); err != nil {
		return fmt.Errorf("OrderBy: %w", err)
	}
	m.upsert.own(m.order)
	return nil
}

// sortCounting sorts the rows that count by their keys' numbers, and those of one key from the oldest to the newest.
func (m *member) sortCounting() {
	pairs := make([]int64, len(m.counting))
	for i, row := range m.counting {
		pairs[i] = int64(m.keyOf[row])<<32 | int64(row)
	}
	radix.SortNumbers(pairs)
	for i, pair := range pairs {
		m.counting[i] = int32(pair)
	}
	for start, end := 0, 0; start < len(pairs); start = end {
		key := pairs[start] >> 32
		for end < len(pairs) && pairs[end]>>32 == key {
			end++
		}
		if key != keys.None {
			slices.SortStableFunc(m.counting[start:end], m.byAge)
		}
	}
}

// byAge compares two rows of the batch by OrderBy.
func (m *member) byAge(a, b int32) int {
	switch {
	case m.isNewer(m.order, int(a), int(b)):
		return 1
	case m.isNewer(m.order, int(b), int(a)):
		return -1
	}
	return 0
}

// isNewer reports whether value i of an array is larger than the value OrderBy in a row of the batch. NULL is smallest.
// If the two have no order, admit or settle fails the call, so the answer has no effect.
func (m *member) isNewer(a arrow.Array, i, row int) bool {
	const lacksOrder = "the row lacks the column of OrderBy, and competes with a row that has a value: give it one"
	switch {
	case a.IsValid(i) && bitset.Has(m.withoutOrder, row):
		m.refuseOrder(row, lacksOrder)
	case a == m.order && a.IsValid(row) && bitset.Has(m.withoutOrder, i):
		m.refuseOrder(i, lacksOrder)
	}
	if a.IsNull(i) || m.order.IsNull(row) {
		return a.IsValid(i)
	}
	texts, isText := m.order.(*array.String)
	if !isText {
		return cell.At(a, m.orderType, i).Compare(cell.At(m.order, m.orderType, row)) > 0
	}
	order, err := m.compareText(a.(*array.String).Value(i), texts.Value(row))
	if err != nil {
		m.refuseOrder(row, err.Error())
		return true
	}
	return order > 0
}

// OrderOfTexts returns the default of CompareText for a column. zone is that of local times, and may be nil.
func OrderOfTexts(column string, zone *time.Location) func(a, b string) (int, error) {
	return func(a, b string) (int, error) {
		order, err := rowbuild.CompareTexts(a, b, zone)
		if err != nil {
			return 0, fmt.Errorf("column %s has %.60q and %.60q, whose order is unclear: %w; "+
				"or, if they sort as plain text, say so with CompareText: CompareBytes",
				schema.QuoteName(column), a, b, err)
		}
		return order, nil
	}
}

// refuseOrder notes why a row can't be ordered, unless an earlier one couldn't.
func (m *member) refuseOrder(row int, reason string) {
	m.upsert.mu.Lock()
	defer m.upsert.mu.Unlock()
	if m.unordered == nil {
		m.unordered = m.keyError(row, reason)
	}
}
