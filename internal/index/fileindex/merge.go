package fileindex

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/index/bounds"
)

// A selection searches each segment, so its cost grows with their number. Segments are merged by copying their columns.
// That needs no line, so it works as well after lines were dropped.

// maxMerged is the number of files up to which segments are merged. Selections wait for a merge.
const maxMerged = 256 << 10

// addSegment adds files. It merges neighbors of similar size, so that there are few segments, and each file takes part
// in few merges.
func (r *recent) addSegment(v *view, files []*file) {
	if len(files) == 0 {
		return
	}
	expired := int64(-1)
	if len(r.removals) == keptRemovals {
		expired = min(r.removals[0], v.head.Version-keptVersions)
	}
	segments := make([]*segment, 0, len(v.segments)+1)
	for _, s := range append(slices.Clip(v.segments), newSegment(r.log, files, r.stats)) {
		for last := len(segments) - 1; last >= 0 && segments[last].mergesWith(s); last-- {
			s = r.merge(v, expired, segments[last], s)
			segments = segments[:last]
		}
		segments = append(segments, s)
	}
	v.segments = segments
}

// mergesWith reports whether a segment should be merged with the next one. It waits until selections have decoded the
// same columns there, so that none is lost.
func (s *segment) mergesWith(next *segment) bool {
	if len(s.files) >= 2*len(next.files) || len(s.files)+len(next.files) > maxMerged {
		return false
	}
	return !slices.ContainsFunc(s.facts.columns(), func(c *column) bool { return next.facts.like(c) == nil })
}

// A part is the files of a segment that a merge keeps.
type part struct {
	facts *facts
	rows  [][]int32 // by chunk
}

// merge joins consecutive segments, and forgets the files that were removed up to a version.
func (r *recent) merge(v *view, expired int64, segments ...*segment) *segment {
	var files []*file
	var parts []part
	dropped := 0
	for _, s := range segments {
		p := part{facts: s.facts, rows: make([][]int32, len(s.files)/chunkFiles+1)}
		for i, f := range s.files {
			if expired >= 0 && f.removed.Load() <= expired { // the load usually misses the CPU cache
				r.forget(v, f)
				continue
			}
			if i < s.dropped { // the oldest lines go first, so these files stay the first ones
				dropped++
			}
			files = append(files, f)
			p.rows[i/chunkFiles] = append(p.rows[i/chunkFiles], int32(i%chunkFiles))
		}
		parts = append(parts, p)
	}
	joined := &decoded{files: len(files)}
	for _, c := range parts[0].facts.columns() {
		if c := joinColumn(c, parts, len(files)); c != nil {
			joined.columns = append(joined.columns, c)
		}
	}
	merged := newSegment(r.log, files, r.stats)
	merged.dropped = dropped
	merged.facts.decoded.Store(joined)
	return merged
}

// joinColumn returns a column like c for the files of all parts. It returns nil if a part lacks the column, or if the
// bounds are too long. The next selection then decodes the column.
func joinColumn(c *column, parts []part, files int) *column {
	b := columnBuilder{column: &column{layout: c.layout, demand: c.demand}, mostFiles: files, reserved: chunkFiles}
	b.column.uses.Store(c.uses.Load())
	b.column.usedBy.Store(c.usedBy.Load())
	for _, p := range parts {
		source := p.facts.like(c)
		if source == nil {
			return nil
		}
		for i, chunk := range source.facts.Load().Chunks() {
			rows := p.rows[i]
			copyRange := func(open *bounds.Builder, from, to int) bool {
				return open.AppendFiles(chunk, rows[from:to])
			}
			if !b.append(len(rows), copyRange) {
				return nil
			}
		}
	}
	return b.end()
}
