package vectorized

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Reason explains why a file was kept.
type Reason struct {
	Read   int // index of the first read that may match the file
	Ranges []Range
}

// A Range is what is known about the values of a column in the file. The read uses the column.
type Range struct {
	Column       *schema.Column
	Lower, Upper predicate.Value // valid if Bounded
	Bounded      bool
	NoNull       bool // no live row is NULL
	AllNull      bool // every live row is NULL
	MayNaN       bool // there may be a NaN outside the bounds
}

// Why explains why a file was kept: the read that may match it, and what is known about its columns. If ok is false and
// there is no error, the file can't match. Strings in the reason are valid until the batch is released.
func (p *Program) Why(b *colstats.Batch, file int) (reason Reason, ok bool, err error) {
	defer recoverTo(&err)
	scratch := scratches.Get().(*Scratch)
	defer scratch.put()
	r := &scratch.run
	if err := r.start(p, b); err != nil {
		return Reason{}, true, err
	}
	if file < 0 || file >= b.Len() {
		return Reason{}, true, fmt.Errorf("a batch of %d files has no file %d", b.Len(), file)
	}
	read, in := r.firstRead(file)
	if read < 0 {
		return Reason{}, false, nil
	}
	reason.Read, reason.Ranges = read, slices.Grow(reason.Ranges, len(in.columns))
	for _, i := range in.columns {
		s := r.columns[i].valueSet(file)
		reason.Ranges = append(reason.Ranges, Range{
			Column: r.columns[i].Entries.Column,
			Lower:  s.lo, Upper: s.hi, Bounded: s.hasLo,
			NoNull: !s.null, AllNull: s.empty, MayNaN: s.nan,
		})
	}
	return reason, true, nil
}
