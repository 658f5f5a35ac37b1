package scan_test

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// This file makes tables of data files that a test has written itself.

// A writtenFile is a data file with the details of its add action.
type writtenFile struct {
	data      []byte
	rows      int
	partition map[string]*string
	deleted   *deletionvector.Vector
}

func nameOfFile(number int) string { return fmt.Sprintf("file-%d.parquet", number) }

// storeTable returns a store with a table of some files. The log has no bounds, so scans open every file.
func storeTable(t *testing.T, fields []*schema.Field, partitionBy []string, files ...writtenFile) logstore.Store {
	t.Helper()
	schemaText, err := schema.Format(fields)
	must(t, err)
	features := []string{"deletionVectors", "timestampNtz", "typeWidening"}
	protocol := &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
	}
	metadata := &action.Metadata{ID: "written", SchemaString: schemaText, PartitionColumns: partitionBy}
	metadata.Format.Provider = "parquet"
	actions := []action.Action{protocol, metadata}

	store := memstore.New()
	for number, f := range files {
		must(t, store.Put(t.Context(), nameOfFile(number), f.data))
		actions = append(actions, &action.Add{
			Path:            nameOfFile(number),
			PartitionValues: f.partition,
			Size:            int64(len(f.data)),
			DataChange:      true,
			Stats:           fmt.Sprintf(`{"numRecords":%d}`, f.rows),
			DeletionVector:  inlineVector(t, f.deleted),
		})
	}
	var commit []byte
	for _, a := range actions {
		commit = append(action.Append(commit, a), '\n')
	}
	must(t, store.Put(t.Context(), "_delta_log/00000000000000000000.json", commit))
	return store
}

func inlineVector(t *testing.T, deleted *deletionvector.Vector) *action.DeletionVector {
	if deleted.Cardinality() == 0 {
		return nil
	}
	inline := deletionvector.PackOptions{Inline: 1 << 20}
	_, descriptors, err := deletionvector.Pack([]*deletionvector.Vector{deleted}, inline)
	must(t, err)
	return &descriptors[0]
}

func newField(t *testing.T, name, sqlType string) *schema.Field {
	t.Helper()
	parsed, err := schema.ParseType(sqlType)
	must(t, err)
	return &schema.Field{Name: name, PhysicalName: name, Type: parsed, Nullable: true}
}

func parseSchema(t *testing.T, fields []*schema.Field, partitionBy ...string) *schema.Table {
	t.Helper()
	text, err := schema.Format(fields)
	must(t, err)
	table, err := schema.Parse(text, partitionBy, nil)
	must(t, err)
	return table
}
