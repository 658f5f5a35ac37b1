package main

import (
	"context"
	"maps"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
)

var schema = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64},
	{Name: "visits", Type: arrow.PrimitiveTypes.Int64},
}, nil)

const (
	idColumn = iota
	visitsColumn
)

// autoVacuum lets writers delete data files once their retention has passed. Only a new table gets it.
const autoVacuum = "deltaskip.autoVacuum"

// layout has the table properties that keep a MERGE cheap, whichever program compacts the table.
var layout = map[string]string{
	"deltaskip.keys": "id", // compactions sort by it, so a key leads to one small page
	// Each MERGE writes the whole deletion vector of a file, so files should have about 100,000 rows.
	"delta.targetFileSize": "512kb",
}

// define creates the table if there is none. Unless the table has a key, it sets the layout.
func define(ctx context.Context, log *deltalog.Log) error {
	properties := map[string]string{"delta.enableDeletionVectors": "true", autoVacuum: "true"}
	maps.Copy(properties, layout)
	created, err := definition.Create(ctx, log, schema, definition.Options{Properties: properties})
	if created || err != nil {
		return err
	}
	table, err := deltaskip.Open(ctx, log.Store(), deltaskip.Options{NoMaintenance: true})
	if err != nil {
		return err
	}
	defer table.Close()
	if table.Head().Metadata.Configuration["deltaskip.keys"] == "" {
		_, err = table.SetProperties(ctx, layout)
	}
	return err
}

// A format reads and writes the data files of one definition of the table.
type format struct {
	protocol *action.Protocol
	metadata *action.Metadata
	table    *datafile.Table
}

// tableOf returns the reader and writer for a transaction. The index returns the same definition until it changes.
func (s *service) tableOf(txn *conflict.Transaction) (*datafile.Table, error) {
	if f := s.format.Load(); f != nil && f.protocol == txn.Protocol && f.metadata == txn.Metadata {
		return f.table, nil
	}
	table, err := datafile.NewTable(txn.Protocol, txn.Metadata)
	if err == nil {
		s.format.Store(&format{txn.Protocol, txn.Metadata, table})
	}
	return table, err
}
