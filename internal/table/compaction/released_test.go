package compaction

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"math/bits"
	"slices"
	"sort"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// This file has the rules of release b6fefe7d, which planned from the whole adds of all files. They are the model for
// the plans of a census, and share only its options, its constants and the reading of tags.

type released struct {
	c            *compactor
	oversized    bool
	needsCompact bool
}

type wholeFile struct {
	*action.Add
	span
	sorted       bool
	rows, bytes  int64
	deletedShare float64
}

type wholeGroup struct {
	files   []*wholeFile
	regions []region
}

func (r *released) choose(adds []*action.Add) (groups []*wholeGroup) {
	c := r.c
	partitions := map[string][]*wholeFile{}
	for _, add := range adds {
		if c.kind == lightFiles && c.isHeavy(add.Size) || c.clusteredByOthers(add) {
			continue
		}
		f := &wholeFile{Add: add}
		f.span, f.sorted = spanOf(add, c.order.name)
		records, _ := colstats.Statistics(add.Stats).NumRecords()
		f.rows = max(records-deletedRows(add), 0)
		if records > 0 {
			f.deletedShare = float64(deletedRows(add)) / float64(records)
		}
		f.bytes = max(int64(float64(f.Size)*(1-f.deletedShare)), 0)
		key := live.PartitionKey(add.PartitionValues)
		partitions[key] = append(partitions[key], f)
	}
	for _, key := range slices.Sorted(maps.Keys(partitions)) {
		switch files := partitions[key]; {
		case c.order.isKey:
			groups = append(groups, r.planSorted(files))
		case c.policy.isAutomatic():
			groups = append(groups, r.planTiers(files)...)
		default:
			files, _ = keep(files, func(f *wholeFile) bool {
				return c.isSmall(f.Add) || r.worthPurging(f) || r.isUnclustered(f)
			})
			groups = append(groups, r.split(files)...)
		}
	}
	return slices.DeleteFunc(groups, func(g *wholeGroup) bool { return g == nil })
}

func keep(files []*wholeFile, chosen func(*wholeFile) bool) (yes, no []*wholeFile) {
	for _, f := range files {
		if chosen(f) {
			yes = append(yes, f)
		} else {
			no = append(no, f)
		}
	}
	return yes, no
}

func oldestFirst(files []*wholeFile) *wholeGroup {
	return &wholeGroup{files: slices.SortedFunc(slices.Values(files), func(a, b *wholeFile) int {
		return cmp.Or(cmp.Compare(a.ModificationTime, b.ModificationTime), cmp.Compare(a.Path, b.Path))
	})}
}

func liveBytes(files []*wholeFile) (bytes int64) {
	for _, f := range files {
		bytes += f.bytes
	}
	return bytes
}

func (r *released) worthPurging(f *wholeFile) bool {
	return f.deletedShare > maxDeleted || r.c.o.Purge && deletedRows(f.Add) > 0
}

func (r *released) isUnclustered(f *wholeFile) bool { return r.c.order.sorts() && !f.sorted }

func (r *released) isLarge(f *wholeFile) bool { return f.sorted && f.Size >= r.c.o.TargetBytes/8*3 }

func (r *released) worthSorting(f *wholeFile) bool {
	return !f.sorted && f.Size >= max(r.c.o.TargetBytes/unsortedShare, smallestTier)
}

func (r *released) wear(f *wholeFile) float64 {
	if f.Size < smallestTier || f.DeletionVector == nil {
		return 0
	}
	limit := float64(f.Size) * (0.5 + float64(crc32.ChecksumIEEE([]byte(f.Path)))/(1<<32))
	return max(float64(r.c.table.Vectors.Of(f.Path))/limit, f.deletedShare/heavilyMarked)
}

func (r *released) split(files []*wholeFile) (groups []*wholeGroup) {
	o := r.c.o
	most := o.TargetBytes
	if r.c.order.sorts() {
		most = max(most, o.CommitBytes/int64(o.Workers))
	}
	var sources []*wholeFile
	finish := func() {
		after := int((liveBytes(sources) + o.TargetBytes - 1) / o.TargetBytes)
		clusters := slices.ContainsFunc(sources, r.isUnclustered) && (len(sources) > 1 || !r.c.isSmall(sources[0].Add))
		if len(sources) > max(after, 1) || slices.ContainsFunc(sources, r.worthPurging) || clusters {
			groups = append(groups, &wholeGroup{files: sources})
		}
		sources = nil
	}
	for _, f := range oldestFirst(files).files {
		if liveBytes(sources)+f.bytes > most && len(sources) > 0 {
			finish()
		}
		sources = append(sources, f)
	}
	finish()
	return groups
}

