package released

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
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

const (
	// Each MERGE writes the whole deletion vector of a file, so files are small.
	rowsPerFile = 100_000
	bytesPerRow = 5 // in Parquet, compressed; measure it for your own schema

	// maxAdoptedBytes is the largest existing table that the service sorts by itself.
	maxAdoptedBytes = 256 << 20
)

// layout has the table properties that keep a MERGE cheap, whichever program compacts the table.
var layout = map[string]string{
	"deltaskip.keys":                "id", // compactions sort by it, so a key leads to one small page
	"delta.targetFileSize":          strconv.Itoa(rowsPerFile * bytesPerRow),
	conflict.SharedVersionsProperty: "true", // for any number of replicas
}

// define creates the table if there is none, and otherwise adopts it.
func define(ctx context.Context, store logstore.Store) error {
	log := deltalog.Open(store, deltalog.Options{})
	properties := map[string]string{"delta.enableDeletionVectors": "true", autoVacuum: "true"}
	maps.Copy(properties, layout)
	created, err := definition.Create(ctx, log, schema, definition.Options{Properties: properties})
	if created || err != nil {
		return err
	}
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		return err
	}
	defer table.Close()
	return adopt(ctx, table)
}

// adopt gives the layout, including shared versions, to a small table that has none yet. A table whose owner has chosen
// a key, a file size or clustering, or has turned shared versions off, is never changed.
func adopt(ctx context.Context, table *deltaskip.Table) error {
	head := table.Head()
	if !head.Metadata.Enabled(autoVacuum) {
		slog.Warn("unused files stay in this table: vacuum it regularly, or set " + autoVacuum + "=true")
	}
	properties := head.Metadata.Configuration
	if properties["deltaskip.keys"] != "" {
		return nil
	}
	small, err := isSmall(ctx, table)
	if err != nil {
		return err
	}
	chosen := properties["delta.targetFileSize"] != "" || properties[conflict.SharedVersionsProperty] == "false"
	if !small || chosen || head.Domains["delta.clustering"] != nil {
		slog.Warn("for cheaper MERGEs, set these table properties, and compact", "properties", layout)
		return nil
	}
	slog.Info("setting the table's layout", "properties", layout)
	_, err = table.SetProperties(ctx, layout)
	if errors.Is(err, conflict.ErrTransaction) { // a catalog or a short retention rules out shared versions
		unshared := maps.Clone(layout)
		delete(unshared, conflict.SharedVersionsProperty)
		_, err = table.SetProperties(ctx, unshared)
	}
	return err
}

func isSmall(ctx context.Context, table *deltaskip.Table) (bool, error) {
	snapshot, err := table.Snapshot(ctx)
	if err != nil {
		return false, err
	}
	defer snapshot.Close()
	var bytes int64
	for file, err := range snapshot.Adds(ctx) {
		if err != nil {
			return false, err
		}
		bytes += file.Size
		if bytes > maxAdoptedBytes {
			return false, nil
		}
	}
	return true, nil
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
