package compaction

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// This file gets the whole adds of the groups that are merged for one commit.

// loadSources sets the sources of some groups, and returns the groups that still have any. The first commit of a plan
// reads the plan's version. Later ones read the newest, because the index soon forgets old versions.
func (c *compactor) loadSources(ctx context.Context, groups []*group, isFirst bool) ([]*group, error) {
	if !isFirst {
		next, listing, err := c.beginWhere(ctx, c.o.Where)
		if err != nil {
			return nil, err
		}
		if live.DefinitionOf(next).Same(live.DefinitionOf(c.txn)) { // the committer knows which changes are conflicts
			c.txn = next
			c.listing = listing
			c.began = time.Now()
		}
	}
	adds, err := c.addsIn(ctx, c.listing, groups)
	if err != nil {
		return nil, err
	}
	byPath := map[uint64][]*action.Add{}
	for _, add := range adds {
		path := fileindex.PathHash(add.Path)
		byPath[path] = append(byPath[path], add)
	}
	sources := make([][]*action.Add, len(groups))
	for i, g := range groups {
		sources[i] = c.sourcesOf(g, byPath)
		if len(sources[i]) < g.Files && isFirst && !c.setbacks.recounted {
			return nil, errMiscounted
		}
	}
	var left []*group
	for i, g := range groups {
		if len(sources[i]) < min(g.Files, 2) { // other writers have left too few files to merge
			c.result.FilesLeft += g.Files
			c.expect(-g.Files, -g.Bytes)
			continue
		}
		planned := g.Group
		g.setSources(sources[i])
		c.expect(g.Files-planned.Files, g.Bytes-planned.Bytes)
		left = append(left, g)
	}
	return left, nil
}

// errMiscounted means that the version of a plan lacks one of its files. The index has then found a newer checkpoint
// that spells the path differently, or that leaves out a file which Trino has removed.
var errMiscounted = errors.New("the census has a file that the table lacks")

// countAgain drops a plan after errMiscounted. A compactor does that once.
func (c *compactor) countAgain(ctx context.Context, o Options, planned []*group) error {
	c.setbacks.recounted = true
	c.unplan(planned, func(*group) bool { return true })
	for _, g := range planned {
		c.expect(-g.Files, -g.Bytes)
	}
	c.census.cursor = fileindex.Cursor{}
	return c.begin(ctx, o)
}

// sourcesOf takes the adds of a group's files out of a map by the hashes of their paths. A table can have a path twice,
// with different deletion vectors. Each add is taken once.
func (c *compactor) sourcesOf(g *group, byPath map[uint64][]*action.Add) (sources []*action.Add) {
	for _, f := range g.files {
		adds := byPath[f.Path]
		i := slices.IndexFunc(adds, func(add *action.Add) bool { return fileindex.FileHash(add) == f.File })
		i = max(i, 0)
		if len(adds) > 0 && c.partitionKey(adds[i]) == g.partition {
			sources = append(sources, adds[i])
			byPath[f.Path] = slices.Delete(adds, i, i+1)
		}
	}
	return sources
}

// addsIn returns the adds that a version has for the paths of some groups.
func (c *compactor) addsIn(ctx context.Context, listing fileindex.Listing, groups []*group) ([]*action.Add, error) {
	var refs []fileindex.Ref
	for _, g := range groups {
		for _, f := range g.files {
			refs = append(refs, f.Ref)
		}
	}
	return listing.Adds(ctx, c.plannedAt, refs)
}

// filesOf returns the sources of a group as a plan would see them, and the add of each.
func (c *compactor) filesOf(g *group) ([]*file, map[*file]*action.Add) {
	files := make([]*file, len(g.sources))
	adds := make(map[*file]*action.Add, len(files))
	for i, add := range g.sources {
		files[i] = new(c.fileOf(add))
		adds[files[i]] = add
	}
	return files, adds
}
