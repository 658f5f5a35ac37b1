package datacolumn

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// CountNulls prepares plain arrays for several goroutines. Arrow counts the NULLs of an array when it is first asked,
// and stores the number without a lock.
func CountNulls(arrays ...arrow.Array) {
	for _, a := range arrays {
		a.NullN()
		switch a := a.(type) {
		case *array.Struct:
			for i := range a.NumField() {
				CountNulls(a.Field(i))
			}
		case array.ListLike:
			CountNulls(a.ListValues())
		}
	}
}
