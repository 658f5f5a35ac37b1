package compaction

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// moves knows where the rows of a sorted group went. Writers go on marking rows of the sources during the sort. The
// marks get to the new files in two steps. The compactor catches up with the newest version, while no writer waits for
// it. The committer takes over the marks of the few versions after that, by a [conflict.Sorting].
type moves struct {
	trail   trail
	sources map[string]*source // by path
	files   []string           // the paths of the new files
	numbers map[*stage]int     // their positions in files

	deleted []*deletionvector.Vector // parallel to files
}

// A source is a file that was sorted.
type source struct {
	stage   *stage
	skipped *deletionvector.Vector // the rows that weren't read
	marked  *deletionvector.Vector // those, and the ones that are in moves.deleted
}

func (s *source) numRecords() int64 { return s.stage.rows + s.skipped.Cardinality() }

func newMoves(folder string, room *atomic.Int64) *moves {
	return &moves{trail: trail{folder: folder, room: room}, sources: map[string]*source{}, numbers: map[*stage]int{}}
}

func (m *moves) addSource(add *action.Add, deleted *deletionvector.Vector) *stage {
	s := &source{stage: m.trail.newStage(), skipped: deleted, marked: deleted}
	m.sources[add.Path] = s
	return s.stage
}

func (m *moves) addFile(add *action.Add, s *stage) {
	m.numbers[s] = len(m.files)
	m.files = append(m.files, add.Path)
	m.deleted = append(m.deleted, nil)
}

// locate is [conflict.Sorting].Locate.
func (m *moves) locate(path string, rows *deletionvector.Vector) ([]*deletionvector.Vector, error) {
	s := m.sources[path]
	if last, ok := rows.Max(); s == nil || ok && last >= s.numRecords() || rows.Intersects(s.skipped) {
		return nil, fmt.Errorf("not all of the rows %s of %s were sorted", rows, path)
	}
	positions := make([][]int64, len(m.files))
	for row := range rows.All() {
		file, position, err := m.trail.follow(s.stage, row-s.skipped.Rank(row))
		if err != nil {
			return nil, err
		}
		i := m.numbers[file]
		positions[i] = append(positions[i], position)
	}
	moved := make([]*deletionvector.Vector, len(m.files))
	for i, some := range positions {
		moved[i] = deletionvector.Of(some...)
	}
	return moved, nil
}

// mark deletes from the new files what a source lacks by now.
func (m *moves) mark(path string, now *deletionvector.Vector) error {
	s := m.sources[path]
	rows := now.AndNot(s.marked)
	moved, err := m.locate(path, rows)
	if err != nil {
		return err
	}
	s.marked = now
	for i, v := range moved {
		m.deleted[i] = m.deleted[i].Union(v)
	}
	return nil
}

// sorting describes a group to the committer.
func (g *group) sorting() conflict.Sorting {
	m := g.moves
	s := conflict.Sorting{Files: m.files, Locate: m.locate}
	s.Deleted = append(s.Deleted, m.deleted...)
	for _, f := range g.sources {
		s.Sources = append(s.Sources, conflict.CompactionSource{
			Path: f.Path, DeletionVector: f.DeletionVector, NumRecords: m.sources[f.Path].numRecords(),
		})
	}
	return s
}

// markAll is like mark for several sources, by path. It returns false if rows were restored, which the new files lack.
func (m *moves) markAll(vectors map[string]*deletionvector.Vector) (ok bool, err error) {
	for path, v := range vectors {
		if !m.sources[path].marked.SubsetOf(v) {
			return false, nil
		}
		if err := m.mark(path, v); err != nil {
			return false, err
		}
	}
	return true, nil
}

// followTime is for how long after the commit this process's writers can still find the rows that they have marked.
const followTime = 5 * time.Second

// closeMoves frees what a group knows about its rows. After a commit, that waits for the writers who lost to it, unless
// that would leave a file in the temporary folder. Writers that come later search again.
func (c *compactor) closeMoves(g *group) {
	m := g.moves
	g.moves = nil
	switch {
	case m == nil:
	case g.committed && (m.trail.file == nil || !m.trail.file.Named):
		time.AfterFunc(followTime, func() { _ = m.trail.close() }) // nobody needs the file any more
	default:
		c.table.Report(m.trail.close())
	}
}
