package costs

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/compress"

	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// This file has the routes that read all actions, without a query.

var actionRoutes = []route{
	{name: "Adds", run: readAdds, chunks: (*table).addChunks},
	{name: "Columns", run: readColumns, chunks: (*table).columnChunks, hasWorkers: true},
	{name: "BriefRemoves", run: readBriefRemoves, chunks: (*table).briefRemoveChunks, tombstones: true},
}

func readAdds(s *selection) {
	const comparedEvery = 37 // a whole add takes longer to compare than to read
	for add, err := range s.snapshot.Adds(s.ctx) {
		s.succeed(err)
		file := s.takePath(add.Path)
		if file%comparedEvery == 0 || s.lacksText(file) {
			s.compare(add, s.add(file))
		}
	}
}

// readColumns and readBriefRemoves read what a vacuum reads.
func readColumns(s *selection) {
	for c, err := range s.snapshot.Columns(s.ctx, storedadds.Identity|storedadds.Size) {
		s.succeed(err)
		for i, path := range c.Paths {
			file := s.takePath(path)
			if c.Sizes[i] != s.size(file) || (c.Vectors.At(i) != nil) != s.hasVector(file) {
				s.t.Fatalf("file %d has %d bytes and the vector %v", file, c.Sizes[i], c.Vectors.At(i))
			}
		}
	}
}

func readBriefRemoves(s *selection) {
	for remove, err := range s.snapshot.BriefRemoves(s.ctx) {
		s.succeed(err)
		if row := s.next(); remove.Path != s.removedPath(row) {
			s.t.Fatalf("got the tombstone of %s, want %s", remove.Path, s.removedPath(row))
		}
	}
}

// tombstones returns the rows of the checkpoint's tombstones, and then the files that later commits have removed.
func (tb *table) tombstones() (rows []int) {
	for _, g := range tb.groups {
		for _, row := range g.rows {
			if isTombstone(row) {
				rows = append(rows, row)
			}
		}
	}
	for file := range tb.files {
		if tb.isRemoved(file) {
			rows = append(rows, file)
		}
	}
	return rows
}

func (m *model) removedPath(row int) string {
	if isTombstone(row) {
		return string(m.appendString(nil, row, pathField))
	}
	return string(m.appendPath(nil, row))
}

func (g *rowGroup) hasAdds() bool { return slices.Contains(g.adds(anyFile), true) }

// addChunks has struct statistics only if an add lacks its text.
func (tb *table) addChunks(g *rowGroup) []*chunk {
	if !g.hasAdds() {
		return nil
	}
	leaves := addLeaves(tb.model)
	if tb.lastLacksText {
		leaves = append(leaves, "stats_parsed")
	}
	return g.under(leaves...)
}

func (tb *table) columnChunks(g *rowGroup) []*chunk {
	if !g.hasAdds() {
		return nil
	}
	return g.under(append([]string{"path", "size", "deletionVector"}, markerLeaves...)...) // as in any scan
}

func (tb *table) briefRemoveChunks(g *rowGroup) []*chunk {
	if !slices.ContainsFunc(g.rows, isTombstone) {
		return nil
	}
	return g.under("remove.path", "remove.deletionTimestamp", "remove.deletionVector")
}

// planActions returns what a reader of all actions needs.
func (tb *table) planActions(r route) []pass {
	all := step{}
	for _, g := range tb.groups {
		for _, c := range r.chunks(tb, g) {
			for _, pg := range c.pages {
				all[pg] = c
			}
		}
	}
	return []pass{{all}}
}

// The struct's columns are first needed at the end of the row group, and their pages exceed their share of the window.
func TestAddsWithOneMissingText(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	m := &model{seed: 4, files: 60_000, laterFiles: 3, columns: 6, texts: true, structs: true, lastLacksText: true}
	tb := newPagedTable(t, m, false)
	tb.format.pageBytes = 100 << 10
	tb.writePadded(t, 0, tb.rows())
	tb.writeLaterCommits(t)
	fixed := &settings{trip: roundTrip, workers: 1, aheadBytes: 4 * mib}
	tb.tryAll(t, []route{{name: "Adds", run: readAdds, chunks: (*table).addChunks, full: fixed}})
}

// The row group is many times as large as the window and the pages, so holding it breaks the law of memory.
func TestAddsOfALargeRowGroupAreStreamed(t *testing.T) {
	tb := newPagedTable(t, &model{seed: 4, files: 12_000, columns: 16, texts: true}, true)
	tb.format.codec = compress.Codecs.Uncompressed
	tb.writePadded(t, 0, tb.rows())
	fixed := &settings{trip: roundTrip, workers: 1, aheadBytes: mib, pause: shortPause}
	tb.tryAll(t, []route{{name: "Adds", run: readAdds, chunks: (*table).addChunks, full: fixed}})
}
