package base

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// The programs that people most often read a table with. The versions are those that were tried. For Spark 3, the
// source of its last Delta release lists the features.
const (
	polars        = "Polars 2.2"
	deltaRS       = "delta-rs 1.8"
	deltaRSToData = `delta-rs 1.8 (to_pyarrow_table, to_pandas) without engine="datafusion"`
	spark3        = "Spark 3 (Delta 3.3)"
)

// unreadableBy has the table features that shut some of these programs out. docs/features.md has the same table.
var unreadableBy = map[string][]string{
	"columnMapping":            {polars, deltaRSToData},
	"deletionVectors":          {deltaRSToData},
	"v2Checkpoint":             {polars},
	"typeWidening":             {polars, deltaRS},
	"typeWidening-preview":     {polars, deltaRS},
	"vacuumProtocolCheck":      {polars, deltaRSToData},
	"variantType":              {spark3},
	"variantShredding":         {polars, deltaRS, spark3},
	"variantShredding-preview": {polars, deltaRS, spark3},
}

// readerFeatures returns the features that readers of a table must know. p is nil if there is no table.
func readerFeatures(p *action.Protocol) []string {
	switch {
	case p == nil:
		return nil
	case p.MinReaderVersion == 2:
		return []string{"columnMapping"}
	}
	return p.ReaderFeatures
}

// NoteLostReaders says which programs can't read a table any more, after its protocol has changed.
func (a *App) NoteLostReaders(before, after *action.Protocol) {
	for _, feature := range readerFeatures(after) {
		if programs := unreadableBy[feature]; programs != nil && !slices.Contains(readerFeatures(before), feature) {
			a.Note(fmt.Sprintf("This turns on the table feature %s for good. "+
				"These programs can't read such a table: %s.", feature, strings.Join(programs, "; ")))
		}
	}
}

// NoteSpecialNames says what it means for Spark if a table has got its first column with a name such as "unit price".
// before is nil for a new table.
func (a *App) NoteSpecialNames(before, after *action.Metadata) {
	if after == nil || before != nil && (before.SchemaString == after.SchemaString || hasSpecialNames(before)) {
		return
	}
	if hasSpecialNames(after) {
		a.Note("Some names have a space or one of ,;{}()=, so write them in back quotes in SQL. Spark reads and " +
			"writes this table, but can't change its schema or properties without column mapping.")
	}
}

// hasSpecialNames reports whether Spark would require column mapping for the name of a column.
func hasSpecialNames(m *action.Metadata) bool {
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	return err == nil && slices.ContainsFunc(table.Fields, func(f *schema.Field) bool {
		column, err := datacolumn.ArrowField(datacolumn.StorageField(f))
		column.Metadata = arrow.Metadata{} // an expression may refer to other columns
		return err == nil && definition.CheckColumns(m.Configuration, column) != nil
	})
}
