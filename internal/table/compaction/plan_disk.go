package compaction

import (
	"cmp"
	"errors"
	"slices"
	"sort"
)

// An automatic sort runs unattended, so it must not fill the temporary folder. It takes a backlog of unsorted files in
// several steps, makes other groups smaller until they fit, and leaves the rest to a call of Compact.
const (
	// autoDiskBytes is about the most that automatic compaction puts into the temporary folder. It suffices for the
	// trail of a rewrite of 200 million sorted rows.
	autoDiskBytes = 2 << 30
	// stepBytes is what the unsorted files of one step put there.
	stepBytes = 256 << 20
	// maxSteps is the most steps that are worth taking. They write a row several times, and Compact writes it once.
	maxSteps         = 64
	maxUnsortedBytes = maxSteps * stepBytes
)

var errNeedsCompact = errors.New("some files are too large or too many to sort in the background, so " +
	"lookups by key read more than they need: call Compact, or run `deltaskip compact`, with a temporary directory " +
	"that has space for twice the largest partition")

// diskBytes estimates what sorting some files in the given memory puts into the temporary folder.
func diskBytes(files []*file, memory int64) int64 {
	runs, others := chooseRuns(files, memory)
	return trailBytes(slices.Concat(runs...)) + spillBytes(others...)
}

// spillBytes is like diskBytes for files that are no runs. Their rows are spilled, and so move twice.
func spillBytes(files ...*file) int64 { return bytesIn(files) + 2*trailBytes(files) }

// trailBytes returns the size of the trail for moving the rows of some files once.
func trailBytes(files []*file) (bytes int64) {
	for _, f := range files {
		bytes += min(f.rows(), 1<<rowBits) * placeBytes
	}
	return bytes
}

// planAutomatic is described at [Auto].
func (t *tree) planAutomatic() *group {
	sorted, unsorted := divide(t.recent, func(f *file) bool { return f.sorted })
	unsorted = t.withoutOversized(unsorted)
	step := t.firstStep(unsorted)
	if step == nil {
		t.recent = append(sorted, unsorted...)
	} else { // the runs of earlier steps are merged first, or they would become too many for one group
		t.recent = sorted
	}
	g := t.rewriteDue()
	if g == nil {
		g = cmp.Or(t.mergeRecent(), step)
	}
	if g == nil && t.oversized {
		t.findings.needsCompact = true
	}
	return g
}

// withoutOversized returns the unsorted files that automatic compaction takes on.
func (t *tree) withoutOversized(unsorted []*file) []*file {
	tooMany := spillBytes(unsorted...) > maxUnsortedBytes
	oversized, others := divide(unsorted, func(f *file) bool {
		return tooMany && t.worthSorting(f) || spillBytes(f) > autoDiskBytes/2 // the other half is for its group
	})
	if len(oversized) > 0 {
		t.findings.needsCompact = true
	}
	return others
}

// needsUnsorted reports whether a partition is below maxUnsortedBytes again. A plan then needs all its unsorted files.
func needsUnsorted(p *partition) bool { return p.unsortedBytes <= maxUnsortedBytes }

// unsortedBytes returns what a file counts toward maxUnsortedBytes. The cap keeps a wrong size from overflowing a sum.
func unsortedBytes(f *file) int64 {
	if f.sorted {
		return 0
	}
	return min(spillBytes(f), 2*maxUnsortedBytes)
}

// firstStep returns the smallest unsorted files that fill a step, or nil if all together don't.
func (t *tree) firstStep(unsorted []*file) *group {
	unsorted = slices.SortedStableFunc(slices.Values(unsorted), func(a, b *file) int {
		return cmp.Compare(a.bytes(), b.bytes())
	})
	var bytes int64
	for i, f := range unsorted {
		bytes += spillBytes(f)
		if bytes > stepBytes || i+1 == t.mostFiles {
			return groupOf(unsorted[:i+1])
		}
	}
	return nil
}

// largestFitting returns the last of n ever larger groups that fits into a commit and into the temporary folder, or
// nil if none does.
func (t *tree) largestFitting(n int, candidate func(i int) *group) *group {
	if n == 0 {
		return nil
	}
	fits := func(g *group) bool { return g.Files <= t.mostFiles && diskBytes(g.files, autoMemory) <= autoDiskBytes }
	if g := candidate(n - 1); fits(g) {
		return g
	}
	t.oversized = true
	fitting := sort.Search(n-1, func(i int) bool { return !fits(candidate(i)) })
	if fitting == 0 {
		return nil
	}
	return candidate(fitting - 1)
}