func (r *released) planTiers(files []*wholeFile) (groups []*wholeGroup) {
	tiers := map[int][]*wholeFile{}
	for _, f := range files {
		switch {
		case r.wear(f) >= 1:
			groups = append(groups, &wholeGroup{files: []*wholeFile{f}})
		case f.Size < r.c.o.TargetBytes/2:
			tier := (bits.Len64(uint64(f.bytes/smallestTier)) + 3) / 4
			tiers[tier] = append(tiers[tier], f)
		}
	}
	for _, tier := range slices.Sorted(maps.Keys(tiers)) {
		if len(tiers[tier]) >= tierFiles {
			groups = append(groups, r.split(tiers[tier])...)
		}
	}
	return groups
}

func wholeRuns(files []*wholeFile) (runs [][]*wholeFile) {
	byKeys := func(a, b *wholeFile) int {
		return cmp.Or(strings.Compare(a.first, b.first), strings.Compare(a.last, b.last))
	}
	for _, f := range slices.SortedStableFunc(slices.Values(files), byKeys) {
		i := slices.IndexFunc(runs, func(run []*wholeFile) bool { return run[len(run)-1].precedes(f.span) })
		if i < 0 {
			i = len(runs)
			runs = append(runs, nil)
		}
		runs[i] = append(runs[i], f)
	}
	return runs
}

