package rowfile

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
)

// columns collects the columns of several sources.
type columns struct {
	o     *Options
	known names
	list  []*column
	found map[string]*column // by key
}

// A column has a type, or the evidence for one.
type column struct {
	arrow.Field        // its type is Null while there is none
	guess       *guess // nil unless the type depends on values in CSV
}

// add returns the column with the name of a field. The first type that isn't Null counts.
func (c *columns) add(f arrow.Field) *column {
	if known, ok := c.known.find(f.Name); ok {
		f = known
	} else {
		f.Type = storable(f.Type)
	}
	found := c.found[key(f.Name)]
	switch {
	case found == nil:
		found = &column{Field: f}
		c.found[key(f.Name)], c.list = found, append(c.list, found)
	case found.Type.ID() == arrow.NULL:
		found.Type = f.Type
	default:
		found.Nullable = found.Nullable || f.Nullable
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

func (c *columns) schema() (_ *arrow.Schema, err error) {
	fields := make([]arrow.Field, len(c.list))
	for i, found := range c.list {
		switch fields[i] = found.Field; {
		case found.Type.ID() != arrow.NULL:
		case found.guess == nil:
			fields[i].Type = arrow.BinaryTypes.String // it has no values
		default:
			if fields[i].Type, err = found.guess.decide(found.Name, c.o); err != nil && !c.o.IgnoreExtra {
				return nil, err
			} else if err != nil { // the caller will most likely skip the column
				fields[i].Type = arrow.BinaryTypes.String
			}
		}
	}
	return arrow.NewSchema(fields, nil), nil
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
		return f
	}
	switch t := t.(type) {
	case *arrow.StructType:
		fields := t.Fields()
		for i, f := range fields {
			fields[i] = field(f)
		}
		return arrow.StructOf(fields...)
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
