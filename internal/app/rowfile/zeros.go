package rowfile

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// checkZeros decides whether a text such as 00501 may become a number. It may be a code that differs from 501, and the
// table may have a column of numbers only because its first rows had no such code. So the user has to name the type.
func (o *Options) checkZeros(column arrow.Field) error {
	isColumn := func(f arrow.Field) bool { return key(f.Name) == key(column.Name) }
	if slices.ContainsFunc(o.Declared, isColumn) {
		return nil
	}
	fields, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{column}, nil))
	if err != nil {
		return err
	}
	declaration := schema.QuoteName(column.Name) + " " + fields[0].Type.String()
	return fmt.Errorf("codes need a string column; if it is a number, add %s", SchemaFlag(declaration))
}
