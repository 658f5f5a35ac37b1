package released

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
)

// visits are counts by id.
type visits map[int64]int64

func (v visits) add(more visits) {
	for id, n := range more {
		v[id] += n
	}
}

// split returns one part for each range of ids that has any. Each range is width ids wide.
func (v visits) split(width int64) []visits {
	parts := map[int64]visits{}
	for id, n := range v {
		if parts[id/width] == nil {
			parts[id/width] = visits{}
		}
		parts[id/width][id] = n
	}
	return slices.Collect(maps.Values(parts))
}

// batchOf returns a batch with the first columns of the table. The caller releases it.
func (s *service) batchOf(columns ...[]int64) arrow.RecordBatch {
	builder := array.NewRecordBuilder(s.memory, arrow.NewSchema(schema.Fields()[:len(columns)], nil))
	defer builder.Release()
	for i, values := range columns {
		builder.Field(i).(*array.Int64Builder).AppendValues(values, nil)
	}
	return builder.NewRecordBatch()
}

// writeRows writes a data file. Its add has the statistics that the engine needs.
func (s *service) writeRows(ctx context.Context, table *datafile.Table, v visits) ([]*action.Add, error) {
	ids := slices.Sorted(maps.Keys(v))
	counts := make([]int64, len(ids))
	for i, id := range ids {
		counts[i] = v[id]
	}
	batch := s.batchOf(ids, counts)
	defer batch.Release()
	writer := table.NewWriter(ctx, s.files.Table, datafile.Options{Allocator: s.memory})
	if err := writer.Write(batch); err != nil {
		return nil, err
	}
	return writer.Close()
}

// A row has the visits of one id.
type row struct {
	position   int64 // in its file
	id, visits int64
}

// readRows returns the live rows of a data file that have one of the keys, or all if keys is nil.
func (s *service) readRows(
	ctx context.Context, table *datafile.Table, file *action.Add, keys arrow.RecordBatch,
) (live []row, err error) {
	options := datafile.ReadOptions{Allocator: s.memory, Keys: keys, Positions: true}
	for batch, err := range table.Read(ctx, s.files, file, options) {
		if err != nil {
			return nil, err
		}
		ids := batch.Column(idColumn).(*array.Int64)
		counts := batch.Column(visitsColumn).(*array.Int64)
		for i := range ids.Len() {
			live = append(live, row{position: batch.Positions.Value(i), id: ids.Value(i), visits: counts.Value(i)})
		}
	}
	return live, nil
}

// readTable returns all visits, as a reader without the index sees them.
func (s *service) readTable(ctx context.Context) (visits, error) {
	snapshot, err := s.committer.Log().Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	table, err := datafile.NewTable(snapshot.Protocol, snapshot.Metadata)
	if err != nil {
		return nil, err
	}
	all := visits{}
	for file, err := range snapshot.Adds(ctx) {
		if err != nil {
			return nil, err
		}
		live, err := s.readRows(ctx, table, file, nil)
		if err != nil {
			return nil, err
		}
		for _, r := range live {
			if _, twice := all[r.id]; twice {
				return nil, fmt.Errorf("two rows have id %d", r.id)
			}
			all[r.id] = r.visits
		}
	}
	return all, nil
}
