package records

import (
	"cmp"
	"database/sql/driver"
	"errors"
	"fmt"
	"iter"
	"math"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// Schema returns the columns for rows of type T, which is a struct or a pointer to one. Each exported field is a
// column, and so is each field of an embedded struct. A column is NOT NULL unless its field can be nil.
//
//	type Order struct {
//		OrderID int64                                          // order_id bigint NOT NULL
//		Note    *string   `json:"comment"`                     // comment string
//		At      time.Time `delta:",truncate"`                  // at timestamp NOT NULL; drops nanoseconds
//		Day     time.Time `delta:"day,date"`                   // day date NOT NULL
//		Cents   int64     `delta:"price,decimal(12,2),unscaled"` // price decimal(12,2) NOT NULL; 150 is 1.50
//		Cache   []byte    `delta:"-"`                          // no column
//	}
//
// The name is that of the delta tag, that of the json tag, or the field's in snake case. A type with MarshalText and
// UnmarshalText is stored as its text, in a string column or in the type that the tag gives. So UUIDs, and the decimals
// and dates of other packages work. A wrapper such as sql.NullString or pgtype.Timestamptz is stored as the value that
// it holds, or as NULL. docs/features.md lists all types.
func Schema[T any]() (*arrow.Schema, error) {
	w, err := newRowWriter(reflect.TypeFor[T](), nil)
	if err != nil {
		return nil, err
	}
	return w.Schema(), nil
}

// Batch returns rows as a record batch with the columns of [Schema]. A value that doesn't fit its column exactly is a
// [*ValueError]. The garbage collector frees the batch, so Release is optional.
func Batch[T any](rows []T) (arrow.RecordBatch, error) { return BatchFor(rows, nil) }

// BatchFor is like [Batch], but a column that a table has gets the table's type. So an int fits a decimal column, and a
// time.Time a date column, as long as each value converts exactly.
//
// If a value such as a json.RawMessage becomes a struct, the fields that its JSON lacks are missing: see [JSONBuilder].
func BatchFor[T any](rows []T, table *arrow.Schema) (arrow.RecordBatch, error) {
	return batchFor(reflect.ValueOf(rows), table)
}

func batchFor(rows reflect.Value, table *arrow.Schema) (arrow.RecordBatch, error) {
	row := rows.Type().Elem()
	idle := idleWritersOf(row, table != nil)
	w, _ := idle.Get().(*rowWriter)
	if w == nil || w.table != table {
		var err error
		if w, err = newRowWriter(row, table); err != nil {
			return nil, err
		}
	}
	batch, err := w.batch(rows, 0, rows.Len(), math.MaxInt)
	if err == nil && rows.Len() <= maxReusedRows {
		idle.Put(w)
	}
	return batch, err
}

// A service converts a row or two in each call, and making the writer takes twice as long as using it. So the writers
// of small batches are used again, for the same type and the same schema, which never changes.
var idleWriters sync.Map // idleKey to *sync.Pool

const maxReusedRows = 64

type idleKey struct {
	row      reflect.Type
	forTable bool
}

func idleWritersOf(row reflect.Type, forTable bool) *sync.Pool {
	key := idleKey{row, forTable}
	pool, ok := idleWriters.Load(key)
	if !ok {
		pool, _ = idleWriters.LoadOrStore(key, new(sync.Pool))
	}
	return pool.(*sync.Pool)
}

// Batches is like [BatchFor], but converts some thousand rows at a time, so that it needs little memory.
func Batches[T any](rows []T, table *arrow.Schema) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		w, err := newRowWriter(reflect.TypeFor[T](), table)
		for from := 0; err == nil && from < len(rows); {
			var batch arrow.RecordBatch
			to := min(from+batchRows/2, len(rows))
			if batch, err = w.batch(reflect.ValueOf(rows), from, to, batchBytes); err == nil {
				from += int(batch.NumRows())
				more := yield(batch, nil)
				batch.Release()
				if !more {
					return
				}
			}
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

// A rowWriter converts Go values to columns.
type rowWriter struct {
	*rowbuild.Builder
	table  *arrow.Schema // for which it was made; may be nil
	row    write
	digits []byte // scratch for the text of a number
}

// A write appends an addressable value to its column.
type write func(v reflect.Value) *rowbuild.Fault

func newRowWriter(row reflect.Type, table *arrow.Schema) (*rowWriter, error) {
	g, err := rowType(row)
	if err != nil {
		return nil, err
	}
	existing, err := fieldsOf(table)
	if err != nil {
		return nil, err
	}
	w := &rowWriter{Builder: rowbuild.NewBuilder(g.deltaFields(existing, false), rowbuild.Options{}), table: table}
	var f *rowbuild.Fault
	w.row, f = w.structs(g, w.Root)
	return w, errorAt(f, -1)
}

// batch converts the rows from one position up to another, or fewer if they take more than maxBytes.
func (w *rowWriter) batch(rows reflect.Value, from, to, maxBytes int) (arrow.RecordBatch, error) {
	w.Root.Truncate(0)
	for _, c := range w.Root.Children {
		c.Data = slices.Grow(c.Data, (to-from)*c.Width)
	}
	for i := from; i < to && (w.Root.Len%16 != 1 || w.Root.Size() < maxBytes); i++ {
		row := reflect.Indirect(rows.Index(i))
		if !row.IsValid() {
			return nil, fmt.Errorf("row %d is nil", i)
		}
		if f := w.row(row); f != nil {
			return nil, errorAt(f, int64(i))
		}
	}
	if slices.ContainsFunc(w.Root.Children, func(c *rowbuild.Column) bool { return c.Size() >= math.MaxInt32 }) {
		return nil, errors.New("a column has more than the 2 GiB that a batch can hold: use fewer rows")
	}
	return w.Flush(nil), nil
}

func (w *rowWriter) value(g *goType, c *rowbuild.Column) (write, *rowbuild.Fault) {
	valid, f := w.validValue(g, c)
	if g.rules.Nullable && g.form(c.Type.Kind) != govalue.Driver && g.shape != asOptional && g.shape != asStruct {
		return func(v reflect.Value) *rowbuild.Fault {
			if g.rules.IsNull(v) {
				return c.AppendMissing()
			}
			return valid(v)
		}, f
	}
	if !g.isNilable() {
		return valid, f
	}
	// A nil slice or map is the usual empty one, so it fits a NOT NULL column.
	nilIsEmpty := c.Required && (g.shape == asList || g.shape == asMap || g.shape == asScalar)
	return func(v reflect.Value) *rowbuild.Fault {
		if v.IsNil() && !nilIsEmpty {
			return c.AppendMissing()
		}
		return valid(v)
	}, f
}

// validValue returns the write for values that are not nil.
func (w *rowWriter) validValue(g *goType, c *rowbuild.Column) (write, *rowbuild.Fault) {
	switch kind := c.Type.Kind; {
	case g.usesJSON(kind):
		return func(v reflect.Value) *rowbuild.Fault { return w.json(g, c, v) }, nil
	case g.shape == asPointer:
		elem, f := w.value(g.elem, c)
		return func(v reflect.Value) *rowbuild.Fault { return elem(v.Elem()) }, f
	case g.form(kind) == govalue.Optional:
		elem, f := w.value(g.elem, c)
		return func(v reflect.Value) *rowbuild.Fault {
			if !v.Field(1).Bool() {
				return c.AppendMissing()
			}
			return elem(v.Field(0))
		}, f
	case g.hasFields() && kind == schema.Struct:
		return w.structs(g, c)
	case g.shape == asList && kind == schema.Array:
		elem, f := w.value(g.elem, c.Children[0])
		return func(v reflect.Value) *rowbuild.Fault {
			for i := range v.Len() {
				if f := elem(v.Index(i)); f != nil {
					return f.In("element")
				}
			}
			c.EndAt(c.Children[0].Len)
			return nil
		}, f.In("element")
	case g.shape == asMap && kind == schema.Map:
		return w.maps(g, c)
	case g.form(kind) == govalue.None:
		return nil, rowbuild.Faultf("the field has type %s, and the column %s", g.Type, c.Type)
	}
	return w.scalar(g, c), nil
}

func (w *rowWriter) structs(g *goType, c *rowbuild.Column) (write, *rowbuild.Fault) {
	fields := make([]write, len(g.fields))
	for i, field := range g.fields {
		var f *rowbuild.Fault
		if fields[i], f = w.value(field.goType, c.Children[i]); f != nil {
			return nil, f.In(c.Children[i].Field.Name)
		}
	}
	return func(v reflect.Value) (f *rowbuild.Fault) {
		for i, write := range fields {
			if index := g.fields[i].index; len(index) == 1 {
				f = write(v.Field(index[0]))
			} else if field, err := v.FieldByIndexErr(index); err == nil {
				f = write(field)
			} else { // an embedded pointer is nil
				f = c.Children[i].AppendMissing()
			}
			if f != nil {
				return f.In(c.Children[i].Field.Name)
			}
		}
		c.Len++
		return nil
	}, nil
}

func (w *rowWriter) maps(g *goType, c *rowbuild.Column) (write, *rowbuild.Fault) {
	writeKey, f := w.value(g.key, c.Children[0])
	if f != nil {
		return nil, f.In("key")
	}
	writeValue, f := w.value(g.elem, c.Children[1])
	key := reflect.New(g.key.Type).Elem()
	value := reflect.New(g.elem.Type).Elem()
	return func(v reflect.Value) *rowbuild.Fault {
		entries := make([][2]reflect.Value, 0, v.Len())
		for key, value := range v.Seq2() {
			entries = append(entries, [2]reflect.Value{key, value})
		}
		slices.SortFunc(entries, func(a, b [2]reflect.Value) int { return compareKeys(a[0], b[0]) })
		for _, entry := range entries {
			key.Set(entry[0])
			value.Set(entry[1])
			if f := cmp.Or(writeKey(key).In("key"), writeValue(value).In("value")); f != nil {
				return f
			}
		}
		c.EndAt(c.Children[0].Len)
		return c.Children[0].CheckDistinct(int(c.Offsets[c.Len-1]))
	}, f.In("value")
}

// compareKeys orders the keys of a map, so that equal maps are stored alike.
func compareKeys(a, b reflect.Value) int {
	switch {
	case a.Kind() == reflect.String:
		return cmp.Compare(a.String(), b.String())
	case a.CanInt():
		return cmp.Compare(a.Int(), b.Int())
	case a.CanUint():
		return cmp.Compare(a.Uint(), b.Uint())
	}
	return cmp.Compare(fmt.Sprint(reflect.Indirect(a)), fmt.Sprint(reflect.Indirect(b)))
}

// json appends a value by way of JSON.
func (w *rowWriter) json(g *goType, c *rowbuild.Column, v reflect.Value) *rowbuild.Fault {
	w.Options.TruncateTimes = g.truncate
	if g.holdsJSON() && c.Type.Kind == schema.String {
		return w.AppendText(c, bytesIn(v))
	} else if g.holdsJSON() {
		return w.AppendJSON(c, bytesIn(v))
	}
	text, err := govalue.JSON(v.Addr().Interface())
	if err != nil {
		return rowbuild.Faultf("%v", err)
	}
	return w.AppendJSON(c, text)
}

// bytesIn returns the bytes of a string, a slice or an array. They must not be changed.
func bytesIn(v reflect.Value) []byte {
	if v.Kind() == reflect.String {
		return rowbuild.BytesOf(v.String())
	}
	return v.Bytes()
}

// scalar returns the write for a type that fits its column.
func (w *rowWriter) scalar(g *goType, c *rowbuild.Column) write {
	switch kind := c.Type.Kind; {
	case g.form(kind) == govalue.Driver:
		return func(v reflect.Value) *rowbuild.Fault { return w.driverValue(g, c, v) }
	case g.form(kind) == govalue.Text:
		return func(v reflect.Value) *rowbuild.Fault {
			text, err := marshalText(g, v, kind)
			if err != nil {
				return rowbuild.Faultf("%v", err)
			}
			return w.goText(g, c, text)
		}
	case g.shape == asTime:
		return func(v reflect.Value) *rowbuild.Fault { return appendGoTime(c, govalue.TimeOf(v), g.tag) }
	case g.Kind() == reflect.Bool:
		return func(v reflect.Value) *rowbuild.Fault {
			c.AppendBoolean(v.Bool())
			return nil
		}
	case g.isSigned():
		scale := 0
		if g.unscaled {
			scale = int(g.declared.Scale)
		}
		return func(v reflect.Value) *rowbuild.Fault { return w.integer(c, v.Int(), scale) }
	case g.isUnsigned():
		return func(v reflect.Value) *rowbuild.Fault {
			if v.Uint() <= math.MaxInt64 {
				return w.integer(c, int64(v.Uint()), 0)
			}
			return w.number(c, strconv.AppendUint(w.digits[:0], v.Uint(), 10))
		}
	case g.isFloat():
		return func(v reflect.Value) *rowbuild.Fault { return w.float(c, v.Float(), g.Bits()) }
	}
	return func(v reflect.Value) *rowbuild.Fault { return w.goText(g, c, bytesIn(v)) }
}

// marshalText returns the text of a value for a column of the given kind.
func marshalText(g *goType, v reflect.Value, kind schema.Kind) ([]byte, error) {
	if unscaled, ok := v.Addr().Interface().(*decimal128.Num); ok {
		return javatext.AppendDecimal(nil, *unscaled, int(g.declared.Scale)), nil
	}
	return govalue.TextOf(v, kind)
}

// driverValue appends the result of a value's method Value.
func (w *rowWriter) driverValue(g *goType, c *rowbuild.Column, v reflect.Value) *rowbuild.Fault {
	held, err := govalue.DriverValue(v)
	if err == nil {
		held, err = driver.DefaultParameterConverter.ConvertValue(held) // some return an int, or a pointer
	}
	if err != nil {
		return rowbuild.Faultf("%v", err)
	}
	switch held := held.(type) {
	case nil:
		return c.AppendMissing()
	case string:
		return w.goText(g, c, rowbuild.BytesOf(held))
	case []byte:
		return w.goText(g, c, held)
	case bool:
		if c.Type.Kind == schema.Boolean {
			c.AppendBoolean(held)
			return nil
		}
	case int64:
		if rowbuild.IsNumber(c.Type.Kind) {
			return w.integer(c, held, 0)
		}
	case float64:
		if rowbuild.IsNumber(c.Type.Kind) {
			return w.float(c, held, 64)
		}
	case time.Time:
		if rowbuild.IsTime(c.Type.Kind) {
			return appendGoTime(c, held, g.tag)
		}
	}
	return rowbuild.Faultf("%s holds a value of type %T, and the column has type %s: "+
		"give the column's type in the field's tag", g.Type, held, c.Type)
}

// goText appends the text of a Go value. Unlike in JSON, binary values are not encoded.
func (w *rowWriter) goText(g *goType, c *rowbuild.Column, text []byte) *rowbuild.Fault {
	anyString := c.Type.Kind == schema.String && c.MaxLength == 0
	if c.Type.Kind == schema.Binary || anyString && jsonscan.InvalidUTF8(text) < 0 {
		c.AppendBytes(text)
		return nil
	}
	w.Options.TruncateTimes = g.truncate
	return w.AppendText(c, text)
}

// integer appends v × 10^-scale.
func (w *rowWriter) integer(c *rowbuild.Column, v int64, scale int) *rowbuild.Fault {
	if c.Type.Kind == schema.Decimal && scale == int(c.Type.Scale) {
		p := int(c.Type.Precision)
		if p >= len(rowbuild.PowersOfTen) || -rowbuild.PowersOfTen[p] < v && v < rowbuild.PowersOfTen[p] {
			c.AppendDecimal(decimal128.FromI64(v))
			return nil
		}
	} else if scale == 0 && (rowbuild.IsInteger(c.Type.Kind) || c.Type.Kind == schema.Date) && c.AppendInt(v) {
		return nil
	}
	return w.number(c, javatext.AppendDecimal(w.digits[:0], decimal128.FromI64(v), scale))
}

// number appends the text of an integer or a decimal. A float column must keep all of its digits.
func (w *rowWriter) number(c *rowbuild.Column, text []byte) *rowbuild.Fault {
	w.digits = text
	if rowbuild.IsFloat(c.Type.Kind) {
		if _, ok := rowbuild.ExactFloat(text, 8*c.Width); !ok {
			return rowbuild.Faultf("%s can't hold %s exactly", c.Type, text)
		}
	}
	return c.AppendNumber(text)
}

func (w *rowWriter) float(c *rowbuild.Column, v float64, bits int) *rowbuild.Fault {
	switch {
	case !rowbuild.IsFloat(c.Type.Kind):
		w.digits = govalue.AppendFloatDigits(w.digits[:0], v, bits)
		return c.AppendNumber(w.digits)
	case c.Width == 4 && float64(float32(v)) != v && !math.IsNaN(v):
		return rowbuild.Faultf("float can't hold %v exactly: use a float32", v)
	}
	c.AppendFloat(v)
	return nil
}

// appendGoTime appends a time to a column of dates or timestamps. Dates and timestamps without a zone get what the
// time's own clock shows.
func appendGoTime(c *rowbuild.Column, t time.Time, options tag) *rowbuild.Fault {
	t = t.Round(0) // keeps the monotonic clock out of messages
	seconds, nanos := t.Unix(), int64(t.Nanosecond())
	if c.Type.Kind != schema.Timestamp {
		_, offset := t.Zone()
		seconds += int64(offset)
		if c.Type.Kind == schema.TimestampNTZ && offset != 0 && options.declared != c.Type {
			return rowbuild.Faultf("the column has no time zone, and %s is not in UTC: convert it, "+
				"or tag the field as timestamp_ntz to store its local time", t)
		}
	}
	switch {
	case options.truncate:
	case c.Type.Kind == schema.Date && (seconds%rowbuild.SecondsPerDay != 0 || nanos != 0):
		return rowbuild.Faultf("%s is not midnight, and the column is a date: "+
			"tag the field with `delta:\",truncate\"`", t)
	case nanos%1000 != 0:
		return rowbuild.Faultf("%s has digits below a microsecond, which Delta doesn't store: "+
			"tag the field with `delta:\",truncate\"`, or call Truncate(time.Microsecond)", t)
	}
	if !c.AppendSeconds(seconds, nanos/1000) {
		return c.OutOfRange([]byte(t.String()))
	}
	return nil
}
