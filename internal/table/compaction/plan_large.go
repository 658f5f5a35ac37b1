package compaction

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// largeFiles has the large files of a partition. They may be a million, and each version gives some
// of them a new deletion vector. Such a file takes the place of its predecessor, so a poll needn't arrange all again.
type largeFiles struct {
	files       []*file // in log order; some may be gone
	run, others []*file // the last result of heaviestRun

	// Since then:
	missing  int  // files that run and others lack, or have although they are gone
	replaced int  // files that have taken the place of another
	worn     bool // a file may be worn out
}

// rearrangeShare is the share of the files, as a divisor, after whose replacement they are arranged again. New vectors
// may have made another run the heaviest.
const rearrangeShare = 64

func (l *largeFiles) add(f *file) {
	l.files = append(l.files, f)
	i, _ := slices.BinarySearchFunc(l.run, f, byLastKey)
	if replace(l.run[i:min(i+1, len(l.run))], f) || replace(l.others, f) {
		l.missing--
		l.replaced++
	} else {
		l.missing++
	}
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
	if l.missing == 0 && l.replaced <= len(l.run)/rearrangeShare {
		return
	}
	*l = largeFiles{files: slices.DeleteFunc(l.files, isGone)}
	l.run, l.others = heaviestRun(l.files)
	l.worn = slices.ContainsFunc(l.run, func(f *file) bool { return wear(f) >= 1 })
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
