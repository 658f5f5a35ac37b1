package definition

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/schema"
)

// ErrMismatch matches errors about an existing table that contradicts a definition.
var ErrMismatch = errors.New("the existing table has another definition")

// Check compares a definition with the metadata of an existing table. The error matches [ErrMismatch] if
//
//   - a column has another type,
//   - the table has a NOT NULL column that the schema lacks, and that is not generated and has no default,
//   - the table has none of the schema's columns, or
//   - o names partition or clustering columns, and the table is partitioned differently.
//
// Tables and programs change over time, so other differences are no error: either side may have more columns, and other
// clustering columns, properties and features. As in an append by Spark, a definition may leave out the table's
// partitioning.
func Check(m *action.Metadata, s *arrow.Schema, o Options) error {
	fields, err := schema.FromArrow(s)
	if err != nil {
		return invalid("%w", err)
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(fields, func(f *schema.Field) bool { return indexOf(table.Fields, f.Name) >= 0 }) {
		return mismatch("the table has none of the schema's columns")
	}
	if len(o.PartitionBy)+len(o.ClusterBy) > 0 &&
		!slices.EqualFunc(m.PartitionColumns, o.PartitionBy, strings.EqualFold) {
		return mismatch("the table is %s, and the definition is %s",
			partitioning(m.PartitionColumns), partitioning(o.PartitionBy))
	}
	return checkFields(table.Fields, fields, "")
}

func mismatch(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMismatch, fmt.Sprintf(format, args...))
}

func partitioning(columns []string) string {
	if len(columns) == 0 {
		return "not partitioned"
	}
	return "partitioned by (" + strings.Join(columns, ", ") + ")"
}

// checkFields compares the fields of a table or struct with those of a definition. Errors put prefix before a field's
// name.
func checkFields(existing, defined []*schema.Field, prefix string) error {
	for _, f := range existing {
		column := prefix + schema.QuoteName(f.Name)
		if i := indexOf(defined, f.Name); i >= 0 {
			if err := checkType(f.Type, defined[i].Type, column); err != nil {
				return err
			}
		} else if !f.Nullable && f.Metadata[generationKey] == nil && f.Metadata[defaultKey] == nil {
			return mismatch("column %s: the schema lacks the column, which is NOT NULL", column)
		}
	}
	return nil
}

func checkType(existing, defined schema.Type, column string) error {
	// Earlier releases created a struct for a variant that Spark had exported.
	if withoutArrowType(existing) || existing.Kind == schema.Struct && defined.Kind == schema.Variant {
		return nil
	}
	if !sameKind(existing, defined) {
		return mismatch("column %s: the table has %s, and the schema has %s", column, existing, defined)
	}
	switch e, d := existing.Nested, defined.Nested; existing.Kind {
	case schema.Struct:
		return checkFields(e.Fields, d.Fields, column+".")
	case schema.Array:
		return checkType(e.Elem, d.Elem, column+".element")
	case schema.Map:
		if err := checkType(e.Key, d.Key, column+".key"); err != nil {
			return err
		}
		return checkType(e.Elem, d.Elem, column+".value")
	}
	return nil
}
