package compaction

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
)

// The files of a partition with a declared key form a log-structured merge tree:
//
//	recent   ▪ ▪ ▪ ▬▬ ▬▬▬▬▬            a few files, each of which may have any key
//	large    ██████ ██████ ██████ ██████   sorted, and one after the other
//
// Recent files are merged with each other. A large file is rewritten together with the recent files that overlap it. It
// takes their rows of its region, and their other rows become one recent file again. The log doesn't say which file is
// which: the large files are those that follow each other and have the most rows.

// A file is a data file as the plan sees it.
type file struct {
	*action.Add
	span
	sorted      bool  // otherwise the span is unknown
	rows, bytes int64 // without deleted rows
}

func (c *compactor) fileOf(add *action.Add) *file {
	f := &file{Add: add, bytes: liveBytes(add)}
	f.span, f.sorted = spanOf(add, c.order)
	rows, _ := colstats.Statistics(add.Stats).NumRecords()
	f.rows = max(rows-deletedRows(add), 0)
	return f
}

func (c *compactor) filesOf(g *group) []*file {
	files := make([]*file, len(g.sources))
	for i, add := range g.sources {
		files[i] = c.fileOf(add)
	}
	return files
}

func bytesIn(files []*file) (bytes int64) {
	for _, f := range files {
		bytes += f.bytes
	}
	return bytes
}

// runsOf divides sorted files into as few runs as possible. The files of a run follow each other.
func runsOf(files []*file) (runs [][]*file) {
	byKeys := func(a, b *file) int {
		return cmp.Or(strings.Compare(a.first, b.first), strings.Compare(a.last, b.last))
	}
	for _, f := range slices.SortedStableFunc(slices.Values(files), byKeys) {
		i := slices.IndexFunc(runs, func(run []*file) bool { return run[len(run)-1].precedes(f.span) })
		if i < 0 {
			i = len(runs)
			runs = append(runs, nil)
		}
		runs[i] = append(runs[i], f)
	}
	return runs
}

