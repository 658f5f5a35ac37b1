package main

import (
	"cmp"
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
	conflict.SharedVersionsProperty: "true", // for several replicas
}

// openAndAdopt creates the table if there is none, and otherwise adopts it. Nearly every start finds a table that needs
// no change, and opens it only once.
func openAndAdopt(
	ctx context.Context, store logstore.Store, options conflict.GroupOptions,
) (*conflict.GroupCommitter, error) {
	committer, err := conflict.OpenCommitter(ctx, store, options)
	if errors.Is(err, deltalog.ErrNoTable) {
		if err := createTable(ctx, store); err != nil {
			return nil, err
		}
		committer, err = conflict.OpenCommitter(ctx, store, options)
	}
	if err != nil {
		return nil, err
	}
	changed, err := adopt(ctx, committer, loggerFor(options.Table, committer.Head().Metadata))
	if err == nil && !changed {
		return committer, nil
	}
	committer.Close()
	if err != nil {
		return nil, err
	}
	return conflict.OpenCommitter(ctx, store, options)
}

// createTable does nothing if another replica was first.
func createTable(ctx context.Context, store logstore.Store) error {
	log := deltalog.Open(store, deltalog.Options{})
	properties := map[string]string{"delta.enableDeletionVectors": "true", autoVacuum: "true"}
	maps.Copy(properties, layout)
	_, err := definition.Create(ctx, log, schema, definition.Options{Properties: properties})
	return err
}

// loggerFor returns a logger that names the table as the library does.
func loggerFor(name string, metadata *action.Metadata) *slog.Logger {
	if name == "" && metadata.TableName != nil {
		name = *metadata.TableName
	}
	return slog.With("table", cmp.Or(name, metadata.ID))
}

// adopt gives the layout, including shared versions, to a small table that has none yet. A table whose owner has chosen
// a key, a file size or clustering, or has turned shared versions off, is never changed.
func adopt(ctx context.Context, committer *conflict.GroupCommitter, logger *slog.Logger) (changed bool, _ error) {
	head := committer.Head()
	if !head.Metadata.Enabled(autoVacuum) {
		logger.Warn("unused files stay in this table: vacuum it regularly, or set " + autoVacuum + "=true")
	}
	properties := head.Metadata.Configuration
	if properties["deltaskip.keys"] != "" {
		return false, nil
	}
	chosen := properties["delta.targetFileSize"] != "" || properties[conflict.SharedVersionsProperty] == "false"
	adoptable := !chosen && head.Domains["delta.clustering"] == nil
	if adoptable {
		small, err := isSmall(ctx, committer.Log())
		if err != nil {
			return false, err
		}
		adoptable = small
	}
	if !adoptable {
		logger.Warn("for cheaper MERGEs, set these table properties, and compact", "properties", layout)
		return false, nil
	}
	logger.Info("setting the table's layout", "properties", layout)
	return true, setLayout(ctx, committer.Log().Store())
}

func setLayout(ctx context.Context, store logstore.Store) error {
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		return err
	}
	defer table.Close()
	_, err = table.SetProperties(ctx, layout)
	if errors.Is(err, conflict.ErrTransaction) { // a catalog or a short retention rules out shared versions
		unshared := maps.Clone(layout)
		delete(unshared, conflict.SharedVersionsProperty)
		_, err = table.SetProperties(ctx, unshared)
	}
	return err
}

func isSmall(ctx context.Context, log *deltalog.Log) (bool, error) {
	snapshot, err := log.Snapshot(ctx, deltalog.SnapshotOptions{})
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
