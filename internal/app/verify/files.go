package verify

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A file is an add, with what a listing of the snapshot believes about it.
type file struct {
	*action.Add
	listed []claim
}

// choose returns the positions of the files that Options.Where keeps. It counts the adds themselves, because a checksum
// file may be wrong.
func (v *verifier) choose(ctx context.Context) (*roaring64.Bitmap, error) {
	layout := &colstats.Layout{Table: v.table}
	if v.Where != nil {
		layout = v.Where.Layout()
	}
	positions := roaring64.New()
	var first uint64
	var scratch vectorized.Scratch
	for b, err := range v.batches(ctx, layout) {
		if err != nil {
			return nil, err
		}
		kept := bitset.Range(0, b.Len())
		if v.Where != nil {
			result, err := v.Where.Eval(b, &scratch)
			if err != nil {
				return nil, err
			}
			kept = result.May
		}
		for row := range colstats.EachSet(kept) {
			positions.Add(first + uint64(row))
		}
		first += uint64(b.Len())
	}
	return positions, nil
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
			if chosen.takes(position) {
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
	among        *roaring64.Bitmap // positions in the snapshot
	wanted, left int64
	random       *rand.Rand
}

func (s *sample) takes(position int64) bool {
	if !s.among.Contains(uint64(position)) {
		return false
	}
	takes := s.wanted >= s.left || s.random.Int64N(s.left) < s.wanted
	s.left--
	if takes {
		s.wanted--
	}
	return takes
}
