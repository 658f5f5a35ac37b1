package fileindex

import (
	"context"
	"math"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Pending selects among the uncommitted files of a transaction. It treats their actions as a private log in memory, so
// it decodes each file's statistics once. It isn't safe for concurrent use.
type Pending struct{ commits *recent }

// NewPending returns an empty set of files.
func NewPending(stats colstats.Options) *Pending {
	var noLog *deltalog.Log // it would only be needed to read dropped lines again
	return &Pending{commits: newRecent(noLog, &deltalog.Parts{Version: -1}, stats)}
}

// Apply adds and removes files.
func (p *Pending) Apply(actions []action.Action) error {
	var lines []byte
	for _, a := range actions {
		lines = append(action.Append(lines, a), '\n')
	}
	c, err := deltalog.ParseCommit(p.commits.version()+1, logstore.Entry{}, lines)
	if err != nil {
		return err
	}
	p.commits.apply(c)
	return nil
}

// Select returns the files that a program keeps, in the order in which they were added.
func (p *Pending) Select(ctx context.Context, program *vectorized.Program) ([]Match, error) {
	v := p.commits.view.Load()
	s := &selection{version: v.head.Version, program: program, maxFiles: math.MaxInt, inSegments: survivorsOf}
	if err := s.advance(ctx, p.commits, v); err != nil {
		return nil, err
	}
	return matchesOf(s.files), nil
}
