package definition

import (
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	typeWidening   = "delta.enableTypeWidening"
	typeChangesKey = "delta.typeChanges"
	identityKey    = "delta.identity.start"
)

// ErrNeedsRewrite means that a column can get its new type only if all rows are written again. Such an error also
// matches [ErrInvalid].
var ErrNeedsRewrite = errors.New("the change needs a rewrite of all rows")

// Widens reports whether files with values of one type can stay when their column gets another type (Delta protocol,
// "Type Widening"). It is false for equal types.
func Widens(from, to schema.Type) bool {
	const intDigits, longDigits = 10, 20
	wholeDigits := func(t schema.Type) int { return int(t.Precision) - int(t.Scale) }
	upToInt := from.Kind >= schema.Byte && from.Kind <= schema.Integer
	switch to.Kind {
	case schema.Short, schema.Integer, schema.Long:
		return upToInt && from.Kind < to.Kind
	case schema.Double:
		return upToInt || from.Kind == schema.Float
	case schema.TimestampNTZ:
		return from.Kind == schema.Date
	case schema.Decimal:
		if from.Kind == schema.Decimal {
			return from != to && to.Scale >= from.Scale && wholeDigits(to) >= wholeDigits(from)
		}
		return upToInt && wholeDigits(to) >= intDigits || from.Kind == schema.Long && wholeDigits(to) >= longDigits
	}
	return false
}

// A Rewrite says when [Draft.ChangeType] leaves it to the caller to write all rows again.
type Rewrite int

const (
	NeverRewrite  Rewrite = iota // widen the type, and turn on type widening unless its property is false
	MayRewrite                   // widen the type only if the table has type widening turned on
	AlwaysRewrite                // even if the type stays, because the values change
)

// ChangeType gives a column, or a part of one, another type. Neither type is a struct, an array or a map. A string
// has no length, so it lifts that of char(n) or varchar(n). If the result is not nil, it is the path of the column, and
// the caller must replace all files in the same commit.
func (d *Draft) ChangeType(column string, to arrow.DataType, when Rewrite) (rewrite []string, err error) {
	if err := d.checkNoIceberg(); err != nil {
		return nil, err
	}
	if to == nil {
		return nil, invalid("column %s: the new type is nil", column)
	}
	given, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{{Name: column, Type: to}}, nil))
	if err != nil {
		return nil, invalid("%w", err)
	}
	wanted := given[0].Type
	own, err := parse(d.txn.Metadata)
	if err != nil {
		return nil, err
	}
	at, err := slotOf(own.Fields, column)
	if err != nil {
		return nil, err
	}
	if *at.typ == wanted && !at.hasLength() && when != AlwaysRewrite {
		d.describe("CHANGE COLUMN", nil)
		return nil, nil
	}
	if err := d.checkRetypable(at, wanted, own.Fields); err != nil {
		return nil, err
	}
	switch whyNot := d.checkWidening(at, wanted); {
	case when != AlwaysRewrite && whyNot == nil && *at.typ == wanted: // only the length goes, which no file records
		at.setType(wanted)
	case when == AlwaysRewrite, when == MayRewrite && (whyNot != nil || !d.metadata.Enabled(typeWidening)):
		d.replaceType(at, wanted)
		rewrite = at.path
	case whyNot != nil:
		return nil, whyNot
	default:
		d.widen(at, wanted)
	}
	if d.metadata.SchemaString, err = schema.Format(own.Fields); err != nil {
		return nil, err
	}
	d.describe("CHANGE COLUMN", map[string]string{"column": text(describeField(at.fieldPath(), at.field()))})
	return rewrite, d.checkRetyped(at)
}

// A slot is the place of a type in a schema: a field, or the elements, keys or values inside a field.
type slot struct {
	fields []*schema.Field // the nearest field comes last, after those around it
	steps  []string        // from the nearest field to the type, such as element and key
	path   []string        // from the root, as the schema spells it
	typ    *schema.Type
	length *int // n of varchar(n), unless the type is that of a field
}

