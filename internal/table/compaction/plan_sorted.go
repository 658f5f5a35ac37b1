package compaction

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// The files of a partition with a declared key form a log-structured merge tree:
//
//	recent   ▪ ▪ ▪ ▬▬ ▬▬▬▬▬            a few files, each of which may have any key
//	large    ██████ ██████ ██████ ██████   sorted, and one after the other
//
// Recent files are merged with each other. A large file is rewritten together with the recent files that overlap it. It
// takes their rows of its region, and their other rows become one recent file again. The log doesn't say which file is
// which: the large files are those that follow each other and have the most rows.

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

// A tree has the files of a partition.
type tree struct {
	*compactor
	large  []*file // in the order of the key
	recent []*file

	partial   bool // the census may lack some large files, so the gaps between them prove nothing
	mayBeWorn bool // otherwise no large file is worn out
	oversized bool // a group that was due didn't fit into the temporary folder
}

func (c *compactor) treeOf(p *partition) *tree {
	t := &tree{compactor: c, partial: !c.part.hasWhole(p.key)}
	if p.large != nil {
		p.large.arrange(c.wear)
	}
	small := slices.Clone(p.files)
	switch {
	case p.large == nil || c.kind == lightFiles: // large files are heavy
		small = c.available(p, small)
	case c.excluded.limits(p.key):
		var large []*file
		large, small = divide(c.available(p, p.all()), isLarge)
		t.large, t.recent = heaviestRun(large)
		t.mayBeWorn = true
	default:
		t.large = p.large.run
		t.recent = slices.Clone(p.large.others)
		t.mayBeWorn = p.large.worn
	}
	t.recent = append(t.recent, small...)
	return t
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
	purged, _ := divide(t.large, t.worthPurging)
	chosen := setOf(purged)
	for _, f := range t.recent {
		for _, large := range t.outgrown(f, calledRatio) {
			chosen[large] = true
		}
	}
	if g := t.rewrite(chosen); g != nil {
		return g
	}
	if t.areUntidy(t.recent) {
		return groupOf(t.recent)
	}
	return nil
}

// areUntidy reports whether recent files should become one run.
func (t *tree) areUntidy(recent []*file) bool {
	_, small := divide(recent, isLarge)
	untidy := func(f *file) bool { return !f.sorted || t.worthPurging(f) }
	return len(small) > 1 || slices.ContainsFunc(recent, untidy) || len(runsOf(recent)) > 1
}

// planCalledInParts is planCalled with groups that fit into a commit. If the files are too many, it sorts the recent
// ones in parts, and purges the large ones in parts. Later rounds then have fewer files to bring together.
func (t *tree) planCalledInParts() (groups []*group) {
	g := t.planCalled()
	if g == nil {
		return nil
	}
	if g.Files <= t.mostFiles {
		return []*group{g}
	}
	sortByAge(t.recent)
	for recent := range slices.Chunk(t.recent, t.mostFiles) {
		if t.areUntidy(recent) {
			groups = append(groups, newGroup(recent...))
		}
	}
	t.recent = nil
	purged, _ := divide(t.large, t.worthPurging)
	for large := range slices.Chunk(purged, t.mostFiles) {
		groups = append(groups, t.rewrite(setOf(large)))
	}
	return groups
}

func setOf(files []*file) map[*file]bool {
	set := make(map[*file]bool, len(files))
	for _, f := range files {
		set[f] = true
	}
	return set
}

// outgrown returns the large files below a sorted recent one, unless they are more than ratio times as large.
func (t *tree) outgrown(f *file, ratio int64) []*file {
	if !f.sorted || t.partial {
		return nil
	}
	overlapped := below(f, t.large)
	room := f.bytes() * ratio
	for _, large := range overlapped {
		room -= large.bytes()
		if room < 0 { // a poll must not walk all large files
			return nil
		}
	}
	return overlapped
}

