package records

import (
	"reflect"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/fielduse"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/schema"
)

// ReplacingBatch is like [BatchFor], for a slice of rows that replace others. If values become structs by way of JSON,
// the batch lacks the fields that none of them has. So an upsert or an update can refuse to erase these fields.
func ReplacingBatch(rows any, table *arrow.Schema) (arrow.RecordBatch, error) {
	return withWriter(reflect.ValueOf(rows), table, (*rowWriter).narrowBatch)
}

// narrowBatch is like wholeBatch, but leaves out the fields that the JSON values lack.
func (w *rowWriter) narrowBatch(rows reflect.Value) (arrow.RecordBatch, error) {
	if !w.nestsJSON {
		return w.wholeBatch(rows)
	}
	w.uses = map[*rowbuild.Column]*fielduse.Use{}
	defer func() { w.uses = nil }() // the writer is used again
	byName := map[string]*fielduse.Use{}
	for _, c := range w.Root.Children {
		byName[c.Field.Name] = fielduse.New(c.Field.Type)
		w.track(c, byName[c.Field.Name])
	}
	whole, err := w.wholeBatch(rows)
	if err != nil {
		return nil, err
	}
	defer whole.Release()
	return fielduse.Narrow(whole, func(column string) *fielduse.Use { return byName[column] }), nil
}

// track notes the uses of a column and of those below it, because JSON may begin at any depth of a Go value.
func (w *rowWriter) track(c *rowbuild.Column, use *fielduse.Use) {
	if use == nil {
		return
	}
	switch c.Type.Kind {
	case schema.Struct:
		for _, child := range c.Children {
			w.track(child, use.Field(child.Field.Name))
		}
	case schema.Array, schema.Map:
		w.track(c.Children[len(c.Children)-1], use.Elem()) // the elements of a list, or the values of a map
	default:
		return
	}
	w.uses[c] = use
}