func (s slot) field() *schema.Field { return s.fields[len(s.fields)-1] }
func (s slot) fieldPath() []string  { return s.path[:len(s.path)-len(s.steps)] }

// hasLength reports whether the type is declared as char(n) or varchar(n).
func (s slot) hasLength() bool {
	if s.length != nil {
		return *s.length > 0
	}
	return s.field().MaxLength() > 0
}

// slotOf finds the type of a column that is written as in SQL.
func slotOf(fields []*schema.Field, column string) (at slot, err error) {
	paths := sqltext.SplitNames(column)
	if len(paths) != 1 || len(paths[0]) == 0 {
		return at, invalid("%q is not the name of one column: put names with commas in back quotes", column)
	}
	at.typ = &schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: fields}}
	for depth, name := range paths[0] {
		kind, inside, step := at.typ.Kind, at.typ.Nested, strings.ToLower(name)
		switch {
		case kind == schema.Struct && indexOf(inside.Fields, name) >= 0:
			f := inside.Fields[indexOf(inside.Fields, name)]
			at = slot{fields: append(at.fields, f), path: append(at.path, f.Name), typ: &f.Type}
			continue
		case kind == schema.Array && step == "element", kind == schema.Map && step == "value":
			at.typ, at.length = &inside.Elem, &inside.ElemLength
		case kind == schema.Map && step == "key":
			at.typ, at.length = &inside.Key, &inside.KeyLength
		default:
			return at, noColumn(paths[0][:depth+1])
		}
		at.steps = append(at.steps, step)
		at.path = append(at.path, step)
	}
	return at, nil
}

func isPrimitive(t schema.Type) bool {
	return t.Kind >= schema.Boolean && t.Kind <= schema.TimestampNTZ && t.Collation == ""
}

// checkRetypable refuses the columns whose type can't change in any way. As in Spark, these include the columns of
// expressions, which might mean something else for another type.
func (d *Draft) checkRetypable(at slot, to schema.Type, fields []*schema.Field) error {
	column := sqlName(at.path)
	isGenerated := func(f *schema.Field) bool {
		return f.Metadata[generationKey] != nil || f.Metadata[identityKey] != nil
	}
	switch {
	case at.typ.Kind.Container() || to.Kind.Container():
		return invalid("column %s: %s can't become %s: name one part of a nested type, such as a.b, a.element, "+
			"a.key or a.value", column, *at.typ, to)
	case !isPrimitive(*at.typ) || !isPrimitive(to):
		return invalid("column %s: this library can't change %s to %s: add another column", column, *at.typ, to)
	case slices.ContainsFunc(at.fields, isGenerated):
		return invalid("column %s: the table generates its values", column)
	}
	return d.checkUnused(at.path, fields)
}

// checkWidening returns nil if the files can stay as they are.
func (d *Draft) checkWidening(at slot, to schema.Type) error {
	_, decided := d.metadata.Configuration[typeWidening]
	iceberg := icebergFeature(d.txn.Protocol)
	switch {
	case at.field().Char > 0 && d.partitionIndex(at.path) >= 0:
		return invalid("column %s: %w, because partition values would lose the padding of char(%d)",
			sqlName(at.path), ErrNeedsRewrite, at.field().Char)
	case *at.typ == to:
		return nil
	case !Widens(*at.typ, to):
		return invalid("column %s: %w, because Delta doesn't widen %s to %s",
			sqlName(at.path), ErrNeedsRewrite, *at.typ, to)
	case decided && !d.metadata.Enabled(typeWidening):
		return invalid("column %s: %w, because table property %s is false",
			sqlName(at.path), ErrNeedsRewrite, typeWidening)
	case iceberg != "" && !icebergWidens(*at.typ, to):
		return invalid("column %s: %w, because the table has the feature %s, and Iceberg doesn't widen %s to %s",
			sqlName(at.path), ErrNeedsRewrite, iceberg, *at.typ, to)
	}
	return nil
}

