package datafile

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/rows"
)

// findKeys returns the rows of a file that have one of o.Keys, and that o.Among allows. They may be deleted.
func (t *Table) findKeys(
	ctx context.Context, source rows.Source, add *action.Add, o ReadOptions,
) (*deletionvector.Vector, error) {
	var search *keys.Search
	err := leaf.Guard(func() (err error) { // Arrow panics for a batch that is damaged or was released
		search, err = t.newSearch(source, o)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("the keys: %w", err)
	}
	matches, err := search.All(ctx, add)
	if err != nil {
		return nil, err
	}
	if o.Among != nil {
		matches = slices.DeleteFunc(matches, func(m keys.Match) bool { return !o.Among.Contains(m.Row) })
	}
	return keys.Positions(matches), nil
}

func (t *Table) newSearch(source rows.Source, o ReadOptions) (*keys.Search, error) {
	columns, values, err := keys.FromBatch(o.Keys, t.schema, t.Convert, o.Allocator)
	if err != nil {
		return nil, err
	}
	defer datacolumn.Release(values)
	set := keys.NewSet(columns, values[0].Len())
	set.Add(values)
	return keys.NewSearch(set, keys.SearchOptions{
		TableID: t.id, Schema: t.schema,
		Source: source, Cache: filecache.Of(source.Table),
		Rows:      rows.Options{Allocator: o.Allocator, Zone: o.Zone, Limits: source.Limits},
		ReadsRows: true, ReadsAllColumns: o.Columns == nil,
	}), nil
}
