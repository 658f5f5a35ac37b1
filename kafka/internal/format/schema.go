package format

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
)

// A Schema has the fields that a message declares for its row.
type Schema struct {
	Fields []Field
}

// A Field is a column of the source.
type Field struct {
	arrow.Field        // as a column of a table, which is nullable
	Meaning     string // the name of its logical type, or of that of its elements, such as io.debezium.time.MicroTime
	Required    bool   // NOT NULL in the source
	// Parameters have the details of the type, such as a length or the values of an enum.
	Parameters map[string]string

	// Default is a value as Event.Row would have it, or empty. If the database computes the default, as for now(),
	// Debezium declares a blank value, such as 0 or a time in 1970.
	Default        string
	DefaultIsBlank bool
	// DefaultIsLongInterval is set if the default may have had months.
	DefaultIsLongInterval bool
}

// Columns returns the fields as columns of a table.
func (s *Schema) Columns() []arrow.Field {
	var columns []arrow.Field
	for _, f := range s.Fields {
		columns = append(columns, f.Field)
	}
	return columns
}

// DefaultIsComputed reports whether the default can only stand for a function, because nobody would choose it.
func (f Field) DefaultIsComputed() bool {
	name := strings.ToLower(f.Meaning)
	isTime := strings.Contains(name, "time") || strings.Contains(name, "date")
	return f.DefaultIsBlank && (isTime || strings.Contains(name, "uuid"))
}

// DefaultIsCertain reports whether the database has exactly the declared default. For MySQL, Debezium takes it from the
// text of a statement, and knows nothing of the session's time zone, of escapes, padding and rounding, or of the ways
// to name the value of an enum.
func (f Field) DefaultIsCertain(source *Source) bool {
	if !source.IsMySQL() || f.DefaultIsComputed() {
		return !f.DefaultIsComputed()
	}
	text := gjson.Parse(f.Default).Str
	if allowed, isEnum := f.Parameters[AllowedParameter]; isEnum && text != "" {
		return slices.Contains(strings.Split(allowed, ","), text) && !strings.ContainsAny(text, escapes)
	}
	switch f.Type.ID() {
	case arrow.BINARY:
		return false
	case arrow.TIMESTAMP:
		return f.Type == localTime && !strings.Contains(text, ".")
	case arrow.STRING:
		return !strings.ContainsAny(text, escapes) && !strings.HasSuffix(text, " ") && !strings.HasPrefix(text, "0x")
	}
	return true
}

// escapes has the characters that may not stand for themselves in a string of SQL.
const escapes = `'"\`

func newSchema(columns []arrow.Field, types map[string]*dataType) *Schema {
	s := &Schema{}
	for _, column := range columns {
		t := types[column.Name]
		f := Field{Field: column, Meaning: t.Name, Required: !t.Optional}
		f.Parameters = map[string]string{}
		for name, value := range t.Parameters {
			f.Parameters[name] = fmt.Sprint(value)
		}
		if t.Items != nil && t.Name == "" {
			f.Meaning = t.Items.Name
		}
		if t.hasDefault() {
			value := gjson.ParseBytes(t.Default)
			text, _ := t.appendValue(nil, value, RefuseInfinity) // a default that no column can hold counts as none
			f.Default = string(text)
			f.DefaultIsBlank = isBlank(value)
			f.DefaultIsLongInterval = t.hasLongInterval(value)
		}
		s.Fields = append(s.Fields, f)
	}
	return s
}

// hasDefault reports whether a field has a default that is not null, in the form of its values.
func (t *dataType) hasDefault() bool {
	return len(t.Default) > 0 && string(t.Default) != "null" && !t.hasBranches()
}
