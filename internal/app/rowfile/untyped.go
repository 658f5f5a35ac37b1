package rowfile

import (
	"fmt"
	"uuid"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/schema"
)

// Two of Arrow's types take their meaning from the column that they go to: null fits every column, and a UUID is bytes
// or text. So do the numbers and strings that say which rows are deletes.

const (
	extensionKey  = "ARROW:extension:name"
	uuidExtension = "arrow.uuid"
	uuidBytes     = 16
)

// forColumn returns the values of a field as the table's column takes them. The caller releases the result.
func (o *Options) forColumn(a arrow.Array, f, column arrow.Field) (arrow.Array, error) {
	switch {
	case f.Type.ID() == arrow.NULL: // so that an upsert can join it with the values of other files
		return array.MakeArrayOfNull(o.Allocator, column.Type, a.Len()), nil
	case column.Type.ID() == arrow.STRING && isUUID(f):
		return uuidTexts(a, o.Allocator)
	case o.isFlag(column) && f.Type.ID() != arrow.BOOL:
		return flags(a, o.Allocator)
	case arrow.IsFloating(f.Type.ID()) && arrow.IsInteger(column.Type.ID()):
		// pandas makes floats only in the files that have gaps, and an upsert joins all files.
		if whole, err := datacolumn.ConvertWhole(a, schema.Type{}, column.Type, o.Allocator); err == nil {
			return whole, nil
		} // otherwise the table refuses the value, and names its row
	}
	a.Retain()
	return a, nil
}

// isFlag reports whether a column says which rows are deletes.
func (o *Options) isFlag(column arrow.Field) bool {
	return column.Type.ID() == arrow.BOOL && key(column.Name) == key(o.Deleted)
}

// flags returns values such as 1 and "yes" as booleans. The caller releases the result.
func flags(a arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	plain, err := datacolumn.Plain(a, mem)
	if err != nil {
		return nil, err
	}
	defer plain.Release()
	b := array.NewBooleanBuilder(mem)
	defer b.Release()
	for i := range plain.Len() {
		if plain.IsNull(i) {
			b.AppendNull()
			continue
		}
		value, ok := rowbuild.Truth(plain.ValueStr(i))
		if !ok {
			return nil, fmt.Errorf("expected true or false, but found %.60q", plain.ValueStr(i))
		}
		b.Append(value)
	}
	return b.NewArray(), nil
}

func isUUID(f arrow.Field) bool {
	name, _ := f.Metadata.GetValue(extensionKey)
	storage := f.Type
	if registered, ok := f.Type.(arrow.ExtensionType); ok {
		name, storage = registered.ExtensionName(), registered.StorageType()
	}
	return name == uuidExtension && arrow.TypeEqual(storage, &arrow.FixedSizeBinaryType{ByteWidth: uuidBytes})
}

// uuidTexts returns UUIDs in their usual form, with hyphens. The caller releases the result.
func uuidTexts(a arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	plain, err := datacolumn.Plain(a, mem)
	if err != nil {
		return nil, err
	}
	defer plain.Release()
	values := plain.(interface{ Value(int) []byte })
	b := array.NewStringBuilder(mem)
	defer b.Release()
	for i := range plain.Len() {
		if plain.IsNull(i) {
			b.AppendNull()
		} else {
			b.Append(uuid.UUID(values.Value(i)).String())
		}
	}
	return b.NewArray(), nil
}

// validate checks the arrays of a batch from Arrow's reader. maxBytes limits what they may take in the table's types.
func validate(batch arrow.RecordBatch, maxBytes int64) error {
	for i, column := range batch.Columns() {
		data, err := withNullBuffers(column.Data(), maxBytes)
		if err == nil {
			a := array.MakeFromData(data)
			data.Release()
			err = array.Validate(a)
			a.Release()
		}
		if err != nil {
			return fmt.Errorf("column %s: %w", batch.ColumnName(i), err)
		}
	}
	return nil
}

// withNullBuffers gives the arrays of type null the one empty buffer that Arrow's validation wants, and that its reader
// leaves out. The caller releases the result.
func withNullBuffers(data arrow.ArrayData, maxBytes int64) (arrow.ArrayData, error) {
	const widestValue = 16 // bytes of a decimal
	switch t := data.DataType(); {
	case t.ID() == arrow.NULL && (data.Len() < 0 || int64(data.Len()) > maxBytes/widestValue):
		// Such an array has no bytes, so no other limit applies to its length.
		return nil, fmt.Errorf("%d NULLs take more than the limit MaxBatchBytes, %d: write smaller batches",
			data.Len(), maxBytes)
	case t.ID() == arrow.NULL:
		return array.NewData(t, data.Len(), []*memory.Buffer{nil}, nil, data.Len(), 0), nil
	case t.ID() == arrow.DICTIONARY:
		values, err := withNullBuffers(data.Dictionary(), maxBytes)
		if err != nil {
			return nil, err
		}
		defer values.Release()
		return array.NewDataWithDictionary(t, data.Len(), data.Buffers(), data.NullN(), data.Offset(),
			values.(*array.Data)), nil
	}
	children := make([]arrow.ArrayData, len(data.Children()))
	for i, child := range data.Children() {
		var err error
		if children[i], err = withNullBuffers(child, maxBytes); err != nil {
			return nil, err
		}
		defer children[i].Release()
	}
	return array.NewData(data.DataType(), data.Len(), data.Buffers(), children, data.NullN(), data.Offset()), nil
}