func heaviestWholeRun(files []*wholeFile) (run, others []*wholeFile) {
	files = slices.SortedStableFunc(slices.Values(files), func(a, b *wholeFile) int {
		return cmp.Or(strings.Compare(a.last, b.last), strings.Compare(a.first, b.first))
	})
	before := make([]int, len(files))
	best := make([]int64, len(files)+1)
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

type wholeTree struct {
	*released
	large, recent []*wholeFile
}

func (r *released) planSorted(files []*wholeFile) *wholeGroup {
	large, small := keep(files, r.isLarge)
	t := &wholeTree{released: r}
	t.large, t.recent = heaviestWholeRun(large)
	t.recent = append(t.recent, small...)
	r.oversized = false
	if r.c.policy.isAutomatic() {
		return t.planAutomatic()
	}
	chosen, _ := keep(t.large, t.worthPurging)
	for _, f := range t.recent {
		chosen = append(chosen, t.outgrown(f, calledRatio)...)
	}
	if len(chosen) > 0 {
		return t.rewrite(chosen)
	}
	_, small = keep(t.recent, t.isLarge)
	untidy := func(f *wholeFile) bool { return !f.sorted || t.worthPurging(f) }
	if len(small) > 1 || slices.ContainsFunc(t.recent, untidy) || len(wholeRuns(t.recent)) > 1 {
		return oldestFirst(t.recent)
	}
	return nil
}

func (t *wholeTree) outgrown(f *wholeFile, ratio int64) []*wholeFile {
	if below := t.below(f); f.sorted && f.bytes*ratio >= liveBytes(below) {
		return below
	}
	return nil
}

func (t *wholeTree) below(f *wholeFile) []*wholeFile {
	below, _ := keep(t.large, func(large *wholeFile) bool {
		return !f.sorted || large.last >= f.first && large.first <= f.last
	})
	return below
}

func (t *wholeTree) above(chosen []*wholeFile) []*wholeFile {
	above, _ := keep(t.recent, func(f *wholeFile) bool {
		return slices.ContainsFunc(t.below(f), func(large *wholeFile) bool { return slices.Contains(chosen, large) })
	})
	return above
}

func (t *wholeTree) rewrite(chosen []*wholeFile) *wholeGroup {
	isChosen := func(f *wholeFile) bool { return slices.Contains(chosen, f) }
	large, _ := keep(t.large, isChosen)
	above := t.above(chosen)
	incoming := map[*wholeFile]int64{}
	for _, f := range above {
		below := t.below(f)
		for _, large := range below {
			incoming[large] += f.rows / int64(len(below))
		}
	}
	g := oldestFirst(append(large, above...))
	for i, f := range t.large {
		if !isChosen(f) {
			continue
		}
		if i == 0 {
			g.regions = append(g.regions, region{})
		} else if !isChosen(t.large[i-1]) {
			g.regions = append(g.regions, region{from: min(successor(t.large[i-1].last), f.first)})
		}
		r := &g.regions[len(g.regions)-1]
		r.end = ""
		if i < len(t.large)-1 {
			r.end = max(t.large[i+1].first, successor(f.last))
		}
		r.rows += f.rows + incoming[f]
	}
	return g
}

func wholeSpill(files ...*wholeFile) int64 { return liveBytes(files) + 2*wholeTrail(files) }

func wholeTrail(files []*wholeFile) (bytes int64) {
	for _, f := range files {
		bytes += f.rows * placeBytes
	}
	return bytes
}

func (t *wholeTree) planAutomatic() *wholeGroup {
	sorted, unsorted := keep(t.recent, func(f *wholeFile) bool { return f.sorted })
	tooMany := wholeSpill(unsorted...) > maxSteps*stepBytes
	oversized, unsorted := keep(unsorted, func(f *wholeFile) bool {
		return tooMany && t.worthSorting(f) || wholeSpill(f) > autoDiskBytes/2
	})
	t.recent = append(sorted, unsorted...)
	slices.SortStableFunc(unsorted, func(a, b *wholeFile) int { return cmp.Compare(a.bytes, b.bytes) })
	var step *wholeGroup
	for i := range unsorted {
		if wholeSpill(unsorted[:i+1]...) > stepBytes {
			step = oldestFirst(unsorted[:i+1])
			t.recent = sorted
			break
		}
	}
	g := t.rewriteDue()
	if g == nil {
		g = cmp.Or(t.mergeRecent(), step)
	}
	t.needsCompact = t.needsCompact || len(oversized) > 0 || g == nil && t.oversized
	return g
}

func (t *wholeTree) rewriteDue() *wholeGroup {
	var due []*wholeFile
	worst := func(a, b *wholeFile) int { return cmp.Compare(t.wear(b), t.wear(a)) }
	for i, f := range slices.SortedStableFunc(slices.Values(t.large), worst) {
		enough := liveBytes(due) >= rewriteRatio*liveBytes(t.above(due))
		if i == 0 && t.wear(f) < 1 || i > 0 && (t.wear(f) < earlyWear || enough) {
			break
		}
		due = append(due, f)
	}
	for _, f := range t.recent {
		if len(due) == 0 {
			due = t.outgrown(f, automaticRatio)
		}
	}
	return t.largestFitting(len(due), func(last int) *wholeGroup { return t.rewrite(due[:last+1]) })
}

func (t *wholeTree) mergeRecent() *wholeGroup {
	large, small := keep(t.recent, t.isLarge)
	runs := wholeRuns(large)
	for _, f := range small {
		runs = append(runs, []*wholeFile{f})
	}
	slices.SortStableFunc(runs, func(a, b []*wholeFile) int { return cmp.Compare(liveBytes(a), liveBytes(b)) })
	due := func(f *wholeFile) bool { return t.worthSorting(f) || t.wear(f) >= 1 }
	var counts []int
	var smaller int64
	for i, run := range runs {
		if i+1 >= recentRuns && liveBytes(run) <= smaller || slices.ContainsFunc(run, due) {
			counts = append(counts, i+1)
		}
		smaller += liveBytes(run)
	}
	return t.largestFitting(len(counts), func(i int) *wholeGroup {
		return oldestFirst(slices.Concat(runs[:counts[i]]...))
	})
}

func (t *wholeTree) largestFitting(n int, candidate func(i int) *wholeGroup) *wholeGroup {
	if n == 0 {
		return nil
	}
	if g := candidate(n - 1); g.fits() {
		return g
	}
	t.oversized = true
	fitting := sort.Search(n-1, func(i int) bool { return !candidate(i).fits() })
	if fitting == 0 {
		return nil
	}
	return candidate(fitting - 1)
}

func (g *wholeGroup) fits() bool {
	sorted, others := keep(g.files, func(f *wholeFile) bool { return f.sorted && f.Size > autoMemory/runShare })
	runs := wholeRuns(sorted)
	slices.SortStableFunc(runs, func(a, b []*wholeFile) int { return cmp.Compare(liveBytes(b), liveBytes(a)) })
	most := min(autoMemory/2/sourceRunBytes, len(runs))
	others = append(others, slices.Concat(runs[most:]...)...)
	return wholeTrail(slices.Concat(runs[:most]...))+wholeSpill(others...) <= autoDiskBytes
}

func (g *wholeGroup) String() string {
	var paths []string
	for _, f := range g.files {
		paths = append(paths, f.Path)
	}
	return fmt.Sprint(paths, g.regions)
}
