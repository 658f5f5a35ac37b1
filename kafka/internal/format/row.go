package format

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
)

// withRow completes an event with its row.
func (d *Decoder) withRow(e Event, row gjson.Result, t *dataType) (Event, error) {
	return d.withChangedRow(e, row, gjson.Result{}, t)
}

// withChangedRow is like withRow, for an event that may also have the row as it was before.
func (d *Decoder) withChangedRow(e Event, row, before gjson.Result, t *dataType) (Event, error) {
	if !row.IsObject() {
		return Event{}, errors.New("the row is missing, or is not an object")
	}
	if t != nil {
		e.Schema = t.schema
	}
	if len(d.Keys) > 0 {
		key, err := d.appendKey(d.key[:0], row, t)
		if err != nil {
			return Event{}, err
		}
		d.key = key
		e.Key = key
	}
	if e.Delete {
		e.Row = e.Key
		return e, nil
	}

	mayLackValues := (e.Op == "u" || e.Op == "" || e.OldKey != nil) && !before.IsObject()
	out := append(d.row[:0], '{')
	for name, value := range row.ForEach {
		if len(d.Keys) > 0 && d.placeholders.has(value) && !d.isLiteral(&e, before, name.Str) {
			_, value = member(before, name.Str)
			// An old row has blanks in the columns outside its replica identity.
			if isBlank(value) || d.placeholders.has(value) {
				e.Unchanged = append(e.Unchanged, strings.Clone(name.Str))
				continue
			}
		}
		field := t.field(name.Str)
		if field.hasLongInterval(value) {
			e.LongInterval = field.Field
		}
		var err error
		if e.Debezium {
			err = d.checkValue(&e, name.Str, value, field, mayLackValues)
		}
		if err == nil {
			out = appendName(appendComma(out), name.Raw)
			out, err = field.appendValue(out, value, d.Infinity)
		}
		if err != nil {
			return Event{}, fmt.Errorf("field %q: %w", name.Str, err)
		}
	}
	d.row = append(out, '}')
	e.Row = d.row
	return e, nil
}

// isLiteral reports whether a placeholder is the column's real value. If MySQL leaves a value out of its log, the old
// row lacks it too. The insert of a changed key has no old row, and so it lacks the value.
func (d *Decoder) isLiteral(e *Event, before gjson.Result, column string) bool {
	_, old := member(before, column)
	if !e.Source.IsMySQL() || d.placeholders.has(old) {
		return false
	}
	if e.OldKey != nil {
		e.Placeholder = strings.Clone(column)
		return true
	}
	d.doubts.tell(fmt.Sprintf(literalWarning, column))
	return true
}

// checkValue looks for signs that a value of a change event is not the one in the database.
func (d *Decoder) checkValue(e *Event, name string, value gjson.Result, t *dataType, mayLackValues bool) error {
	if t != nil {
		d.doubts.aboutDefault(e, value, t)
		switch {
		case !mayLackValues || !d.doubts.mayHideValue(value, t):
		case len(d.Keys) > 0:
			e.Blank = append(e.Blank, t.Field)
		default:
			d.doubts.tellOnce(toastWarning, t)
		}
		return nil
	}
	// With decimal.handling.mode=string, a number has a point. Without one, "1234" is -26588.24 in base64.
	if value.Type == gjson.String && !strings.Contains(value.Str, ".") {
		if column, ok := d.columnType(name).(arrow.DecimalType); ok && column.GetScale() > 0 {
			return errors.New("without its schema, a decimal in base64 can't be read: set schemas.enable=true")
		}
	}
	return nil
}

// isBlank reports whether a value is one that Debezium makes up if it doesn't know the real one.
func isBlank(v gjson.Result) bool {
	switch v.Type {
	case gjson.Null, gjson.False:
		return true
	case gjson.Number:
		return v.Num == 0
	case gjson.JSON:
		return v.Raw == "[]" || v.Raw == "{}"
	case gjson.String:
		return slices.Contains(blankTexts, v.Str) ||
			strings.HasPrefix(v.Str, "1970-01-01T00:00:00") ||
			strings.HasPrefix(v.Str, "00:00:00")
	}
	return false
}

// blankTexts are those of a string, JSON, a decimal, a UUID and a date.
var blankTexts = []string{"", "{}", "AA==", "00000000-0000-0000-0000-000000000000", "1970-01-01Z"}
