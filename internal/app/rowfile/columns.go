package rowfile

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/records"
)

// columns collects the columns of several sources.
type columns struct {
	o     *Options
	known names
	list  []*column
	found map[string]*column   // by known.identity
	names []string             // of the columns of the current source
	json  *records.JSONBuilder // has seen all sources of JSON lines; nil before the first
	bytes int64                // about the memory that the rows so far will take, or less
}

// count adds to the memory of the rows, and refuses too much. Columns that will be left out can't be told apart yet.
func (c *columns) count(bytes int64) error {
	if c.o.IgnoreExtra {
		return nil
	}
	c.bytes += bytes
	return c.o.checkUpsertBytes(0, c.bytes) // Whole also counts the rows
}

// A column has a type, or the evidence for one.
type column struct {
	arrow.Field        // its type is Null while there is none
	guess       *guess // nil unless it has values in CSV or in the names of folders, and is not known
	inJSON      bool   // JSON lines have it
	isText      bool   // CSV, JSON lines or the names of folders have it

	given arrow.DataType // the type as the sources have it, which may have Null below it
}

// add returns the column with the name of a field. The first type that isn't Null counts.
func (c *columns) add(f arrow.Field) *column {
	c.names = append(c.names, f.Name)
	known, isKnown := c.known.find(f.Name)
	if isKnown {
		f = known
	}
	identity := c.known.identity(f.Name)
	found := c.found[identity]
	if found == nil {
		found = &column{Field: f, given: f.Type}
		c.found[identity] = found
		c.list = append(c.list, found)
	}
	found.Nullable = found.Nullable || f.Nullable
	if !isKnown {
		found.given = completed(found.given, f.Type)
		found.Type = storable(found.given)
	}
	return found
}

// completed returns t with the types of other in the places where t has Null. PyArrow gives list<null> to a file whose
// lists are all empty, and the next file may have elements.
func completed(t, other arrow.DataType) arrow.DataType {
	if storable(t).ID() == arrow.NULL { // also a dictionary of nulls
		return other
	}
	switch t := t.(type) {
	case *arrow.StructType:
		if other, ok := other.(*arrow.StructType); ok {
			fields := t.Fields()
			for i, f := range fields {
				if same, ok := other.FieldByName(f.Name); ok {
					fields[i].Type = completed(f.Type, same.Type)
				}
			}
			return arrow.StructOf(fields...)
		}
	case *arrow.MapType:
		if other, ok := other.(*arrow.MapType); ok {
			item := t.ItemField()
			item.Type = completed(item.Type, other.ItemType())
			return arrow.MapOfFields(t.KeyField(), item)
		}
	case arrow.ListLikeType:
		if other, ok := other.(arrow.ListLikeType); ok {
			element := t.ElemField()
			element.Type = completed(element.Type, other.Elem())
			return arrow.ListOfField(element)
		}
	}
	return t
}

// addText returns the column for values that are text. It has a guess unless its type was known beforehand.
func (c *columns) addText(name string) *column {
	found := c.add(arrow.Field{Name: name, Type: arrow.Null, Nullable: true})
	found.isText = true
	if _, known := c.known.find(name); !known && found.guess == nil {
		found.guess = &guess{}
	}
	return found
}

// addAll adds the columns of a source that has types.
func (c *columns) addAll(fields []arrow.Field) error {
	seen := map[*column]bool{}
	for _, f := range fields {
		found := c.add(f)
		if seen[found] {
			return fmt.Errorf("it has the column %.60q twice", f.Name)
		}
		seen[found] = true
	}
	return nil
}

// schema always returns a schema. The error lists the columns that are strings because their type is unclear.
func (c *columns) schema() (*arrow.Schema, error) {
	var fromJSON names
	if c.json != nil {
		fromJSON = namesOf(c.json.Schema())
	}
	var unclear unclearTypes
	fields := make([]arrow.Field, len(c.list))
	for i, found := range c.list {
		if f, ok := fromJSON.find(found.Name); ok && found.inJSON {
			found.Type = f.Type // a struct may have got more fields
		}
		t, reason := found.decide(c.o)
		if reason != nil {
			unclear = append(unclear, *reason)
			t = arrow.BinaryTypes.String
		}
		fields[i] = found.Field
		fields[i].Type = t
	}
	if len(unclear) > 0 {
		return arrow.NewSchema(fields, nil), unclear
	}
	return arrow.NewSchema(fields, nil), nil
}

