package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/schema"
)

// A leaf is a column, or a part of one that isn't nested.
type leaf struct {
	path     string      // in SQL
	column   schema.Type // in the table
	declared schema.Type // by the event
	earlier  schema.Type // by the events before it; invalid if that is unknown
	scale    int         // of a decimal that is declared as text, because Delta has no such type
}

// followTypes compares the types that an event declares with the table's. If it changes one, it ends the attempt.
func (b *builder) followTypes(ctx context.Context, e *event) error {
	for _, f := range e.Schema.Fields {
		i := indexOf(b.columns, f.Name)
		if i < 0 {
			continue
		}
		earlier, _ := fieldNamed(b.fields.Fields, f.Name)
		if changesUnit(earlier.Meaning, f.Meaning) {
			if b.properties[unitProperty(f)] != unitName(f) {
				return b.refuseUnit(ctx, e, earlier, f)
			}
			earlier = sourceField{} // old values have been converted
		}
		name := schema.QuoteName(b.columns[i].Name)
		columns := leavesOf(name, typeOf(b.columns[i]))
		declared := leavesOf(name, typeOf(f.Field))
		before := leavesOf(name, parseType(earlier.Type))
		for _, path := range slices.Sorted(maps.Keys(declared)) {
			column, ok := columns[path]
			if !ok {
				continue // a new field, or another shape, which no value fits
			}
			l := leaf{path: path, column: column, declared: declared[path], earlier: before[path]}
			l.scale = numberIn(f.Parameters[format.ScaleParameter])
			if err := b.followType(ctx, e, l); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *builder) followType(ctx context.Context, e *event, l leaf) error {
	if e.Source.IsMySQL() && l.mixesBooleans() {
		return b.followBoolean(ctx, l)
	}
	isKnown := l.earlier.Kind != schema.Invalid
	hasChanged := isKnown && l.earlier != l.declared
	if hasChanged && holds(l.column, l.declared) && mayRound(l.earlier, l.declared) {
		b.warnRounded(l)
	}
	if holds(l.column, l.declared) {
		return nil
	}
	// In JSON, bytes and text look the same, so only the schemas can show this mismatch.
	if !hasChanged && (l.column.Kind == schema.Binary) != (l.declared.Kind == schema.Binary) {
		return misfit{columnError(l.path, "either the column or the field is binary, and the other is not")}
	}

	wider, widens := widerType(l.column, l.declared)
	becomesText := hasChanged && l.declared.Kind == schema.String && isExact(l.column)
	switch {
	case widens && b.config.NewFields == Add:
		if hasChanged && mayRound(l.earlier, l.declared) {
			b.warnRounded(l)
		}
		return b.changeType(ctx, l.path, wider, "")
	case becomesText && b.config.NewFields == Add:
		return b.changeToText(ctx, l)
	case widens:
		b.warnf("the source has the type %s for the column %s, and the table has %s, which may not hold its values: "+
			"set --new-fields add, or run: %s", l.declared, l.path, l.column, typeCommand(l.path, wider))
	case hasChanged:
		return b.stop(ctx, e, "the source has changed the type of the column %s from %s to %s, and the events don't "+
			"show what became of old values. To convert them, run: %s. Add --using and an expression if the source "+
			"converted them in another way, such as from another time zone than UTC. Then start again",
			l.path, l.earlier, l.declared, typeCommand(l.path, l.declared, "--rewrite"))
	case !isKnown && e.Debezium:
		b.warnf("the source has the type %s for the column %s, and the table has %s. Unless that is on purpose, "+
			"run: %s", l.declared, l.path, l.column, typeCommand(l.path, l.declared, "--rewrite"))
	}
	return nil
}

// mixesBooleans reports whether either the column or the field is a boolean, and the other is an integer.
func (l leaf) mixesBooleans() bool {
	return l.column.Kind == schema.Boolean && wholeDigits[l.declared.Kind] > 0 ||
		l.declared.Kind == schema.Boolean && wholeDigits[l.column.Kind] > 0
}

// followBoolean follows MySQL's BOOLEAN, which is declared now as a boolean, and now as a number. Only a number holds
// all of its values. If the column stays as it is, the decoder converts them.
func (b *builder) followBoolean(ctx context.Context, l leaf) error {
	if l.column.Kind == schema.Boolean && b.config.NewFields == Add {
		return b.changeType(ctx, l.path, l.declared, fmt.Sprintf("CAST(%s AS %s)", l.path, l.declared))
	}
	if l.declared.Kind == schema.Boolean && l.earlier.Kind != schema.Boolean {
		b.warnf("the events have booleans for the column %s, which are stored as 0 and 1. If the source has other "+
			"numbers in it, take a new snapshot", l.path)
	}
	return nil
}

// changeToText spells the numbers of a column as the events will. Otherwise a key wouldn't find its row.
func (b *builder) changeToText(ctx context.Context, l leaf) error {
	using := ""
	if zeros := trailingZeros(int(l.column.Scale), l.scale); zeros != "" {
		using = fmt.Sprintf("concat(CAST(%s AS string), '%s')", l.path, zeros)
	}
	return b.changeType(ctx, l.path, l.declared, using)
}

// trailingZeros returns what the text of a number lacks for a larger scale.
func trailingZeros(from, to int) string {
	zeros := strings.Repeat("0", max(min(to, format.MaxScale)-from, 0))
	if from == 0 && zeros != "" {
		return "." + zeros
	}
	return zeros
}

func (b *builder) warnRounded(l leaf) {
	b.warnf("the source has changed the type of the column %s from %s to %s. If that has rounded old values, "+
		"take a new snapshot", l.path, l.earlier, l.declared)
}

// changeType changes the type of a column, by a rewrite if Delta can't widen it, and ends the attempt. using
// may be an expression for the rewritten values.
func (b *builder) changeType(ctx context.Context, path string, to schema.Type, using string) error {
	if err := b.commitNow(ctx); err != nil {
		return err
	}
	columns, err := schema.ToArrow([]*schema.Field{{Name: path, Type: to}})
	if err != nil {
		return err
	}
	b.config.Logger.Info("changing the type of a column", "column", path, "type", to.String())
	o := deltaskip.TypeOptions{Rewrite: using != "", Using: using}
	_, err = b.table.ChangeType(ctx, path, columns.Field(0).Type, o)
	if errors.Is(err, deltaskip.ErrNeedsRewrite) {
		b.config.Logger.Info("writing all rows again")
		_, err = b.table.ChangeType(ctx, path, columns.Field(0).Type, deltaskip.TypeOptions{Rewrite: true})
	}
	flags := []string{"--rewrite"}
	if using != "" {
		flags = append(flags, "--using", using)
	}
	return b.afterAltering(ctx, err, typeCommand(path, to, flags...))
}

// nanosPerUnit has the units of the logical types that are stored as numbers, by the ends of their names.
var nanosPerUnit = map[string]int64{
	"Time": 1e6, "MicroTime": 1e3, "NanoTime": 1,
	"time-millis": 1e6, "time-micros": 1e3,
	"MicroDuration": 1e3, "NanoDuration": 1,
}

func unitOf(meaning string) int64 { return nanosPerUnit[meaning[strings.LastIndex(meaning, ".")+1:]] }

// changesUnit reports whether a number of an earlier logical type means something else in a new one.
func changesUnit(earlier, declared string) bool {
	return unitOf(earlier) != 0 && unitOf(earlier) != unitOf(declared)
}

// unitProperty is the property by which a person confirms the unit of a column's values, which no type shows.
func unitProperty(f format.Field) string {
	return "deltaskip.kafka.unit." + url.QueryEscape(strings.ToLower(f.Name))
}

func unitName(f format.Field) string { return cmp.Or(f.Meaning, typeOf(f.Field).String()) }

// refuseUnit stops at a new unit.
func (b *builder) refuseUnit(ctx context.Context, e *event, earlier sourceField, f format.Field) error {
	name := schema.QuoteName(f.Name)
	from := unitOf(earlier.Meaning)
	to := unitOf(f.Meaning)
	using := "NULL"
	after := ", and take a new snapshot"
	switch {
	case to > from:
		using = fmt.Sprintf("%s div %d", name, to/from)
		after = ""
	case to > 0:
		using = fmt.Sprintf("CAST(%s AS bigint) * %d", name, from/to)
		after = ""
	}
	convert := typeCommand(name, typeOf(f.Field), "--rewrite", "--using", using)
	confirm := alter("--set", unitProperty(f)+"="+unitName(f))
	return b.stop(ctx, e, "the source has changed the type and unit of the column %s from %s to %s. To convert old "+
		"values, run: %s && %s. Then start again%s", name, earlier.Meaning, unitName(f), convert, confirm, after)
}

// typeOf returns the type of a column. It is invalid if Delta has no such type.
func typeOf(f arrow.Field) schema.Type {
	fields, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{{Name: "column", Type: f.Type}}, nil))
	if err != nil {
		return schema.Type{}
	}
	return fields[0].Type
}

