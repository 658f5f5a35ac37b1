package base

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/schema"
)

func KeyAndValue(flag, text string) (key, value string, err error) {
	key, value, ok := cutOutsideQuotes(text, '=')
	if key = strings.TrimSpace(key); !ok || key == "" {
		return "", "", Usagef("%s %q: give a name, = and a value", flag, text)
	}
	return key, value, nil
}

// KeysAndValues reads the values of a repeated flag that has the form KEY=VALUE.
func KeysAndValues(flag string, texts []string) (map[string]string, error) {
	all := map[string]string{}
	for _, text := range texts {
		key, value, err := KeyAndValue(flag, text)
		if err != nil {
			return nil, err
		}
		if earlier, ok := all[key]; ok && earlier != value {
			return nil, Usagef("%s has %s twice, as %.60q and as %.60q: give it once", flag, key, earlier, value)
		}
		all[key] = value
	}
	return all, nil
}

// columnRule matches what CREATE TABLE allows after the type of a column, to compute its values.
var columnRule = lazy.Regexp(`(?i)[\w)>]\s+(?:generated|default)\s`)

// ParseColumns reads columns as CREATE TABLE has them.
func ParseColumns(flag, ddl string) ([]arrow.Field, error) {
	asType := "struct<" + ddl + ">"
	t, err := schema.ParseType(asType)
	var columns []arrow.Field
	for i := 0; err == nil && i < len(t.Nested.Fields); i++ {
		var f arrow.Field
		f, err = datacolumn.ArrowField(datacolumn.StorageField(t.Nested.Fields[i]))
		columns = append(columns, f)
	}
	if err != nil {
		advice := "give columns such as 'id bigint, `unit price` decimal(9,2)'"
		if columnRule().MatchString(ddl) {
			advice = "the command can't create identity columns, generated columns or defaults: " +
				"use Spark, or see docs/features.md"
		}
		reason := strings.Replace(err.Error(), strconv.Quote(asType), strconv.Quote(ddl), 1)
		return nil, InputError{Err: fmt.Errorf("%s: %s: %s", flag, reason, advice)}
	}
	// Arrow's types would lose these.
	if HasType(t, func(t schema.Type) bool { return t.Collation != "" }) {
		return nil, Usagef("%s %q: deltaskip can't create a column with a collation: leave out COLLATE, "+
			"or add the column with Spark", flag, ddl)
	}
	if HasType(t, func(t schema.Type) bool { return t.Kind == schema.Interval }) {
		return nil, Usagef("%s %q: deltaskip can't create a column of intervals: use int for months or bigint for "+
			"microseconds, or add the column with Spark", flag, ddl)
	}
	if HasType(t, func(t schema.Type) bool { return t.Kind == schema.Void }) {
		return nil, Usagef("%s %q: deltaskip can't create a field of the type void: leave it out", flag, ddl)
	}
	return columns, nil
}

// HasType reports whether a type, or one at any depth in it, matches.
func HasType(t schema.Type, matches func(schema.Type) bool) bool {
	if matches(t) {
		return true
	}
	if t.Nested == nil {
		return false
	}
	return HasType(t.Nested.Key, matches) || HasType(t.Nested.Elem, matches) ||
		slices.ContainsFunc(t.Nested.Fields, func(f *schema.Field) bool { return HasType(f.Type, matches) })
}

// pathAndRest splits text at the first blank outside back quotes.
var pathAndRest = lazy.Regexp("^\\s*((?:`[^`]*`|[^`\\s])+)\\s+(\\S.*)$")

// ColumnAndType reads the path of a column and a type, such as "address.zip string".
func ColumnAndType(flag, text string) (column string, t arrow.DataType, err error) {
	parts := pathAndRest().FindStringSubmatch(text)
	if parts == nil {
		return "", nil, Usagef("%s %q: give a column and its new type, such as 'id bigint'", flag, text)
	}
	column, ddl := parts[1], parts[2]
	fields, err := ParseColumns(flag, "c "+ddl)
	if err != nil {
		return "", nil, err
	}
	lower := strings.ToLower(ddl)
	hasSpelling := strings.Contains(lower, "char") || strings.Contains(lower, "collate")
	if len(fields) != 1 || !fields[0].Nullable || hasSpelling {
		return "", nil, Usagef("%s %q: give one column, and a type without a length, a collation or NOT NULL",
			flag, text)
	}
	return column, fields[0].Type, nil
}

func HasColumn(fields []arrow.Field, name string) bool {
	return slices.ContainsFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
}