// heaviestRun returns the run with the most bytes among sorted files, and the other files.
func heaviestRun(files []*file) (run, others []*file) {
	files = slices.SortedStableFunc(slices.Values(files), func(a, b *file) int {
		return cmp.Or(strings.Compare(a.last, b.last), strings.Compare(a.first, b.first))
	})
	before := make([]int, len(files))   // how many files precede each
	best := make([]int64, len(files)+1) // the bytes of the heaviest run among the first files
	for i, f := range files {
		before[i] = sort.Search(i, func(k int) bool { return !files[k].precedes(f.span) })
		best[i+1] = max(best[i], best[before[i]]+f.bytes+1)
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

// isLarge reports whether a file may be one of the large ones. New ones have half of the target size or more.
func (c *compactor) isLarge(f *file) bool { return f.sorted && f.Size >= c.o.TargetBytes/8*3 }

// A tree has the files of a partition.
type tree struct {
	*compactor
	large  []*file // in the order of the key
	recent []*file

	oversized bool // a group that was due didn't fit into the temporary folder
}

// planSorted chooses at most one group in each partition of a table with a declared key.
func (c *compactor) planSorted(files []*action.Add) (groups []*group) {
	partitions := map[string][]*file{}
	for _, add := range files {
		key := partitionKey(add)
		partitions[key] = append(partitions[key], c.fileOf(add))
	}
	for _, key := range slices.Sorted(maps.Keys(partitions)) {
		large, small := divide(partitions[key], c.isLarge)
		t := &tree{compactor: c}
		t.large, t.recent = heaviestRun(large)
		t.recent = append(t.recent, small...)
		plan := t.planCalled
		if c.automatic {
			plan = t.planAutomatic
		}
		if g := plan(); g != nil {
			groups = append(groups, g)
		}
	}
	return groups
}

// divide returns the files for which a function is true, and the others.
func divide(files []*file, chosen func(*file) bool) (yes, no []*file) {
	for _, f := range files {
		if chosen(f) {
			yes = append(yes, f)
		} else {
			no = append(no, f)
		}
	}
	return yes, no
}

// A recent file is merged into the large files below it as soon as these are at most so many times as large.
// The ratio bounds the old bytes that are rewritten for each new one, so a call after a few changes doesn't rewrite the
// table. A caller of Compact has asked for a tidy table, and pays up to twice as much for it as the background does.
const (
	calledRatio    = 16
	automaticRatio = 8
)

// planCalled brings a partition into shape, in up to three rounds: it ends with one sorted run of recent rows, which is
// small beside the large files.
func (t *tree) planCalled() *group {
	chosen := map[*file]bool{}
	for _, f := range t.large {
		chosen[f] = t.worthPurging(f.Add)
	}
	for _, f := range t.recent {
		for _, below := range t.outgrown(f, calledRatio) {
			chosen[below] = true
		}
	}
	if g := t.rewrite(chosen); g != nil {
		return g
	}
	_, small := divide(t.recent, t.isLarge)
	untidy := func(f *file) bool { return !f.sorted || t.worthPurging(f.Add) }
	if len(small) > 1 || slices.ContainsFunc(t.recent, untidy) || len(runsOf(t.recent)) > 1 {
		return groupOf(t.recent)
	}
	return nil
}

// outgrown returns the large files below a sorted recent one, unless they are more than ratio times as large.
func (t *tree) outgrown(f *file, ratio int64) []*file {
	if below := t.below(f); f.sorted && f.bytes*ratio >= bytesIn(below) {
		return below
	}
	return nil
}

// below returns the large files that a recent one may overlap.
func (t *tree) below(f *file) []*file {
	if !f.sorted {
		return t.large
	}
	from := sort.Search(len(t.large), func(i int) bool { return t.large[i].last >= f.first })
	to := sort.Search(len(t.large), func(i int) bool { return t.large[i].first > f.last })
	return t.large[from:to]
}

// above returns the recent files that may overlap one of some large files.
func (t *tree) above(chosen map[*file]bool) []*file {
	above, _ := divide(t.recent, func(f *file) bool {
		return slices.ContainsFunc(t.below(f), func(large *file) bool { return chosen[large] })
	})
	return above
}

// rewrite returns the group of some large files and of the recent files above them, or nil if none is chosen.
func (t *tree) rewrite(chosen map[*file]bool) *group {
	large, _ := divide(t.large, func(f *file) bool { return chosen[f] })
	if len(large) == 0 {
		return nil
	}
	above := t.above(chosen)
	incoming := map[*file]int64{} // rows, if those of each recent file are spread evenly
	for _, f := range above {
		below := t.below(f)
		for _, large := range below {
			incoming[large] += f.rows / int64(len(below))
		}
	}
	g := groupOf(append(large, above...))
	for i, f := range t.large {
		if !chosen[f] {
			continue
		}
		if i == 0 || !chosen[t.large[i-1]] {
			g.regions = append(g.regions, region{from: t.startOf(i)})
		}
		r := &g.regions[len(g.regions)-1]
		r.end = t.endOf(i)
		r.rows += f.rows + incoming[f]
	}
	return g
}

// startOf returns where the region of a large file begins: after the file before it, unless both share a key.
func (t *tree) startOf(i int) string {
	if i == 0 {
		return ""
	}
	return min(successor(t.large[i-1].last), t.large[i].first)
}

// endOf returns where the region of a large file ends: with the next file, or after the key that both share.
func (t *tree) endOf(i int) string {
	if i == len(t.large)-1 {
		return ""
	}
	return max(t.large[i+1].first, successor(t.large[i].last))
}

func successor(bound string) string { return bound + "\x00" }

func addsOf(files []*file) []*action.Add {
	adds := make([]*action.Add, len(files))
	for i, f := range files {
		adds[i] = f.Add
	}
	return adds
}

func groupOf(files []*file) *group {
	adds := addsOf(files)
	slices.SortFunc(adds, byAge)
	return newGroup(adds...)
}

// rewriteDue returns the group of the large files that are worn out or outgrown, or nil if there is none.
func (t *tree) rewriteDue() *group {
	due := t.worn()
	for _, f := range t.recent {
		if len(due) > 0 {
			break
		}
		due = t.outgrown(f, automaticRatio)
	}
	return t.largestFitting(len(due), func(last int) *group {
		chosen := map[*file]bool{}
		for _, f := range due[:last+1] {
			chosen[f] = true
		}
		return t.rewrite(chosen)
	})
}

const (
	// A rewrite takes more large files until they are rewriteRatio times as large as the recent files above them, most
	// of whose rows it only writes again.
	rewriteRatio = 4
	// earlyWear is the least wear of the files that it takes for that reason. Their vectors have half the due size.
	earlyWear = 0.25
)

// worn returns the large files to rewrite because of their deletion vectors, the worst first.
func (t *tree) worn() (worn []*file) {
	wear := map[*file]float64{}
	for _, f := range t.large {
		wear[f] = t.wear(f.Add)
	}
	chosen := map[*file]bool{}
	var bytes int64
	worst := func(a, b *file) int { return cmp.Compare(wear[b], wear[a]) }
	for i, f := range slices.SortedStableFunc(slices.Values(t.large), worst) {
		if i == 0 && wear[f] < 1 || i > 0 && (wear[f] < earlyWear || bytes >= rewriteRatio*bytesIn(t.above(chosen))) {
			break
		}
		chosen[f] = true
		worn = append(worn, f)
		bytes += f.bytes
	}
	return worn
}

const (
	// recentRuns is the least number of runs that are merged for their number.
	recentRuns = 8
	// An unsorted file is sorted if it has 1/unsortedShare of the target size: a lookup reads all its keys.
	unsortedShare = 64
)

func (c *compactor) worthSorting(f *file) bool {
	return !f.sorted && f.Size >= max(c.o.TargetBytes/unsortedShare, smallestTier)
}

// mergeRecent merges the smallest runs of recent rows if they are many, and the largest of them is no larger than the
// others together. So each merge doubles the run of a row, and the number of runs is about their logarithm.
func (t *tree) mergeRecent() *group {
	large, small := divide(t.recent, t.isLarge)
	runs := runsOf(large)
	for _, f := range small {
		runs = append(runs, []*file{f})
	}
	slices.SortStableFunc(runs, func(a, b []*file) int { return cmp.Compare(bytesIn(a), bytesIn(b)) })
	due := func(f *file) bool { return t.worthSorting(f) || t.wear(f.Add) >= 1 }
	var counts []int // of the smallest runs, for which merging pays off
	var smaller int64
	for i, run := range runs {
		if i+1 >= recentRuns && bytesIn(run) <= smaller || slices.ContainsFunc(run, due) {
			counts = append(counts, i+1)
		}
		smaller += bytesIn(run)
	}
	return t.largestFitting(len(counts), func(i int) *group { return groupOf(slices.Concat(runs[:counts[i]]...)) })
}