// decide returns the type of the column, once all sources have been seen.
func (c *column) decide(o *Options) (arrow.DataType, *unclearType) {
	id := c.Type.ID()
	switch {
	case c.guess == nil && id == arrow.NULL:
		return arrow.BinaryTypes.String, nil // it has no values
	case c.guess == nil:
		return c.Type, nil
	case id == arrow.NULL:
		return c.guess.decide(c.Name, o)
	case id == arrow.STRING && c.inJSON && c.guess.values > 0 && c.guess.only(date, localTime, instant):
		return c.guess.decide(c.Name, o) // JSON has no other way to write them
	}
	// Another source has decided the type, which must not change the text of this one.
	changed := code
	if c.guess.counts[code] == 0 && arrow.IsFloating(id) {
		changed = longFraction
	}
	if c.guess.counts[changed] > 0 && isNumber(c.Type) {
		const advice = "other files have numbers, so write all values alike"
		return nil, &unclearType{c.Name, c.guess.examples[changed], advice}
	}
	return c.Type, nil
}

// checkColumnCount refuses input with too many columns, whose names take quadratic time to check. A table that is wider
// than the limit can still be loaded.
func (o *Options) checkColumnCount(n int, known names) error {
	if n > o.MaxColumns && n-countLeaves(known.fields) > o.MaxColumns {
		return fmt.Errorf("it has %d columns and fields, and the limit MaxColumns allows %d new ones: %s",
			n, o.MaxColumns, columnsAdvice)
	}
	return nil
}

const columnsAdvice = "raise it with --limit MaxColumns=N"

// countLeaves counts the columns and fields that are not nested.
func countLeaves(fields []arrow.Field) (n int) {
	for _, f := range fields {
		t := f.Type
		if encoded, ok := t.(*arrow.DictionaryType); ok {
			t = encoded.ValueType
		}
		if nested, ok := t.(arrow.NestedType); ok {
			n += max(1, countLeaves(nested.Fields()))
		} else {
			n++
		}
	}
	return n
}

// wider has the types of columns for values whose own type Delta lacks. Every value fits.
var wider = map[arrow.Type]arrow.DataType{
	arrow.UINT8: arrow.PrimitiveTypes.Int16, arrow.UINT16: arrow.PrimitiveTypes.Int32,
	arrow.UINT32: arrow.PrimitiveTypes.Int64, arrow.UINT64: &arrow.Decimal128Type{Precision: 20},
	arrow.FLOAT16: arrow.PrimitiveTypes.Float32, arrow.DATE64: arrow.FixedWidthTypes.Date32,
}

// storable returns the type of a new column for values of type t.
func storable(t arrow.DataType) arrow.DataType {
	field := func(f arrow.Field) arrow.Field {
		f.Type = storable(f.Type)
		if f.Type.ID() == arrow.NULL { // as for a column without values
			f.Type = arrow.BinaryTypes.String
		}
		return f
	}
	switch t := t.(type) {
	case *arrow.StructType:
		fields := t.Fields()
		for i, f := range fields {
			fields[i] = field(f)
		}
		return arrow.StructOf(fields...)
	case arrow.ExtensionType:
		if t.ExtensionName() == "arrow.bool8" { // it is stored as int8
			return arrow.FixedWidthTypes.Boolean
		}
	case *arrow.DictionaryType:
		return storable(t.ValueType)
	case *arrow.RunEndEncodedType:
		return storable(t.Encoded())
	case *arrow.MapType:
		return arrow.MapOfFields(field(t.KeyField()), field(t.ItemField()))
	case arrow.ListLikeType:
		return arrow.ListOfField(field(t.ElemField()))
	}
	if to, ok := wider[t.ID()]; ok {
		return to
	}
	return t
}
