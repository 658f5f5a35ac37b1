package compaction

import (
	"bytes"
	"sort"
	"strconv"

	"github.com/deltaskip/deltaskip/datafile"
)

// A region is the keys that belong into some neighboring large files, by their bounds.
type region struct {
	from, end string // end is excluded; empty means that the region has none
	rows      int64  // about as many as it will get
}

// An output takes the sorted rows of a group. Those in a region go to its files. All others go to files of their own,
// which lie above the large files that the group leaves alone.
type output struct {
	*sorter
	regions      []region // that aren't complete yet
	inside, rest series
	last         []byte // the key of the last row
	rows         int64  // about as many as the group has
}

// A series writes sorted rows to files of about the target size.
type series struct {
	expected int64 // rows that are still to come, roughly

	// The open file:
	w           *datafile.Writer // nil if there is none
	stage       *stage
	first, last []byte // keys
}

// newOutput returns the output for the rows of the sorter's runs.
func (s *sorter) newOutput() *output {
	o := &output{sorter: s, regions: s.g.regions}
	s.g.rows = 0
	for _, r := range s.runs {
		o.rows += r.rows
	}
	if len(o.regions) == 0 {
		o.regions = []region{{rows: o.rows}}
	}
	o.inside.expected = o.regions[0].rows
	o.rest.expected = o.rows
	for _, r := range o.regions {
		o.rest.expected -= r.rows
	}
	return o
}

func (o *output) write(r *sortedRows) error {
	if bytes.Compare(r.key(0), o.last) < 0 {
		return errUnsorted
	}
	o.last = append(o.last[:0], r.key(r.len()-1)...)
	for from := 0; from < r.len(); {
		into, to, err := o.route(r, from)
		if err == nil {
			err = o.fill(into, r, from, to)
		}
		if err != nil {
			return err
		}
		from = to
	}
	o.g.rows += int64(r.len())
	o.report(float64(o.g.rows) / float64(max(o.rows, o.g.rows)+1))
	return nil
}

// route returns the series for the row with a rank, and the rank of the first row that belongs elsewhere.
func (o *output) route(r *sortedRows, rank int) (into *series, to int, err error) {
	below := func(bound string) int {
		return sort.Search(r.len(), func(i int) bool { return string(boundOf(r.key(i))) >= bound })
	}
	for len(o.regions) > 0 {
		start, end := below(o.regions[0].from), r.len()
		if o.regions[0].end != "" {
			end = below(o.regions[0].end)
		}
		switch {
		case rank < start:
			return &o.rest, start, nil
		case rank < end:
			return &o.inside, end, nil
		}
		if err := o.finish(&o.inside); err != nil {
			return nil, 0, err
		}
		o.regions = o.regions[1:]
		if len(o.regions) > 0 {
			o.inside.expected = o.regions[0].rows
		}
	}
	return &o.rest, r.len(), nil
}

// sizeChecks is how often the size of a file is looked at while it fills, at least.
const sizeChecks = 16

// fill writes the rows with some ranks to a series.
func (o *output) fill(s *series, r *sortedRows, from, to int) error {
	step := r.rowsIn(o.o.TargetBytes / sizeChecks)
	for from < to {
		n := min(step, to-from)
		if o.isFull(s) { // it still takes the other rows with its last key, unless they are very many
			n = sort.Search(n, func(i int) bool { return !bytes.Equal(r.key(from+i), s.last) })
			if n == 0 || s.w.Size() >= 2*o.o.TargetBytes {
				if err := o.finish(s); err != nil {
					return err
				}
				continue
			}
		}
		if s.w == nil {
			like := *o.g.sources[0]
			like.Size = o.expectedSize(s)
			s.w = o.files.NewSortedMover(o.ctx, o.table.Source.Table, o.writeOptions(), &like)
			s.stage = o.moves.trail.newStage()
			s.first = bytes.Clone(r.key(from))
		}
		positions := r.order[from : from+n]
		if err := r.write(s.w, positions, o.mem); err != nil {
			return err
		}
		r.arrive(s.stage, positions)
		s.last = append(s.last[:0], r.key(from+n-1)...)
		s.expected -= int64(n)
		from += n
	}
	return nil
}

// expectedSize returns a little more than the size at which the next file of a series is likely to end.
func (o *output) expectedSize(s *series) int64 {
	size := float64(s.expected) * float64(o.g.Bytes) / float64(max(o.rows, 1))
	target := float64(o.o.TargetBytes)
	if size >= 1.75*target { // well above the 1.5 of isFull
		size = target
	}
	return int64(min(size*1.125, 1.6*target))
}

// isFull reports whether a series should begin another file. A file grows beyond the target if that spares a small one.
func (o *output) isFull(s *series) bool {
	if s.w == nil {
		return false
	}
	size, target := float64(s.w.Size()), float64(o.o.TargetBytes)
	toCome := float64(s.expected) * size / float64(s.stage.rows)
	return size >= 1.5*target || size >= target && toCome >= target/2
}

// finish completes the open file of a series, if it has one.
func (o *output) finish(s *series) error {
	if s.w == nil {
		return nil
	}
	full := s.w.Size() >= o.o.TargetBytes
	adds, err := s.w.Close()
	s.w = nil
	if err != nil {
		return err
	}
	add := adds[0] // the writer has no limit of size
	add.DataChange = false
	tagSorted(add, o.order.name, span{string(boundOf(s.first)), string(boundOf(s.last))})
	if full && !o.order.isKey && o.isSmall(add) {
		add.Tags[fullTag] = new(strconv.FormatInt(o.o.TargetBytes, 10))
	}
	o.g.adds = append(o.g.adds, add)
	o.moves.addFile(add, s.stage)
	return nil
}

func (o *output) close() error {
	if err := o.finish(&o.inside); err != nil {
		return err
	}
	return o.finish(&o.rest)
}

// abort deletes the open files. The others are the group's.
func (o *output) abort() {
	for _, s := range []*series{&o.inside, &o.rest} {
		if s.w != nil {
			s.w.Abort()
		}
	}
}
