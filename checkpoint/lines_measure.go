package checkpoint

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// measureAdds calls visit for each add that Adds yields, in the same order. It reads paths, sizes, deletion vectors and
// numRecords. It reads the texts of statistics only in row groups whose struct lacks some numRecords. A measure is
// valid only during the call.
func (c *Checkpoint) measureAdds(ctx context.Context, seen Seen, visit func(*storedadds.Measure)) error {
	var m storedadds.Measure
	for line, err := range c.lines(ctx, nil, []string{"add"}, seen) { // of a top level in JSON
		if err != nil {
			return err
		}
		if err := measureLine(line, &m); err != nil {
			return c.text.fail(0, corrupt("%v", err))
		}
		visit(&m)
	}
	groups := c.groupsBy((*parquetFile).measuredGroup)
	return c.eachGroup(ctx, c.files, groups, func(ctx context.Context, g *actionGroup) (bool, error) {
		typed := g.readers[0].action.root.hasType(addType)
		return c.groupRows(ctx, g, func(r *rowReader) (bool, error) {
			there, dead, err := r.enter(seen)
			switch {
			case err != nil || !there:
				return true, err
			case dead:
				return true, r.leave()
			}
			if err := r.measure(&m, typed); err != nil {
				return false, err
			}
			visit(&m)
			return true, nil
		})
	})
}

// measuredGroup plans to read the columns for measureAdds. It returns nil if a row group has no adds.
func (p *parquetFile) measuredGroup(group int) (*actionGroup, error) {
	kinds, err := p.kindsIn(group, []string{"add"})
	if len(kinds) == 0 {
		return nil, err
	}
	add := p.trustedColumns("add")
	needsTexts := true
	if records := add.Find("stats_parsed", "numRecords"); records.FlatLeaf() && records.Physical == leaf.Int64 {
		chunks, err := p.Chunks(group, add.Child("path"), records)
		if err != nil {
			return nil, p.fail(group, nil, err)
		}
		paths, counts := chunks[0], chunks[1]
		needsTexts = counts.Nulls < 0 || counts.Nulls != paths.Nulls
	}
	narrow := without(add, func(n *leaf.Node) bool {
		switch n.String() {
		case "add.path", "add.size", "add.deletionVector", "add.stats_parsed", "add.stats_parsed.numRecords":
			return false
		case "add.stats":
			return !needsTexts
		}
		return n.Parent.Name != "deletionVector"
	})
	r, err := newRowReader(p, group, narrow)
	if err != nil {
		return nil, err
	}
	return &actionGroup{file: p, group: group, readers: []*rowReader{r}, ranges: r.ranges(nil)}, nil
}

// measure ends the current row, which holds an add. typed means that the columns have addType. Otherwise the parser of
// actions decides what their values mean.
func (r *rowReader) measure(m *storedadds.Measure, typed bool) error {
	if !typed {
		line, err := r.emit()
		if err != nil {
			return err
		}
		return r.path.fail(measureLine(line, m))
	}
	if err := r.readVector(); err != nil {
		return err
	}
	*m = storedadds.Measure{Vector: r.vector}
	hasPath := false
	err := r.action.root.eachField(func(e *emitter) error {
		switch {
		case e.isStats():
			text, err := e.statsText()
			m.Stats = text
			return err
		case e.node.Name == "path":
			m.Path = e.first.bytes()
			e.first.next()
			hasPath = true
		case e.node.Name == "size":
			m.Bytes = e.first.takeBits()
		default: // the only other field is the deletion vector
			vector, err := e.decodeVector()
			m.Deleted = vector.Cardinality
			return err
		}
		return nil
	})
	if err == nil && !hasPath {
		err = r.path.fail(corrupt("a path isn't valid UTF-8"))
	}
	return err
}

func measureLine(line []byte, m *storedadds.Measure) error {
	add, err := parseAs[*action.Add](line)
	if err == nil {
		*m = storedadds.MeasureOf(add)
	}
	return err
}