// below returns those of some large files that a recent one may overlap. They are in the order of the key.
func below(f *file, large []*file) []*file {
	if !f.sorted {
		return large
	}
	from := sort.Search(len(large), func(i int) bool { return large[i].last >= f.first })
	to := sort.Search(len(large), func(i int) bool { return large[i].first > f.last })
	return large[from:to]
}

// above returns the recent files that may overlap one of some large files, which are in the order of the key.
func (t *tree) above(large []*file) []*file {
	above, _ := divide(t.recent, func(f *file) bool { return len(below(f, large)) > 0 })
	return above
}

// rewrite returns the group of some large files and of the recent files above them, or nil if none is chosen.
func (t *tree) rewrite(chosen map[*file]bool) *group {
	var large []*file
	var positions []int // in t.large
	for i, f := range t.large {
		if chosen[f] {
			large = append(large, f)
			positions = append(positions, i)
		}
	}
	if len(large) == 0 {
		return nil
	}
	above := t.above(large)
	incoming := map[*file]int64{} // rows, if those of each recent file are spread evenly
	for _, f := range above {
		rows := f.rows() / int64(len(below(f, t.large)))
		for _, overlapped := range below(f, large) {
			incoming[overlapped] += rows
		}
	}
	g := groupOf(append(large, above...))
	for _, i := range positions {
		f := t.large[i]
		if i == 0 || !chosen[t.large[i-1]] || t.partial && t.large[i-1].last < f.first {
			g.regions = append(g.regions, region{from: t.startOf(i)})
		}
		r := &g.regions[len(g.regions)-1]
		r.end = t.endOf(i)
		r.rows += f.rows() + incoming[f]
	}
	return g
}

// startOf returns where the region of a large file begins: after the file before it, unless both share a key.
func (t *tree) startOf(i int) string {
	if t.partial {
		return t.large[i].first
	}
	if i == 0 {
		return ""
	}
	return min(successor(t.large[i-1].last), t.large[i].first)
}

// endOf returns where the region of a large file ends: with the next file, or after the key that both share.
func (t *tree) endOf(i int) string {
	if t.partial {
		return successor(t.large[i].last)
	}
	if i == len(t.large)-1 {
		return ""
	}
	return max(t.large[i+1].first, successor(t.large[i].last))
}

func successor(bound string) string { return bound + "\x00" }

func groupOf(files []*file) *group {
	files = slices.Clone(files)
	sortByAge(files)
	return newGroup(files...)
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
	return t.largestFitting(len(due), func(last int) *group { return t.rewrite(setOf(due[:last+1])) })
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
	if !t.mayBeWorn {
		return nil
	}
	wear := map[*file]float64{}
	var wearing []*file
	for _, f := range t.large {
		if w := t.wear(f); w >= earlyWear {
			wear[f] = w
			wearing = append(wearing, f)
		}
	}
	var chosen []*file // in the order of the key
	var bytes int64
	worst := func(a, b *file) int { return cmp.Compare(wear[b], wear[a]) }
	for i, f := range slices.SortedStableFunc(slices.Values(wearing), worst) {
		if i == 0 && wear[f] < 1 || i > 0 && bytes >= rewriteRatio*bytesIn(t.above(chosen)) {
			break
		}
		at, _ := slices.BinarySearchFunc(chosen, f, byLastKey)
		chosen = slices.Insert(chosen, at, f)
		worn = append(worn, f)
		bytes += f.bytes()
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
	return !f.sorted && f.size >= max(c.o.TargetBytes/unsortedShare, smallestTier)
}

// mergeRecent merges the smallest runs of recent rows if they are many, and the largest of them is no larger than the
// others together. So each merge doubles the run of a row, and the number of runs is about their logarithm.
func (t *tree) mergeRecent() *group {
	large, small := divide(t.recent, isLarge)
	runs := runsOf(large)
	for _, f := range small {
		runs = append(runs, []*file{f})
	}
	slices.SortStableFunc(runs, func(a, b []*file) int { return cmp.Compare(bytesIn(a), bytesIn(b)) })
	due := func(f *file) bool { return t.worthSorting(f) || t.wear(f) >= 1 }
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
