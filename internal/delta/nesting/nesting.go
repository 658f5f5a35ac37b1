// Package nesting says how deeply the columns of a table may nest. A schema allows more levels than Parquet files do.
package nesting

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

const (
	// MaxInFile is the greatest number of names in the path of a Parquet column that deltaskip reads or writes.
	// The Parquet reader relies on levels below 128.
	MaxInFile = 64
	// MaxInCheckpoint is the same for a column with typed statistics, which lie below add.stats_parsed.minValues.
	MaxInCheckpoint = MaxInFile - 3
)

// Warning describes the deepest column of a schema if it is too deep for a checkpoint. Otherwise it is empty.
func Warning(s *arrow.Schema) string {
	fields, _ := schema.FromArrow(s) // no table has an invalid schema
	field, levels := deepest(fields)
	if levels <= MaxInCheckpoint {
		return ""
	}
	effect := fmt.Sprintf("Checkpoints have no typed statistics beyond %d levels", MaxInCheckpoint)
	if levels > MaxInFile {
		effect = fmt.Sprintf("No rows can be written, because data files and checkpoints allow %d levels", MaxInFile)
	}
	return fmt.Sprintf("the column %s nests %d levels deep. %s: flatten the column, or make it a variant",
		schema.QuoteName(field.Name), levels, effect)
}

func deepest(fields []*schema.Field) (field *schema.Field, levels int) {
	for _, f := range fields {
		if n := levelsOf(f.Type); n > levels {
			field, levels = f, n
		}
	}
	return field, levels
}

// levelsOf returns the length of the longest path in a Parquet column. A list or a map takes two levels.
func levelsOf(t schema.Type) int {
	switch t.Kind {
	case schema.Struct:
		_, levels := deepest(t.Nested.Fields)
		return 1 + levels
	case schema.Array, schema.Map:
		return 2 + max(levelsOf(t.Nested.Key), levelsOf(t.Nested.Elem))
	case schema.Variant:
		return 2
	}
	return 1
}
