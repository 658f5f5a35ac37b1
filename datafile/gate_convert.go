package datafile

import (
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A converter converts plain arrays to the stored form.
type converter struct {
	mem memory.Allocator
	// accepts reports whether values of an Arrow type that is not nested may be converted to a type of the table.
	accepts func(from arrow.DataType, to schema.Type) bool
}

// sameKind accepts types whose values mean the same as those of the column. Each value must still fit without loss.
func sameKind(from arrow.DataType, to schema.Type) bool {
	id := from.ID()
	switch to.Kind {
	case schema.Boolean:
		return id == arrow.BOOL
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return arrow.IsInteger(id) || arrow.IsFloating(id) // pandas makes floats of integers with gaps
	case schema.Float:
		return id == arrow.FLOAT32 || id == arrow.FLOAT16
	case schema.Double:
		return id == arrow.FLOAT64 || id == arrow.FLOAT32 || id == arrow.FLOAT16
	case schema.Decimal:
		return arrow.IsDecimal(id) || arrow.IsInteger(id)
	case schema.String:
		return id == arrow.STRING
	case schema.Binary:
		return id == arrow.BINARY
	case schema.Date:
		return id == arrow.DATE32 || id == arrow.DATE64
	case schema.Timestamp, schema.TimestampNTZ:
		t, ok := from.(*arrow.TimestampType)
		return ok && (t.TimeZone == "") == (to.Kind == schema.TimestampNTZ)
	}
	return false
}

const noSuchColumn = "the table has no such column: add it to the table, or leave it out"

// convert returns the columns of a batch in the stored form.
func (t *Table) convert(batch arrow.RecordBatch, c converter) (*storedRows, error) {
	if err := CheckBatch(batch); err != nil {
		return nil, err
	}
	r := &storedRows{len: int(batch.NumRows()), columns: make([]arrow.Array, len(t.columns))}
	for i, source := range batch.Columns() {
		name := batch.ColumnName(i)
		var plain arrow.Array
		var refusal *RowError
		// Arrow doesn't check that the buffers of an array agree with each other.
		err := leaf.Guard(func() (err error) {
			if plain, err = datacolumn.Plain(source, c.mem); err == nil && plain.Len() != r.len {
				plain.Release()
				err = errors.New("its length differs from that of the batch")
			}
			return err
		})
		if err != nil {
			refusal = (&RowError{Row: -1, Reason: "the array can't be read", Err: err}).inField(name)
		} else {
			refusal = c.field(r.columns, plain, name, structure{t.schema.Fields, t.columns, t.arrow.Field}, i)
			plain.Release()
		}
		if refusal != nil {
			r.release()
			return nil, refusal
		}
	}
	for _, i := range t.partitionColumns {
		if r.columns[i] != nil {
			r.set(i, emptyToNull(r.columns[i], c.mem))
		}
	}
	return r, nil
}

// A structure describes the table or a struct.
type structure struct {
	all    []*schema.Field
	stored []*schema.Field         // the fields that have an Arrow type
	arrow  func(i int) arrow.Field // parallel to stored
}

// indexOf returns the position of the field with the given name, in any letter case, or -1.
func indexOf(fields []*schema.Field, name string) int {
	return slices.IndexFunc(fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
}

// field converts a to the field of s that has the given name, and puts it in its place in dst. The field is most likely
// at position guess.
func (c converter) field(dst []arrow.Array, a arrow.Array, name string, s structure, guess int) *RowError {
	i := guess
	if i >= len(s.stored) || s.stored[i].Name != name {
		i = indexOf(s.stored, name)
	}
	if i < 0 {
		if i = indexOf(s.all, name); i < 0 {
			return rowError(-1, noSuchColumn).inField(name)
		}
		for row := 0; a.DataType().ID() != arrow.NULL && row < a.Len(); row++ {
			if a.IsValid(row) {
				return rowError(row, "a column of type %s can only be written as NULL", s.all[i].Type).inField(
					s.all[i].Name)
			}
		}
		return nil
	}
	f := s.stored[i]
	if dst[i] != nil {
		return rowError(-1, "the batch has the column twice, perhaps in different letter cases").inField(f.Name)
	}
	var err *RowError
	if dst[i], err = c.values(a, f.Type, s.arrow(i).Type); err != nil {
		return err.inField(f.Name)
	}
	return nil
}

// values converts a plain array to type t, whose Arrow type is to.
func (c converter) values(a arrow.Array, t schema.Type, to arrow.DataType) (arrow.Array, *RowError) {
	switch id := a.DataType().ID(); {
	case id == arrow.NULL:
		return array.MakeArrayOfNull(c.mem, to, a.Len()), nil
	case id == arrow.STRUCT && t.Kind == schema.Struct:
		return c.structs(a.(*array.Struct), t, to.(*arrow.StructType))
	case id == arrow.LIST && t.Kind == schema.Array:
		lists := a.(*array.List)
		elements, err := c.values(lists.ListValues(), t.Nested.Elem, to.(*arrow.ListType).Elem())
		if err != nil {
			return nil, err.inList(lists, "element")
		}
		defer elements.Release()
		return withChildren(a, to, elements), nil
	case id == arrow.MAP && t.Kind == schema.Map:
		return c.maps(a.(*array.Map), t, to.(*arrow.MapType))
	case !c.accepts(a.DataType(), t):
		return nil, typeError(a.DataType(), t, to)
	}
	convert := datacolumn.Convert
	advice := ""
	if arrow.IsFloating(a.DataType().ID()) && arrow.IsInteger(to.ID()) {
		convert = datacolumn.ConvertWhole
		advice = ": write the column as integers, with NULL for missing values"
	}
	converted, err := convert(a, t, to, c.mem)
	if e, ok := errors.AsType[*datacolumn.ValueError](err); ok {
		return nil, rowError(e.Index, "%v%s", e, advice)
	}
	if err != nil {
		return nil, typeError(a.DataType(), t, to)
	}
	return converted, nil
}

func typeError(from arrow.DataType, t schema.Type, to arrow.DataType) *RowError {
	have := from.String()
	if given, err := schema.TypeFromArrow(from); err == nil && !given.Equal(t) {
		have = given.String()
	}
	if datacolumn.IsVariant(t) {
		return rowError(-1,
			"the batch has %s, and the table variant: use a struct of the binary fields value and metadata", have)
	}
	return rowError(-1, "the batch has %s, and the table %s: use Arrow's %s", have, t, to)
}

// structs converts the fields of structs, by name. Fields that they lack are NULL.
func (c converter) structs(a *array.Struct, t schema.Type, to *arrow.StructType) (arrow.Array, *RowError) {
	have := a.DataType().(*arrow.StructType)
	if _, shredded := have.FieldIdx("typed_value"); shredded && datacolumn.IsVariant(t) {
		return nil, rowError(-1,
			"the batch has shredded variants: use a struct of the binary fields value and metadata")
	}
	s := structure{t.Nested.Fields, datacolumn.StoredFields(t), to.Field}
	children := make([]arrow.Array, len(s.stored))
	defer datacolumn.Release(children)
	for i := range a.NumField() {
		if err := c.field(children, a.Field(i), have.Field(i).Name, s, i); err != nil {
			return nil, err
		}
	}
	for i, f := range s.stored {
		if children[i] != nil {
			continue
		}
		if hasExpression(f) {
			return nil, rowError(-1, lacksExpression).inField(f.Name)
		}
		children[i] = array.MakeArrayOfNull(c.mem, to.Field(i).Type, a.Len())
	}
	return withChildren(a, to, children...), nil
}

func (c converter) maps(a *array.Map, t schema.Type, to *arrow.MapType) (arrow.Array, *RowError) {
	keys, err := c.values(a.Keys(), t.Nested.Key, to.KeyType())
	if err != nil {
		return nil, err.inList(a, "key")
	}
	defer keys.Release()
	values, err := c.values(a.Items(), t.Nested.Elem, to.ItemType())
	if err != nil {
		return nil, err.inList(a, "value")
	}
	defer values.Release()
	entries := withChildren(a.ListValues(), to.Elem(), keys, values)
	defer entries.Release()
	return withChildren(a, to, entries), nil
}

// withChildren returns a nested array like a, which is plain, with another type and other children.
func withChildren(a arrow.Array, to arrow.DataType, children ...arrow.Array) arrow.Array {
	below := make([]arrow.ArrayData, len(children))
	for i, child := range children {
		below[i] = child.Data()
	}
	data := array.NewData(to, a.Len(), a.Data().Buffers(), below, a.NullN(), 0)
	defer data.Release()
	return array.MakeFromData(data)
}

// A textArray has strings or binary values.
type textArray interface {
	arrow.Array
	ValueOffsets() []int32
	ValueBytes() []byte
}

// emptyToNull returns the values of a partition column as the log holds them: an empty string or binary value is NULL.
// The caller releases the result.
func emptyToNull(a arrow.Array, mem memory.Allocator) arrow.Array {
	var indexes []int
	if texts, ok := a.(textArray); ok && a.Len() > 0 {
		for i, offsets := 0, texts.ValueOffsets(); i < a.Len(); i++ {
			if offsets[i] == offsets[i+1] && a.IsValid(i) {
				if indexes == nil {
					indexes = appendRange(nil, 0, a.Len())
				}
				indexes[i] = -1
			}
		}
	}
	if indexes == nil {
		a.Retain()
		return a
	}
	nulled, _ := datacolumn.Take(a, indexes, mem) // can't fail: the result is no larger than a, which is plain
	return nulled
}

// appendRange appends the numbers from first up to end, without end.
func appendRange(dst []int, first, end int) []int {
	for i := first; i < end; i++ {
		dst = append(dst, i)
	}
	return dst
}