// icebergFeature returns a feature for Iceberg that a protocol supports, or "". It restricts type widening even if its
// property is off (Delta protocol, "Writer Requirements for Type Widening").
func icebergFeature(p *action.Protocol) string {
	for _, name := range p.WriterFeatures {
		if strings.HasPrefix(name, "icebergCompat") {
			return name
		}
	}
	return ""
}

// icebergWidens reports whether Iceberg V2 has a widening that Delta has.
func icebergWidens(from, to schema.Type) bool {
	switch to.Kind {
	case schema.Double:
		return from.Kind == schema.Float
	case schema.Decimal:
		return from.Kind == schema.Decimal && from.Scale == to.Scale
	}
	return to.Kind != schema.TimestampNTZ
}

// widen changes a type, and records the change for the readers of older files.
func (d *Draft) widen(at slot, to schema.Type) {
	change := map[string]any{"fromType": typeName(*at.typ), "toType": typeName(to)}
	if len(at.steps) > 0 {
		change["fieldPath"] = strings.Join(at.steps, ".")
	}
	if slices.Contains(d.txn.Protocol.WriterFeatures, "typeWidening-preview") { // its readers require the version
		change["tableVersion"] = d.txn.ReadVersion + 1
	}
	earlier, _ := at.field().Metadata[typeChangesKey].([]any)
	at.setTypeChanges(append(earlier, change))
	at.setType(to)
	d.metadata.Configuration[typeWidening] = "true"
}

// replaceType changes a type for new files. No file has an earlier type afterwards, so their record goes.
func (d *Draft) replaceType(at slot, to schema.Type) {
	earlier, _ := at.field().Metadata[typeChangesKey].([]any)
	at.setTypeChanges(slices.DeleteFunc(earlier, func(change any) bool {
		members, _ := change.(map[string]any)
		path, _ := members["fieldPath"].(string)
		return path == strings.Join(at.steps, ".")
	}))
	at.setType(to)
	if to.Kind == schema.Boolean || to.Kind == schema.Binary { // they have no bounds
		d.moveStatistics(at.path, nil)
	}
}

func (s slot) setTypeChanges(changes []any) {
	f := s.field()
	delete(f.Metadata, typeChangesKey)
	if len(changes) == 0 {
		return
	}
	if f.Metadata == nil {
		f.Metadata = map[string]any{}
	}
	f.Metadata[typeChangesKey] = changes
}

func (s slot) setType(to schema.Type) {
	if *s.typ == to && !s.hasLength() {
		return
	}
	*s.typ = to
	if s.length != nil {
		*s.length = 0
	} else {
		s.field().Char, s.field().Varchar = 0, 0
	}
	for _, f := range s.fields {
		delete(f.Metadata, spelledType) // has the old type, so Format spells the type again
	}
}

// checkRetyped checks that a column can still play its parts in the table.
func (d *Draft) checkRetyped(at slot) error {
	after, err := parse(d.metadata)
	if err != nil {
		return err
	}
	if d.partitionIndex(at.path) >= 0 {
		if _, err := partitionColumns(after.Fields, at.path); err != nil {
			return err
		}
	}
	if slices.Contains(logicalNames(after, d.cluster), sqlName(at.path)) {
		if _, err := clustering(after, []string{sqlName(at.path)}); err != nil {
			return err
		}
	}
	if d.keyIndex(at.path) >= 0 {
		if _, err := declared.Parse(after); err != nil {
			return invalid("the column is part of the key in property %s: %v", declared.Property, err)
		}
	}
	return checkExpressionsOf(at.fields[0], after)
}

// checkNoIceberg refuses changes of the schema that Iceberg's copy of it would have to follow.
func (d *Draft) checkNoIceberg() error {
	for name := range d.metadata.Configuration {
		if strings.HasPrefix(name, "delta.enableIceberg") && d.metadata.Enabled(name) {
			return invalid("property %s is true, and %s", name, notForIceberg)
		}
	}
	return nil
}
