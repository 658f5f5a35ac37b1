package kafka

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/schema"
)

// A migration may change old rows, and sends no events for them. So each change of a field's declaration is reported,
// unless this file knows it to be harmless. types.go reports the changes that concern the column's type.

const (
	enumMeaning = "io.debezium.data.Enum"
	setMeaning  = "io.debezium.data.EnumSet"
	jsonMeaning = "io.debezium.data.Json"
)

// warnOfChanges compares the fields before and after a migration.
func (b *builder) warnOfChanges(e *event, before, after []sourceField) {
	for _, f := range after {
		earlier, isKnown := fieldNamed(before, f.Name)
		if !isKnown || indexOf(b.columns, f.Name) < 0 {
			continue
		}
		if hasName(b.config.Keys, f.Name) || !b.hasKeys() {
			earlier.Required = true // no key is NULL, and a log of changes keeps its old rows as they were
		}
		if change := riskyChange(earlier, f, e.Source); change != "" {
			b.warnf("the source has changed the column %q: %s. If that has rounded or replaced old values, "+
				"take a new snapshot", f.Name, change)
		}
	}
	if name := firstMoved(before, after); name != "" && b.hasKeys() {
		b.warnf("the column %q has another place in the source. If columns were renamed, or dropped and added "+
			"again, old rows have the wrong values: take a new snapshot", name)
	}
}

// riskyChange describes a change that may have touched old values. It returns "" if there is none.
func riskyChange(from, to sourceField, source *format.Source) string {
	fromType := parseType(from.Type)
	toType := parseType(to.Type)
	switch {
	case to.Required && !from.Required:
		return "it has become NOT NULL"
	case from.Meaning != to.Meaning && !keepsValues(from, to):
		return strings.TrimSpace("its type has become " + to.Type + " " + to.Meaning)
	case source.IsMySQL() && isExact(fromType) && isExact(toType) && !holds(toType, fromType):
		return "its type has become " + to.Type // outside its strict mode, MySQL clamps what is too large
	}
	for _, name := range slices.Sorted(maps.Keys(from.Parameters)) {
		value, stays := to.Parameters[name]
		if stays && value != from.Parameters[name] && !isHarmless(name, from, to) {
			return fmt.Sprintf("the parameter %q of its type has changed", name)
		}
	}
	return ""
}

// keepsValues reports whether old values stay right when a column gets another logical type.
func keepsValues(from, to sourceField) bool {
	times := []string{"io.debezium.time.Date", "io.debezium.time.Timestamp", "io.debezium.time.MicroTimestamp"}
	texts := []string{enumMeaning, setMeaning, "io.debezium.data.Uuid"}
	switch {
	case changesUnit(from.Meaning, to.Meaning):
		return true // a person has converted them
	case slices.Contains(times, from.Meaning):
		return slices.Index(times, from.Meaning) < slices.Index(times, to.Meaning)
	case slices.Contains(texts, from.Meaning):
		return to.Meaning == "" && to.Type == from.Type
	}
	isNumber := isDecimal(from.Meaning) || from.Meaning == "" && isExact(parseType(from.Type))
	return isNumber && (to.Meaning == "" || isDecimal(to.Meaning) && from.Type != to.Type)
}

func isDecimal(meaning string) bool { return strings.HasSuffix(strings.ToLower(meaning), "decimal") }

// isHarmless reports whether old values stay right when a parameter changes.
func isHarmless(parameter string, from, to sourceField) bool {
	before := from.Parameters[parameter]
	after := to.Parameters[parameter]
	switch parameter {
	case "__debezium.source.column.comment":
		return true
	case format.AllowedParameter:
		if to.Meaning == setMeaning { // a set lists its members in the order of the declaration
			return strings.HasPrefix(after, before+",")
		}
		allowed := strings.Split(after, ",")
		isGone := func(value string) bool { return !slices.Contains(allowed, value) }
		return !slices.ContainsFunc(strings.Split(before, ","), isGone)
	case format.ScaleParameter, format.PrecisionParameter:
		if parseType(to.Type).Kind == schema.Decimal {
			return true // the types show this change
		}
		isRespelled := parameter == format.ScaleParameter && from.Type == to.Type // both are stored as text
		return numberIn(after) > numberIn(before) && !isRespelled
	}
	return false
}

// numberIn returns the value of a parameter, or 0.
func numberIn(parameter string) int {
	n, _ := strconv.Atoi(parameter)
	return n
}

// firstMoved returns a field that has changed its place, or "". Even in MySQL, which can move and insert columns, that
// looks the same as an exchange of names.
func firstMoved(before, after []sourceField) string {
	renames := findRenames(before, after)
	place := 0
	for _, f := range before {
		_, stays := fieldNamed(after, f.Name)
		switch {
		case stays && !strings.EqualFold(after[min(place, len(after)-1)].Name, f.Name):
			return f.Name
		case stays || slices.ContainsFunc(renames, func(r rename) bool { return r.from == f.Name }):
			place++
		}
	}
	return ""
}
