package change

import (
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/schema"
)

// findOrder reads the column OrderBy. asStored says that it is compared with the table's column of that name.
func (m *member) findOrder(asStored bool) (err error) {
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
	case asStored:
		c, err := m.upsert.view.Schema.Lookup(m.o.OrderBy)
		if err == nil {
			m.orderColumn = m.upsert.view.Files.ArrowSchema().FieldIndices(c.Field.Name)
			m.orderType = c.Type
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

// byAge compares two rows of the batch by OrderBy.
func (m *member) byAge(a, b int32) int {
	switch {
	case m.isNewer(a, b):
		return 1
	case m.isNewer(b, a):
		return -1
	}
	return 0
}

const lacksOrder = "the row lacks the column of OrderBy, and competes with a row that has a value: give it one"

// isNewer reports whether one row of the batch has a larger value of OrderBy than another. If the two have no order,
// admit fails the call, so the answer has no effect.
func (m *member) isNewer(a, b int32) (newer bool) {
	switch {
	case m.unordered != nil:
	case bitset.Has(m.withoutOrder, int(a)) && m.order.IsValid(int(b)):
		m.unordered = m.keyError(int(a), lacksOrder)
	default:
		newer, m.unordered = m.exceeds(value{m.order, int(a)}, int(b))
	}
	return newer
}

// exceeds reports whether a value is larger than that of OrderBy in a row of the batch. NULL is smallest.
func (m *member) exceeds(v value, row int) (bool, error) {
	switch {
	case v.isNull():
		return false, nil
	case bitset.Has(m.withoutOrder, row):
		return false, m.keyError(row, lacksOrder)
	case m.order.IsNull(row):
		return true, nil
	}
	switch own := m.order.(type) {
	case *array.Int64:
		return v.array.(*array.Int64).Value(v.i) > own.Value(row), nil
	case *array.Timestamp:
		return v.array.(*array.Timestamp).Value(v.i) > own.Value(row), nil
	case *array.String:
		order, err := m.compareText(v.array.(*array.String).Value(v.i), own.Value(row))
		if err != nil {
			return false, m.keyError(row, err.Error())
		}
		return order > 0, nil
	}
	return cell.At(v.array, m.orderType, v.i).Compare(cell.At(m.order, m.orderType, row)) > 0, nil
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
