package compaction

import (
	"maps"
	"math/bits"
	"slices"

	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// A policy says which files count, and how they are grouped. There are four:
//
//	                      without a key   with a declared key
//	a call of Compact     packing         calledTree
//	automatic compaction  tiers           automaticTree
//
// [compactor.begin] chooses one, by the table's definition.
type policy interface {
	// mayCount is like counts for a file whose path hasn't been read. It must keep all files that count, apart from a
	// large one whose deletion vector is empty: writing that again would gain nothing.
	mayCount(c *storedadds.Columns, i int) bool
	// counts reports whether a plan has to know a file.
	counts(f *file) bool
	// hasEnough reports whether a census can do without a file that counts, because the other files of its partition
	// show that no plan will choose it. p may be nil.
	hasEnough(p *partition, f *file) bool
	// belongs reports whether a file is the job of the current part. getsAll says that the census sees all files.
	belongs(partition string, f *file, getsAll bool) bool

	// groups returns the groups to merge in a partition.
	groups(p *partition) []*group
	// rounds returns how often to plan, if each plan finds work.
	rounds() int
	// limitedDisk returns the bytes that a group counts toward autoDiskBytes until its commit.
	limitedDisk(g *group) int64
	// isAutomatic is recorded in the commit.
	isAutomatic() bool
}

// calledPolicy returns the policy of a call of Compact, and sets the order of the rows. A declared key takes precedence
// over clustering columns.
func calledPolicy(c *compactor, clusterBy [][]string) policy {
	switch {
	case c.o.KeepOrder:
		c.order = order{}
		return packing{called{c}}
	case len(declared.SortedBy(c.schema)) > 0:
		c.order = keyOrder(c.schema)
		return calledTree{called{c}}
	}
	c.order, c.findings.badOrder = clusteringOrder(c.schema, clusterBy)
	return packing{called{c}}
}

// automaticPolicy is like calledPolicy for automatic compaction, which never sorts by clustering columns.
func automaticPolicy(c *compactor, _ [][]string) policy {
	if c.o.KeepOrder || len(declared.SortedBy(c.schema)) == 0 {
		c.order = order{}
		return tiers{automatic{c}}
	}
	c.order = keyOrder(c.schema)
	return automaticTree{automatic{c}}
}

// called has what the policies of a call share.
type called struct{ *compactor }

// belongs leaves out the files that others have added during the call, or it might never end.
func (c called) belongs(partition string, f *file, _ bool) bool {
	return c.part.has(partition, f) && (!c.part.isLater(f) || c.made[f.Path])
}

func (called) hasEnough(*partition, *file) bool { return false }
func (called) limitedDisk(*group) int64         { return 0 }
func (called) isAutomatic() bool                { return false }

// automatic has what the policies of automatic compaction share.
type automatic struct{ *compactor }

// belongs takes new files in any part, because they would pile up.
func (a automatic) belongs(partition string, f *file, getsAll bool) bool {
	return !getsAll || a.part.isLater(f) || a.part.has(partition, f)
}

func (automatic) rounds() int       { return 1 } // the next poll goes on
func (automatic) isAutomatic() bool { return true }

// packing merges all small files, and those with many deleted rows, into files of the target size. If it sorts by
// clustering columns, it also takes the files that aren't sorted yet.
type packing struct{ called }

func (k packing) mayCount(c *storedadds.Columns, i int) bool {
	if k.order.sorts() || c.Sizes[i] < k.smallBytes() {
		return true
	}
	if c.Deleted.At(i) == 0 {
		return false
	}
	f := file{records: c.Records[i], deleted: c.Deleted[i]}
	return k.o.Purge || f.records == storedadds.Unknown || f.deletedShare() > maxDeleted
}

func (k packing) counts(f *file) bool { return f.small || k.worthPurging(f) || k.isUnclustered(f) }

func (k packing) groups(p *partition) []*group {
	files := k.available(p, p.all())
	if len(files) == 0 || !k.part.leavesRest(p.key) {
		return k.split(files)
	}
	// The last group of a divided partition goes to the next part. So a call forms the same groups without parts.
	slices.SortFunc(files, byPosition)
	groups, rest := k.fillGroups(files)
	if len(rest) == len(files) { // each part has a file, so that the job ends
		return k.appendIfWorthMerging(groups, rest)
	}
	k.part.endAt(positionOf(p.key, rest[0]))
	return groups
}

func (packing) rounds() int { return 1 }

// tiers merges files of similar size once there are many, and rewrites those that deletion vectors have worn out.
type tiers struct{ automatic }

const (
	// tierFiles is how many files of similar size are merged. The files of the next tier are 16 times as large.
	tierFiles = 16
	// smallestTier is the size below which all files are in one tier.
	smallestTier = 64 << 10
)

func (t tiers) mayCount(c *storedadds.Columns, i int) bool {
	return c.Sizes[i] < t.smallBytes() || c.Deleted.At(i) != 0
}

func (t tiers) counts(f *file) bool { return t.wear(f) >= 1 || t.hasTier(f) }

// hasTier reports whether a file is small enough to be merged with others of its size.
func (t tiers) hasTier(f *file) bool { return f.size < t.o.TargetBytes/2 }

func (t tiers) groups(p *partition) (groups []*group) {
	byTier := map[int][]*file{}
	for _, f := range t.available(p, p.all()) {
		switch {
		case t.wear(f) >= 1:
			groups = append(groups, newGroup(f))
		case t.hasTier(f):
			tier := (bits.Len64(uint64(f.bytes()/smallestTier)) + 3) / 4
			byTier[tier] = append(byTier[tier], f)
		}
	}
	for _, tier := range slices.Sorted(maps.Keys(byTier)) {
		if len(byTier[tier]) >= tierFiles {
			groups = append(groups, t.split(byTier[tier])...)
		}
	}
	return groups
}

func (tiers) hasEnough(*partition, *file) bool { return false }
func (tiers) limitedDisk(*group) int64         { return 0 }

// calledTree brings the tree of each partition into shape (plan_sorted.go). A tree has all files.
type calledTree struct{ called }

func (calledTree) mayCount(*storedadds.Columns, int) bool { return true }
func (calledTree) counts(*file) bool                      { return true }

// groups returns one group at most, unless one commit can't take its files.
func (t calledTree) groups(p *partition) []*group { return t.treeOf(p).planCalledInParts() }

// rounds allows for further work. Only sorting new rows shows which large files they overlap, and merging them into
// these may leave some small files.
func (calledTree) rounds() int { return 3 }

// automaticTree keeps the tree of each partition in shape, with a limited use of the temporary folder (plan_disk.go).
type automaticTree struct{ automatic }

func (automaticTree) mayCount(*storedadds.Columns, int) bool { return true }
func (automaticTree) counts(*file) bool                      { return true }

// hasEnough is true if [tree.withoutOversized] leaves the file alone. A table of another engine may have millions of
// such files. The margin lets some files go before the census has to read the table again.
func (t automaticTree) hasEnough(p *partition, f *file) bool {
	return p != nil && p.unsortedBytes > maxUnsortedBytes/4*5 && t.worthSorting(f)
}

func (t automaticTree) groups(p *partition) []*group {
	if g := t.treeOf(p).planAutomatic(); g != nil {
		return []*group{g}
	}
	return nil
}

func (t automaticTree) limitedDisk(g *group) int64 {
	return diskBytes(g.files, t.o.MemoryBytes/int64(t.o.Workers))
}
