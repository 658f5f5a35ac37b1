package fileindex

import (
	"cmp"
	"context"

	"github.com/deltaskip/deltaskip/internal/run/gather"
)

// passes reads what doesn't fit into memory, once for all selections that wait together (invariant 8).
type passes struct {
	reads gather.Reads[*selection, failures]
}

// failures has the errors that concern single selections of a pass, such as those of their programs.
type failures map[*selection]error

func newPasses(opened context.Context, pass func(context.Context, []*selection) (failures, error)) *passes {
	return &passes{reads: gather.Reads[*selection, failures]{Read: pass, Opened: opened, Heavy: true}}
}

// join lets the next pass work on a selection. After an error, the pass may still be using it.
func (p *passes) join(ctx context.Context, s *selection) error {
	failed, err := p.reads.Do(ctx, s)
	s.abandoned.Store(err != nil)
	return cmp.Or(err, failed[s])
}
