package verify

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A file is an add, with what a listing of the snapshot believes about it.
type file struct {
	*action.Add
	listed []claim
}

// countFiles counts the adds themselves, because a checksum file may be wrong.
func (v *verifier) countFiles(ctx context.Context) (n int64, _ error) {
	for b, err := range v.batches(ctx, &colstats.Layout{Table: v.table}) {
		if err != nil {
			return 0, err
		}
		n += int64(b.Len())
	}
	return n, nil
}

func (v *verifier) batches(ctx context.Context, layout *colstats.Layout) iter.Seq2[*colstats.Batch, error] {
	o := deltalog.BatchOptions{Stats: colstats.Options{Allocator: v.Allocator, Zone: v.Zone}}
	return v.snapshot.Batches(ctx, layout, o)
}

// files yields the files of a sample. It reads the adds and the batches of each layout side by side.
func (v *verifier) files(ctx context.Context, chosen *sample) iter.Seq2[*file, error] {
	return func(yield func(*file, error) bool) {
		var cursors []*cursor
		for _, layout := range v.layouts {
			next, stop := iter.Pull2(v.batches(ctx, layout))
			defer stop()
			cursors = append(cursors, &cursor{next: next})
		}
		var position int64
		for add, err := range v.snapshot.Adds(ctx) {
			if err != nil {
				yield(nil, err)
				return
			}
			if chosen.takesNext() {
				claims, err := claimsAt(cursors, position)
				if !yield(&file{Add: add, listed: claims}, err) || err != nil {
					return
				}
			}
			position++
		}
	}
}

func claimsAt(cursors []*cursor, position int64) (claims []claim, _ error) {
	for _, c := range cursors {
		if err := c.seek(position); err != nil {
			return nil, err
		}
		claims = appendClaims(claims, c.batch, int(position-c.from))
	}
	return claims, nil
}

// A cursor moves forward through the batches of a snapshot.
type cursor struct {
	next     func() (*colstats.Batch, error, bool)
	batch    *colstats.Batch
	from, to int64 // the positions of the batch's files in the snapshot
}

func (c *cursor) seek(position int64) error {
	for c.to <= position {
		b, err, ok := c.next()
		if err != nil {
			return err
		}
		if !ok {
			return errors.New("two reads of the log found different numbers of files")
		}
		c.batch = b
		c.from = c.to
		c.to += int64(b.Len())
	}
	return nil
}

// A sample chooses files as they pass, each with the same probability. This is selection sampling (Knuth, TAOCP 3.4.2).
type sample struct {
	wanted, left int64
	random       *rand.Rand
}

func (s *sample) takesNext() bool {
	takes := s.wanted >= s.left || s.random.Int64N(s.left) < s.wanted
	s.left--
	if takes {
		s.wanted--
	}
	return takes
}