// parseType returns an invalid type for a text that is none.
func parseType(sql string) schema.Type {
	t, _ := schema.ParseType(sql)
	return t
}

// leavesOf returns the parts of a type that aren't nested, by their paths.
func leavesOf(path string, t schema.Type) map[string]schema.Type {
	switch t.Kind {
	case schema.Array:
		return leavesOf(path+".element", t.Nested.Elem)
	case schema.Map:
		return leavesOf(path+".value", t.Nested.Elem)
	case schema.Struct:
		leaves := map[string]schema.Type{}
		for _, f := range t.Nested.Fields {
			maps.Copy(leaves, leavesOf(path+"."+schema.QuoteName(strings.ToLower(f.Name)), f.Type))
		}
		return leaves
	}
	return map[string]schema.Type{path: t}
}

// holds reports whether a column of one type can hold every value of another.
func holds(column, declared schema.Type) bool {
	if column.Kind == schema.Array && declared.Kind == schema.Array {
		return holds(column.Nested.Elem, declared.Nested.Elem)
	}
	isText := column.Kind == schema.String && declared.Kind == schema.String // with any collation
	return isText || column.Kind == schema.Variant || column.Equal(declared) || definition.Widens(declared, column)
}

// mayRound reports whether a database may change a value when it converts a column. It refuses a number that is too
// large, so only digits after the point are at stake.
func mayRound(from, to schema.Type) bool {
	if isExact(from) && isExact(to) {
		return to.Scale < from.Scale
	}
	return !holds(to, from) && to.Kind != schema.String && from.Kind != schema.Boolean
}

// wholeDigits has the digits that Delta requires of a decimal that takes the place of an integer type.
var wholeDigits = map[schema.Kind]uint8{schema.Byte: 10, schema.Short: 10, schema.Integer: 10, schema.Long: 20}

func isExact(t schema.Type) bool { return t.Kind == schema.Decimal || wholeDigits[t.Kind] > 0 }

const maxPrecision = 38

// widerType returns the type to which Delta can widen a column so that it holds declared values, too.
func widerType(column, declared schema.Type) (schema.Type, bool) {
	if definition.Widens(column, declared) {
		return declared, true
	}
	if !isExact(column) || declared.Kind != schema.Decimal {
		return schema.Type{}, false
	}
	scale := max(column.Scale, declared.Scale)
	whole := max(wholeDigits[column.Kind], column.Precision-column.Scale, declared.Precision-declared.Scale)
	return schema.Type{Kind: schema.Decimal, Precision: whole + scale, Scale: scale}, whole+scale <= maxPrecision
}
