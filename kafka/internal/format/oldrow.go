package format

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// OldRow returns what an update or a delete proves about its row before the change: a JSON object with the key and some
// other columns, and the names of those. It leaves out each value that Debezium may have made up.
func (d *Decoder) OldRow(e *Event) (row []byte, columns []string) {
	key := e.Key
	if e.OldKey != nil {
		key = e.OldKey
	}
	if e.rowType == nil || !e.before.IsObject() {
		return key, nil
	}
	isWhole := d.hasWholeOldRow(e)
	row = bytes.Clone(bytes.TrimSuffix(key, []byte("}")))
	for name, value := range e.before.ForEach {
		t := e.rowType.field(name.Str)
		if t == nil || d.isKey(name.Str) || d.placeholders.has(value) {
			continue
		}
		if !isWhole {
			_, next := member(e.after, name.Str)
			if next.Raw != value.Raw || t.mayBeMadeUp(value) {
				continue
			}
		}
		text, err := t.appendValue(nil, value, d.Infinity)
		if err != nil {
			continue // no table has this value
		}
		row = append(appendName(appendComma(row), name.Raw), text...)
		columns = append(columns, strings.Clone(name.Str))
	}
	return append(row, '}'), columns
}

func (d *Decoder) isKey(column string) bool {
	return slices.ContainsFunc(d.Keys, func(key string) bool { return strings.EqualFold(key, column) })
}

// hasWholeOldRow reports whether even the NULLs and blanks of the old row are real. In PostgreSQL, only REPLICA
// IDENTITY FULL includes nullable columns. SQL Server and Oracle leave out large values.
func (d *Decoder) hasWholeOldRow(e *Event) bool {
	if e.Source == nil || e.Source.Connector != "postgresql" {
		return e.Source.IsMySQL()
	}
	for name, value := range e.before.ForEach {
		t := e.rowType.field(name.Str)
		if t != nil && t.Optional && !d.isKey(name.Str) && !d.placeholders.has(value) && !t.mayBeMadeUp(value) {
			return true
		}
	}
	return false
}

// mayBeMadeUp reports whether Debezium or Kafka Connect would send a value in place of one that it doesn't know.
func (t *dataType) mayBeMadeUp(v gjson.Result) bool {
	return isBlank(v) || t.hasDefault() && v.String() == gjson.ParseBytes(t.Default).String()
}
