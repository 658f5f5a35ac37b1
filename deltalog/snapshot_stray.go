package deltalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/filehash"
)

var errStrayRemove = errors.New("only the checkpoint shows whether the table still has that file")

// checkStrayRemoves returns an error if the snapshot's commits can't replace the checkpoint of a version. That is so if
// one of them removes the path of a live file without naming its deletion vector: see [Log.continued]. A replay would
// bring that file back, and double its rows.
func (s *Snapshot) checkStrayRemoves(ctx context.Context, version int64) error {
	removes := s.replay.removes[:len(between(s.segment.commits, 0, version))]
	if !slices.ContainsFunc(removes, lineSet.any) {
		return nil
	}
	var add colstats.Line
	check := func(text []byte, addedBy int32) error {
		if err := add.Scan(text); err != nil || len(add.DeletionVector) == 0 {
			return err
		}
		at, ok := s.replay.last.get(filehash.KeyOf(add.Path, nil))
		if !ok || at.commit <= addedBy || int(at.commit) >= len(removes) || !removes[at.commit].has(at.line) {
			return nil
		}
		return fmt.Errorf("version %d removes %s without naming its deletion vector, so %w",
			s.segment.commits[at.commit].Version, add.Path, errStrayRemove)
	}
	if s.checkpoint != nil {
		for text, err := range replayOps.BriefAdds(s.checkpoint.Checkpoint, ctx, s.replay.seen()) {
			if err == nil {
				err = check(text, -1)
			}
			if err != nil {
				return err
			}
		}
	}
	for c, err := range s.live(s.replay.adds)(ctx) {
		if err != nil {
			return err
		}
		for at, text := range c.lines() {
			if err := check(text, at.commit); err != nil {
				c.release()
				return err
			}
		}
		c.release()
	}
	return nil
}
