package strays

import "slices"

// A Range is some versions, including both ends. It is empty if First is greater than Last.
type Range struct{ First, Last int64 }

func (r Range) isEmpty() bool { return r.First > r.Last }

func (r Range) has(version int64) bool { return r.First <= version && version <= r.Last }

// maxRanges bounds the memory of a reader that often skips commits. The oldest range then counts as unseen.
const maxRanges = 16

// versions is a set of versions. Its ranges are in ascending order, with a gap after each.
type versions []Range

func (v *versions) add(added Range) {
	first := slices.IndexFunc(*v, func(r Range) bool { return r.Last >= added.First-1 })
	if first < 0 {
		first = len(*v)
	}
	end := first
	for ; end < len(*v) && (*v)[end].First <= added.Last+1; end++ {
		added.First = min(added.First, (*v)[end].First)
		added.Last = max(added.Last, (*v)[end].Last)
	}
	*v = slices.Replace(*v, first, end, added)
	if len(*v) > maxRanges {
		*v = slices.Delete(*v, 0, 1)
	}
}

func (v versions) hasAll(wanted Range) bool {
	return slices.ContainsFunc(v, func(r Range) bool { return r.has(wanted.First) && r.has(wanted.Last) })
}

// firstMissing returns the first of some versions that the set lacks, or a later one if it has all.
func (v versions) firstMissing(wanted Range) int64 {
	for _, r := range v {
		if r.has(wanted.First) {
			return r.Last + 1
		}
	}
	return wanted.First
}
