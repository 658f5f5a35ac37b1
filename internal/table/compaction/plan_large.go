package compaction

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// largeFiles has the large files of a partition. They may be a million, and finding their heaviest run takes seconds
// then. So it mends the last result: a file with a new deletion vector takes the place of its predecessor, and a new
// one joins the run if it overlaps none of it.
type largeFiles struct {
	files       []*file // in log order; some may be gone
	run, others []*file // some may be gone, until arrange

	arrived []*file // that are in neither list yet
	missing int     // files of these lists that are gone
	changes int     // since heaviestRun
	worn    bool    // a file of the run may be worn out
}

// The heaviest run is found again after changes to a share of the files, as a divisor. Up to fewLarge files, that is
// cheap enough for every change.
const (
	rearrangeShare = 8
	fewLarge       = 1024
)

func (l *largeFiles) add(f *file) {
	l.files = append(l.files, f)
	l.changes++
	i, _ := slices.BinarySearchFunc(l.run, f, byLastKey)
	if replace(l.run[i:min(i+1, len(l.run))], f) || replace(l.others, f) {
		l.missing--
	} else {
		l.arrived = append(l.arrived, f)
	}
}

// noteGone is called for each file that goes.
func (l *largeFiles) noteGone() {
	l.missing++
	l.changes++
}

// replace puts a file in the place of one with the same span that is gone.
func replace(files []*file, f *file) (ok bool) {
	i := slices.IndexFunc(files, func(old *file) bool { return old.gone && old.span == f.span })
	if i >= 0 {
		files[i] = f
	}
	return i >= 0
}

// arrange brings run and others up to date.
func (l *largeFiles) arrange(wear func(*file) float64) {
	switch {
	case l.changes > max(len(l.run)-fewLarge, 0)/rearrangeShare:
		*l = largeFiles{files: slices.DeleteFunc(l.files, isGone)}
		l.run, l.others = heaviestRun(l.files)
	case l.missing > 0 || len(l.arrived) > 0:
		l.mend()
	default:
		return
	}
	l.worn = slices.ContainsFunc(l.run, func(f *file) bool { return wear(f) >= 1 })
}

// mend drops the files that are gone, and puts each new file into run or others.
func (l *largeFiles) mend() {
	old := slices.DeleteFunc(l.run, isGone)
	l.others = slices.DeleteFunc(l.others, isGone)
	inGap := func(f *file) bool {
		i, _ := slices.BinarySearchFunc(old, f, byLastKey)
		return (i == 0 || old[i-1].precedes(f.span)) && (i == len(old) || f.precedes(old[i].span))
	}
	fitting, overlapping := divide(slices.DeleteFunc(l.arrived, isGone), inGap)
	joining, lighter := heaviestRun(fitting) // the files of a rewrite may overlap the one with its other rows
	l.others = slices.Concat(l.others, overlapping, lighter)
	l.run = slices.Grow(old, len(joining))[:len(old)+len(joining)]
	end := len(old)
	for k, f := range slices.Backward(joining) { // from the end, so that each file moves once
		i, _ := slices.BinarySearchFunc(l.run[:end], f, byLastKey)
		copy(l.run[i+k+1:], l.run[i:end])
		l.run[i+k] = f
		end = i
	}
	l.arrived = nil
	l.missing = 0
}

func byLastKey(a, b *file) int {
	return cmp.Or(strings.Compare(a.last, b.last), strings.Compare(a.first, b.first))
}

// heaviestRun returns the run with the most bytes among sorted files, and the other files.
func heaviestRun(files []*file) (run, others []*file) {
	files = slices.SortedStableFunc(slices.Values(files), byLastKey)
	before := make([]int, len(files))   // how many files precede each
	best := make([]int64, len(files)+1) // the bytes of the heaviest run among the first files
	for i, f := range files {
		before[i] = sort.Search(i, func(k int) bool { return !files[k].precedes(f.span) })
		best[i+1] = max(best[i], best[before[i]]+f.bytes()+1)
	}
	for i := len(files) - 1; i >= 0; {
		if best[i+1] == best[i] {
			others = append(others, files[i])
			i--
			continue
		}
		run = append(run, files[i])
		others = append(others, files[before[i]:i]...)
		i = before[i] - 1
	}
	slices.Reverse(run)
	return run, others
}
