package fileindex

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
)

func TestDecodingASegmentStopsWhenTheCallerDoes(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(1)
	o := newOwner(h, 0)
	q := h.question(h.version, narrow)
	o.check(q)
	file := o.generation().recent.view.Load().segments[0].files
	large := newSegment(o.log, slices.Repeat(file, decodeFiles+1), o.o.Stats)
	batches := 0
	large.batches(t.Context(), q.program.Layout())(func(_ *colstats.Batch, err error) bool {
		if err != nil {
			t.Error(err)
		}
		batches++
		return false
	})
	if batches != 1 {
		t.Errorf("got %d batches", batches)
	}
}
