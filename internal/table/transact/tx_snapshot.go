package transact

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
	"github.com/deltaskip/deltaskip/internal/table/scan"
)

// A snapshot is the version that transactions read, with the rows that they have fetched from it.
type snapshot struct {
	*change.View
	state *live.State
	cache overlay.Cache

	crowded  bool // so many transactions are under way that the processors are the bottleneck
	ofBundle bool // a whole bundle waits for its lookups, so these don't wait for other lookups
}

// scanned returns the version for ordinary scans.
func (s *snapshot) scanned() scan.Version {
	if s.ofBundle {
		return scan.At(s.state, live.VersionOf(s.Txn))
	}
	v := scan.Shared(s.state, live.VersionOf(s.Txn))
	v.Crowded = s.crowded
	return v
}

// rows returns the stored rows of some keys, or of one predicate.
func (s *snapshot) rows(ctx context.Context, chosen *overlay.Selector, room *overlay.Room) ([]*overlay.Row, error) {
	known, missing := s.cache.Get(chosen)
	if missing.Len() == 0 {
		return known, nil
	}
	fetched, err := s.fetch(ctx, missing, room)
	return append(known, fetched...), err
}

// fetch reads the rows of a selector, and puts them into the cache.
func (s *snapshot) fetch(
	ctx context.Context, chosen *overlay.Selector, room *overlay.Room,
) (all []*overlay.Row, err error) {
	if chosen.Columns != nil && !s.TracksRows() { // a scan tells no row ids
		all, err = s.lookUp(ctx, chosen, room)
	} else {
		all, err = s.search(ctx, chosen, room)
	}
	if err != nil {
		return nil, err
	}
	s.cache.Put(chosen, all)
	return all, nil
}

// lookUp reads rows by their keys, as any other lookup does.
func (s *snapshot) lookUp(ctx context.Context, chosen *overlay.Selector, room *overlay.Room) ([]*overlay.Row, error) {
	values, err := chosen.Keys()
	if err != nil {
		return nil, err
	}
	fields := make([]arrow.Field, len(values))
	for i, c := range chosen.Columns {
		fields[i] = arrow.Field{Name: c.Field.Name, Type: values[i].DataType(), Nullable: true}
	}
	q := scan.Query{Keys: array.NewRecordBatch(arrow.NewSchema(fields, nil), values, int64(chosen.Len()))}
	v := s.scanned()
	v.TellsPlaces = true
	var batches []arrow.RecordBatch
	for batch, err := range scan.Batches(func() (*scan.Reader, error) { return scan.Open(ctx, v, q) }) {
		if err == nil {
			err = room.TakeFor(batch)
		}
		if err != nil {
			return nil, err
		}
		batch.Retain()
		defer batch.Release()
		batches = append(batches, batch)
	}
	return storedRows(batches)
}

// storedRows copies the result of a lookup. The rows get their places, as far as the lookup has told them.
func storedRows(batches []arrow.RecordBatch) ([]*overlay.Row, error) {
	all, err := overlay.Copy(batches...)
	if err != nil {
		return nil, err
	}
	rest := all
	for _, batch := range batches {
		placed, _ := batch.(lookup.Placed)
		for i, r := range rest[:batch.NumRows()] {
			r.Origin = r
			if placed.Matches != nil {
				r.Path, r.Position = placed.Path, placed.Matches[i].Row
				r.FileRows = placed.FileRows
			}
		}
		rest = rest[batch.NumRows():]
	}
	return all, nil
}

// search reads rows together with their places.
func (s *snapshot) search(ctx context.Context, chosen *overlay.Selector, room *overlay.Room) ([]*overlay.Row, error) {
	l, err := s.Locate(chosen)
	if err != nil {
		return nil, err
	}
	return l.All(ctx, room)
}
