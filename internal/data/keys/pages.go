package keys

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
)

// boundedColumns returns the positions of the columns in which bounds can exclude the keys: those of the partitions,
// and the others. Bounds say nothing about NaN.
func (s *Set) boundedColumns() (partitions, stored []int) {
	for i, c := range s.columns {
		switch {
		case hasFloats(c.Type) && slices.Contains(s.values[i].Numbers, boxes.FloatKey(math.NaN())):
		case c.Partition:
			partitions = append(partitions, i)
		default:
			stored = append(stored, i)
		}
	}
	return partitions, stored
}

// excludes reports whether the tags of a file prove that it has none of the keys. The caller has chosen the file by its
// statistics, which say nothing about some types.
func (s *Search) excludes(add *action.Add) bool {
	if len(s.stored) == 0 || !slices.ContainsFunc(s.set.columns, declared.NeedsBoundsTag) {
		return false
	}
	b := s.set.newBox()
	for _, at := range s.stored {
		c := s.set.columns[at]
		if !declared.NeedsBoundsTag(c) {
			continue
		}
		var e extent
		e.min, e.max = declared.TaggedBounds(add, c)
		if c.Field.Char > 0 {
			e.min = withoutPadding(e.min)
		}
		b.narrow(at, e)
	}
	return !b.hasKey()
}

// pagedRows is the number of rows up to which reading all keys of a file takes no longer than judging its pages.
const pagedRows = 8192

// maxEarlyLeaves limits the columns whose page indexes are requested before it is known that a file has a key.
const maxEarlyLeaves = 32

// candidates returns the rows of the pages whose bounds include a key. If the file is sorted by the key, each key leads
// to one page. Nothing relies on that: in any other file, the bounds exclude less.
func (p *keyFile) candidates(ctx context.Context) ([]datacolumn.GroupRuns, error) {
	records, known := colstats.Statistics(p.add.Stats).NumRecords()
	if len(p.stored) == 0 || known && records <= pagedRows {
		return p.file.AllGroups(), nil
	}
	j := &judge{box: p.set.newBox(), stored: p.stored}
	for _, c := range p.partitions {
		j.box.narrow(c, newExtents(p.set.columns[c], 1, p.constants[c], p.constants[c]).at(0))
	}
	selector := datacolumn.Selector[[]*extents]{
		Convert: p.convert, MayMatch: j.mayMatch, KeepAs: fmt.Sprint(p.variant, p.stored),
		LocatesAll: p.o.ReadsRows && !p.file.Near() && len(p.file.Leaves) <= maxEarlyLeaves,
	}
	for _, c := range p.stored {
		selector.Columns = append(selector.Columns, p.columns[c])
	}
	return selector.Select(ctx, p.file)
}

// A judge compares keys with the zones of one file.
type judge struct {
	box    box   // narrowed to the file's partition values
	stored []int // the columns that have extents
}

// mayMatch returns the zones that may have a key, given the extents of the stored columns.
func (j *judge) mayMatch(columns []*extents, _ int) (datacolumn.RowSet, error) {
	may := datacolumn.NewRowSet(int64(columns[0].len()))
zones:
	for zone := range columns[0].len() {
		for c, x := range columns {
			if x.nulls[zone] == datacolumn.AllNull || !j.box.narrow(j.stored[c], x.at(zone)) {
				continue zones
			}
		}
		if j.box.hasKey() {
			may[zone/64] |= 1 << (zone % 64)
		}
	}
	return may, nil
}

// convert returns the extents of the stored columns in n zones, and their size.
func (p *keyFile) convert(n int, statistics []datacolumn.Statistics) (columns []*extents, bytes int64) {
	for i, c := range p.stored {
		x := p.extents(c, n, statistics[i])
		x.nulls = statistics[i].Nulls
		columns = append(columns, x)
		bytes += x.bytes()
	}
	return columns, bytes
}

// extents converts bounds as the file has them. A bound that the column's type can't represent exactly is missing.
func (p *keyFile) extents(column, n int, statistics datacolumn.Statistics) *extents {
	if !p.columns[column].HasBounds() {
		return newExtents(p.set.columns[column], n, nil, nil)
	}
	converted := make([]arrow.Array, 2)
	defer datacolumn.Release(converted)
	for i, encoded := range [][][]byte{statistics.Min, statistics.Max} {
		stored := p.columns[column].Bounds(encoded, p.mem)
		if stored == nil {
			continue
		}
		if a, err := Convert(stored, p.set.columns[column].Type, p.mem); err == nil {
			converted[i] = a
		}
		stored.Release()
	}
	return newExtents(p.set.columns[column], n, converted[0], converted[1])
}
