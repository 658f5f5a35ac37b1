package datacolumn

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// Absent returns n NULLs for an expression that reads a column which no file has. If the type has no statistics, the
// array is of booleans, because only its validity is read. The caller releases it.
func Absent(t schema.Type, n int, mem memory.Allocator) arrow.Array {
	typ, ok := colstats.ArrowType(t)
	if !ok {
		typ = arrow.FixedWidthTypes.Boolean
	}
	return array.MakeArrayOfNull(mem, typ, n)
}
